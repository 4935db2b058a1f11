//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

const (
	snapshotInterval = 20 * time.Second
	keptSnapshots    = 6 // how many exist at a time
)

// tenantSnapshot is a snapshot of a volume with a client.
type tenantSnapshot struct {
	id     string
	volume *trackedVolume
	// checksums has one for each object that is not all zeros. It is nil until the snapshot is available.
	checksums map[int64]uint32
}

// snapshotRotation takes snapshots while the clients write, and deletes the oldest.
type snapshotRotation struct {
	pool     *busyPool
	random   *rand.Rand
	lastStep time.Time

	kept  []*tenantSnapshot // oldest first
	taken map[string]bool   // the ids of the volumes that have had a snapshot since the last failover

	spared         *trackedVolume // it gets no snapshot
	isReprotecting bool
}

func newSnapshotRotation(p *busyPool, seed uint64) *snapshotRotation {
	return &snapshotRotation{pool: p, random: rand.New(rand.NewPCG(seed, 2)), taken: map[string]bool{}}
}

// stepIfDue compares new snapshots with the model, and requests the next snapshot.
func (r *snapshotRotation) stepIfDue() {
	if time.Since(r.lastStep) < snapshotInterval {
		return
	}
	p := r.pool
	r.lastStep = time.Now()
	for _, s := range r.kept {
		if s.checksums == nil && r.status(s) != "creating" {
			r.admit(s)
		}
	}
	if len(r.kept) == keptSnapshots && r.kept[0].checksums != nil && !r.awaitsCopy(r.kept[0].volume) {
		p.check(p.api.DeleteSnapshot(p.Context(), r.kept[0].id))
		r.kept = r.kept[1:]
	}
	v := p.attached[r.random.IntN(len(p.attached))]
	if len(r.kept) < keptSnapshots && v != r.spared && !inOperation(p.churn.healthyVolume(v.id)) {
		snapshot, err := p.api.CreateSnapshot(p.Context(), v.id, "rotated")
		p.check(err)
		r.kept = append(r.kept, &tenantSnapshot{id: snapshot.ID, volume: v})
		r.taken[v.id] = true
	}
}

// awaitsCopy reports whether the resync of a volume may be about to begin. A snapshot that is deleted just before
// would damage the replica, and the test could not tell its repair from a false alarm.
func (r *snapshotRotation) awaitsCopy(v *trackedVolume) bool {
	if !r.isReprotecting {
		return false
	}
	image, err := ceph.OpenImageReadOnly(r.pool.pools[r.pool.active], v.imageName(), ceph.NoSnapshot)
	r.pool.check(err)
	defer image.Close()
	all, err := image.GetSnapshotNames()
	r.pool.check(err)
	return !slices.ContainsFunc(all, func(s ceph.SnapInfo) bool { return strings.HasPrefix(s.Name, syncPointPrefix) })
}

// spare deletes a volume's snapshots, and takes no new ones of it, so that a byte can be planted in its
// replica. A snapshot that still shares the object there would keep that byte, beyond repair.
func (r *snapshotRotation) spare(v *trackedVolume) {
	p := r.pool
	r.spared = v

	r.awaitOperations()
	r.kept = slices.DeleteFunc(r.kept, func(s *tenantSnapshot) bool {
		if s.volume == v {
			p.check(p.api.DeleteSnapshot(p.Context(), s.id))
		}
		return s.volume == v
	})
	r.awaitOperations()
}

// awaitOperations waits until no snapshot is being created or deleted.
func (r *snapshotRotation) awaitOperations() {
	p := r.pool
	p.await("snapshot operations finished", func() (left int, example string) {
		for snapshot, err := range p.api.Snapshots(p.Context()) {
			p.check(err)
			if snapshot.Status != "available" && snapshot.Status != "error" {
				left++
				example = snapshot.ID + " is " + snapshot.Status
			}
		}
		return left, example
	})
}

func (r *snapshotRotation) status(s *tenantSnapshot) string {
	snapshot, err := r.pool.api.Snapshot(r.pool.Context(), s.id)
	r.pool.check(err)
	return snapshot.Status
}

// admit checks that a new snapshot holds an exact prefix of its volume's writes, and notes its bytes.
func (r *snapshotRotation) admit(s *tenantSnapshot) {
	if status := r.status(s); status != "available" {
		r.pool.Fatalf("the new snapshot %s of volume %s is %s", s.id, s.volume.id, status)
	}
	var modelErr error
	s.checksums, modelErr = r.read(s)
	if modelErr != nil {
		r.pool.Errorf("the new snapshot %s of volume %s: %v", s.id, s.volume.id, modelErr)
	}
}

// read returns the checksums of a snapshot at the active site, and how it differs from the model.
func (r *snapshotRotation) read(s *tenantSnapshot) (checksums map[int64]uint32, modelErr error) {
	p := r.pool
	image, err := ceph.OpenImageReadOnly(p.pools[p.active], s.volume.imageName(), "snapshot-"+s.id)
	if err != nil {
		p.Fatalf("open snapshot %s of volume %s: %v", s.id, s.volume.id, err)
	}
	defer image.Close()
	state, err := readSequence(image)
	p.check(err)

	model := s.volume.model(state.newest)
	checksums = map[int64]uint32{}
	p.check(eachObject(image, model, nil, func(object int64, got, want []byte) error {
		if bytes.Count(got, []byte{0}) < len(got) {
			checksums[object] = crc32.ChecksumIEEE(got)
		}
		_, err := model.check(object, got, want)
		modelErr = errors.Join(modelErr, err)
		return nil
	}))
	return checksums, modelErr
}

// verify checks after a failover that each snapshot has kept its bytes, or is in error.
// A planned failover puts only those into error that it reports as changed.
func (r *snapshotRotation) verify(f client.Failover) {
	p := r.pool
	r.awaitOperations()

	var equal, changed, lost int
	r.kept = slices.DeleteFunc(r.kept, func(s *tenantSnapshot) bool {
		reported := slices.Contains(f.ChangedSnapshots, s.id)
		if status := r.status(s); status != "available" {
			switch {
			case reported && p.mode == rbd.Snapshot:
				changed++
			case f.Mode == client.Planned:
				p.Errorf("snapshot %s of volume %s is %s after a planned failover", s.id, s.volume.id, status)
			default:
				lost++
			}
			p.check(p.api.DeleteSnapshot(p.Context(), s.id))
			return true
		}
		before := s.checksums
		s.checksums, _ = r.read(s) // the volume may have been rolled back, so the model says nothing
		switch {
		case before == nil: // the failover has come before the test had read it
		case maps.Equal(s.checksums, before):
			equal++
			if reported {
				p.Errorf("snapshot %s of volume %s has kept its bytes, but is reported as changed", s.id, s.volume.id)
			}
		default:
			p.Errorf("snapshot %s of volume %s has other bytes after the %s failover", s.id, s.volume.id, f.Mode)
		}
		return false
	})
	clear(r.taken)
	p.progressf("%d snapshots have kept their bytes, %d have changed, and %d are lost", equal, changed, lost)
}
