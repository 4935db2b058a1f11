package fsm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const lockDelay = 3 * time.Hour

func lockFor(delay time.Duration) fsm.SetRetention { return fsm.SetRetention{Lock: &delay} }

// wait lets real time pass, in which the leader advances the retention clock.
func (l *log) wait(d time.Duration) {
	l.tb.Helper()
	const step = 2 * fsm.RetentionClockInterval
	l.now += fsm.Time(d.Microseconds())
	for range d / step {
		l.index++
		if err := l.s.Apply(fsm.Meta{Index: l.index, Term: l.term, At: l.now}, fsm.AdvanceRetentionClock{To: l.s.RetentionClock() + step}); err != nil {
			l.tb.Fatal(err)
		}
	}
}

func (l *log) delayedKinds() string {
	var kinds []fsm.ChangeKind
	for c := range restored(l.tb, l.s).DelayedChanges() {
		kinds = append(kinds, c.Kind)
	}
	return fmt.Sprint(kinds)
}

// locksRetention applies the commands of retained backups and of the lock, after schedulesBackups.
func (l *log) locksRetention() {
	l.do(deleteAsUser("night2"), fsm.UndeleteBackup{ID: "night2"}, lockFor(time.Hour), fsm.DeleteVolumeBackup{ID: "night2"})
	l.do(lockFor(0), fsm.CancelDelayedChanges{}, fsm.PurgeBackup{ID: "night2", RequestedBy: "eve"}, fsm.DeleteBackupSchedule{Name: "nightly"})
	l.do(fsm.AdvanceRetentionClock{To: l.s.RetentionClock() + time.Minute})
}

func (g *generator) retentionLock(s *fsm.State) fsm.Command {
	id := pick(g, append(slices.Collect(s.VolumeBackups(0)), fsm.VolumeBackup{})...).ID
	return pick[fsm.Command](g,
		lockFor(pick(g, 0, time.Hour)), fsm.CancelDelayedChanges{}, fsm.SetRetention{WithinQuota: new(true)},
		fsm.AdvanceRetentionClock{To: s.RetentionClock() + time.Minute},
		deleteAsUser(id), fsm.UndeleteBackup{ID: id}, fsm.PurgeBackup{ID: id})
}

// withLockedRetention returns a log with locked retention, the backups monday and tuesday, and the retained volume "deleted".
func withLockedRetention(t *testing.T) *log {
	t.Helper()
	l := withNights(t, nightly(2, 2), "monday", "tuesday")
	l.volume("deleted", true)
	l.do(retainAll(), fsm.DeleteVolume{ID: "deleted"}, lockFor(lockDelay))
	return l
}

func TestG17_TheRetentionLockDelaysEachDestructiveRequest(t *testing.T) {
	t.Parallel()
	policy := func(l *log) string { return fmt.Sprint(l.s.RetentionPolicy()) }
	schedule := func(l *log) string { return fmt.Sprint(l.s.BackupSchedule("nightly")) }
	purgesOfVolumes := func(l *log) string { return fmt.Sprint(l.purgesAfter(0), l.vol("deleted").Status) }
	hourly := nightly(2, 2)
	hourly.Schedule.Every = time.Hour
	monthly := nightly(2, 2)
	monthly.Schedule.Every = 30 * 24 * time.Hour
	ofNobody := nightly(2, 2)
	ofNobody.Schedule.ProjectID = "nobody"
	for name, tc := range map[string]struct {
		requests []fsm.Command
		observe  func(*log) string
	}{
		"rarer backups":   {[]fsm.Command{monthly}, schedule},
		"fewer volumes":   {[]fsm.Command{ofNobody}, schedule},
		"unlock":          {[]fsm.Command{lockFor(0)}, policy},
		"shorter delay":   {[]fsm.Command{lockFor(time.Hour)}, policy},
		"narrower scope":  {[]fsm.Command{fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainZoneChanged}}}, policy},
		"shorter period":  {[]fsm.Command{fsm.SetRetention{Policy: fsm.RetentionPolicy{Period: time.Hour}}}, policy},
		"new limit":       {[]fsm.Command{fsm.SetRetention{WithinQuota: new(true)}}, policy},
		"fewer backups":   {[]fsm.Command{nightly(1, 2)}, schedule},
		"shorter history": {[]fsm.Command{hourly}, schedule},
		"no schedule":     {[]fsm.Command{fsm.DeleteBackupSchedule{Name: "nightly"}}, schedule},
		"purged volume":   {[]fsm.Command{fsm.PurgeVolume{ID: "deleted"}}, purgesOfVolumes},
		"forgotten chain": {[]fsm.Command{
			fsm.DeleteVolumeBackup{ID: "tuesday", Forget: true}, fsm.DeleteVolumeBackup{ID: "monday", Forget: true},
		}, (*log).chainsOfV},
		"purged backup": {[]fsm.Command{fsm.DeleteVolumeBackup{ID: "tuesday", Force: true}, fsm.PurgeBackup{ID: "tuesday"}}, (*log).chainsOfV},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, cancels := range []bool{false, true} {
				l := withLockedRetention(t)
				before := tc.observe(l)
				saved := backup(t, l.s)
				l.done(tc.requests...)

				// Neither a leader's wrong clock nor a state restore shortens the delay.
				l.now += 30 * backupDay
				l.do(fsm.AdvanceRetentionClock{To: l.s.RetentionClock() + 30*24*time.Hour})
				l.do(l.upload(saved))
				l.wait(lockDelay - 2*time.Minute)
				l.finishOps(n1)
				equal(t, "during the delay", tc.observe(l), before)

				if cancels {
					l.do(fsm.CancelDelayedChanges{})
				}
				l.wait(6 * time.Minute)
				l.finishOps(n1)
				equal(t, "unchanged after the delay", tc.observe(l) == before, cancels)
				equal(t, "waiting changes", l.delayedKinds(), "[]")
			}
		})
	}
}

func TestTheRetentionLockAllowsWhatKeepsMore(t *testing.T) {
	t.Parallel()
	l := withLockedRetention(t)
	l.do(nightly(1, 2), lockFor(0), fsm.PurgeVolume{ID: "deleted"})
	equal(t, "waiting changes", l.delayedKinds(), "[purge-volume set-retention set-schedule]")
	l.do(nightly(9, 2), lockFor(2*lockDelay), fsm.UndeleteVolume{ID: "deleted"})
	equal(t, "waiting changes after later requests", l.delayedKinds(), "[]")
	equal(t, "the delay", l.s.RetentionPolicy().Lock, 2*lockDelay)
	l.conflict(fsm.DeleteVolumeBackup{ID: "monday", Forget: true}, fsm.VolumeBackupHasIncrements)
	equal(t, "field", l.refusal(lockFor(time.Minute), fsm.ErrInvalid).Field, "lock")
}

func TestTheDueTimeOfAChangeMovesOnlyIfTheRetentionClockFallsBehind(t *testing.T) {
	t.Parallel()
	const second = fsm.Time(time.Second / time.Microsecond)
	l := withLockedRetention(t)
	l.do(lockFor(0))
	change := slices.Collect(l.s.DelayedChanges())[0]
	announced := l.s.DueAt(change, l.now)
	equal(t, "before the clock's next step", l.s.DueAt(change, l.now+50*second), announced)
	l.do(fsm.AdvanceRetentionClock{To: l.s.RetentionClock() + time.Minute})
	equal(t, "after that step", l.s.DueAt(change, l.now), announced)
	equal(t, "after an hour without a leader", l.s.DueAt(change, change.RequestedAt+3660*second), announced+3600*second)
}

func TestANewScheduleCannotTakeOverLockedBackups(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(2, 1), "monday", "tuesday")
	l.do(fsm.DeleteBackupSchedule{Name: "nightly"}, lockFor(lockDelay), nightly(1, 1))
	equal(t, "waiting changes", l.delayedKinds(), "[set-schedule]")
}

func TestARecoveryCancelsTheDelayedChanges(t *testing.T) {
	t.Parallel()
	l := withLockedRetention(t)
	l.do(lockFor(0))
	l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index + 1, At: l.now}, fsm.Directory{})
	equal(t, "waiting changes", l.delayedKinds(), "[]")
}

func TestG17_ForcedBackupsDisplaceNoLockedHistory(t *testing.T) {
	t.Parallel()
	l := withNights(t, nightly(1, 1), "good")
	l.do(lockFor(lockDelay))
	l.nextNight("forced1", "") // only the date has changed
	l.nextNight("forced2", "")
	equal(t, "backups", l.chainsOfV(), "good forced1 forced2")
	l.wait(24 * time.Hour)
	l.runScheduledBackup("next", "v", "")
	equal(t, "backups a day later", l.chainsOfV(), "next")
}
