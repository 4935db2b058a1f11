//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

// A monitor that stops just before a snapshot needs its id is the worst case: the driver has all locks.
func TestPointWithoutMonitorsReleasesTheGuest(t *testing.T) {
	withPoints(t, 1, func(p *pointLab) {
		writer := p.startWriter()
		p.usablePoint()

		for _, outage := range []outageStart{beforeThePoint, inTheMiddle} {
			p.awaitRounds(writer)
			resume, err := p.takeWithoutMonitors(outage)
			if _, again := driverhost.RetryDelay(err); !again {
				p.Errorf("got %v, want an error that asks for another attempt", err)
			}
			longest := p.awaitRounds(writer)
			resume()
			p.Logf("longest write: %v; %v", longest, err)
			if longest > 10*time.Second {
				p.Errorf("a write has waited for %v", longest)
			}

			// Replication continues.
			id := p.usablePoint()
			p.expectOneMoment(p.numbers(target, id))
		}
		writer.stop()
		p.deleteInstance()
	})
}

// outageStart is when the monitor stops.
type outageStart int

const (
	beforeThePoint outageStart = iota
	inTheMiddle                // once the driver has a lock
)

// takeWithoutMonitors stops the monitor, takes a point, and returns the point's error.
func (p *pointLab) takeWithoutMonitors(outage outageStart) (resume func(), err error) {
	p.Helper()
	guest := p.lockOwner(p.disks[0])
	for range 20 {
		if outage == beforeThePoint {
			resume = p.stall("a", "mon", time.Minute)
		}
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			err = p.keeper().TakePoint(p.leased(), p.pointRequest(uuid.NewString()))
		}()
		for resume == nil && !isClosed(ended) {
			if owner := p.lockOwner(p.disks[0]); owner != "" && owner != guest {
				resume = p.stall("a", "mon", time.Minute)
			}
		}
		<-ended

		if resume != nil && err != nil {
			return resume, err
		}
		if resume != nil { // the monitor has stopped too late
			resume()
			resume = nil
		}
	}
	return func() {}, errors.New("each point has succeeded")
}

// Any call of the driver can leave such entries, if the monitors are away for longer than its timeout.
func TestTimedOutSnapshotsDoNotStopAJournal(t *testing.T) {
	p := newPointLab(newNovaLab(newLab(t), ours), 1)
	id := p.usablePoint()
	creator, creatorConn := p.openAsGuest(p.disks[0])
	remover, removerConn := p.openAsGuest(p.disks[1])
	p.must(creatorConn.SetConfigOption("rados_mon_op_timeout", "1"))
	p.must(removerConn.SetConfigOption("rados_mon_op_timeout", "1"))

	resume := p.stall("a", "mon", time.Minute)
	_, createErr := creator.CreateSnapshot("never")
	removeErr := remover.GetSnapshot(pointPrefix + id).Remove()
	resume()
	if createErr == nil || removeErr == nil {
		t.Fatalf("got %v and %v, want two timeouts", createErr, removeErr)
	}
	p.must(errors.Join(creator.Close(), remover.Close()))

	// The later point is behind the failed entries in both journals.
	id = p.take()
	tender, _ := p.driver.(driverhost.Tender)
	p.eventually(3*time.Minute, "both journals are replayed to their ends", func() error {
		_, err := p.driver.Stats(p.leased())
		p.must(errors.Join(err, tender.Tend(p.leased(), driverhost.TendRequest{Token: p.pointRequest("").Token})))
		return errors.Join(p.checkReplayed(p.disks[0]), p.checkReplayed(p.disks[1]))
	})
	if check := p.awaitVerdict(id); !check.Usable {
		t.Error(check.Problem)
	}
	p.deleteInstance()
}

// checkReplayed returns an error unless rbd-mirror has committed all entries of a disk's journal.
func (p *pointLab) checkReplayed(v driverhost.Volume) (behind error) {
	p.Helper()
	p.view("default", v, "", func(i *ceph.Image) error {
		id, err := i.GetId()
		p.must(err)
		journal, err := native.Reader(p.poolAt("default", v)).Journal(id)
		for _, position := range journal.Peers {
			if position.Before(journal.Image) {
				behind = fmt.Errorf("the replica of %s is at %+v of %+v", imageName(v), position, journal.Image)
			}
		}
		return err
	})
	return behind
}

func TestStatsCountTheSnapshotsThatCephHasNotTrimmed(t *testing.T) {
	withPoints(t, 1, func(p *pointLab) {
		admin, _ := p.connection("b")
		p.askMonitor(admin, object{"prefix": "osd set", "key": "nosnaptrim"})
		defer p.askMonitor(admin, object{"prefix": "osd unset", "key": "nosnaptrim"})

		// Only Nova's pool at the other site has a long queue.
		const removed = 50
		image := uuid.NewString()
		p.must(createImage(p.vms[target], image, objectSize))
		p.must(onAll(p.vms[target], []driverhost.Volume{{Name: image}}, func(i *ceph.Image) error {
			for range removed {
				snapshot, err := i.CreateSnapshot("short-lived")
				p.must(err)
				p.must(snapshot.Remove())
			}
			return nil
		}))
		p.must(ceph.RemoveImage(p.vms[target], image))

		stats, err := p.driver.Stats(p.leased())
		p.must(err)
		hasThreeSnapshots := stats.PointSnapshots == 3
		if stats.TrimBacklog < removed || hasThreeSnapshots != (p.program.name == oursWithSnapshots.name) {
			p.Errorf("got a backlog of %d, and %d snapshots for each disk", stats.TrimBacklog, stats.PointSnapshots)
		}
		p.deleteInstance()
	})
}
