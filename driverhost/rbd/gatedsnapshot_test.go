//go:build ceph

package rbd_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

const mirrorSnapshotPrefix = ".mirror."

// snapshotsNamed returns the ids of the snapshots whose names begin with a prefix, in ascending order.
func snapshotsNamed(image *ceph.Image, prefix string) (ids []uint64, err error) {
	all, err := image.GetSnapshotNames()
	for _, s := range all {
		if strings.HasPrefix(s.Name, prefix) {
			ids = append(ids, s.Id)
		}
	}
	slices.Sort(ids)
	return ids, err
}

func (s *snapshotLab) beginDrill() {
	s.Helper()
	_, err := s.driller().BeginDrill(s.leased(), s.drilled.request([]driverhost.Volume{s.request.Volume}, time.Minute))
	s.must(err)
}

// A discard between a snapshot and the next mirror snapshot can destroy data at the replica.
func TestG17_AGuestChangesNothingBetweenADrillsSnapshotAndItsCopy(t *testing.T) {
	s := newSnapshotLab(t, oursWithSnapshots)
	if err := onAll(s.a, []driverhost.Volume{s.request.Volume}, native.PauseWriters); err != nil {
		s.remove()
		t.Skipf("this librbd cannot pause a guest: %v", err)
	}

	guest := s.openGuest()
	var running sync.WaitGroup
	var guestErr error
	running.Go(func() { guestErr = s.writeThroughDrill(guest) })
	s.beginDrill()
	running.Wait()
	s.must(errors.Join(guestErr, guest.Close()))
	s.end()
	s.remove()
}

// writeThroughDrill writes a counter until a mirror snapshot follows the drill's. Both must have the same count.
func (s *snapshotLab) writeThroughDrill(guest *ceph.Image) error {
	end := time.Now().Add(time.Minute)
	for count := uint64(1); time.Now().Before(end); count++ {
		_, err := guest.WriteAt(binary.BigEndian.AppendUint64(nil, count), 0)
		if err := errors.Join(err, guest.Flush()); err != nil {
			return err
		}

		// A list fails while Ceph removes a snapshot, and the next round repeats it.
		drill, _ := snapshotsNamed(guest, "lockstep-drill-")
		mirrors, _ := snapshotsNamed(guest, mirrorSnapshotPrefix)
		next := slices.IndexFunc(mirrors, func(id uint64) bool { return len(drill) > 0 && id > drill[0] })
		if next < 0 {
			continue
		}

		atDrill, drillErr := s.countAt(drill[0])
		atMirror, mirrorErr := s.countAt(mirrors[next])
		if err := errors.Join(drillErr, mirrorErr); err != nil || atDrill == atMirror {
			return err
		}
		return fmt.Errorf("the drill's snapshot has write %d, and the next mirror snapshot %d", atDrill, atMirror)
	}
	return errors.New("no mirror snapshot has followed that of a drill")
}

func (s *snapshotLab) countAt(snapshot uint64) (uint64, error) {
	count := make([]byte, 8)
	err := openAll(ceph.OpenImageReadOnly, s.a, []driverhost.Volume{s.request.Volume}, func(i *ceph.Image) error {
		if err := i.SetSnapByID(snapshot); err != nil {
			return err
		}
		_, err := i.ReadAt(count, 0)
		return err
	})
	return binary.BigEndian.Uint64(count), err
}

// The agent repeats the end of a drill for as long as the target is away.
func TestARepeatedEndOfADrillPilesUpNoMirrorSnapshots(t *testing.T) {
	const cephsLimit = 5
	s := newSnapshotLab(t, oursWithSnapshots)
	s.beginDrill()
	s.control("kill b mirror")
	for range cephsLimit + 2 {
		if err := s.driller().EndDrill(s.leased(), s.drilled.request(nil, time.Second)); err == nil {
			t.Fatal("the drill has ended without the target's mirror daemon")
		}
	}

	s.onSource(func(i *ceph.Image) error {
		ids, err := snapshotsNamed(i, mirrorSnapshotPrefix)
		if len(ids) > cephsLimit {
			t.Errorf("the volume has %d mirror snapshots, want at most %d", len(ids), cephsLimit)
		}
		return err
	})
	s.control("mirror b")
	s.end()
	s.remove()
}
