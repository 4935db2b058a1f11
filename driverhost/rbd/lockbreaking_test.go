//go:build ceph

package rbd_test

import (
	"errors"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Each call begins while Ceph still has the guest's watch, so none can know that the guest has stalled.
func TestStalledGuestKeepsItsLock(t *testing.T) {
	p := newPointLab(newNovaLab(newLab(t), ours), 1)
	root := p.disks[0]
	volume := p.disks[1]
	p.take()
	p.change(root, func(i *ceph.Image) error {
		_, err := i.CreateSnapshot("nova-resize")
		return err
	})
	disks := p.requestFor(root)
	disks.Label = "second"
	guests := []*server{p.server("a", root), p.server("a", volume)}
	for _, guest := range guests {
		p.must(guest.cmd.Process.Signal(syscall.SIGSTOP))
	}

	prune := driverhost.PruneRequest{Token: disks.Token, Site: p.active, Volumes: []driverhost.PrunedVolume{{Volume: volume, Discard: p.pointsOf("default", volume)}}}
	backup := driverhost.BlocksJob{Token: disks.Token, Job: uuid.NewString(), Volume: volume, Freeze: true}
	blocks, _ := p.driver.(driverhost.BlockDriver)
	var calls sync.WaitGroup
	for name, call := range map[string]func() error{
		"PrunePoints":          func() error { return p.keeper().PrunePoints(p.leased(), prune) },
		"OpenBlocks":           func() error { return errorOf(blocks.OpenBlocks(p.leased(), backup)) },
		"ReplicateDisks":       func() error { return errorOf(p.replicator().ReplicateDisks(p.leased(), disks)) },
		"RemoveResizeSnapshot": func() error { return errorOf(p.replicator().RemoveResizeSnapshot(p.leased(), disks)) },
	} {
		calls.Go(func() {
			if err := call(); err == nil || !strings.Contains(err.Error(), "is locked by a client that does not answer") {
				t.Errorf("%s: got %v, want an error about the lock", name, err)
			}
		})
	}
	calls.Wait()

	// A user's request does take the lock, because the guest may have crashed.
	_, err := p.driver.ExtendVolume(p.leased(), driverhost.ExtendVolumeRequest{Token: disks.Token, Volume: volume, NewSizeGiB: 2})
	p.must(err)

	resumed := time.Now()
	for _, guest := range guests {
		p.must(guest.cmd.Process.Signal(syscall.SIGCONT))
	}
	p.eventually(time.Minute, "the guest of the extended volume is cut off", guests[1].cutOff)
	p.eventually(time.Minute, "the other guest writes", func() error {
		if guests[0].since(resumed) < 3 {
			return errors.Join(errors.New("too few writes"), guests[0].cutOff())
		}
		return nil
	})
	p.must(guests[0].cmd.Process.Kill())
}

func errorOf[T any](_ T, err error) error { return err }
