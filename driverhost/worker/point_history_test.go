package worker_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Random histories mix points with renewals, attaches, transfers, crashes, failovers, rollbacks and state restores.
func TestG27_AnyHistory(t *testing.T) {
	t.Parallel()
	seeds := uint64(40)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		bubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 27))
			h := pointHistory{database: runningDatabase(t), rng: rng}
			h.writes(3 * time.Second)
			h.must(fsm.SetPointPolicy{Cluster: clusterName, Policy: fsm.PointPolicy{Interval: 15 * time.Second, History: time.Duration(seed%2) * time.Hour}})
			steps := []func(){h.restart, h.changesThirdDisk, h.failsOver, h.failsOver, h.rollsBack, h.restoresState, h.failsPoints, h.changesDelay, h.idles, h.idles, h.guestCrashes}
			for range 15 {
				h.writes(time.Duration(1+rng.IntN(60)) * time.Second)
				if rng.IntN(3) == 0 {
					h.idlesExceptForB()
				}
				steps[rng.IntN(len(steps))]()
				h.checkKeptWrites()
			}

			// In the end, the storage has no point that the log lacks.
			h.restart()
			h.must(fsm.SetPointPolicy{Cluster: clusterName})
			h.writes(2 * time.Minute)
			for id := range h.disk("a").points {
				if _, known := new(h.history()).Point(id); !known {
					t.Errorf("the point %s is left over", id)
				}
			}
		})
	}
}

type pointHistory struct {
	*database

	rng           *rand.Rand
	transferredAt int // the last record of c's former owner
	saved         []byte
	torn          [][2]int // the records with which the instance has started although they differ
}

// changesThirdDisk attaches c, or detaches it and gives it to another project.
func (h *pointHistory) changesThirdDisk() {
	if !slices.Contains(h.attached, "c") {
		if h.volume("c").Blocked == 0 {
			h.attach("c")
		}
		return
	}
	h.must(fsm.DeleteAttachments{VolumeID: "c"})
	h.attached = h.attached[:2]
	if c := h.volume("c"); c.Blocked == 0 && h.rng.IntN(2) == 0 {
		h.storage.locked(func() { h.storage.disks["c"].change(func(disk *image) { disk.record = 0 }) })
		for _, p := range h.history().Points {
			if _, covered := p.Disk("c"); covered && p.Maker == fsm.MadeByFailover { // it would refuse the transfer
				h.must(fsm.DiscardKeptWrites{Cluster: clusterName, Set: "db", Point: p.ID})
				time.Sleep(time.Minute) // a failover would bring the snapshots back until their removal has replicated
			}
		}
		id := fmt.Sprint("t", h.last)
		h.must(fsm.CreateTransfer{Transfer: fsm.Transfer{ID: id, VolumeID: "c", ProjectID: c.ProjectID}}, fsm.AcceptTransfer{ID: id, ProjectID: id})
		h.transferredAt = h.last
	}
}

// idlesExceptForB lets the instance rest for several points, and then write a record that only one replica gets in time.
func (h *pointHistory) idlesExceptForB() {
	h.delays("a", 30*time.Second)
	h.delays("b", time.Second)
	time.Sleep(2 * time.Minute)
	h.writes(2 * time.Second)
}

func (h *pointHistory) changesDelay() {
	h.delays(h.attached[h.rng.IntN(len(h.attached))], time.Duration(1+h.rng.IntN(30))*time.Second)
}

func (h *pointHistory) failsPoints() {
	h.on("take", answers(errBroken))
	h.writes(20 * time.Second)
	h.on("take", nil)
}

// idles lets the guest rest until its point is renewed. A site loss then loses nothing.
func (h *pointHistory) idles() {
	time.Sleep(3 * time.Minute)
	h.checkRenewed()
	if h.rng.IntN(2) == 0 {
		return
	}
	wantA, wantB := h.records()
	h.failsOver()
	if a, b := h.records(); a != wantA || b != wantB {
		h.tb.Fatalf("the idle disks had the records %d and %d, and now have %d and %d", wantA, wantB, a, b)
	}
}

// checkRenewed checks that the point which a failover would use counts as current, and has the present data.
func (h *pointHistory) checkRenewed() {
	s := h.Applied()
	set := s.PointSets(clusterName)[0]
	p := s.PointCover(&set, s.PointTargets(clusterName, set.Site)[0], fsm.RecoveryMoment{}).Point
	if p == nil || p.RenewedAt == 0 || time.Since(p.CurrentAt().Time()) > 20*time.Second {
		h.tb.Fatalf("the point %+v is not renewed, in %+v", p, h.history())
	}
	for _, d := range p.Disks {
		if disk := h.disk(d.VolumeID); disk.points[p.ID] != disk.record {
			h.tb.Fatalf("the renewed point lacks record %d of %s", disk.record, d.VolumeID)
		}
	}
}

// guestCrashes leaves the guest off for a while, perhaps until a site loss.
func (h *pointHistory) guestCrashes() {
	h.setsCrashed(true)
	time.Sleep(time.Duration(h.rng.IntN(120)) * time.Second)
	h.setsCrashed(false)
	if h.rng.IntN(2) == 0 {
		h.failsOver()
	}
}

// failsOver loses the site, and perhaps crashes in the rollback. The disks are torn only if the failover says so.
func (h *pointHistory) failsOver() {
	reached := h.interrupts(1+h.rng.Int32N(12), untilCancelled)
	id := h.losesSite(fsm.RecoveryMoment{})
	h.coordinates(func() bool { return h.failover(id).Phase.Terminal() && (reached() || !h.history().Rollback.IsOpen()) })
	if h.volume("a").Blocked|h.volume("b").Blocked == 0 && h.failover(id).Recovery.Points.Uncovered == 0 {
		h.checkMoment() // the instance may start
	}
	h.interrupts(0, nil)

	// An open rollback outlasts a crash, and the loss of its lease.
	if h.rng.IntN(2) == 0 {
		h.restart()
	} else {
		h.lease.lapse()
		synctest.Wait()
		h.must(fsm.FreeLocks{Host: hostName, Term: 1})
		h.lease.grant()
	}
	counted := h.awaitsEnd(id)
	if counted.Unfinished != 0 {
		h.tb.Fatalf("the record of %s has lost a rollback: %+v", id, counted)
	}

	for _, id := range h.attached {
		v := h.volume(id)
		if v.Blocked != 0 {
			_, _ = h.apply("", fsm.AcceptVolume{ID: id, ProjectID: v.ProjectID, Causes: v.Blocked.Names()})
			counted.Uncovered++
		}
	}
	a, b := h.records()
	if counted.Uncovered > 0 {
		h.torn = append(h.torn, [2]int{a, b})
	}
	h.checkMoment()
	h.checkOwner()
	time.Sleep(31 * time.Second) // the former primary follows again
}

// rollsBack returns the stopped instance to any of its points.
func (h *pointHistory) rollsBack() {
	points := h.history().Points
	if len(points) == 0 {
		return
	}
	p := points[h.rng.IntN(len(points))]
	want := h.disk("a").points[p.ID]
	before := h.disk("a").record
	if h.requestsRollback(p.ID) != nil {
		return
	}
	h.awaitsRollback()
	r := h.history().Rollback
	a, b := h.records()
	if r.Problem == "" && (a != want || h.disk("a").points[r.KeepAs] != before) {
		h.tb.Fatalf("disk a has record %d, want %d; kept: %v", a, want, h.disk("a").points)
	}
	if p.Kept {
		h.torn = append(h.torn, [2]int{a, b})
	}
	h.checkMoment()
	h.checkOwner()
}

// checkMoment checks that the disks are in a state in which the instance has been.
func (h *pointHistory) checkMoment() {
	h.tb.Helper()
	if a, b := h.records(); a != b && !slices.Contains(h.torn, [2]int{a, b}) {
		h.tb.Fatalf("the disks have the records %d and %d", a, b)
	}
}

func (h *pointHistory) checkOwner() {
	if h.transferredAt == 0 || h.volume("c").Blocked != 0 {
		return
	}
	if record := h.disk("c").record; record > 0 && record <= h.transferredAt {
		h.tb.Fatalf("c has record %d of its former owner", record)
	}
}

// restoresState saves the state, or restores what was saved in this epoch.
func (h *pointHistory) restoresState() {
	s := h.Applied()
	if h.saved == nil {
		var file strings.Builder
		if err := fsm.WriteBackup(&file, fsm.Backup{Deployment: "east"}, s); err != nil {
			h.tb.Fatal(err)
		}
		h.saved = []byte(file.String())
		return
	}
	_, backup, _ := fsm.ReadBackup(strings.NewReader(string(h.saved)))
	if !fsm.SwitchedSince(backup, s, clusterName) {
		h.must(fsm.BackupPart{Restore: "r", Part: h.saved}, fsm.RestoreBackup{Restore: "r", Size: uint64(len(h.saved)), Deployment: "east", Node: "n1"})
		h.coordinates(h.serves)
	}
	h.saved = nil
}

// checkKeptWrites checks that the storage has all writes that the log has kept at the active site.
func (h *pointHistory) checkKeptWrites() {
	for _, p := range h.history().Points {
		if _, has := h.disk("a").points[p.ID]; p.Kept && p.UsableAt(h.cluster(clusterName).ActiveBackendID) && !has {
			h.tb.Fatalf("the kept writes %s are gone", p.ID)
		}
	}
}
