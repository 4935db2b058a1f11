package fsm

import (
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// DeletedSnapshot remembers that a user has deleted a snapshot of a replicated volume. Replication
// is asynchronous, so a failover can bring the snapshot back on the storage. A member then deletes
// it again. Only this record proves the user's consent: a snapshot that the state merely lacks may
// have been unmanaged, made by hand, or forgotten in a restore (G17).
type DeletedSnapshot struct {
	ID       string   `cbor:"1,keyasint"`
	VolumeID string   `cbor:"2,keyasint"`
	Number   uint64   `cbor:"3,keyasint"` // orders the records by age
	Sites    []string `cbor:"4,keyasint"` // at which a driver has deleted it
}

// maxDeletedSnapshots bounds the remembered deletions. The oldest are the most likely to have
// reached the other sites, and are forgotten first.
const maxDeletedSnapshots = 16384

type deletedSnapshotTable struct {
	deletedSnapshots tree.Map[string, *DeletedSnapshot] // volume id/snapshot id
	deletionOrder    tree.Map[uint64, *DeletedSnapshot]
}

func (t *deletedSnapshotTable) copyFrom(s *State) {
	t.deletedSnapshots = tree.Copy(s.deletedSnapshots)
	t.deletionOrder = tree.Copy(s.deletionOrder)
}

func (t *deletedSnapshotTable) sections(*State) []section {
	return []section{sectionOf(66, t.deletedSnapshots, t.putDeletedSnapshot)}
}

func (t *deletedSnapshotTable) putDeletedSnapshot(d *DeletedSnapshot) {
	t.deletedSnapshots.Set(tree.ChildKey(d.VolumeID, d.ID), d)
	t.deletionOrder.Set(d.Number, d)
}

func (t *deletedSnapshotTable) forgetDeletedSnapshot(volume, id string) {
	if d, ok := t.deletedSnapshots.Delete(tree.ChildKey(volume, id)); ok {
		t.deletionOrder.Delete(d.Number)
	}
}

// deletedSnapshotsOf returns the remembered deletions of a volume's snapshots, by id.
func (t *deletedSnapshotTable) deletedSnapshotsOf(volume string) (all []DeletedSnapshot) {
	tree.EachChild(t.deletedSnapshots, volume, func(_ string, d *DeletedSnapshot) bool {
		all = append(all, *d)
		return true
	})
	return all
}

func (t *deletedSnapshotTable) forgetDeletedSnapshotsOf(volume string) {
	for _, d := range t.deletedSnapshotsOf(volume) {
		t.forgetDeletedSnapshot(volume, d.ID)
	}
}

// rememberDeletion records that a driver has deleted a snapshot at the site of its volume.
func (s *State) rememberDeletion(id string) {
	sn, exists := s.snapshots.Get(id)
	if !exists || !s.has(remembersDeletions) {
		return
	}
	v, _ := s.Volume(sn.VolumeID)
	if !v.Replicated {
		return
	}

	s.forgetDeletedSnapshot(v.ID, id) // a restore may have brought its record back
	newest, _, _ := s.deletionOrder.Max()
	s.putDeletedSnapshot(&DeletedSnapshot{ID: id, VolumeID: v.ID, Number: newest + 1, Sites: []string{v.Site}})
	if s.deletionOrder.Len() > maxDeletedSnapshots {
		_, oldest, _ := s.deletionOrder.Min()
		s.forgetDeletedSnapshot(oldest.VolumeID, oldest.ID)
	}
}

// ReturnedSnapshots yields the deleted snapshots that failovers of a cluster may have brought back,
// the newest first.
func (s *State) ReturnedSnapshots(cluster string) iter.Seq[DeletedSnapshot] {
	return func(yield func(DeletedSnapshot) bool) {
		s.deletionOrder.Reverse(func(_ uint64, d *DeletedSnapshot) bool {
			of, _ := s.clusterOfVolume(d.VolumeID)
			return of != cluster || !s.MayHaveReturned(d.VolumeID, d.ID) || yield(*d)
		})
	}
}

// ReturnedSnapshotsOf is like [State.ReturnedSnapshots], for one volume.
func (s *State) ReturnedSnapshotsOf(volume string) []DeletedSnapshot {
	return slices.DeleteFunc(s.deletedSnapshotsOf(volume), func(d DeletedSnapshot) bool { return !s.MayHaveReturned(volume, d.ID) })
}

// MayHaveReturned reports whether a snapshot was deleted, but not at the site that has its volume
// now. It is false for a volume that is out of reach, and for a snapshot that has a record again.
func (s *State) MayHaveReturned(volume, id string) bool {
	d, deleted := s.deletedSnapshots.Get(tree.ChildKey(volume, id))
	_, hasRecord := s.snapshots.Get(id)
	v, exists := s.stored(volume)
	if !deleted || hasRecord || !exists {
		return false
	}
	seen, lost := s.derive(&v)
	return !lost && !slices.Contains(d.Sites, seen.Site)
}

// SnapshotsDeletedAgain reports that a driver has repeated deletions under an epoch.
type SnapshotsDeletedAgain struct {
	Host      string        `cbor:"1,keyasint"`
	Epoch     uint64        `cbor:"2,keyasint"`
	Snapshots []SnapshotRef `cbor:"3,keyasint"`
}

// SnapshotRef names a snapshot that has no record.
type SnapshotRef struct {
	ID       string `cbor:"1,keyasint"`
	VolumeID string `cbor:"2,keyasint"`
}

func (c SnapshotsDeletedAgain) service() string { return c.Host }

func (c SnapshotsDeletedAgain) apply(s *State, _ Meta) error {
	cluster, _ := s.clusterOfService(c.Host)
	cl, ok := s.clusters.Get(cluster)
	if !ok || cl.Epoch != c.Epoch {
		return overtaken()
	}

	allSites := append(s.Targets(cluster), DefaultBackendID)
	for _, ref := range c.Snapshots {
		if of, _ := s.clusterOfVolume(ref.VolumeID); of != cluster || !s.MayHaveReturned(ref.VolumeID, ref.ID) {
			continue
		}
		v, _ := s.Volume(ref.VolumeID)
		d, _ := deref(s.deletedSnapshots.Get(tree.ChildKey(ref.VolumeID, ref.ID)))
		d.Sites = append(slices.Clip(d.Sites), v.Site)
		if slices.ContainsFunc(allSites, func(site string) bool { return !slices.Contains(d.Sites, site) }) {
			s.putDeletedSnapshot(&d)
		} else {
			s.forgetDeletedSnapshot(d.VolumeID, d.ID)
		}
	}
	return nil
}
