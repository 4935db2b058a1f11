package v1_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// wantCopies compares the kind, end, state and actions of each row.
func wantCopies(t *testing.T, list client.CopyList, want ...string) {
	t.Helper()
	var got []string
	for _, c := range list.Copies {
		got = append(got, fmt.Sprint(c.Kind, " ", c.End, " ", c.State, " ", c.Actions))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the copies of %s:\ngot  %q\nwant %q", list.Subject, got, want)
	}
}

func clientAs(t *testing.T, n *apitest.Node, role string) *client.Client {
	t.Helper()
	s := apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Authenticator = apitest.EveryRole() })
	transport := direct{apitest.Checked(t, s.Handler())}
	return must(client.New([]string{"node.invalid:9776"}, client.Options{Token: role, HTTP: &http.Client{Transport: transport}}))
}

// addCopiedVolume adds a replicated volume with a snapshot, a backup, and a scheduled backup that its owner has deleted.
// Like a boot volume that Nova has created, it has no name.
func addCopiedVolume(t *testing.T, n *apitest.Node, id, project string) {
	t.Helper()
	n.Report(t, apitest.ClusterAA, fsm.Abilities{
		Points: true, Blocks: true, Stores: []fsm.BackupStore{{Name: "vault", Service: "cinder.backup.drivers.posix.PosixBackupDriver", Site: "site-b"}},
	})
	for _, cmd := range []fsm.Command{
		fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}},
		fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{Name: "of-" + id, VolumeID: id, Every: time.Hour, Keep: 2, FullEvery: 1}},
		fsm.StartScheduledBackup{Schedule: "of-" + id, VolumeID: id, BackupID: id + "-scheduled"},
		fsm.DeleteVolumeBackup{ID: id + "-scheduled", Retain: true},
		fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: id + "-backup", VolumeID: id, ProjectID: project}},
		fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: id + "-snapshot", VolumeID: id, ProjectID: project}},
	} {
		time.Sleep(time.Second) // simulated, so that the copies have different moments
		n.Do(t, cmd)
		n.Locate(t)
	}
}

func TestPointsEndAsTheHistorySays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newPointCloud(t)
		takenAt := time.Now()
		c.node.TakePoint(t, "p1", takenAt)
		list := must(c.Copies(t.Context(), "db"))
		wantCopies(t, list, "point replaced usable [restore_point copy_point]")
		if list.Subject != apitest.PointInstance || list.Name != "db" || list.Histories[0].History != client.PointHistoryOff {
			t.Errorf("got %+v", list)
		}

		must(c.SetPointPolicy(t.Context(), apitest.ClusterAA, client.PointPolicy{History: "1h"}))
		time.Sleep(20 * time.Minute)
		list = must(c.Copies(t.Context(), "db-data"))
		point := list.Copies[0]
		if !point.EndsAt.Equal(takenAt.Add(time.Hour)) || len(point.Disks) != 1 || len(point.Sites) != 3 || len(list.Histories[0].Gaps) != 1 {
			t.Errorf("got %+v", list)
		}

		must(c.SetPointPolicy(t.Context(), apitest.ClusterAA, client.PointPolicy{Hold: new(true)}))
		history := c.history(t)
		must(c.RestorePoint(t.Context(), history, history.Points[0]))
		c.node.TryRollback(t, "")
		wantCopies(t, must(c.Copies(t.Context(), apitest.PointInstance[:8])),
			"kept_writes deleted usable [restore_point copy_point discard_kept]", "point hold usable [restore_point copy_point]")
		wantCopies(t, must(clientAs(t, c.node, auth.RoleMember).Copies(t.Context(), apitest.PointInstance)))
	})
}

func TestAVolumeWithoutANameHasCopiesUntilItsLastBackupHasGone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.Upgraded(t)
		addCopiedVolume(t, n, "boot", apitest.Project)
		c := clientAs(t, n, auth.RoleOperator)
		const backup = "backup deleted usable [restore_backup]"
		list := must(c.Copies(t.Context(), "boot"))
		wantCopies(t, list, "snapshot deleted usable [restore_snapshot]", backup, "deleted_backup replaced usable [undelete_backup]")
		if b := list.Copies[1]; b.Store != "vault" || !slices.Equal(b.Sites, []string{"site-b"}) || b.Disks[0].VolumeID != "boot" {
			t.Errorf("got %+v", b)
		}

		const orphan = "deleted_backup deleted usable [undelete_backup]"
		n.Do(t, fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll}}, fsm.DeleteVolume{ID: "boot", Cascade: true})
		n.Work(t)
		wantCopies(t, must(c.Copies(t.Context(), "boot")), "deleted_volume expires usable [undelete_volume]", "snapshot expires usable []", backup, orphan)
		wantCopies(t, must(clientAs(t, n, auth.RoleMember).Copies(t.Context(), "boot")), backup)

		n.Do(t, fsm.PurgeVolume{ID: "boot"})
		n.Work(t)
		wantCopies(t, must(c.Copies(t.Context(), "boot")), backup, "deleted_backup expires usable [undelete_backup]")
	})
}

func TestAMemberSeesOnlyTheCopiesOfHerProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.AddTwoDisks(t)
		addCopiedVolume(t, n, "mine", apitest.Project)
		addCopiedVolume(t, n, "theirs", "other")
		n.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "theirs", Instance: "their-instance"}})
		c := clientAs(t, n, auth.RoleMember)

		list := must(c.Copies(t.Context(), "mine"))
		wantCopies(t, list, "snapshot deleted usable [restore_snapshot]", "backup deleted usable [restore_backup]")
		if b := list.Copies[1]; b.ID != "mine-backup" || b.Store != "" || b.Cluster != "" || list.Unread[0].Part != client.PartPoints {
			t.Errorf("got %+v", list)
		}
		for _, subject := range []string{"theirs", "thei", "their-instance", "unknown"} {
			_, err := c.Copies(t.Context(), subject)
			if refused, ok := errors.AsType[*client.Error](err); !ok || refused.Status != http.StatusNotFound {
				t.Errorf("%s: got %v", subject, err)
			}
		}
	})
}

func TestAFormerPrimaryMayHaveLostWritesOfOlderVolumes(t *testing.T) {
	t.Parallel()
	for left, want := range map[fsm.OldSiteState][]string{
		fsm.OldSiteUnreachable: {"lost_writes reprotect unconfirmed []"},
		fsm.OldSiteClosed:      {"lost_writes reprotect unconfirmed [rescue]"},
		fsm.OldSiteProtected:   nil,
	} {
		n := apitest.NewNode(t)
		n.AddTwoDisks(t)
		s := apitest.NewServer(t, n)
		apitest.NewClient(t, s).Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": "forced"})
		n.Finish(t, left)
		n.Do(t, fsm.SetClusterDisabled{Cluster: apitest.ClusterAA},
			fsm.CreateVolume{Volume: fsm.Volume{ID: "later", ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}})

		wantCopies(t, must(goClient(t, s).Copies(t.Context(), "data")), want...)
		wantCopies(t, must(goClient(t, s).Copies(t.Context(), "later")))
	}
}

func TestListsOfCopiesAndPointsCostTheSameInALargeCloud(t *testing.T) { //nolint:paralleltest // it counts the allocations of the process
	n := apitest.NewNode(t)
	n.AddTwoDisks(t)
	n.TakePoint(t, "p1", time.Now())
	c := must(client.New([]string{"node.invalid:9776"}, client.Options{HTTP: &http.Client{Transport: direct{apitest.NewServer(t, n).Handler()}}}))
	cost := func() float64 {
		return testing.AllocsPerRun(20, func() {
			must(c.Copies(t.Context(), apitest.PointInstance))
			must(c.Points(t.Context(), apitest.PointInstance))
		})
	}

	small := cost()
	for i := range 500 {
		id := fmt.Sprint("filler-", i)
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: id, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}})
		n.Locate(t)
		n.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Instance: "of-" + id}})
	}
	if large := cost(); large > small+100 {
		t.Errorf("got %v allocations among 500 instances, and %v alone", large, small)
	}
}

func TestASubjectThatIsTooLongIsRefused(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	for length, status := range map[int]int{256: http.StatusBadRequest, 100_000: http.StatusRequestURITooLong} {
		_, ofPoints := c.Points(t.Context(), strings.Repeat("a", length))
		_, ofCopies := c.Copies(t.Context(), strings.Repeat("a", length))
		for _, err := range []error{ofPoints, ofCopies} {
			if refused, ok := errors.AsType[*client.Error](err); !ok || refused.Status != status || refused.Code != client.CodeInvalid {
				t.Errorf("%d characters: got %.200v", length, err)
			}
		}
	}
}

func TestTheStatusOfPointsNamesInstances(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now())
	history := c.history(t)
	must(c.RestorePoint(t.Context(), history, history.Points[0]))
	c.node.OfferDisks(t)
	c.node.RecordDisks(t, fsm.DiskOwner{ID: apitest.PointInstance, Name: "db", Project: apitest.Project, Host: "c1", Stage: fsm.DisksCopying}, "_disk")
	if status := must(c.PointStatus(t.Context(), apitest.ClusterAA)); status.NameOf(apitest.PointInstance) != "db" {
		t.Errorf("got %+v", status.Names)
	}
}

func TestQuarantinedVolumesAreNamedOnlyForOperators(t *testing.T) {
	t.Parallel()
	const id = "76275f3d-521f-58e9-9ccb-993b3df3caa6"
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: id, Name: "payroll", ProjectID: "other", Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa"}},
		fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Aside: fsm.Aside{Copies: 1, Mark: "m", Note: "volume-" + id}}}})
	for role, want := range map[string]string{auth.RoleOperator: "volume payroll", auth.RoleReader: "volume-(of another project)"} {
		if got := must(clientAs(t, n, role).Cluster(t.Context(), apitest.ClusterAA)).Sites[0].Aside.Where; got != want {
			t.Errorf("%s: got %q, want %q", role, got, want)
		}
	}
}
