package local

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/postmortem"
	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
)

// match says whether a record of an export is the one in a node's audit files.
type match struct {
	SHA256  string `json:"sha256"`  // of the record in the export
	Genuine bool   `json:"genuine"` // the files have the same hash
	Node    string `json:"node"`    // that recorded the end; empty if the files lack it
	Number  uint64 `json:"number"`  // of the record in the audit files
}

// proof says whether an export is genuine, which needs all of its records to be.
type proof struct {
	Failover string `json:"failover"` // empty for a drill, and if a run has ended without one
	match

	Summary []string   `json:"summary"` // made from the records, and not from the text around them
	Runs    []runProof `json:"runs,omitempty"`
	Omitted []string   `json:"omitted_runs,omitempty"` // of this failover, which only the audit files have

	problem error
}

type runProof struct {
	Run string `json:"run"`
	match
}

// maxExport bounds the export of a failover, in bytes. It is twice the largest answer that
// the client takes.
const maxExport = 128 << 20

// prove compares the records in an export with the audit files in dir.
func prove(dir, export string) (*proof, error) {
	text, err := userfile.Read(export, maxExport)
	if err != nil {
		return nil, err
	}
	p, err := parseExport(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", export, err)
	}

	// Compare the failover, if the export has one.
	ends, err := audit.Ends(dir)
	if err != nil {
		return nil, err
	}
	for _, r := range ends {
		if r.Ended.Failover == p.Failover {
			p.compare(r, r.Ended.SHA256)
		}
	}
	if p.SHA256 != "" {
		p.problem = p.whyNotProved(dir, export, "failover", p.Failover)
	}

	// Compare the runs.
	runEnds, err := audit.RunEnds(dir)
	if err != nil {
		return nil, err
	}
	p.compareRuns(runEnds)
	for _, run := range p.Runs {
		p.problem = cmp.Or(p.problem, run.whyNotProved(dir, export, "run", run.Run))
	}
	p.Genuine = p.problem == nil
	return p, nil
}

// parseExport returns what an export says, with nothing proved yet.
func parseExport(text []byte) (*proof, error) {
	runRecords, err := postmortem.RunRecords(text)
	if err != nil {
		return nil, err
	}

	// An export may have runs without a failover: drills, or a run that ended before its failover began.
	var failover client.Failover
	p := &proof{}
	failoverRecord, errFailover := postmortem.Record(text)
	hasOnlyRuns := errors.Is(errFailover, postmortem.ErrNoRecord) && len(runRecords) > 0
	if !hasOnlyRuns {
		if errFailover != nil {
			return nil, errFailover
		}
		p.match, err = decodeRecord(failoverRecord, api.RecordedFailover, &failover)
		if err != nil {
			return nil, err
		}
	}

	// Each run must belong to the failover. Without one, the export is a single run, or drills.
	for _, record := range runRecords {
		var run client.Run
		m, err := decodeRecord(record, api.RecordedRun, &run)
		if err != nil {
			return nil, err
		}
		needsFailover := run.Failover != "" || (len(runRecords) > 1 && run.Drill == nil)
		if hasOnlyRuns && needsFailover {
			return nil, errFailover
		}
		if run.Failover != failover.ID {
			return nil, fmt.Errorf("run %q is not of failover %q: export the failover again", run.ID, failover.ID)
		}
		failover.Runs = append(failover.Runs, run)
		p.Runs = append(p.Runs, runProof{Run: run.ID, match: m})
	}

	slices.SortStableFunc(failover.Runs, func(a, b client.Run) int { return a.RequestedAt.Compare(b.RequestedAt) })
	p.Failover = failover.ID
	p.Summary = p.summaryOf(failover)
	return p, nil
}

func (p *proof) summaryOf(f client.Failover) []string {
	switch {
	case p.SHA256 != "":
		return postmortem.New(f).Summary
	case len(f.Runs) > 1:
		return append(postmortem.NewPeriod(client.DrillQuery{}, f.Runs).Summary, "This counts the reports in the export, and does not prove that there were no other drills.")
	case f.Runs[0].Drill != nil:
		return postmortem.NewDrill(f.Runs[0]).Summary
	}
	return []string{advice.Run(f.Runs[0]).Text, "Its failover never began."}
}

func decodeRecord(record []byte, show func([]byte) ([]byte, error), into any) (match, error) {
	shown, err := show(record)
	if err != nil {
		return match{}, err
	}
	return match{SHA256: fmt.Sprintf("%x", sha256.Sum256(record))}, json.Unmarshal(shown, into)
}

func (p *proof) compareRuns(ends []audit.Record) {
	for _, r := range ends {
		exported := false
		for i := range p.Runs {
			if p.Runs[i].Run == r.Outcome.Run {
				exported = true
				p.Runs[i].compare(r, r.Outcome.SHA256)
			}
		}
		if !exported && p.Failover != "" && r.Outcome.Failover == p.Failover {
			p.Omitted = append(p.Omitted, r.Outcome.Run)
		}
	}
}

// compare notes an audit record with the same ID, unless an earlier one has had the same hash.
func (m *match) compare(r audit.Record, hash string) {
	if m.Genuine {
		return
	}
	m.Node = r.Node
	m.Number = r.Number
	m.Genuine = hash == m.SHA256 //mutant:export-proved-by-its-name
}

// whyNotProved returns why the record of a failover or a run is not proved, or nil.
func (m *match) whyNotProved(dir, export, kind, id string) error {
	switch {
	case m.Genuine:
		return nil
	case m.Node == "":
		return fmt.Errorf("%s has no end of %s %q: if it has just ended, wait some seconds; else try the audit files of the other nodes", dir, kind, id)
	}
	return fmt.Errorf("%s was changed: %s recorded another end of %s %q, in record %d", export, m.Node, kind, id, m.Number)
}

func (p *proof) print(w *term.Screen) {
	w.Blank()
	for _, run := range p.Runs {
		w.Printf("Run %s is as %s recorded it at its end, in record %d.\n", run.Run, run.Node, run.Number)
	}
	if p.Failover != "" {
		w.Printf("Failover %s is as %s recorded it at its end, in record %d:\n", p.Failover, p.Node, p.Number)
	}
	w.Line(p.Summary...)
	for _, id := range p.Omitted {
		w.Printf("The export lacks the record of run %s, so this summary leaves it out: export the failover again.\n", id)
	}
	w.Line("This comes from the records. The text around them in the export has no hash, and was not checked.")
}
