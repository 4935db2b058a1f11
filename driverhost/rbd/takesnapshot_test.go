//go:build ceph

package rbd_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// snapshotLab has one replicated volume, whose first copy is complete. The volume is never failed
// over, so the tests see what rbd-mirror has made of it, without the repair of a planned failover.
type snapshotLab struct {
	*drilled

	request driverhost.VolumeRequest
}

func newSnapshotLab(t *testing.T, driver program) *snapshotLab {
	t.Helper()
	d := newDrilled(t, driver)
	all := d.filled(1)
	return &snapshotLab{drilled: d, request: driverhost.VolumeRequest{Token: d.token(), Volume: all[0]}}
}

// takeSnapshot takes a tenant's snapshot.
func (s *snapshotLab) takeSnapshot() (driverhost.Snapshot, error) {
	snapshot := driverhost.Snapshot{ID: uuid.NewString(), Volume: s.request.Volume}
	_, err := s.driver.CreateSnapshot(s.leased(), driverhost.SnapshotRequest{Token: s.request.Token, Snapshot: snapshot})
	return snapshot, err
}

func (s *snapshotLab) openGuest() *ceph.Image {
	s.Helper()
	guest, err := ceph.OpenImage(s.a, "volume-"+s.request.Volume.ID, ceph.NoSnapshot)
	s.check(err)
	s.Cleanup(func() { _ = guest.Close() })
	return guest
}

func (s *snapshotLab) onSource(do func(*ceph.Image) error) {
	s.Helper()
	s.check(onAll(s.a, []driverhost.Volume{s.request.Volume}, do))
}

// awaitReplica returns when the replica has all earlier changes.
func (s *snapshotLab) awaitReplica() {
	s.Helper()
	const key = "test.mark"
	mark := uuid.NewString()
	s.onSource(func(i *ceph.Image) error {
		if err := i.SetMetadata(key, mark); err != nil {
			return err
		}
		if mode, err := i.GetImageMirrorMode(); err != nil || mode != ceph.ImageMirrorModeSnapshot {
			return err
		}
		return takeMirrorSnapshot(i)
	})
	s.eventually(3*time.Minute, "the changes arrived", func() error {
		return openAll(ceph.OpenImageReadOnly, s.b, []driverhost.Volume{s.request.Volume}, func(i *ceph.Image) error {
			if got, err := i.GetMetadata(key); got != mark {
				return errors.Join(errors.New("the mark is missing"), err)
			}
			return nil
		})
	})
}

// firstObject returns the first 4 MiB of the volume at a site.
func (s *snapshotLab) firstObject(pool *rados.IOContext, snapshot string) []byte {
	s.Helper()
	image, err := ceph.OpenImageReadOnly(pool, "volume-"+s.request.Volume.ID, snapshot)
	s.check(err)
	defer image.Close()
	data := make([]byte, objectSize)
	_, err = image.ReadAt(data, 0)
	s.check(err)
	return data
}

// remove deletes the volume with its snapshots. No guest may have it open.
func (s *snapshotLab) remove(snapshots ...driverhost.Snapshot) {
	s.Helper()
	s.request.Token = s.token()
	for _, snapshot := range snapshots {
		s.check(s.driver.DeleteSnapshot(s.leased(), driverhost.SnapshotRequest{Token: s.request.Token, Snapshot: snapshot}))
	}
	s.check(s.driver.DeleteVolume(s.leased(), s.request))
}

func fillRange(letter byte, offset int64, length int) func(*ceph.Image) error {
	return func(i *ceph.Image) error {
		_, err := i.WriteAt(bytes.Repeat([]byte{letter}, length), offset)
		return err
	}
}

// If one copy of rbd-mirror has a write, a user snapshot and a discard, it truncates the object.
// A mirror daemon that lags must not bring the three into one copy again.
func TestG17_SnapshotBeforeADiscardDestroysNoDataAtTheReplica(t *testing.T) {
	const fileOffset, fileSize = 1 << 20, 64 << 10
	for name, backlog := range map[string]int{"current": 0, "lagging": 6} {
		t.Run(name, func(t *testing.T) {
			s := newSnapshotLab(t, oursWithSnapshots)
			s.onSource(fillRange('L', 0, objectSize))
			s.awaitReplica()

			if backlog > 0 {
				s.control("kill b mirror")
			}
			for range backlog {
				s.onSource(takeMirrorSnapshot)
			}
			s.onSource(fillRange('t', fileOffset, 512))
			snapshot, err := s.takeSnapshot()
			s.check(err)
			s.onSource(func(i *ceph.Image) error {
				_, err := i.Discard(fileOffset, fileSize)
				return err
			})
			for range backlog {
				s.onSource(takeMirrorSnapshot)
			}
			if backlog > 0 {
				s.control("mirror b")
			}
			s.awaitReplica()

			live := bytes.Count(s.firstObject(s.b, ceph.NoSnapshot)[fileOffset+fileSize:], []byte{'L'})
			if want := objectSize - fileOffset - fileSize; live != want {
				t.Errorf("the replica has %d bytes behind the discarded range, want %d", live, want)
			}
			s.remove(snapshot)
		})
	}
}

// Two mirror snapshots that overlap can crash librbd, and each tenant snapshot takes two of them.
func TestConcurrentSnapshotsOfAVolumeTakeTurns(t *testing.T) {
	s := newSnapshotLab(t, oursWithSnapshots)
	s.control("kill b mirror") // it would remove the mirror snapshots that it has copied
	snapshots := make([]driverhost.Snapshot, 4)
	errs := make([]error, len(snapshots))
	var calls sync.WaitGroup
	for i := range snapshots {
		calls.Go(func() { snapshots[i], errs[i] = s.takeSnapshot() })
	}
	calls.Wait()
	s.check(errors.Join(errs...))

	var order string
	s.onSource(func(i *ceph.Image) error {
		all, err := i.GetSnapshotNames()
		for _, snapshot := range all {
			order += snapshot.Name[:1] // "." for a mirror snapshot, "s" for a tenant's
		}
		return err
	})
	if want := ".s..s..s..s."; !strings.HasSuffix(order, want) {
		t.Errorf("got the snapshots %q, want them to end with %q", order, want)
	}
	s.control("mirror b")
	s.remove(snapshots...)
}

// startCounting writes 1, 2, 3 and so on to the start of an image without a pause. The returned
// function stops that, and returns the error of a write that has failed.
func startCounting(guest *ceph.Image) (stop func() error) {
	stopped := make(chan struct{})
	result := make(chan error)
	go func() {
		var err error
		for n := uint64(1); err == nil && !isClosed(stopped); n++ {
			_, err = guest.WriteAt(binary.BigEndian.AppendUint64(nil, n), 0)
			err = errors.Join(err, guest.Flush()) // a cache may hide the error of the write
		}
		result <- err
	}()
	return sync.OnceValue(func() error {
		close(stopped)
		return <-result
	})
}

func TestG17_SnapshotOfABusyVolumeHasTheSameBytesAtTheReplica(t *testing.T) {
	withEach(t, snapshotBusyVolume)
}

func snapshotBusyVolume(t *testing.T, driver program) {
	s := newSnapshotLab(t, driver)
	guest := s.openGuest()
	stop := startCounting(guest)
	defer func() { _ = stop() }()

	var snapshots []driverhost.Snapshot
	for range 10 {
		snapshot, err := s.takeSnapshot()
		s.check(err)
		snapshots = append(snapshots, snapshot)
	}
	if err := stop(); err != nil {
		t.Fatalf("a write of the guest has failed: %v", err)
	}
	s.check(guest.Close())
	s.awaitReplica()

	numbers := func(pool *rados.IOContext) (all []uint64) {
		for _, snapshot := range snapshots {
			all = append(all, binary.BigEndian.Uint64(s.firstObject(pool, "snapshot-"+snapshot.ID)))
		}
		return all
	}
	want := numbers(s.a)
	if want[0] == want[len(want)-1] {
		t.Errorf("the snapshots hold the writes %d, so the guest was not writing", want)
	}
	if got := numbers(s.b); !slices.Equal(got, want) {
		t.Errorf("the snapshots hold the writes %d at the replica, want %d", got, want)
	}
	s.remove(snapshots...)
}

func TestGuestThatKeepsItsLockGetsASnapshot(t *testing.T) {
	for _, driver := range []program{tested(), oursWithSnapshots} {
		t.Run(driver.name, func(t *testing.T) {
			s := newSnapshotLab(t, driver)
			guest := s.openGuest()
			s.check(guest.LockAcquire(ceph.LockModeExclusive))
			s.check(fillRange('A', 0, 512)(guest))
			snapshot, err := s.takeSnapshot()
			s.check(err)
			s.check(fillRange('B', 0, 512)(guest))
			s.check(guest.Flush())
			s.check(guest.Close())

			if got := s.firstObject(s.a, "snapshot-"+snapshot.ID)[0]; got != 'A' {
				t.Errorf("the snapshot holds %q, want 'A'", got)
			}
			s.remove(snapshot)
		})
	}
}
