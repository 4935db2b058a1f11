package preflight_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func (s *scene) done(cmd fsm.Command) {
	s.do(cmd)
	s.do(fsm.EndOperation{Operation: s.state.Owed(hosts[0], 1)[0].ID, Host: hosts[0], Epoch: 1})
}

// backUp makes a backup of "logs" in the store at a site.
func (s *scene) backUp(id, project, site string) {
	stores := []fsm.BackupStore{{Name: "default", Site: "default"}, {Name: "site-b", Site: "site-b"}}
	if site != stores[0].Site {
		slices.Reverse(stores)
	}
	s.do(fsm.ReportAbilities{Host: hosts[0], Abilities: fsm.Abilities{Blocks: true, Stores: stores}})
	s.aMinuteLater()
	s.done(fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: id, VolumeID: "logs", ProjectID: project}})
}

func fallsBack(b preflight.Backups, volume, backup string) bool {
	return slices.ContainsFunc(b.Fallbacks, func(f preflight.Fallback) bool { return f.Volume.ID == volume && f.Backup.ID == backup })
}

func TestAVolumeFallsBackOnItsOwnersNewestBackupElsewhere(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.do(fsm.FinalizeFormat{Format: fsm.Format})
	for _, v := range []fsm.Volume{{ID: "bare"}, {ID: "logs"}, {ID: "early", Replicated: true}, {ID: "late", Replicated: true}} {
		s.create(v)
	}
	s.backUp("oldest", "p", "site-b")
	s.backUp("older", "p", "site-b")
	s.backUp("right", "operator", "site-b")
	s.done(fsm.RestoreVolume{ID: "early", BackupID: "older"})
	s.do(fsm.ConfirmReplicas{Host: hosts[0], Epoch: 1, Site: "site-b", BeganIn: s.state.Index(), Volumes: []string{"early"}})
	s.backUp("damaged", "p", "site-b")
	s.do(fsm.ReportBackup{Host: hosts[0], ID: "damaged", Error: "a chunk is missing"})
	s.backUp("burnt", "p", "default")
	s.done(fsm.RestoreVolume{ID: "late", BackupID: "older"})
	s.do(fsm.RestoreVolume{ID: "logs", BackupID: "burnt"})

	wantIn(t, s.plan(fsm.Forced), checkWith("backups", preflight.Warning, func(b preflight.Backups) bool {
		return b.Lost == 1 && b.All == 5 && fallsBack(b, "logs", "right") && b.Without == 1 && b.Jobs == 1
	}))

	s.loseSiteWithLag()
	var got []string
	for _, f := range preflight.Fallbacks(s.state, cluster) {
		got = append(got, fmt.Sprint(f.Volume.ID, ":", f.Backup.ID, ":", f.Torn))
	}
	if want := []string{"bare::false", "logs:right:false", "late:older:true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func (s *scene) loseSiteWithLag() {
	s.do(fsm.RequestFailover{ID: "f", Cluster: cluster, Mode: fsm.Forced, Contact: fsm.Contact{At: fsm.TimeOf(s.Now), LagKnown: true, LagMS: 1000}})
	for _, host := range hosts {
		s.do(fsm.MemberDrained{Failover: "f", Host: host})
	}
	s.do(fsm.Assign{Failover: "f", Executor: hosts[0]})
	s.do(fsm.Claim{Failover: "f", Attempt: 1, Host: hosts[0]})
	s.do(fsm.FailoverCompleted{Failover: "f", Attempt: 1, ClaimIndex: s.state.Index()})
}

func sceneWithLogs(t *testing.T) *scene {
	t.Helper()
	s := newScene(t)
	s.do(fsm.FinalizeFormat{Format: fsm.Format})
	s.create(fsm.Volume{ID: "logs"})
	s.backUp("first", "p", "site-b")
	return s
}

func (s *scene) failed(cmd fsm.Command) {
	s.do(cmd)
	s.do(fsm.EndOperation{Operation: s.state.Owed(hosts[0], 1)[0].ID, Host: hosts[0], Epoch: 1, Error: "no route"})
}

func TestARescueGivesNoOwnerTheDataOfAnEarlierOne(t *testing.T) {
	t.Parallel()
	s := sceneWithLogs(t)
	s.backUp("operators", "operator", "site-b")
	s.aMinuteLater()
	s.do(fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "logs", ProjectID: "p", KeyHash: "h"}})
	s.do(fsm.AcceptTransfer{ID: "t", ProjectID: "q"})
	if f, _ := preflight.RescueAll.FallbackOf(s.state, cluster, "logs"); f.Backup.ID != "" || len(f.Skipped) != 2 {
		t.Errorf("the new owner gets %q, and %d backups are skipped", f.Backup.ID, len(f.Skipped))
	}
}

func TestARescueRepeatsARestoreThatFailedWithItsSite(t *testing.T) {
	t.Parallel()
	s := sceneWithLogs(t)
	s.failed(fsm.CreateVolume{Volume: fsm.Volume{ID: "new", ProjectID: "p", Size: 1, Host: hosts[0]}, BackupID: "first"})
	s.aMinuteLater()
	s.loseSiteWithLag()
	if f, _ := preflight.RescueStranded.FallbackOf(s.state, cluster, "new"); !f.Torn || f.Backup.ID != "first" {
		t.Errorf("got %+v", f)
	}
}

func TestAScheduleReportsFailedAndOverdueVolumes(t *testing.T) {
	t.Parallel()
	s := sceneWithLogs(t)
	expect := func(want string) {
		t.Helper()
		all := func(*fsm.Volume) bool { return true }
		h := preflight.CheckSchedules(s.state, fsm.TimeOf(s.Now), all)[0]
		if got := fmt.Sprint(h.Volumes, h.Overdue, h.Failed, preflight.CountFailingBackups(s.state, all)); got != want {
			t.Errorf("volumes, overdue, failed and failing are %s, want %s", got, want)
		}
	}
	s.do(fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{Name: "s", ProjectID: "p", Every: time.Minute, Keep: 1, FullEvery: 1}})
	expect("1 0 0 0")
	s.failed(fsm.StartScheduledBackup{Schedule: "s", VolumeID: "logs", BackupID: "b1", Host: hosts[0]})
	for range 3 {
		s.aMinuteLater()
	}
	expect("1 1 1 1")
	s.done(fsm.StartScheduledBackup{Schedule: "s", VolumeID: "logs", BackupID: "b2", Host: hosts[0]})
	expect("1 0 0 0")
}

func TestAScheduleReportsWhatASiteLossWouldTake(t *testing.T) {
	t.Parallel()
	s := sceneWithLogs(t)
	expect := func(onSiteOnly, unscheduled, orphaned int) {
		t.Helper()
		h := preflight.CheckSchedules(s.state, fsm.TimeOf(s.Now), func(*fsm.Volume) bool { return true })[0]
		if h.OnSiteOnly != onSiteOnly || h.Unscheduled != unscheduled || h.Orphaned != orphaned {
			t.Errorf("got %+v", h)
		}
		if v, _ := s.state.Volume("logs"); preflight.BackupStatusOf(s.state, &v).Unscheduled != (unscheduled > 0) {
			t.Errorf("the volume has the status %+v", preflight.BackupStatusOf(s.state, &v))
		}
	}
	schedule := fsm.BackupSchedule{Name: "s", ProjectID: "p", Every: time.Minute, Keep: 1, FullEvery: 1}
	s.do(fsm.SetBackupSchedule{Schedule: schedule})
	s.done(fsm.StartScheduledBackup{Schedule: "s", VolumeID: "logs", BackupID: "off-site", Host: hosts[0]})
	expect(0, 0, 0)

	s.backUp("users", "p", "default") // new backups now go to the volume's own site
	for range 2 {
		s.aMinuteLater()
	}
	s.done(fsm.StartScheduledBackup{Schedule: "s", VolumeID: "logs", BackupID: "on-site", Host: hosts[0]})
	expect(1, 0, 0)

	schedule.ProjectID = "another"
	s.do(fsm.SetBackupSchedule{Schedule: schedule})
	expect(0, 1, 0)
	s.done(fsm.DeleteVolume{ID: "logs"})
	expect(0, 0, 2)
}

func TestARescueReportsABackupWhoseDeletionWasRefused(t *testing.T) {
	t.Parallel()
	s := sceneWithLogs(t)
	s.backUp("newest", "p", "site-b")
	s.backUp("undeleted", "p", "site-b")
	s.failed(fsm.DeleteVolumeBackup{ID: "undeleted"})
	s.failed(fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "unfinished", VolumeID: "logs", ProjectID: "p"}})

	f, _ := preflight.RescueAll.FallbackOf(s.state, cluster, "logs")
	if f.Backup.ID != "newest" || len(f.Skipped) != 1 || !strings.Contains(f.Skipped[0].Why.Error(), "--state available undeleted") {
		t.Errorf("got %q, and skipped %+v", f.Backup.ID, f.Skipped)
	}
}

func TestRetainedVolumesAreNamedOnlyInAFullPool(t *testing.T) {
	t.Parallel()
	s := sceneWithLogs(t)
	s.do(fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll}})
	s.do(fsm.DeleteVolume{ID: "logs"})
	s.do(fsm.ReportAbilities{Host: hosts[0], Abilities: fsm.Abilities{Pools: []fsm.Pool{{Ratio: "2"}}}})
	for _, tc := range []struct {
		free, provisioned fsm.Amount
		want              int64
	}{{50, 100, 0}, {10, 100, 1}, {50, 190, 1}} {
		space := fsm.PoolSpace{Total: 100 * fsm.OneGiB, Free: tc.free * fsm.OneGiB, Provisioned: tc.provisioned * fsm.OneGiB, Thin: true}
		s.do(fsm.ReportSpace{Host: hosts[0], Epoch: 1, Pools: []fsm.PoolSpace{space}})
		if got := preflight.RetainedInFullPools(s.state, cluster); got != tc.want {
			t.Errorf("%+v: got %d GiB", tc, got)
		}
	}
}

func TestAVolumeFromACatalogFallsBackOnItsSource(t *testing.T) {
	t.Parallel()
	s := sceneWithLogs(t)
	s.backUp("operators", "operator", "site-b")
	restored := fsm.Volume{ID: "new", ProjectID: "p", Size: 1, Cluster: cluster, RescuedFrom: fsm.CatalogSource("operators")}
	s.do(fsm.RescueVolume{Volume: restored, BackupID: "operators"})
	for range 2 { // the creation, and the restore
		op := s.state.JobsOf("operators")[0]
		s.do(fsm.EndOperation{Operation: op.ID, Host: op.Host, Epoch: 1})
	}

	wantIn(t, s.plan(fsm.Forced), checkWith("backups", preflight.Passed, func(b preflight.Backups) bool {
		return fallsBack(b, "new", "operators")
	}))

	s.do(fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "new", ProjectID: "p", KeyHash: "h"}})
	s.do(fsm.AcceptTransfer{ID: "t", ProjectID: "q"})
	if f, _ := preflight.RescueAll.FallbackOf(s.state, cluster, "new"); f.Backup.ID != "" {
		t.Errorf("the next owner gets backup %q", f.Backup.ID)
	}
}
