package move

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// findingsShown is how many findings a table lists.
const findingsShown = 50

// summary is the result of an import.
type summary struct {
	client.Tally
	counts

	Changed  bool                   `json:"changed"`
	Phase    string                 `json:"phase"`
	Kinds    []kindCounts           `json:"kinds"`
	Checks   []client.ImportCheck   `json:"checks"`
	Findings []client.ImportFinding `json:"findings"`

	WithoutPolicy []string       `json:"without_policy,omitempty"` // nodes
	Blockers      []plan.Finding `json:"blockers,omitempty"`       // of an early pass: what would stop the finish

	deleting map[string]bool // ids of the volumes and snapshots that Cinder has begun to delete
}

// counts says what a pass has done to records.
type counts struct {
	Added     int `json:"added"`
	Updated   int `json:"updated"`
	Dropped   int `json:"dropped"`
	Unchanged int `json:"unchanged"`
}

type kindCounts struct {
	Kind string `json:"kind"`
	counts
}

// newSummary returns the summary of a pass that has sent nothing.
func newSummary(records []fsm.Record) summary {
	t := fsm.TallyOf(records)
	s := summary{
		Records: t.Records, Volumes: t.Volumes, Snapshots: t.Snapshots, Attachments: t.Attachments, Digest: t.Digest.String(),
		Unchanged: len(records), Kinds: []kindCounts{}, Checks: []client.ImportCheck{}, Findings: []client.ImportFinding{},
	}
	s.deleting = map[string]bool{}
	for i := range records {
		key := keyOf(&records[i])
		s.of(key.Kind).Unchanged++
		if isBeingDeleted(&records[i]) {
			s.deleting[key.ID] = true
		}
	}
	return s
}

func isBeingDeleted(r *fsm.Record) bool {
	var status fsm.VolumeStatus
	switch {
	case r.Volume != nil:
		status = r.Volume.Status
	case r.Snapshot != nil:
		status = r.Snapshot.Status
	}
	return status == fsm.StatusDeleting || status == fsm.StatusErrorDeleting
}

// blockingFindings counts the findings that need the operator's consent. Missing data need none
// if their owner has asked Cinder to delete them.
func (s *summary) blockingFindings() int {
	n := 0
	for _, f := range s.Findings {
		expected := f.Kind == string(fsm.FindingMissing) && (s.deleting[f.VolumeID] || s.deleting[f.SnapshotID])
		if !expected {
			n++
		}
	}
	return n
}

// of returns the counts of a kind of record, and adds them if needed.
func (s *summary) of(kind string) *counts {
	i := slices.IndexFunc(s.Kinds, func(k kindCounts) bool { return k.Kind == kind })
	if i < 0 {
		i = len(s.Kinds)
		s.Kinds = append(s.Kinds, kindCounts{Kind: kind})
	}
	return &s.Kinds[i].counts
}

// note counts a batch that the deployment has taken.
func (s *summary) note(batch []change) {
	for _, c := range batch {
		s.Changed = true
		s.Phase = client.MoveImporting
		s.add(c)
		s.of(c.key.Kind).add(c)
	}
}

func (n *counts) add(c change) {
	switch {
	case c.record == nil:
		n.Dropped++
	case c.known:
		n.Updated++
		n.Unchanged--
	default:
		n.Added++
		n.Unchanged--
	}
}

func (s *summary) print(w *term.Screen) {
	t := term.Table{Header: []string{"RECORDS", "ADDED", "UPDATED", "DROPPED", "UNCHANGED"}}
	for _, k := range s.Kinds {
		t.Add(k.Kind, strconv.Itoa(k.Added), strconv.Itoa(k.Updated), strconv.Itoa(k.Dropped), strconv.Itoa(k.Unchanged))
	}
	w.Table(t)
	w.Printf("\n%s, digest %.16s\n", explain.Count(s.Records, "record"), s.Digest)

	for _, c := range s.Checks {
		switch {
		case c.Problem != "":
			w.Say(fmt.Sprintf("%s: %s", c.Cluster, c.Problem))
		case c.Checked > 0 || c.Unchecked == "":
			w.Say(fmt.Sprintf("%s: %s at the storage.", c.Cluster, explain.Count(c.Findings, "finding")))
		}
		if c.OutOfReach > 0 {
			w.Say(fmt.Sprintf("%s: not checked: %s that a failover has left at another site", c.Cluster, explain.Count(c.OutOfReach, "volume")))
		}
		if c.Unchecked != "" {
			w.Say(fmt.Sprintf("%s: not checked: %s", c.Cluster, c.Unchecked))
		}
	}

	printStorageFindings(w, s.Findings)
	if expected := len(s.Findings) - s.blockingFindings(); expected > 0 {
		w.Say(fmt.Sprintf("No fix is needed for %s that Cinder had begun to delete.", explain.Count(expected, "missing record")))
	}
}

func printStorageFindings(w *term.Screen, findings []client.ImportFinding) {
	if len(findings) == 0 {
		return
	}
	t := term.Table{Header: []string{"VOLUME", "FINDING", "DETAIL"}}
	for _, f := range findings[:min(len(findings), findingsShown)] {
		if f.SnapshotID != "" {
			f.Detail = "snapshot " + f.SnapshotID + ": " + f.Detail
		}
		t.Add(f.VolumeID, f.Kind, f.Detail)
	}
	w.Blank()
	w.Table(t)
	if more := len(findings) - findingsShown; more > 0 {
		w.Printf("and %d more, which -o json lists\n", more)
	}
	w.Blank()
}
