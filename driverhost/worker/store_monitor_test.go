package worker_test

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// share is a backup store with a catalog. While it is unmounted, it looks empty.
type share struct {
	vault

	mu          sync.Mutex
	isUnmounted bool
	marker      fsm.StoreMarker
	entries     map[string]fsm.CatalogEntry
}

func (s *share) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *share) unmount() { s.locked(func() { s.isUnmounted = true }) }
func (s *share) mount()   { s.locked(func() { s.isUnmounted = false }) }

func (s *share) Describe(context.Context, backupstore.Backup) (_ backupstore.BackedUpVolume, err error) {
	s.locked(func() {
		if s.isUnmounted {
			err = fs.ErrNotExist
		}
	})
	return backupstore.BackedUpVolume{}, err
}

func (s *share) ReadMarker(ctx context.Context) (marker fsm.StoreMarker, _ error) {
	s.locked(func() {
		if !s.isUnmounted {
			marker = s.marker
		}
	})
	return marker, s.call(ctx, "marker", "")
}

func (s *share) WriteMarker(_ context.Context, marker fsm.StoreMarker) error {
	s.locked(func() { s.marker = marker })
	return nil
}

func (s *share) ListEntries(context.Context) (ids []string, _ error) {
	s.locked(func() { ids = slices.Sorted(maps.Keys(s.entries)) })
	return ids, nil
}

func (s *share) ReadEntry(_ context.Context, id string) (entry fsm.CatalogEntry, _ error) {
	s.locked(func() { entry = s.entries[id] })
	if entry.Backup.ID == "" {
		return entry, fs.ErrNotExist
	}
	return entry, nil
}

func (s *share) WriteEntry(_ context.Context, entry fsm.CatalogEntry) error {
	s.locked(func() { s.entries[entry.Backup.ID] = entry })
	return nil
}

func (s *share) RemoveEntry(_ context.Context, id string) error {
	s.locked(func() { delete(s.entries, id) })
	return nil
}

func (s *share) expectEntries(t *testing.T, want ...string) {
	t.Helper()
	if got, _ := s.ListEntries(t.Context()); !slices.Equal(got, want) {
		t.Errorf("the catalog has %q, want %q", got, want)
	}
}

const shareVolumes = 12

// shares is a driver with two backup stores. The store "far" takes the backups of site-b.
type shares struct {
	driver    vault
	near, far *share
}

func newShares() shares {
	d := vault{driver: newDriver()}
	d.can.Blocks = true
	return shares{
		driver: d,
		near:   &share{vault: d, entries: map[string]fsm.CatalogEntry{}},
		far:    &share{driver: newDriver(), entries: map[string]fsm.CatalogEntry{}},
	}
}

// start starts a member. Without catalogs, it writes neither markers nor entries, like a release before 0.5.0.
func (s shares) start(w *world, hasCatalogs bool) *node { //nolint:revive // one flag is plainer than two fixtures
	n := start(w, s.driver.driver, func(cfg *worker.Config, svc *worker.Service) {
		svc.Open = opener(s.driver.driver, s.driver)
		cfg.Backups = worker.Backups{
			Offered: []fsm.BackupStore{
				{Name: "near", For: []string{"default"}, Location: "/near"}, {Name: "far", For: []string{"site-b"}},
			},
			Stores: map[string]backupstore.Store{"near": s.near, "far": s.far},
		}
		if hasCatalogs {
			cfg.Backups.Catalogs = map[string]worker.StoreCatalog{"near": s.near, "far": s.far}
		}
	})
	n.lease.grant()
	synctest.Wait()
	return n
}

// fill starts a member with the volumes v0 to v11, and the backup "old" in the store "near".
func (s shares) fill(t *testing.T, hasCatalogs bool) *node {
	t.Helper()
	w := newWorld(t)
	w.must(fsm.FinalizeFormat{Format: fsm.Format})
	n := s.start(w, hasCatalogs)
	n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
	for i := range shareVolumes {
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: fmt.Sprint("v", i), Size: 1, Host: hostName, Replicated: true}})
	}
	time.Sleep(time.Minute)
	n.commitAndWait(backUp("old", "v0"))
	return n
}

// withShares returns a member as [shares.fill] does, and its store "near".
func withShares(t *testing.T) (*node, *share) {
	t.Helper()
	s := newShares()
	return s.fill(t, true), s.near
}

func (n *node) commitAndWait(cmd fsm.Command) {
	n.tb.Helper()
	n.must(cmd)
	time.Sleep(time.Minute)
	synctest.Wait() // a probe is due at the same instant, and must not see the test's next change
}

// queueForDeadStore requests a backup of each volume but v0, from a store that has just stopped answering.
func (n *node) queueForDeadStore() {
	hang := func(ctx context.Context) error {
		<-ctx.Done()
		return context.Cause(ctx)
	}
	n.on("marker", hang)
	n.on("erase", hang)
	for i := 1; i < shareVolumes; i++ {
		n.must(backUp(fmt.Sprint("b", i), fmt.Sprint("v", i)))
	}
	time.Sleep(time.Second)
}

func TestABareMountPointTakesNoBackup(t *testing.T) {
	t.Parallel()
	bubble(t, "in the middle of a backup", func(t *testing.T) {
		n, near := withShares(t)
		n.on("halfway", func(context.Context) error { near.unmount(); return nil })
		n.commitAndWait(backUp("b", "v1"))
		n.backupIs(fsm.StatusCreating, "")
		n.on("halfway", nil)
		near.mount()
		time.Sleep(time.Minute)
		n.backupIs(fsm.StatusAvailable, "")
	})
	bubble(t, "nor a deletion", func(t *testing.T) {
		n, near := withShares(t)
		near.unmount()
		n.works("detach track=false", func() { n.must(fsm.DeleteVolumeBackup{ID: "old"}) })
		near.expectEntries(t, "old")
		n.works("erase", near.mount)
		near.expectEntries(t)
	})
	bubble(t, "until an operator resets the store", func(t *testing.T) {
		n, near := withShares(t)
		near.locked(func() { near.marker = fsm.StoreMarker{} })
		n.commitAndWait(backUp("b", "v1"))
		n.backupIs(fsm.StatusCreating, "")
		n.commitAndWait(fsm.ResetBackupStore{Store: "near"})
		n.backupIs(fsm.StatusAvailable, "")
	})
}

func TestAMemberThatReportsNoStoresBlamesNoBackupForABareMountPoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, near := withShares(t)
		near.unmount()
		synctest.Wait()
		n.must(fsm.ReportAbilities{Host: hostName}) // like a standby
		err := n.host.QuickCheckBackup(t.Context(), "old")
		if _, isOutage := driverhost.RetryDelay(err); !isOutage || n.Applied().BackupInDoubt("old") {
			t.Errorf("got %v, want an outage of the store", err)
		}
	})
}

func TestTheStoreOfAnEarlierReleaseGetsACatalog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newShares()
		earlier := s.fill(t, false)
		earlier.stop()

		near := s.near
		near.unmount()
		n := s.start(earlier.world, true)
		time.Sleep(time.Minute)
		synctest.Wait()
		if status := n.Applied().StoreStatus("near"); !status.Marker.IsZero() || len(status.Outages) != 1 {
			t.Errorf("a bare mount point has the status %+v", status)
		}
		near.expectEntries(t)
		near.mount()
		time.Sleep(time.Minute)
		near.expectEntries(t, "old")
		if status := n.Applied().StoreStatus("far"); !status.Marker.IsZero() {
			t.Errorf("an unused store has the status %+v", status)
		}
	})
}

func TestADeadStore(t *testing.T) {
	t.Parallel()
	bubble(t, "holds up no other store", func(t *testing.T) {
		n, _ := withShares(t)
		n.queueForDeadStore()
		time.Sleep(time.Minute)
		n.commitAndWait(backUp("b", "v0"))
		n.backupIs(fsm.StatusAvailable, "")
	})
	bubble(t, "locks no volume after a failover", func(t *testing.T) {
		n, _ := withShares(t)
		n.holds("halfway", backUp("b", "v0"))
		n.queueForDeadStore()
		n.switchTo("f")
		time.Sleep(30 * time.Second)
		n.backupIs(fsm.StatusError, "after a failover")
		n.shows("v11", fsm.StatusAvailable)
	})
	bubble(t, "fails all queued backups together", func(t *testing.T) {
		n, _ := withShares(t)
		n.queueForDeadStore()
		time.Sleep(9 * time.Minute)
		n.shows("v11", fsm.StatusBackingUp)
		time.Sleep(3 * time.Minute)
		n.shows("v11", fsm.StatusAvailable)
	})
	bubble(t, "holds up no cancel behind its deletions", func(t *testing.T) {
		n, _ := withShares(t)
		for i := range fsm.JobsAtOnce {
			n.commitAndWait(backUp(fmt.Sprint("expired", i), "v0"))
		}
		n.queueForDeadStore()
		for i := range fsm.JobsAtOnce {
			n.must(fsm.DeleteVolumeBackup{ID: fmt.Sprint("expired", i)})
		}
		synctest.Wait()
		n.must(fsm.SteerJob{Operation: n.Applied().JobsOf("b11")[0].ID, Cancel: true})
		synctest.Wait()
		n.shows("v11", fsm.StatusAvailable)
	})
}

func TestABackupToAnAppendOnlyStoreRestartsAfterAFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, _ := withShares(t)
		n.on("erase", answers(fs.ErrPermission))
		n.holds("halfway", backUp("b", "v1"))
		n.switchTo("f")
		time.Sleep(time.Minute)
		n.backupIs(fsm.StatusAvailable, "")
	})
}
