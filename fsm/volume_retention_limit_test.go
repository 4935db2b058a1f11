package fsm_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// founded returns the log of a new deployment.
func founded(tb testing.TB) *log {
	tb.Helper()
	l := deploymentIn(tb, 1)
	l.do(fsm.FirstCommand(fsm.Format))
	return l
}

func limitByQuota() fsm.SetRetention {
	return fsm.SetRetention{WithinQuota: new(true), WithinPool: new(false)}
}

func limitOfP(resource string, most int64) fsm.SetQuota {
	return fsm.SetQuota{ProjectID: "p", Limits: []fsm.Limit{{Resource: resource, Max: most}}}
}

func (l *log) createInP(id string, size int64) {
	l.tb.Helper()
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: "p", Size: size, Host: n1, Replicated: true, VolumeType: fsm.DefaultTypeName}})
}

func (l *log) deleteAndPurgeExpired(id string) {
	l.tb.Helper()
	l.do(fsm.DeleteVolume{ID: id, Cascade: true})
	l.done(l.purgesAfter(0)...)
}

func TestOnlyANewDeploymentRetainsEveryVolume(t *testing.T) {
	t.Parallel()
	upgraded := deploymentIn(t, 5)
	before := upgraded.s.RetentionPolicy()
	upgraded.do(fsm.FinalizeFormat{Format: fsm.Format})
	equal(t, "the policy after an upgrade", upgraded.s.RetentionPolicy(), before)

	l := founded(t)
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Zones: []fsm.KeyValue{{Key: "default", Value: "az1"}, {Key: "site-b", Value: "az2"}}}})
	l.createInP("at-home", 1)
	l.createInP("failed-over", 1)
	l.do(fsm.DeleteVolume{ID: "at-home"})
	l.failsOver("f", "site-b")
	l.do(fsm.DeleteVolume{ID: "failed-over"})
	for _, step := range []struct {
		wait time.Duration
		want string
	}{{23 * time.Hour, "[at-home failed-over]"}, {time.Hour, "[failed-over]"}, {6 * 24 * time.Hour, "[]"}} {
		l.wait(step.wait)
		l.done(l.purgesAfter(0)...)
		equal(t, "retained", l.retainedIDs(), step.want)
	}
}

func TestG17_AClockJumpPurgesNoVolume(t *testing.T) {
	t.Parallel()
	l := retaining(t)
	l.do(deleteV1())
	equal(t, "purges", len(l.purgesAfter(30*backupDay)), 0)
	l.refused(fsm.PurgeExpired{IDs: []string{"v1"}}, fsm.ErrStale)
	equal(t, "days until the expiry", l.s.ExpiryOf(new(l.vol("v1")), l.now).Sub(l.now).Round(time.Hour), 7*24*time.Hour)
}

func TestG17_ScratchVolumesStayWithinTheQuotaAndDisplaceNoOlderVolume(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{fsm.ResourceGigabytes, fsm.ResourceGigabytes + "_" + fsm.DefaultTypeName} {
		l := founded(t)
		l.do(limitByQuota(), limitOfP(resource, 10))
		l.createInP("db", 3)
		l.done(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "db", ProjectID: "p"}})
		for _, id := range []string{"scratch1", "scratch2", "scratch3", "scratch4"} {
			l.createInP(id, 3)
			l.deleteAndPurgeExpired(id)
		}
		equal(t, "retained", l.retainedIDs(), "[scratch1 scratch2 scratch3]")
		l.deleteAndPurgeExpired("db")
		equal(t, "retained with the old volume", l.retainedIDs(), "[db scratch1]")

		l.do(limitOfP(resource, 1))
		l.createInP("scratch5", 1)
		l.deleteAndPurgeExpired("scratch5")
		equal(t, "retained with a lower quota", l.retainedIDs(), "[db scratch1]")
		equal(t, "retained GiB", restored(t, l.s).Allocation(dev, "").Retained, 6)
	}
}

func TestG17_ALowerQuotaDoesNotBypassTheRetentionLock(t *testing.T) {
	t.Parallel()
	l := founded(t)
	l.createInP("db", 1)
	l.do(limitByQuota(), lockFor(lockDelay))
	l.wait(2 * lockDelay)
	l.createInP("scratch", 1)
	l.do(limitOfP(fsm.ResourceGigabytes, 0))
	l.deleteAndPurgeExpired("scratch")
	l.deleteAndPurgeExpired("db")
	equal(t, "retained", l.retainedIDs(), "[db]")
	equal(t, "waiting changes", l.delayedKinds(), "[purge-volume]")
}

func TestRetainedVolumesKeepACopyOfATypeThatChanges(t *testing.T) {
	t.Parallel()
	specs := []fsm.KeyValue{{Key: "tier", Value: "gold"}}
	for name, change := range map[string]fsm.Command{
		"deleted":    fsm.DeleteVolumeType{ID: "t"},
		"specs":      fsm.SetExtraSpecs{ID: "t", Drop: "tier"},
		"encryption": fsm.SetEncryption{TypeID: "t"},
		"renamed":    fsm.EditVolumeType{ID: "t", Name: new("renamed")},
	} {
		l := founded(t)
		l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "luks", ExtraSpecs: specs, Encryption: fsm.Encryption{ID: "e"}}})
		l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "p", Size: 1, Host: n1, VolumeType: "luks", KeyID: "k"}})
		l.refused(change, fsm.ErrConflict)
		l.do(fsm.DeleteVolume{ID: "v"}, change)
		l.wait(time.Hour)
		l.do(fsm.UndeleteVolume{ID: "v"})

		kept, _ := l.s.VolumeType(l.vol("v").VolumeType)
		if kept.Retained || !kept.Encrypted() || !slices.Equal(kept.ExtraSpecs, specs) {
			t.Errorf("%s: the undeleted volume has the type %+v", name, kept)
		}
		equal(t, name+": usage of the type", l.s.UsageOfType("p", kept.Name), restored(t, l.s).Usage("p"))
	}
}

func TestTheCopiesOfTypesGoWithTheLastRetainedGroup(t *testing.T) {
	t.Parallel()
	l := founded(t)
	l.replicationGroup("g1", "a")
	l.do(fsm.DeleteGroup{ID: "g1", Volumes: true}, fsm.DeleteGroupType{ID: "replicating"}, fsm.DeleteVolumeType{ID: "mirrored"})
	l.wait(time.Hour)
	groupType, _ := l.s.GroupType(l.g1().GroupType)
	volumeType, _ := l.s.VolumeType(l.g1().VolumeTypes[0])
	equal(t, "the group keeps its types", groupType.Replicated() && volumeType.Replicated(), true)

	l.done(fsm.PurgeVolume{ID: "a"})
	equal(t, "the clock runs", l.s.RetentionClockRuns(), true)
	l.wait(time.Hour)
	equal(t, "types", len(slices.Collect(l.s.VolumeTypes()))+len(slices.Collect(l.s.GroupTypes())), 0)
	equal(t, "the clock runs in the end", l.s.RetentionClockRuns(), false)
}
