package auto_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func (w *world) createVolumes(count int) {
	host := w.a.host(first)
	for i := range count {
		id := fmt.Sprint("v", i)
		w.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: id, Host: host, Size: 1, Replicated: true}})
		w.do(fsm.EndOperation{Operation: w.state.Owed(host, 1)[0].ID, Host: host, Epoch: 1})
	}
}

// measure gives a member a new contact with the first site.
func (w *world) measure(n *node) {
	n.contact = fsm.Contact{At: fsm.TimeOf(w.now), LagKnown: len(w.broken) == 0, LagMS: w.now.Sub(w.synced).Milliseconds()}
	n.replicas = &preflight.ReplicaReport{At: w.now}
	for _, id := range w.broken {
		n.replicas.Worst = append(n.replicas.Worst, preflight.Replica{VolumeID: id, Problem: fsm.RecoveryBroken})
	}
	n.replicas.Worst = append(n.replicas.Worst,
		preflight.Replica{VolumeID: "new", Problem: fsm.RecoverySyncing, New: true},
		preflight.Replica{VolumeID: "oldest", RecoveryPoint: w.synced})
}

func TestG22_APolicyToleratesAFewReplicas(t *testing.T) {
	t.Parallel()
	drill := func(w *world) { w.faultyReplica() }
	unlink := func(w *world) {
		w.unlinked = true
		w.pass(11 * time.Minute)
	}
	for name, c := range map[string]struct {
		volumes, percent int
		broken           string
		event            func(*world)
		fails            string
	}{
		"no tolerance":             {broken: "v1", fails: "loss"},
		"within a number":          {volumes: 2, broken: "v1 v2"},
		"within a share":           {percent: 5, broken: "v1"},
		"beyond a share":           {percent: 9, broken: "v1 v2", fails: "loss"},
		"a faulty one":             {volumes: 1, event: drill},
		"one faulty and broken":    {volumes: 1, broken: "v", event: drill},
		"one of each":              {volumes: 1, broken: "v1", event: drill, fails: "drill"},
		"all are late":             {volumes: 200, event: unlink, fails: "loss"},
		"deleted ones add nothing": {percent: 5, broken: "v1", event: func(w *world) { w.deleteAndRetain("v2") }, fails: "loss"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, first)
			w.createVolumes(20)
			w.set(func(t *fsm.AutoTerms) {
				t.TolerateVolumes = c.volumes
				t.ToleratePercent = c.percent
			})
			w.broken = strings.Fields(c.broken)
			if c.event != nil {
				c.event(w)
			}
			w.pass(timeout)
			w.loseSite()
			w.b.restart()
			w.witness.restart()
			w.pass(3 * timeout)

			run, acted := w.state.Run(w.policy().Run)
			if verdict := w.policy().Verdict; acted != (c.fails == "") || (!acted && !verdict.Fails(c.fails)) {
				t.Fatalf("acted: %t, with %+v", acted, verdict)
			}
			if acted && !strings.Contains(fmt.Sprint(run.Auto.Checks), "of c@first (v") {
				t.Errorf("the evidence names no volume: %v", run.Auto.Checks)
			}
		})
	}
}

func (w *world) deleteAndRetain(volume string) {
	w.Helper()
	w.do(fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll}}, fsm.DeleteVolume{ID: volume})
}

func TestTheFaultyReplicaOfADeletedVolumeIsRecheckedAndBlocksNoPolicy(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.faultyReplica()
	w.pass(timeout)
	w.is(fsm.AutoUnready, "faulty replica")

	w.deleteAndRetain("v")
	if drilled, _ := w.state.DrillScope(first, target, fsm.DrillOptions{}); len(drilled) != 1 {
		t.Errorf("a drill covers %q, want the retained volume", drilled)
	}
	w.loseSite()
	w.pass(3 * timeout)
	if w.policy().Run == "" {
		t.Errorf("the policy has not acted: %+v", w.policy().Verdict)
	}
}

// passWithDrills is like pass, and starts the drills that become due. It returns their number.
func (w *world) passWithDrills(span time.Duration) (started int) {
	for range span / tick {
		w.pass(tick)
		cl, _ := w.state.Cluster(first)
		for _, cmd := range drills.Due(w.state, "b@first", &cl, preflight.Evidence{Now: w.now}) {
			if _, isDrill := cmd.(fsm.ScheduleDrill); isDrill {
				w.do(cmd)
				started++
			}
		}
	}
	return started
}

func TestARepairedReplicaIsDrilledAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.faultyReplica()
	if got := w.passWithDrills(5 * time.Minute); got != 3 {
		t.Errorf("got %d drills, want one after 1, 2 and 4 minutes", got)
	}
	w.is(fsm.AutoUnready, "faulty replica")
	w.finding = ""
	if got := w.passWithDrills(20 * time.Minute); got != 1 {
		t.Errorf("got %d drills after the repair", got)
	}
	w.is(fsm.AutoReady, "")
}

func TestG22_APolicyKeepsAFindingThatADrillConfirmsInTheOutage(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.faultyReplica()
	w.pass(timeout)
	w.loseSite()
	if w.passWithDrills(5*timeout) == 0 {
		t.Fatal("no drill has confirmed the finding")
	}
	w.is(fsm.AutoRefused, "faulty replica")

	// New terms void the committed refusal, so the finding must count by itself.
	w.set(func(terms *fsm.AutoTerms) { terms.ToleratePercent = 1 })
	w.pass(3 * timeout)
	w.is(fsm.AutoRefused, "faulty replica")
}

func TestAPolicySaysThatItsLagMayBeDowntime(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.loseSite()
	w.b.restart()
	w.witness.restart()
	w.b.contact.LagMS = time.Hour.Milliseconds() // a member adds its downtime to the lag on its disk
	w.pass(3 * timeout)
	w.is(fsm.AutoRefused, "can include the members' downtime")
}

func TestAReplicaThatDiffersCountsAsFaulty(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.faultyReplica()
	w.pass(timeout)
	w.is(fsm.AutoUnready, "a drill has found")
	report := func(r fsm.VerificationReport) {
		r.VolumeID = "v"
		r.Site = target
		w.do(fsm.ReportVerification{Host: w.a.host(first), Epoch: 1, Reports: []fsm.VerificationReport{r}})
	}
	report(fsm.VerificationReport{Pass: fsm.VerificationPass{BeganIn: w.state.Index()}, Ended: true})
	w.pass(timeout)
	w.is(fsm.AutoReady, "")

	report(fsm.VerificationReport{Problem: "differs"})
	w.pass(timeout)
	w.is(fsm.AutoUnready, "differs from its volume")
}

func TestTheFaultyReplicaOfAnInstancesDiskCountsToo(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.pass(timeout)
	w.is(fsm.AutoReady, "")
	host := w.a.host(first)
	w.do(fsm.RecordDisks{
		Host: host, Epoch: 1, Owner: fsm.DiskOwner{ID: "web", Host: "c1", Stage: fsm.DisksReplicated},
		Disks: []fsm.FoundDisk{{ID: "root", Name: "web_disk", Size: 1, Replicated: true}},
	})
	w.do(fsm.ReportVerification{Host: host, Epoch: 1, Reports: []fsm.VerificationReport{{VolumeID: "root", Site: target, Problem: "differs"}}})
	w.pass(timeout)
	w.is(fsm.AutoUnready, "differs from its volume")
}
