package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAFindingIsClearedOnlyByACheckThatWouldNoticeIt(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.done(increment("child", "p"))
	for _, step := range []struct {
		what        string
		report      fsm.ReportBackup
		full, child bool // in doubt
	}{
		{"a chunk is missing", fsm.ReportBackup{ID: "full", Error: "e", Quick: true}, true, true},
		{"the chunk is back", fsm.ReportBackup{ID: "child", Quick: true}, false, false},
		{"a chunk is corrupt", fsm.ReportBackup{ID: "full", Error: "e"}, true, true},
		{"another is missing", fsm.ReportBackup{ID: "full", Error: "e", Quick: true}, true, true},
		{"all are present", fsm.ReportBackup{ID: "child", Quick: true}, true, true},
		{"all were read", fsm.ReportBackup{ID: "child"}, false, false},
		{"the parent's key is gone", fsm.ReportBackup{ID: "full", Error: "e", Quick: true, KeyMissing: true}, true, false},
		{"the child was read", fsm.ReportBackup{ID: "child"}, true, false},
		{"the key is back", fsm.ReportBackup{ID: "full", Quick: true}, false, false},
	} {
		l.do(step.report)
		equal(t, step.what+": full", l.s.BackupInDoubt("full"), step.full)
		equal(t, step.what+": child", l.s.BackupInDoubt("child"), step.child)
	}
}

func TestAnIncrementThatBecomesFullReleasesItsParent(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(increment("child", "p"))
	start := progressOf(l.s, l.s.JobsOf("child")[0])
	start.Progress.Full = true
	l.done(start, fsm.DeleteVolumeBackup{ID: "full"})
	equal(t, "backups", l.chainsOfV(), "child")
}

func TestAFailedRestoreLeavesOnlyAnUntouchedVolumeAvailable(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	for _, attempt := range []struct {
		opened bool
		want   fsm.VolumeStatus
	}{{false, fsm.StatusAvailable}, {true, fsm.StatusErrorRestoring}, {false, fsm.StatusErrorRestoring}} {
		l.do(fsm.RestoreVolume{ID: "v", BackupID: "full"})
		report := progressOf(l.s, l.s.JobsOf("full")[0])
		report.Progress.Opened = attempt.opened
		l.do(report)
		l.do(progressOf(l.s, l.s.JobsOf("full")[0])) // starts over, as after a failover
		l.failOp()
		_, needsRescue := l.s.FailedRestore(new(l.vol("v")))
		equal(t, "status", l.vol("v").Status, attempt.want)
		equal(t, "recorded for a rescue", needsRescue, attempt.want != fsm.StatusAvailable)
	}
}
