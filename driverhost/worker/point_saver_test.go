package worker_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func (db *database) asksToSave(name string) {
	db.must(fsm.SavePoint{Cluster: clusterName, Set: "db", ID: name, Name: name, Volumes: db.attached, Owner: "p"})
}

// snapshotOf returns the record that a disk has in the snapshot of a point, or -1.
func (db *database) snapshotOf(disk, point string) int {
	if record, exists := db.disk(disk).points[point]; exists {
		return record
	}
	return -1
}

func TestG30_ASavedPointIsTakenAtOnceReplicatesAndStaysUntilItIsDiscarded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		defer func() { db.stop() }()
		db.writes(time.Minute)
		saved := db.last
		db.asksToSave("upgrade")
		time.Sleep(100 * time.Millisecond)
		if h := db.history(); len(h.Saves) > 0 {
			t.Fatalf("the request is still %+v", h.Saves)
		}

		db.writes(20 * time.Minute)
		db.restart() // the new member sweeps the storage
		db.writes(time.Minute)
		h := db.history()
		p, _ := h.Point("upgrade-1")
		if a, b := db.snapshotOf("a", p.ID), db.snapshotOf("b", p.ID); a != saved || b != saved || !slices.Contains(p.Sites, "site-b") {
			t.Errorf("the point %+v has the records %d and %d, want %d at both sites", p, a, b, saved)
		}

		db.must(fsm.DiscardKeptWrites{Cluster: clusterName, Set: "db", Point: "upgrade-1", Owner: "p"})
		db.writes(time.Minute)
		h = db.history()
		if _, isListed := h.Point("upgrade-1"); isListed || db.snapshotOf("a", "upgrade-1") >= 0 {
			t.Errorf("the discarded point is left: %+v", h.Points)
		}
	})
}

func TestG30_ASaveThatFailsLeavesNoSnapshot(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[fsm.SaveFailure]func(*database){
		fsm.SaveRefused:    func(db *database) { db.storage.disks["b"].crashed = true },
		fsm.SaveLacksSpace: func(db *database) { db.storage.freeGiB = 0 },
	} {
		synctest.Test(t, func(t *testing.T) {
			db := runningDatabase(t)
			defer func() { db.stop() }()
			db.storage.locked(func() { spoil(db) })
			db.writes(10*time.Second, "a")
			db.asksToSave("upgrade")
			db.writes(time.Minute, "a")
			if saves := db.history().Saves; len(saves) != 1 || saves[0].Failure != want || db.snapshotOf("a", "upgrade-1") >= 0 {
				t.Errorf("the requests are %+v and the snapshots %v, want only the failure %s", saves, db.disk("a").points, want)
			}
		})
	}
}

func TestG29_AnOwnersRestoreChangesNothingWhileTheStorageIsNearlyFull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		defer func() { db.stop() }()
		db.writes(10 * time.Second)
		db.asksToSave("upgrade")
		db.writes(10 * time.Second)
		db.storage.locked(func() { db.storage.freeGiB = 0 })
		db.writes(10 * time.Second)

		db.must(fsm.RequestRollback{Cluster: clusterName, Set: "db", Point: "upgrade-1", Volumes: db.attached, KeepAs: "kept-1", Owner: "p"})
		time.Sleep(time.Minute)
		if r := db.history().Rollback; r.IsOpen() || r.Problem == "" || db.disk("a").record != db.last {
			t.Errorf("the rollback is %+v, and the disk has record %d of %d", r, db.disk("a").record, db.last)
		}
	})
}

func TestG29_ALargeSaveDelaysNoOtherProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		defer func() { db.stop() }()
		db.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "theirs", ProjectID: "another", Size: 1, Host: hostName, Replicated: true}})
		db.must(fsm.SetPointPolicy{Cluster: clusterName, Policy: fsm.PointPolicy{Rate: 1}})
		db.storage.locked(func() { db.storage.snapshotsEach = 5 })
		db.writes(time.Minute)

		db.asksToSave("large")
		synctest.Wait()
		db.must(fsm.SavePoint{Cluster: clusterName, Set: "web", ID: "small", Name: "small", Volumes: []string{"theirs"}, Owner: "another"})
		time.Sleep(time.Second)
		if h := db.Applied().PointHistory(clusterName, "web"); len(h.Points) != 1 {
			t.Errorf("the other project still has %+v", h.Saves)
		}
	})
}
