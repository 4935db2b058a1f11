//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Each state of these volumes is one letter, written to the start of many objects.
const letterObjects = 250

func TestG17_PromotionDuringACopyKeepsTheNewestCompleteReplica(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		d := newDrilled(t, driver)
		all := volumes(4)
		first, later, crashed, snapshotted := all[0], all[1], all[2], all[3]
		d.replicateLetterA(all)
		d.must(onAll(d.a, all[1:], writeLetter('B')))
		d.must(onAll(d.a, all[1:], takeMirrorSnapshot))
		d.awaitLetter(all[1:], "B")

		// The site is lost while Z is on its way. It includes a discard, and a user snapshot.
		d.must(onAll(d.a, all, writeLetter('Z')))
		d.must(onAll(d.a, all, func(i *ceph.Image) error { _, err := i.Discard(0, objectSize); return err }))
		d.tool("rbd", "snap", "create", "volumes/volume-"+snapshotted.ID+"@partial")
		d.must(onAll(d.a, all, takeMirrorSnapshot))
		d.eventually(time.Minute, "the copies have begun", func() error {
			return openAll(ceph.OpenImageReadOnly, d.b, all, func(i *ceph.Image) error {
				if letterAt(i, 1) != 'Z' {
					return errors.New("not yet")
				}
				return nil
			})
		})
		d.control("kill a")
		defer d.control("start a")
		for _, v := range all {
			if got := d.letters(v); !strings.ContainsAny(got, "AB") {
				t.Fatalf("the copy was not interrupted: the replica holds %q", got)
			}
		}

		req := driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: []driverhost.Volume{crashed}}
		d.failOverWithCrashes(req)
		req.Volumes = slices.Clone(all)
		req.Volumes[1].SizeGiB = 2 // an extension that has not arrived
		for range 2 {              // the answer of the first call may be lost
			result, err := d.driver.Failover(d.leased(), req)
			d.must(err)
			var rolledBack []string
			for _, r := range result.Volumes {
				if r.Failed {
					t.Errorf("volume %s: %s", r.VolumeID, r.Error)
				}
				if r.RolledBack {
					rolledBack = append(rolledBack, r.VolumeID)
				}
			}
			if !slices.Equal(rolledBack, []string{snapshotted.ID}) {
				t.Errorf("got the rolled-back volumes %q, want only %s", rolledBack, snapshotted.ID)
			}
		}

		got := []string{d.letters(first), d.letters(later), d.letters(crashed), d.letters(snapshotted)}
		if want := []string{"A", "B", "B", "A"}; !slices.Equal(got, want) {
			t.Errorf("the volumes hold %q, want %q", got, want)
		}
		if size, err := sizeOf(d.b, later); err != nil || size != 2 {
			t.Errorf("the extended volume has %d GiB, %v; want 2", size, err)
		}
		if list := d.toolAt("b", "rbd", "snap", "ls", "--all", "volumes/volume-"+snapshotted.ID); strings.Contains(list, "partial") {
			t.Errorf("the partial snapshot remains:\n%s", list)
		}
		d.writeAll(d.b, all, "after the failover")
	})
}

// replicateLetterA creates volumes whose first copy has data.
func (d *drilled) replicateLetterA(all []driverhost.Volume) {
	d.Helper()
	driver := d.driverWith("default", snapshotMode)
	for _, v := range all {
		v.Replicated = false
		one := []driverhost.Volume{v}
		d.create(driver, d.token(), one)
		d.must(onAll(d.a, one, writeLetter('A')))
		// One object at a time makes a small copy last long enough to be interrupted.
		d.must(onAll(d.a, one, func(i *ceph.Image) error { return i.SetMetadata("conf_rbd_concurrent_management_ops", "1") }))
		_, err := driver.RetypeVolume(d.Context(), driverhost.RetypeVolumeRequest{Token: d.token(), Volume: v, Replicated: true})
		d.must(err)
	}
	d.awaitLetter(all, "A")
}

// countedLease ends after it was checked a number of times. A driver checks it before each change.
type countedLease struct{ left atomic.Int64 }

func (l *countedLease) Deadline() (time.Duration, <-chan struct{}) {
	if l.left.Add(-1) < 0 {
		return 0, nil
	}
	return hour{}.Deadline()
}

// failOverWithCrashes stops a failover at later and later steps, until it gets through.
func (d *drilled) failOverWithCrashes(req driverhost.FailoverRequest) {
	d.Helper()
	driver := d.lab.driver("default")
	for steps := int64(1); ; steps += 1 + steps/2 {
		lease := &countedLease{}
		lease.left.Store(steps)
		_, err := driver.Failover(driverhost.WithDeadline(d.Context(), lease), req)
		if !errors.Is(err, driverhost.ErrLeaseEnded) {
			d.must(err)
			return
		}
	}
}

func writeLetter(letter byte) func(*ceph.Image) error {
	return func(i *ceph.Image) error {
		for object := range int64(letterObjects) {
			if _, err := i.WriteAt(bytes.Repeat([]byte{letter}, 4096), object*objectSize); err != nil {
				return err
			}
		}
		return i.Flush()
	}
}

func takeMirrorSnapshot(i *ceph.Image) error {
	_, err := i.CreateMirrorSnapshot()
	return err
}

// letterAt returns the first byte of an object, or '?'.
func letterAt(i *ceph.Image, object int64) byte {
	letter := []byte{0}
	if _, err := i.ReadAt(letter, object*objectSize); err != nil {
		return '?'
	}
	return letter[0]
}

// letters returns the different letters of a volume at site b.
func (d *drilled) letters(v driverhost.Volume) string {
	found := []byte(d.patternAtB(v))
	slices.Sort(found)
	return string(slices.Compact(found))
}

func (d *drilled) awaitLetter(all []driverhost.Volume, want string) {
	d.Helper()
	for _, v := range all {
		d.eventually(2*time.Minute, want+" has arrived", func() error {
			if got := d.letters(v); got != want {
				return fmt.Errorf("got %q", got)
			}
			return nil
		})
	}
}
