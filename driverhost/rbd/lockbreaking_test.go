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
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

const silentOwnerText = "is locked by a client that does not answer"

// Each call begins while Ceph still has the guest's watch, so none can know that the guest has stalled.
func TestStalledGuestKeepsItsLock(t *testing.T) {
	if !rbd.LibrbdSparesLocks() {
		t.Error("this librbd lacks the fault on which lockbreaking.go relies")
	}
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
			if err := call(); err == nil || !strings.Contains(err.Error(), silentOwnerText) {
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

// The image's own setting makes this librbd break locks, as one without the fault would.
func TestStalledGuestKeepsItsLockWithACorrectedLibrbd(t *testing.T) {
	t.Cleanup(rbd.DistrustLibrbd())
	l := newLab(t)
	d := l.driver("default")
	token := l.token()
	all := volumes(1)
	all[0].Replicated = false
	l.create(d, token, all)
	err := onAll(l.client("a"), all, func(i *ceph.Image) error { return i.SetMetadata("conf_rbd_blocklist_expire_seconds", "0") })
	guest := l.server("a", all[0])
	if err := errors.Join(err, guest.cmd.Process.Signal(syscall.SIGSTOP)); err != nil {
		t.Fatal(err)
	}

	_, err = d.OpenBlocks(t.Context(), driverhost.BlocksJob{Token: token, Job: uuid.NewString(), Volume: all[0], Freeze: true})
	if err == nil || !strings.Contains(err.Error(), silentOwnerText) {
		t.Errorf("got %v, want an error about the lock", err)
	}

	resumed := time.Now()
	if err := guest.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	l.eventually(time.Minute, "the guest writes", func() error {
		if guest.since(resumed) < 3 {
			return errors.Join(errors.New("too few writes"), guest.cutOff())
		}
		return nil
	})
}

func errorOf[T any](_ T, err error) error { return err }
