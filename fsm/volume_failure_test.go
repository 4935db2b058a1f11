package fsm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// why returns the sentence that says why a volume is in error.
func (l *log) why(volume string) string { return explain.Refusal(l.s.VolumeProblem(volume)) }

// fail reports an error for every operation that node1 owes.
func (l *log) fail(problem string) {
	l.tb.Helper()
	for _, op := range l.s.Owed(n1, 100) {
		l.do(l.end(op, problem))
	}
}

func TestVolumeInErrorSaysWhy(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		does   func(l *log)
		status fsm.VolumeStatus
		want   string
	}{
		"creation": {func(l *log) {
			l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "w", Size: 1, Host: n1}})
			l.fail("no space")
		}, fsm.StatusError, "its creation failed: no space"},
		"deletion":  {func(l *log) { l.do(fsm.DeleteVolume{ID: "v"}); l.fail("busy") }, fsm.StatusErrorDeleting, "its deletion failed: busy"},
		"extension": {func(l *log) { l.do(fsm.ExtendVolume{ID: "v", Size: 2}); l.fail("full") }, fsm.StatusErrorExtending, "its extension failed: full"},
		"release":   {func(l *log) { l.do(fsm.UnmanageVolume{ID: "v"}); l.fail("busy") }, fsm.StatusErrorDeleting, "releasing it failed: busy"},
		"change of type, which leaves the status": {func(l *log) {
			l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "gold"}}, fsm.RetypeVolume{ID: "v", Type: "gold"})
			l.fail("not possible")
		}, fsm.StatusAvailable, "the change of its type failed: not possible"},
		"adoption": {func(l *log) {
			l.do(fsm.ManageVolume{Volume: fsm.Volume{ID: "w", Host: n1, Reference: "lun-1"}})
			l.fail("no such lun")
		}, fsm.StatusError, "its adoption failed: no such lun"},
		"adoption of something without a size": {func(l *log) {
			l.do(fsm.ManageVolume{Volume: fsm.Volume{ID: "w", Host: n1, Reference: "lun-1"}})
			l.fail("")
		}, fsm.StatusError, "its adoption failed: size 0 must be at least 1 GiB"},
		"no service left": {func(l *log) {
			l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "w", Size: 1, Host: lone}})
			gone := l.remove(lone)
			gone.Lost = true
			l.do(gone)
		}, fsm.StatusError, "its creation failed: the last service that could finish it was removed"},
		"set by an administrator": {func(l *log) { l.do(fsm.ResetVolume{ID: "v", Status: fsm.StatusError}) }, fsm.StatusError, "an administrator set this status"},
		"type that is not replicated": {func(l *log) {
			l.volume("w", false)
			l.failsOver("f1", "site-b")
		}, fsm.StatusError, `it is not replicated, so it stays at site "default"`},
		"promotion failed": {func(l *log) {
			l.failsOver("f1", "site-b", fsm.VolumeResult{VolumeID: "v", Failed: true, ReplicationExtendedStatus: "no image"})
		}, fsm.StatusError, `failover f1 did not promote it, so it stays at site "default", which is out of reach until the cluster returns there: no image`},
		"deleted since the backup": {func(l *log) {
			file := backup(l.tb, l.s)
			l.do(fsm.DeleteVolume{ID: "v"})
			l.finishOps(n1)
			l.do(l.upload(file))
		}, fsm.StatusError, "the storage does not have its data: it was deleted after the backup that was restored"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := settled(t)
			l.volume("v", true)
			equal(t, "reason of a volume without a problem", l.why("v"), "")
			tc.does(l)
			id := "v"
			if _, ok := l.s.Volume("w"); ok {
				id = "w"
			}
			equal(t, "status", l.vol(id).Status, tc.status)
			if got := l.why(id); !strings.HasPrefix(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
			equal(t, "the reason after a snapshot", explain.Refusal(restored(t, l.s).VolumeProblem(id)), l.why(id))
		})
	}
}

// A failure stays until an operation of its kind succeeds, the status is set, or the
// volume is gone.
func TestFailureIsKeptUntilItIsOver(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("v", true)
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "gold"}}, fsm.RetypeVolume{ID: "v", Type: "gold"})
	l.fail("not possible")
	l.do(fsm.ExtendVolume{ID: "v", Size: 2})
	equal(t, "while it is extended", l.why("v"), "")
	l.finishOps(n1)
	equal(t, "after another operation", l.why("v"), "the change of its type failed: not possible")
	l.do(fsm.RetypeVolume{ID: "v", Type: "gold"})
	l.finishOps(n1)
	equal(t, "after the same operation", l.why("v"), "")

	l.do(fsm.ExtendVolume{ID: "v", Size: 3})
	l.fail("full")
	l.do(fsm.ResetVolume{ID: "v", Status: fsm.StatusAvailable})
	equal(t, "after its status was set", l.why("v"), "")

	l.do(fsm.DeleteVolume{ID: "v"})
	l.fail("busy")
	l.do(fsm.DeleteVolume{ID: "v"})
	l.finishOps(n1)
	equal(t, "failures of deleted volumes", len(slices.Collect(l.s.Failures(0))), 0)
}

func TestSnapshotInErrorSaysWhy(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("v", false)
	l.snapshot("good", "v")
	l.snapshot("kept", "v")
	l.snapshot("set", "v")
	l.do(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "bad", VolumeID: "v"}}, fsm.DeleteSnapshot{ID: "kept"}, fsm.ResetSnapshot{ID: "set", Status: fsm.StatusError})
	l.fail("no space")
	problems := func() (all []string) {
		for p := range l.s.SnapshotProblems("v") {
			all = append(all, p.Snapshot.ID+": "+explain.Refusal(p.Why))
		}
		return all
	}
	equal(t, "problems", strings.Join(problems(), "\n"), "bad: its creation failed: no space\nkept: its deletion failed: no space\nset: an administrator set this status")
	equal(t, "problem of the volume", l.why("v"), "")
	l.failsOver("f1", "site-b")
	equal(t, "problems while the volume explains them", len(problems()), 0)
	l.failsOver("f2", "default")
	l.do(fsm.ResetSnapshot{ID: "bad", Status: fsm.StatusAvailable}, fsm.DeleteSnapshot{ID: "kept"})
	l.finishOps(n1)
	equal(t, "problems that are left", strings.Join(problems(), "\n"), "set: an administrator set this status")
	equal(t, "failures", len(slices.Collect(l.s.Failures(0))), 0)
}

func TestFailuresAreListedNewestFirst(t *testing.T) {
	t.Parallel()
	l := settled(t)
	for _, id := range []string{"a", "b"} {
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: n1}})
	}
	l.fail("no space")
	all := slices.Collect(l.s.Failures(0))
	equal(t, "newest first", all[0].VolumeID+all[1].VolumeID, "ba")
	equal(t, "next", slices.Collect(l.s.Failures(all[0].Number))[0].VolumeID, "a")
	equal(t, "failures after a snapshot", len(slices.Collect(restored(t, l.s).Failures(0))), 2)
}

// A release that only knows format 1 keeps no reasons. With a reason, the replicas would
// differ.
func TestFailuresWaitForTheirFormat(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1}})
	before := len(snapshotOf(t, l.s))
	l.fail(strings.Repeat("no space", 100))
	if size := len(snapshotOf(t, l.s)); size > before {
		t.Errorf("the error is in the state, which grew from %d to %d bytes", before, size)
	}
	l.do(fsm.FinalizeFormat{Format: fsm.Format})
	if why := l.why("v"); !strings.Contains(why, "search the logs") {
		t.Errorf("got %q", why)
	}
}

// An older release would drop such a cause, and its state would then differ.
func TestANewCauseWaitsForItsFormat(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 6)
	for _, cause := range []fsm.Reason{fsm.SourceBusy, fsm.OnlySpareKey, fsm.BackupNotDeletable} {
		if l.s.Supports(fsm.EndOperation{Cause: cause}) == nil {
			t.Errorf("format 6 takes the cause %s", cause)
		}
	}
}
