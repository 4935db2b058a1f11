//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

var (
	busyMode      = flag.String("busy.mode", "journal", "mirroring mode: journal or snapshot")
	busyDriver    = flag.String("busy.driver", "ours", "ours for lockstep-driver-rbd, or hosted for the same through rbddriver.py")
	busySeed      = flag.Uint64("busy.seed", 0, "seed of the disasters, the volume operations and the clients; 0 skips TestBusyPool")
	busyImages    = flag.Int("busy.images", 300, "number of replicated volumes")
	busyClients   = flag.Int("busy.clients", 50, "number of those that a client writes continuously")
	busyDisasters = flag.String("busy.disasters", "lost,live", "state of the primary site in each forced failover")
)

// busyProgram returns the driver that the flags select.
func busyProgram(tb testing.TB) program {
	tb.Helper()
	switch *busyDriver + " " + *busyMode {
	case "ours journal":
		return ours
	case "ours snapshot":
		return oursWithSnapshots
	case "hosted journal":
		// Cinder's default ratio admits only 160 volumes on the lab's small OSD.
		thin := hosted
		thin.options = func(dir string) []byte {
			return bytes.Replace(hosted.options(dir), []byte("{"), []byte(`{"max_over_subscription_ratio": "1000", `), 1)
		}
		return thin
	}
	tb.Fatalf("-busy.driver=%s -busy.mode=%s: want ours with journal or snapshot, or hosted with journal", *busyDriver, *busyMode)
	return program{}
}

// busyPool is a pool with clients that write, discard and zero. Users create, extend, snapshot and
// delete volumes.
type busyPool struct {
	*busyLab

	mode     rbd.Mirroring
	attached []*trackedVolume // those with a client
	sampled  []*trackedVolume // those whose replicas are compared with the reported lag
	random   *rand.Rand       // chooses the moments of the disasters
	churn    *volumeChurn
	rotation *snapshotRotation
	planted  uint64 // how many bytes the test has changed at replicas
}

// TestBusyPool takes a busy pool through a site loss, and through a forced failover from a live
// site. A reprotect and a failback follow each.
func TestBusyPool(t *testing.T) {
	if *busySeed == 0 {
		t.Skip("make ceph-busy runs it")
	}
	if *busyClients < 1 || *busyClients > *busyImages {
		t.Fatalf("-busy.clients=%d: want 1 to %d, the number of images", *busyClients, *busyImages)
	}
	known := map[string]func(*busyPool){"lost": (*busyPool).loseActiveSite, "live": (*busyPool).leaveLiveSite}
	var disasters []func(*busyPool)
	for name := range strings.SplitSeq(*busyDisasters, ",") {
		if known[name] == nil {
			t.Fatalf("-busy.disasters has %q: want lost or live", name)
		}
		disasters = append(disasters, known[name])
	}

	b := newBusyLab(t, "lockstep", busyProgram(t), 3)
	b.progressf("driver %s, %s mirroring, seed %d, %d images, %d clients", *busyDriver, *busyMode, *busySeed, *busyImages, *busyClients)
	b.stopRetaining()
	b.createTracked(*busyImages)
	for i, v := range b.tracked {
		v.seed = *busySeed<<32 | uint64(i+1)
	}
	p := &busyPool{
		busyLab:  b,
		mode:     rbd.Mirroring(*busyMode),
		attached: b.tracked[:*busyClients],
		sampled:  b.tracked[:min(*busyClients+idleSamples, *busyImages)],
		random:   rand.New(rand.NewPCG(*busySeed, 0)),
		churn:    newVolumeChurn(b, *busySeed),
	}
	p.rotation = newSnapshotRotation(p, *busySeed)
	for _, disaster := range disasters {
		p.startClients()
		p.runUnderLoad()
		disaster(p)

		p.startClients()
		p.reprotectStandby()
		p.runUnderLoad()
		p.failBack()
	}
	p.writeTracked()
	p.verifyNoDriverCrashed()
}

// verifyNoDriverCrashed reads the logs, because an agent replaces a crashed driver within seconds.
func (p *busyPool) verifyNoDriverCrashed() {
	crash := regexp.MustCompile(`the driver's process has ended: (signal: (segmentation fault|aborted|bus error)|exit status 2)`)
	for _, one := range p.all {
		log, err := os.ReadFile(one.path + ".log")
		p.check(err)
		if found := crash.Find(log); found != nil {
			p.Errorf("%s.log: %s", one.path, found)
		}
	}
}

// startClients writes to every volume at the active site, and starts the clients there.
func (p *busyPool) startClients() {
	p.writeTracked()
	started := time.Now()
	for _, v := range p.attached {
		v.writer = p.startWriter(poolsOf[p.active], v)
	}
	p.awaitEach("clients writing", p.attached, func(v *trackedVolume) error {
		history := v.history()
		if history.countBefore(started) == len(history) {
			return errors.New("no write yet")
		}
		return nil
	})
}

// keepBusy issues the volume operations that are due, and checks that no client has failed.
func (p *busyPool) keepBusy() {
	p.churn.stepIfDue()
	p.rotation.stepIfDue()
	for _, v := range p.attached {
		if isClosed(v.writer.ended) {
			p.Fatalf("the client of volume %s has failed outside a failover: see writers.log", v.id)
		}
	}
}

// loseActiveSite kills the active site with its clients, fails over, and starts the site again.
func (p *busyPool) loseActiveSite() {
	lostSite := poolsOf[p.active]
	victim := p.attached[p.random.IntN(len(p.attached))]
	if p.mode == rbd.Snapshot {
		p.awaitCopyInProgress(victim)
	} else {
		p.churn.step()
		time.Sleep(time.Duration(p.random.Int64N(int64(time.Second))))
	}
	p.control("kill " + lostSite)
	for _, v := range p.attached {
		v.writer.kill()
	}

	p.sampleReplicas()
	p.progressf("site %s is lost", p.active)
	if p.mode == rbd.Snapshot && victim.lastSample().exact {
		p.Errorf("the site loss has missed the copy of volume %s, so no rollback is tested", victim.id)
	}
	f := p.switchSites(client.Forced)
	p.verifyVolumes(f)
	p.control("start " + lostSite)
}

// awaitCopyInProgress returns while rbd-mirror has copied only a part of a volume's mirror
// snapshot. Bulk data between the rings make that copy last long enough to interrupt it.
func (p *busyPool) awaitCopyInProgress(v *trackedVolume) {
	replica, err := ceph.OpenImageReadOnly(p.pools[p.standby], v.imageName(), ceph.NoSnapshot)
	p.check(err)
	defer replica.Close()

	const attempts = 5
	for range attempts {
		beforeBulk := len(v.history())
		afterBulk := beforeBulk + 2 // the write in flight may precede the bulk data
		p.check(v.requestBulkData())
		p.progressf("waiting for the next copy of volume %s", v.id)
		deadline := time.Now().Add(stallLimit)
		var state sequenceState
		for state.newest < beforeBulk || len(v.history()) < afterBulk {
			if time.Now().After(deadline) {
				p.Fatalf("no mirror snapshot of volume %s was copied for %v", v.id, stallLimit)
			}
			p.keepBusy()
			time.Sleep(50 * time.Millisecond)
			state, err = readSequence(replica)
			p.check(err)
			v.addSample(state, time.Now())
		}
		// A snapshot that was taken during the bulk write may hold too little of it.
		if !state.exact && state.newest >= afterBulk {
			return
		}
	}
	p.Fatalf("%d copies of volume %s ended before the test could interrupt one", attempts, v.id)
}

// leaveLiveSite forces a failover while the active site and its clients still work.
func (p *busyPool) leaveLiveSite() {
	p.churn.step()
	f := p.switchSites(client.Forced)
	p.verifyFenced(f)
	p.verifyVolumes(f)
}

// failBack makes a planned failover while the clients write. It may lose no write.
func (p *busyPool) failBack() {
	p.churn.step()
	f := p.switchSites(client.Planned)
	if f.Partial() {
		p.Errorf("the failback has left volumes or members behind: %+v", f.Results)
	}
	p.verifyFenced(f)
	p.verifyVolumes(f)
}

// reprotectStandby makes the former primary replicate the active site.
func (p *busyPool) reprotectStandby() {
	p.rotation.isReprotecting = p.mode == rbd.Journal
	defer func() { p.rotation.isReprotecting = false }()

	formerPrimaries := func() []client.OldSite {
		p.keepBusy()
		cluster, err := p.api.Cluster(p.Context(), clusterName)
		p.check(err)
		return cluster.OldSites
	}
	p.await("former primary demoted", func() (int, string) {
		sites := formerPrimaries()
		if len(sites) != 1 {
			p.Fatalf("got the former primaries %+v, want one", sites)
		}
		if sites[0].State == "closed" {
			return 0, ""
		}
		return 1 + p.countPrimary(p.standby), sites[0].State
	})
	_, err := p.api.Reprotect(p.Context(), clusterName, p.standby, "")
	p.check(err)
	p.await("reprotect finished", func() (int, string) {
		sites := formerPrimaries()
		if len(sites) == 0 {
			return 0, ""
		}
		return max(1, int(sites[0].Remaining)), sites[0].Note
	})
}

// verifyFenced checks that the site which a failover has left accepts no writes, and ends its clients.
func (p *busyPool) verifyFenced(f client.Failover) {
	if n := p.countPrimary(p.standby); n > 0 {
		p.Fatalf("split brain: %d images are still primary at %s", n, p.standby)
	}
	time.Sleep(5 * writeInterval) // every client that still runs attempts a write
	for _, v := range p.attached {
		v.writer.kill()
		history := v.history()
		if late := history[len(history)-1].began.Sub(f.SwitchedAt); late > 0 {
			p.Errorf("volume %s: site %s accepted a write %v after the switch", v.id, p.standby, late)
		}
	}
}

// verifyVolumes checks the data, the snapshots and the record of every volume after a failover, and
// lets the cluster accept new volumes again.
func (p *busyPool) verifyVolumes(f client.Failover) {
	countWrites := func() (n int) {
		for _, v := range p.tracked {
			n += len(v.history())
		}
		return n
	}
	acknowledged := countWrites()
	stored, err := listObjects(p.pools[p.active])
	p.check(err)

	var staleBytes atomic.Int64
	p.check(p.forEach(p.tracked, func(v *trackedVolume) error {
		got, err := v.read(p.pools[p.active])
		if err != nil {
			return err
		}
		if err := p.checkLoss(f, v, got); err != nil {
			return err
		}
		model := v.model(got.newest)
		model.staleFrom = p.firstUnverified(f, v)
		stale, err := compareBytes(p.pools[p.active], model, stored)
		staleBytes.Add(int64(stale))
		v.continueFrom(got.newest)
		v.samples = nil
		return err
	}))
	p.progressf("%d volumes hold an exact prefix: %d of %d writes, and %d old bytes in unverified holes",
		len(p.tracked), countWrites(), acknowledged, staleBytes.Load())
	p.check(p.api.EnableCluster(p.Context(), clusterName))
	p.churn.verifyRecords()
	p.rotation.verify(f)
}

// checkLoss returns an error if a volume lacks more writes than a failover may lose.
func (p *busyPool) checkLoss(f client.Failover, v *trackedVolume, got sequenceState) error {
	if f.Mode == client.Planned {
		return v.history().checkRecovery(got, time.Now())
	}
	// An interrupted copy that carries a tenant's snapshot has overwritten the copy before it.
	if p.mode == rbd.Snapshot && p.rotation.taken[v.id] && isRolledBack(f, v.id) {
		return v.history().checkRecovery(got, time.Time{})
	}
	if arrived := v.arrivedComplete(); got.newest < arrived {
		return fmt.Errorf("rolled back to write %d, although write %d had arrived in a complete copy", got.newest, arrived)
	}
	reported, known := f.RecoveryPointOf(v.id)
	if !known {
		return errors.New("the failover reports an unknown loss")
	}
	return v.history().checkRecovery(got, reported)
}

// firstUnverified returns the first write whose hole may have its old bytes again after a failover,
// or 0 if none may. With snapshot mirroring, rbd-mirror skips holes, and only a comparison repairs that.
func (p *busyPool) firstUnverified(f client.Failover, v *trackedVolume) int {
	switch {
	case p.mode == rbd.Journal || f.Mode == client.Planned:
		return 0
	case isRolledBack(f, v.id): // to a state before the latest repair
		return v.failedOver + 1
	}
	return v.verified + 1
}

func isRolledBack(f client.Failover, volumeID string) bool {
	return f.Recovery != nil && slices.ContainsFunc(f.Recovery.Exceptions, func(e client.RecoveryException) bool {
		return e.ID == volumeID && e.Cause == "rolled_back"
	})
}
