package evidence

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/history"
)

// linearizeWithin bounds the check for linearizability.
const linearizeWithin = 2 * time.Minute

// Verdict is the result of all checks.
type Verdict struct {
	Violations []Violation `json:"violations"`
	Undecided  []string    `json:"undecided"` // checks that ran out of time
}

// add adds a violation.
func (v *Verdict) add(check, where, format string, args ...any) {
	v.Violations = append(v.Violations, Violation{Check: check, Where: where, Says: fmt.Sprintf(format, args...)})
}

// Check runs all checks on the evidence.
func (e *Evidence) Check() Verdict {
	var v Verdict
	for _, check := range []func(*Verdict){
		e.checkJournals, e.checkData, e.checkFailovers, e.checkMembers, e.checkVolumes, e.checkStale, e.checkLogs, e.checkProgress,
	} {
		check(&v)
	}
	v.Violations = slices.Concat(v.Violations, e.CheckExits(), e.Asserted)
	switch result := history.Check(e.Operations, linearizeWithin); result.Verdict {
	case history.Violated:
		v.add("linearizability", "operations.json: "+result.Object+" (-recheck draws it)", "the answers about %s are not linearizable", result.Object)
	case history.Undecided:
		v.Undecided = append(v.Undecided, "linearizability of "+result.Object)
	case history.Linearizable:
	}
	return v
}

// Draw writes an HTML page that shows the first history that is not linearizable. It
// returns the path of the page, or "" if every history is linearizable.
func (e *Evidence) Draw(dir string) (path string, err error) {
	result := history.Check(e.Operations, linearizeWithin)
	if result.Verdict != history.Violated {
		return "", nil
	}
	path = filepath.Join(dir, "linearizability.html")
	f, err := os.Create(path)
	if err != nil {
		return "", err
	}
	if err := result.Visualize(f); err != nil {
		return "", fmt.Errorf("%w, %w", err, f.Close())
	}
	return path, f.Close()
}

// checkFailovers checks G5: every failover has ended, and every accepted failover has a
// record.
func (e *Evidence) checkFailovers(found *Verdict) {
	known := map[string]bool{}
	for _, f := range e.Final.Failovers {
		known[f.ID] = true
		if !f.Finished() {
			found.add("G5", "final.json: failover "+f.ID, "failover %s to %s is still %s in attempt %d: %s", f.ID, f.Target, f.Phase, f.Attempt, f.Error)
		}
	}
	for _, op := range e.Operations {
		if op.Request.Kind == history.RequestFailover && accepted(op) && !known[op.Request.ID] {
			found.add("G13", "operations.json: failover "+op.Request.ID, "failover %s was accepted, but no node has a record of it", op.Request.ID)
		}
	}
}

func accepted(op history.Operation) bool { return !op.Answer.Unknown && op.Answer.Code == "" }

// checkMembers checks G10: all nodes agree on the site, and every member was told the
// site.
func (e *Evidence) checkMembers(found *Verdict) {
	say := func(format string, args ...any) { found.add("G10", "final.json", format, args...) }
	if e.Final.Converged != "" {
		say("after %v: %s", e.Final.Took.Round(time.Second), e.Final.Converged)
	}
	cl := e.Final.Cluster
	if len(e.Final.Nodes) != e.Run.Nodes || len(cl.Members) != e.Run.Nodes {
		say("%d nodes and %d members, want %d of each", len(e.Final.Nodes), len(cl.Members), e.Run.Nodes)
	}
	for _, n := range e.Final.Nodes {
		if n.Ready != "" || n.Epoch != cl.Epoch || n.Site != cl.ActiveBackendID {
			say("%s is at epoch %d on %s, not at epoch %d on %s: %s", n.Node, n.Epoch, n.Site, cl.Epoch, cl.ActiveBackendID, n.Ready)
		}
	}
	for _, m := range cl.Members {
		if m.Reported.Epoch != cl.Epoch || m.Reported.ActiveBackendID != cl.ActiveBackendID {
			say("%s was told epoch %d on %s, not epoch %d on %s: %s", m.Host,
				m.Reported.Epoch, m.Reported.ActiveBackendID, cl.Epoch, cl.ActiveBackendID, m.Reported.Error)
		}
	}
}

// checkVolumes checks G13 for volumes and snapshots. Acknowledged objects exist, no
// operation is still pending, and every available volume has its file.
func (e *Evidence) checkVolumes(found *Verdict) {
	status := map[string]string{}
	for _, v := range e.Final.Volumes {
		status[v.ID] = v.Status
	}
	for _, s := range e.Final.Snapshots {
		status[s.ID] = s.Status
	}
	settled := []string{"available", "in-use", "error", "error_deleting", "error_extending"}
	for id, s := range status {
		if !slices.Contains(settled, s) {
			found.add("defined status", "final.json: "+id, "%s is still %s", id, s)
		}
	}
	for id, asked := range e.asked() {
		switch s, there := status[id]; {
		case asked.created && !asked.deleted && !asked.maybe && !there:
			found.add("G13", "operations.json: "+id, "%s was created, but no longer exists", id)
		case asked.deleted && there && s != "error_deleting" && s != "error":
			// A deletion may fail. The volume is then in error once a failover leaves it behind.
			found.add("G13", "operations.json: "+id, "%s was deleted, but is %s", id, s)
		}
	}
	e.checkFiles(found)
}

// asked is what clients requested for a volume or snapshot.
type asked struct {
	created, deleted bool // and a node accepted the request
	maybe            bool // a deletion may have had an effect
}

func (e *Evidence) asked() map[string]asked {
	all := map[string]asked{}
	for _, op := range e.Operations {
		a := all[op.Request.ID]
		switch op.Request.Kind {
		case history.CreateVolume, history.CreateSnapshot:
			a.created = a.created || accepted(op)
		case history.DeleteVolume, history.DeleteSnapshot:
			a.deleted = a.deleted || accepted(op)
			a.maybe = a.maybe || op.Answer.Unknown
		case history.ExtendVolume, history.ReadVolume, history.ReadSnapshot, history.RequestFailover, history.AbortFailover,
			history.ReadFailover, history.SetFrozen, history.ReadCluster, history.AdoptCluster:
			continue
		}
		all[op.Request.ID] = a
	}
	return all
}

const gib = 1 << 30

// checkFiles checks that the file of every available volume is complete at the active
// site.
func (e *Evidence) checkFiles(found *Verdict) {
	bytes := map[string]int64{}
	for _, f := range e.Final.Files {
		bytes[f.Volume] = f.Bytes
	}
	for _, v := range e.Final.Volumes {
		if got := bytes[v.ID]; v.Status == "available" && got != v.Size*gib {
			found.add("G13", "final.json: volume "+v.ID, "volume %s is available with %d GiB, and its file at %s has %d bytes",
				v.ID, v.Size, e.Final.Cluster.ActiveBackendID, got)
		}
	}
}

// checkStale checks the rest of G8. A stale read shows a committed state, so no later
// linearizable read is behind it. A node's state never goes back between two restarts.
// Every answer says how stale it is.
func (e *Evidence) checkStale(found *Verdict) {
	say := func(i int, format string, args ...any) {
		found.add("G8", fmt.Sprintf("stale.json: entry %d", i), format, args...)
	}
	last := map[[2]int]StaleRead{}
	for i, s := range e.Stale {
		life := [2]int{s.Node, s.Life}
		if before := last[life]; s.Epoch < before.Epoch && before.End < s.Begin {
			say(i, "node %d showed epoch %d after epoch %d", s.Node, s.Epoch, before.Epoch)
		}
		if before := last[life]; s.Epoch >= before.Epoch {
			last[life] = s
		}
		if !s.Says {
			say(i, "node %d did not report the age of its answer", s.Node)
		}
		if op, behind := e.behind(s); behind {
			say(i, "node %d showed epoch %d, and a linearizable read after that epoch %d", s.Node, s.Epoch, op.Answer.Epoch)
		}
	}
}

// behind returns a linearizable read that began after a stale read and shows an older
// state.
func (e *Evidence) behind(s StaleRead) (history.Operation, bool) {
	for _, op := range e.Operations {
		if op.Request.Kind == history.ReadCluster && accepted(op) && e.Run.Start+int64(op.Begin) > s.End && op.Answer.Epoch < s.Epoch {
			return op, true
		}
	}
	return history.Operation{}, false
}

func (e *Evidence) checkLogs(found *Verdict) {
	for _, f := range e.Logs {
		found.add("no agent breaks", fmt.Sprintf("nodes/%s/log:%d", f.Node, f.Line), "%s", f.Text)
	}
}
