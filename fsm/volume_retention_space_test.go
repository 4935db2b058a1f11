package fsm_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// measures reports a thin pool of 100 GiB.
func (l *log) measures(freeGiB fsm.Amount) {
	l.tb.Helper()
	held := l.s.Allocation(dev, "").GiB
	l.do(fsm.ReportSpace{Host: n1, Epoch: 1, Pools: []fsm.PoolSpace{{
		Total: 100 * fsm.OneGiB, Free: freeGiB * fsm.OneGiB, Provisioned: fsm.Amount(held) * fsm.OneGiB, Thin: true, Settled: held,
	}}})
}

// retainedAfter returns the volumes that are left once the leader has had some time to purge.
func (l *log) retainedAfter(d time.Duration) string {
	l.tb.Helper()
	l.wait(d)
	l.done(l.purgesAfter(0)...)
	return l.retainedIDs()
}

func withDeleted(t *testing.T, size int64, ids ...string) *log {
	t.Helper()
	l := founded(t)
	l.do(limitOfP(fsm.ResourceGigabytes, size))
	for _, id := range ids {
		l.createInP(id, size)
		l.deleteAndPurgeExpired(id)
	}
	return l
}

func TestG17_RetainedVolumesYieldOnlyToAFullPool(t *testing.T) {
	t.Parallel()
	l := withDeleted(t, 6, "db", "scratch1", "scratch2")
	l.measures(10)
	equal(t, "retained beyond the quota", l.retainedAfter(time.Hour), "[db scratch1 scratch2]")

	l.measures(5)
	equal(t, "retained in a full pool", l.retainedAfter(time.Hour), "[db scratch1]")
	equal(t, "retained without a new measurement", l.retainedAfter(time.Hour), "[db scratch1]")

	l.measures(5) // the purged volume was empty
	equal(t, "retained in a pool that is still full", l.retainedAfter(time.Hour), "[db]")
}

func TestG17_AFullPoolPurgesNoVolumeRightAfterItsDeletion(t *testing.T) {
	t.Parallel()
	l := withDeleted(t, 6, "db")
	l.measures(5)
	equal(t, "retained", l.retainedAfter(20*time.Minute), "[db]")
	equal(t, "retained later", l.retainedAfter(20*time.Minute), "[]")
}

func TestRetainedVolumesYieldToTheLimitOfOverSubscription(t *testing.T) {
	t.Parallel()
	l := withDeleted(t, 70, "db", "scratch1", "scratch2")
	l.measures(99)
	equal(t, "retained without a limit", l.retainedAfter(time.Hour), "[db scratch1 scratch2]")
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Pools: []fsm.Pool{{Ratio: "2"}}}})
	equal(t, "retained", l.retainedAfter(time.Hour), "[db scratch1]")
}

func TestG17_AFullPoolDoesNotBypassTheRetentionLock(t *testing.T) {
	t.Parallel()
	l := withDeleted(t, 6, "db", "logs")
	l.do(lockFor(time.Hour))
	l.wait(2 * time.Hour)
	l.measures(5)
	equal(t, "retained", l.retainedAfter(30*time.Minute), "[db logs]")
	equal(t, "waiting changes", l.delayedKinds(), "[purge-volume]")
	equal(t, "retained after the delay", l.retainedAfter(time.Hour), "[db]")
}

func TestG17_RetainedVolumesDoNotYieldToJournals(t *testing.T) {
	t.Parallel()
	l := withDeleted(t, 6, "db", "scratch")
	isFullWithJournalsOf := func(gib fsm.Amount) {
		l.do(fsm.ReportSpace{Host: n1, Epoch: 1, Pools: []fsm.PoolSpace{{Total: 100 * fsm.OneGiB, Journals: gib * fsm.OneGiB, Settled: 12}}})
	}
	isFullWithJournalsOf(40)
	equal(t, "retained while journals fill the pool", l.retainedAfter(time.Hour), "[db scratch]")
	isFullWithJournalsOf(5)
	equal(t, "retained in a pool that is full without them", l.retainedAfter(time.Hour), "[db]")
}

func TestG17_AFullPoolPurgesOnlyVolumesThatFreeSpace(t *testing.T) {
	t.Parallel()
	l := withDeleted(t, 6, "full", "empty")
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Blocks: true}})
	l.measures(5)
	equal(t, "retained before the volumes are measured", l.retainedAfter(time.Hour), "[empty full]")

	for _, v := range l.s.RetainedToMeasure(n1) {
		l.do(fsm.MeasureRetained{Host: n1, ID: v.ID, DeletedAt: v.Retention.DeletedAt, Bytes: map[string]int64{"full": 2 << 30}[v.ID]})
	}
	equal(t, "retained afterwards", l.retainedAfter(time.Hour), "[empty]")
}
