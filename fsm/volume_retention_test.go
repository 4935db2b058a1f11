package fsm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const retentionWeek = 7 * 24 * time.Hour

func retainAll() fsm.SetRetention {
	return fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll}}
}

// retaining returns a deployment that retains all volumes. Project p has the volume v1 with the snapshot s1.
func retaining(t *testing.T) *log {
	t.Helper()
	l := newDeployment(t)
	l.done(retainAll(),
		fsm.CreateVolume{Volume: fsm.Volume{ID: "v1", ProjectID: "p", Size: 2, Host: n1, Replicated: true}},
		fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s1", VolumeID: "v1", ProjectID: "p"}})
	return l
}

func deleteV1() fsm.DeleteVolume { return fsm.DeleteVolume{ID: "v1", Cascade: true} }

func (l *log) retainedIDs() string {
	var ids []string
	for v := range restored(l.tb, l.s).RetainedVolumes() {
		ids = append(ids, v.ID)
	}
	slices.Sort(ids)
	return fmt.Sprint(ids)
}

// purgesAfter advances the leader's date, and returns the purges that the leader then plans.
func (l *log) purgesAfter(wait fsm.Time) []fsm.Command {
	l.now += wait
	o := l.sees()
	o.Date = l.now
	return slices.DeleteFunc(l.s.Plan(o), func(c fsm.Command) bool {
		_, purges := c.(fsm.PurgeExpired)
		return !purges
	})
}

// retainsVolumes applies the commands of retention for the golden log.
func (l *log) retainsVolumes() {
	l.do(fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll, Period: time.Second}})
	for _, id := range []string{"undeleted", "purged", "expired", "retained"} {
		l.done(rescueAs(id), fsm.DeleteVolume{ID: id})
	}
	l.now += second
	l.done(fsm.UndeleteVolume{ID: "undeleted"}, fsm.PurgeVolume{ID: "purged"}, fsm.PurgeExpired{IDs: []string{"expired"}},
		fsm.DismissFailoverMessages{VolumeID: "undeleted", SwitchedAt: l.now},
		fsm.ForgetPurgedKey{Key: fsm.PurgedKey{ProjectID: "p", KeyID: "k"}},
		fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainNone}})
}

func (g *generator) retention(s *fsm.State) fsm.Command {
	if s.RetentionPolicy().Period != time.Second {
		return fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll, Period: time.Second}}
	}
	id := pick(g, append(slices.Collect(s.RetainedVolumes()), fsm.Volume{ID: g.volumeOf(s)})...).ID
	return pick[fsm.Command](g,
		fsm.DeleteVolume{ID: id, Cascade: true, Force: g.odds(2)}, fsm.DeleteGroup{ID: g.groupIn(s), Volumes: true},
		fsm.UndeleteVolume{ID: id}, fsm.PurgeVolume{ID: id}, fsm.PurgeExpired{IDs: []string{id, id}},
		fsm.DismissFailoverMessages{VolumeID: id, SwitchedAt: g.now},
		fsm.ForgetPurgedKey{Key: pick(g, append(slices.Collect(s.PurgedKeys()), fsm.PurgedKey{})...)})
}

func everyVolume(s *fsm.State) []fsm.Volume {
	return slices.Concat(slices.Collect(s.Volumes(0)), slices.Collect(s.InternalVolumes()), slices.Collect(s.RetainedVolumes()))
}

// checkRetained checks that nothing uses a volume that may be purged.
func (h *history) checkRetained() {
	h.Helper()
	for v := range h.s.RetainedVolumes() {
		_, inLiveGroup := h.s.VisibleGroup(v.GroupID)
		if !v.Retained() || inLiveGroup || len(h.s.Attachments(v.ID)) > 0 {
			h.Errorf("a volume is listed as retained, but is in use: %+v", v)
		}
	}
}

func TestVolumesThatChangedZoneAreRetainedByDefault(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, targetZone string
		format           uint8
		want             string
	}{
		{"a zone per site", "az2", 5, "[asked-for-az1 failed-back failed-over]"},
		{"one zone", "az1", 5, "[]"},
		{"format 4", "az2", 4, "[]"},
	} {
		l := deploymentIn(t, tc.format)
		zones := []fsm.KeyValue{{Key: "default", Value: "az1"}, {Key: "site-b", Value: tc.targetZone}}
		l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Zones: zones}})
		l.volume("failed-over", true)
		l.volume("home-again", true)
		l.failsOver("f1", "site-b")
		l.do(fsm.SetClusterDisabled{Cluster: dev})
		l.volume("failed-back", true)
		l.volume("never-moved", true)
		l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "asked-for-az1", Size: 1, Host: n1, Replicated: true, RequestedZone: "az1"}})
		l.done(fsm.DeleteVolume{ID: "failed-over"}, fsm.DeleteVolume{ID: "never-moved"}, fsm.DeleteVolume{ID: "asked-for-az1"})
		l.failsOver("f2", "default")
		l.done(fsm.DeleteVolume{ID: "failed-back"}, fsm.DeleteVolume{ID: "home-again"})
		equal(t, tc.name, l.retainedIDs(), tc.want)
		equal(t, tc.name+": volumes of users", l.s.VolumeCount(), 0)
	}
}

func TestRetainedVolumeIsGoneForUsersAndBilling(t *testing.T) {
	t.Parallel()
	l := retaining(t)
	usage := l.s.Usage("p")
	l.do(fsm.SetNotifying{On: true}, deleteV1())
	equal(t, "lists", l.read(), "")
	_, visible := l.s.VisibleVolume("v1")
	equal(t, "visible", visible, false)
	equal(t, "usage", l.s.Usage("p"), fsm.Usage{})
	equal(t, "usage after a Raft snapshot", restored(t, l.s).Usage("p"), fsm.Usage{})
	equal(t, "driver calls", len(l.s.Owed(n1, 9)), 0)
	equal(t, "allocated GiB", l.s.Allocation(dev, "").GiB, 2)
	equal(t, "volumes to promote", len(slices.Collect(l.s.ReplicatedVolumes(dev))), 1)
	equal(t, "notices", l.sent(), "snapshot.delete.start:s1 snapshot.delete.end:s1 volume.delete.start:v1 volume.delete.end:v1")
	for _, late := range []fsm.Command{
		deleteV1(),
		fsm.DeleteSnapshot{ID: "s1"},
		fsm.ExtendVolume{ID: "v1", Size: 9},
		fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v1"}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "copy", Size: 2, Host: n1, SnapshotID: "s1"}},
	} {
		l.refused(late, fsm.ErrNotFound)
	}

	l.do(fsm.UndeleteVolume{ID: "v1"})
	equal(t, "usage after the undelete", l.s.Usage("p"), usage)
	equal(t, "notices", l.sent(), "volume.create.start:v1 volume.create.end:v1 snapshot.create.start:s1 snapshot.create.end:s1")
	l.refused(fsm.PurgeVolume{ID: "v1"}, fsm.ErrNotFound)
}

func TestRetainedVolumeIsPurgedWhenItExpires(t *testing.T) {
	t.Parallel()
	l := retaining(t)
	l.do(deleteV1(), fsm.SetNotifying{On: true}, fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainNone, Period: time.Second}})
	l.wait(retentionWeek - time.Second)
	equal(t, "purges before the expiry", len(l.purgesAfter(0)), 0)
	l.refused(fsm.PurgeExpired{IDs: []string{"v1"}}, fsm.ErrStale)

	l.do(l.purgesAfter(second)...)
	l.conflict(fsm.UndeleteVolume{ID: "v1"}, fsm.VolumeBeingPurged)
	l.do(l.end(l.s.Owed(n1, 1)[0], "the array is busy"))
	equal(t, "purges right after a failure", len(l.purgesAfter(second)), 0)
	l.done(l.purgesAfter(60 * second)...)
	equal(t, "records", l.vol("v1").ID+l.snap("s1").ID, "")
	equal(t, "usage", l.s.Usage("p"), fsm.Usage{})
	equal(t, "notices", l.sent(), "")
}

func TestRetainedVolumeAtAnotherSiteIsNotPurged(t *testing.T) {
	t.Parallel()
	l := retaining(t)
	l.do(deleteV1())
	l.failsOver("f1", "site-b", fsm.VolumeResult{VolumeID: "v1", Failed: true})
	l.wait(retentionWeek)
	equal(t, "purges", len(l.purgesAfter(0)), 0)
	l.conflict(fsm.PurgeVolume{ID: "v1"}, fsm.VolumeLeft)
	l.do(fsm.ForgetVolume{ID: "v1", Site: "default"})
	equal(t, "retained", l.retainedIDs(), "[]")
}

func TestRetainedVolumeKeepsItsKey(t *testing.T) {
	t.Parallel()
	l := retaining(t)
	l.done(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "luks", Encryption: fsm.Encryption{ID: "e"}}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "secret", Size: 1, Host: n1, VolumeType: "luks", KeyID: "k"}},
		fsm.DeleteVolume{ID: "secret"})
	equal(t, "unused keys", len(l.s.UnusedKeys([]string{"k"})), 0)
}

func TestGroupIsRetainedAsAWhole(t *testing.T) {
	t.Parallel()
	l := retaining(t)
	l.replicationGroup("g1", "a", "b")
	deleteGroup := fsm.DeleteGroup{ID: "g1", Volumes: true}
	l.do(deleteGroup)
	equal(t, "retained", l.retainedIDs(), "[a b]")
	equal(t, "listed groups", len(slices.Collect(l.s.Groups(0))), 0)
	l.refused(deleteGroup, fsm.ErrNotFound)
	saved := backup(t, l.s)

	l.do(fsm.UndeleteVolume{ID: "a"})
	l.do(l.upload(saved))
	equal(t, "retained after the undelete", l.retainedIDs(), "[]")
	equal(t, "listed groups after the undelete", len(slices.Collect(l.s.Groups(0))), 1)

	l.done(deleteGroup, fsm.PurgeVolume{ID: "a"}, fsm.PurgeVolume{ID: "b"})
	equal(t, "the group after the last purge", l.g1().ID, "")
}

func TestStateRestoreKeepsTheFateOfRetainedVolumes(t *testing.T) {
	t.Parallel()
	live := fsm.Usage{Volumes: 1, Snapshots: 1, Gigabytes: 4}
	deleted := []fsm.Command{deleteV1()}
	newer := []fsm.Command{fsm.CreateVolume{Volume: fsm.Volume{ID: "v2", ProjectID: "p", Size: 1, Host: n1}}, fsm.DeleteVolume{ID: "v2"}}
	for _, tc := range []struct {
		name          string
		before, after []fsm.Command // the backup
		retained      string
		usage         fsm.Usage
	}{
		{"deleted since", nil, deleted, "[]", live},
		{"created and deleted since", nil, newer, "[v2]", live},
		{"still retained", deleted, nil, "[v1]", fsm.Usage{}},
		{"undeleted since", deleted, []fsm.Command{fsm.UndeleteVolume{ID: "v1"}}, "[]", live},
		{"purged since", deleted, []fsm.Command{fsm.PurgeVolume{ID: "v1"}}, "[]", fsm.Usage{}},
	} {
		l := retaining(t)
		l.done(tc.before...)
		saved := backup(t, l.s)
		l.done(tc.after...)
		l.do(l.upload(saved))
		equal(t, tc.name, l.retainedIDs(), tc.retained)
		equal(t, tc.name+": usage", l.s.Usage("p"), tc.usage)
		l.wait(retentionWeek)
		equal(t, tc.name+": expires", len(l.purgesAfter(0)) > 0, tc.retained != "[]")
	}
}

func TestRetainedVolumeWithUnknownHistoryDoesNotExpire(t *testing.T) {
	t.Parallel()
	for name, loseHistory := range map[string]func(*log){
		"export": func(l *log) { l.do(fsm.BeginExport{}, fsm.EndExport{}, fsm.CancelExport{}) },
		"recovery": func(l *log) {
			l.index++
			l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index, At: l.now}, fsm.Directory{ID: "recovered"})
		},
	} {
		l := retaining(t)
		l.do(deleteV1())
		loseHistory(l)
		l.wait(2 * retentionWeek)
		equal(t, name+": purges", len(l.purgesAfter(0)), 0)
		l.do(fsm.ConfirmVolumes{All: true})
		l.done(fsm.PurgeVolume{ID: "v1"})
		equal(t, name+": retained after an operator's purge", l.retainedIDs(), "[]")
	}
}
