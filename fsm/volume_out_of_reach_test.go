package fsm_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// leavesBehind fails over to site-b and leaves three volumes behind: an unreplicated one,
// another with a snapshot, and one in a group whose promotion failed.
func (l *log) leavesBehind() {
	l.tb.Helper()
	l.replicationGroup("g1", "stale")
	l.volume("local", false)
	l.volume("copied", false)
	l.snapshot("s", "copied")
	l.failsOver("f1", "site-b", fsm.VolumeResult{VolumeID: "stale", Failed: true})
	l.do(fsm.SetClusterDisabled{Cluster: dev})
}

// The state refuses to delete a volume that is out of reach. It says where the volume is,
// and what to do.
func TestVolumeOutOfReachIsNotDeleted(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		cmd fsm.Command
		id  string
	}{
		"deleted":                      {fsm.DeleteVolume{ID: "local"}, "local"},
		"forced deletion":              {fsm.DeleteVolume{ID: "local", Force: true}, "local"},
		"deletion with snapshots":      {fsm.DeleteVolume{ID: "copied", Cascade: true}, "copied"},
		"unmanaged":                    {fsm.UnmanageVolume{ID: "local"}, "local"},
		"its snapshot":                 {fsm.DeleteSnapshot{ID: "s"}, "copied"},
		"deletion of its group":        {fsm.DeleteGroup{ID: "g1", Volumes: true}, "stale"},
		"volume that was not promoted": {fsm.DeleteVolume{ID: "stale"}, "stale"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.leavesBehind()
			r := l.refusal(tc.cmd, fsm.ErrConflict)
			equal(t, "field", r.Field, "site")
			equal(t, "site", r.Value, "default")
			if !strings.Contains(explain.Refusal(r), `fail back to "default" first`) || !strings.Contains(explain.Refusal(r), "lockstep volume forget "+tc.id+" default") {
				t.Errorf("%q does not tell the operator what to do", explain.Refusal(r))
			}
		})
	}
	l := newDeployment(t)
	l.leavesBehind()
	l.failsOver("f2", "default")
	l.do(fsm.DeleteVolume{ID: "local"}, fsm.DeleteSnapshot{ID: "s"}, fsm.DeleteGroup{ID: "g1", Volumes: true})
}

// A volume whose creation failed is at no site, so it can be deleted at any site.
func TestVolumeThatWasNeverCreatedIsDeletedAnywhere(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1}})
	l.do(l.end(l.s.Owed(n1, 1)[0], "no space"))
	l.failsOver("f1", "site-b")
	l.do(fsm.DeleteVolume{ID: "v", Host: n1})
	l.finishOps(n1)
	equal(t, "volumes", l.s.VolumeCount(), 0)
}

// A driver may report that it has deleted a volume that is at another site. That report
// is void, because the driver found nothing to delete.
func TestVolumeIsNotDeletedAtAnotherSite(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		cmd  fsm.Command
		id   string
		want fsm.VolumeStatus
	}{
		"deleted":      {fsm.DeleteVolume{ID: "v", Host: n1, Cascade: true}, "v", fsm.StatusErrorDeleting},
		"unmanaged":    {fsm.UnmanageVolume{ID: "w", Host: n1}, "w", fsm.StatusErrorDeleting},
		"extended":     {fsm.ExtendVolume{ID: "w", Size: 2, Host: n1}, "w", fsm.StatusErrorExtending},
		"its snapshot": {fsm.DeleteSnapshot{ID: "s", Host: n1}, "v", fsm.StatusAvailable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.volume("v", false)
			l.volume("w", false)
			l.snapshot("s", "v")
			l.do(tc.cmd)
			l.failsOver("f1", "site-b")
			l.finishOps(n1)
			if _, ok := l.s.Snapshot("s"); !ok {
				t.Error("the snapshot was deleted")
			}
			l.failsOver("f2", "default")
			equal(t, "status after the failback", l.vol(tc.id).Status, tc.want)
			equal(t, "size", l.vol(tc.id).Size, 1)
		})
	}
}

// ForgetVolume accepts only the site where the volume was left. Everything that depends
// on the volume goes with it.
func TestForgetVolume(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("near", true)
	l.leavesBehind()
	l.refused(fsm.ForgetVolume{ID: "nobody", Site: "default"}, fsm.ErrNotFound)
	l.refused(fsm.ForgetVolume{ID: "near", Site: "site-b"}, fsm.ErrConflict)
	r := l.refusal(fsm.ForgetVolume{ID: "local", Site: "site-b"}, fsm.ErrConflict)
	equal(t, "allowed", strings.Join(r.Allowed, " "), "default")
	l.do(fsm.ForgetVolume{ID: "local", Site: "default"}, fsm.ForgetVolume{ID: "copied", Site: "default"}, fsm.ForgetVolume{ID: "stale", Site: "default"})
	equal(t, "volumes", l.s.VolumeCount(), 1)
	if _, ok := l.s.Snapshot("s"); ok {
		t.Error("the snapshot of a forgotten volume still exists")
	}
	equal(t, "volumes of the group", len(l.s.GroupVolumes("g1")), 0)
	equal(t, "usage", l.s.Usage(""), fsm.Usage{Volumes: 1, Gigabytes: 1, Groups: 1})
	equal(t, "operations", len(l.s.Owed(n1, 9)), 0)
	if digest(t, restored(t, l.s)) != digest(t, l.s) {
		t.Error("a snapshot restores a different state")
	}
}

// A volume cannot be forgotten while a server uses it, or while it may soon be within
// reach again.
func TestForgettingIsRefused(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		before func(*log)
		then   func(*log)
		code   fsm.Code
	}{
		"while it is attached":                   {func(l *log) { l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "local"}}) }, nil, fsm.ErrConflict},
		"while an operation on it is unfinished": {func(l *log) { l.do(fsm.DeleteVolume{ID: "local", Host: n1, Cascade: true}) }, nil, fsm.ErrConflict},
		"while a snapshot of it is deleted":      {func(l *log) { l.do(fsm.DeleteSnapshot{ID: "sl", Host: n1}) }, nil, fsm.ErrConflict},
		"during a failback":                      {func(*log) {}, func(l *log) { l.ask("f2", "default") }, fsm.ErrFailingOver},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.volume("local", false)
			l.snapshot("sl", "local")
			tc.before(l)
			l.failsOver("f1", "site-b")
			if tc.then != nil {
				tc.then(l)
			}
			l.refused(fsm.ForgetVolume{ID: "local", Site: "default"}, tc.code)
		})
	}
}

// The wrong site in a refusal could make an operator forget a volume that is intact.
func TestVolumeThatMissedTwoFailovers(t *testing.T) {
	t.Parallel()
	for _, format := range []uint8{2, fsm.Format} {
		l := deploymentIn(t, format)
		l.volume("twice", true)
		l.volume("once", true)
		l.finishOps(n1)
		twice := fsm.VolumeResult{VolumeID: "twice", Failed: true}
		l.failsOver("f1", "site-b", twice)
		l.failsOver("f2", "site-c", twice, fsm.VolumeResult{VolumeID: "once", Failed: true})
		for id, want := range map[string]string{"twice": "default", "once": "site-b"} {
			site, _ := l.s.LostAt(id)
			equal(t, id, site, want)
		}
	}
}
