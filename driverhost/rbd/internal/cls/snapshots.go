package cls

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Head is the snapshot id that stands for the image itself.
const Head uint64 = 1<<64 - 2

// Namespace is the kind of a snapshot.
type Namespace uint32

// The namespaces that the driver tells apart.
const (
	NamespaceUser   Namespace = 0
	NamespaceTrash  Namespace = 2
	NamespaceMirror Namespace = 3
)

// The bits in the state of a mirror snapshot.
const (
	stateDemoted    = 1
	stateNonPrimary = 2
)

// Snapshot is a snapshot of an image.
type Snapshot struct {
	ID        uint64
	Name      string
	Namespace Namespace
	Created   time.Time

	// Only mirror snapshots have the following fields.

	NonPrimary    bool   // it was taken while the image was a replica
	Demoted       bool   // it marks the demotion of the primary image
	Complete      bool   // all of its data have arrived
	SourceID      uint64 // the snapshot of the primary image that it copies
	CopiedObjects uint64 // progress of the copy, which the daemon saves now and then
	// Peers are the ids of those that still need the snapshot.
	Peers []string
	// Destinations maps snapshots of the primary image to the local snapshots that receive their data.
	Destinations map[uint64]uint64
}

// Orphan reports whether the snapshot detaches a replica from its source. A forced promotion
// begins with such a snapshot.
func (s Snapshot) Orphan() bool { return s.NonPrimary && s.SourceID == Head }

// driversOrphanPrefix begins the names of the snapshots that [AddOrphan] adds.
const driversOrphanPrefix = ".mirror.non_primary.lockstep."

// DriversOrphan reports whether [AddOrphan] has added the snapshot.
func (s Snapshot) DriversOrphan() bool {
	return s.Orphan() && strings.HasPrefix(s.Name, driversOrphanPrefix)
}

// Header returns the name of the object that describes an image.
func Header(imageID string) string { return "rbd_header." + imageID }

// listTries bounds the requests for a list of snapshots, which can change between any two of them.
const listTries = 8

var errSnapshotsChange = errors.New("the image's snapshots keep changing: try again")

// Snapshots returns all snapshots of an image, the oldest first. That takes two requests, or one if the
// image has exactly the expected snapshots.
func (read Reader) Snapshots(imageID string, expected ...Snapshot) ([]Snapshot, error) {
	var ids []uint64
	for _, s := range expected {
		ids = append(ids, s.ID)
	}
	return read.snapshotsExpecting(imageID, ids)
}

// snapshotsExpecting needs only one request if the image has exactly the snapshots with these ids.
func (read Reader) snapshotsExpecting(imageID string, ids []uint64) ([]Snapshot, error) {
	for range listTries {
		var listed []uint64
		var b batch
		b.addSnapshotIDs(&listed)
		snapshots := b.addSnapshots(ids)
		err := read.send(Header(imageID), b)

		oneWasRemoved := isNotFound(err) && len(ids) > 0
		if err != nil && !oneWasRemoved {
			return nil, err
		}
		if err == nil && slices.Equal(listed, ids) {
			return snapshots, nil
		}
		ids = listed
	}
	return nil, errSnapshotsChange
}

func isNotFound(err error) bool {
	var coded interface{ ErrorCode() int }
	return errors.As(err, &coded) && coded.ErrorCode() == -int(syscall.ENOENT)
}

// addSnapshotIDs lists the ids in ascending order.
func (b *batch) addSnapshotIDs(ids *[]uint64) {
	b.add(Call{"rbd", "get_snapcontext", nil}, func(d *decoder) {
		d.uint64() // greatest id so far
		for range d.length() {
			*ids = append(*ids, d.uint64())
		}
		slices.Sort(*ids)
	})
}

// addSnapshots returns a slice that the batch fills.
func (b *batch) addSnapshots(ids []uint64) []Snapshot {
	snapshots := make([]Snapshot, len(ids))
	for i, id := range ids {
		b.add(Call{"rbd", "snapshot_get", encoder{}.uint64(id)}, func(d *decoder) { d.structure(1, snapshots[i].decode) })
	}
	return snapshots
}

func (s *Snapshot) decode(d *decoder) {
	s.ID = d.uint64()
	d.structure(1, s.decodeNamespace)
	s.Name = d.string()
	d.uint64() // size
	s.Created = d.time()
}

func (s *Snapshot) decodeNamespace(d *decoder) {
	s.Namespace = Namespace(d.uint32())
	if s.Namespace != NamespaceMirror {
		return
	}
	state := d.uint8()
	s.NonPrimary = state&stateNonPrimary != 0
	s.Demoted = state&stateDemoted != 0
	s.Complete = d.bool()
	for range d.length() {
		s.Peers = append(s.Peers, d.string())
	}
	d.string() // mirror UUID of the source
	s.SourceID = d.uint64()
	s.CopiedObjects = d.uint64()
	s.Destinations = map[uint64]uint64{}
	for range d.length() {
		source := d.uint64()
		s.Destinations[source] = d.uint64()
	}
}

// DataPool returns the id of the pool with an image's data, or -1 if that is the image's own pool.
func (read Reader) DataPool(imageID string) (id int64, err error) {
	err = read.decode(Header(imageID), Call{"rbd", "get_data_pool", nil}, func(d *decoder) { id = int64(d.uint64()) })
	return id, err
}

// ObjectPrefix returns how the names of an image's data objects begin.
func (read Reader) ObjectPrefix(imageID string) (prefix string, err error) {
	err = read.decode(Header(imageID), Call{"rbd", "get_object_prefix", nil}, func(d *decoder) { prefix = d.string() })
	return prefix, err
}

// AddOrphan returns the call that adds an orphan snapshot to a [Header].
func AddOrphan(id uint64) Call {
	namespace := encoder{}.
		uint32(uint32(NamespaceMirror)).
		uint8(stateNonPrimary).
		uint8(1).     // complete
		uint32(0).    // no peers
		string("").   // no source pool
		uint64(Head). // no source snapshot
		uint64(0).    // no copied objects
		uint32(0)     // no destinations
	name := fmt.Sprintf("%s%d", driversOrphanPrefix, id)
	return Call{"rbd", "snapshot_add", encoder{}.string(name).uint64(id).structure(namespace)}
}

// EndCopy returns the call that marks a mirror snapshot as complete, so that no daemon resumes its copy.
func EndCopy(id uint64) Call {
	return Call{"rbd", "mirror_image_snapshot_set_copy_progress", encoder{}.uint64(id).uint8(1).uint64(0)}
}

// FeatureNonPrimary makes librbd open a replica with snapshot mirroring read-only.
const FeatureNonPrimary = 1 << 10

// AllowWrites returns the call that clears [FeatureNonPrimary] in a [Header].
func AllowWrites() Call {
	return Call{"rbd", "set_features", encoder{}.uint64(0).uint64(FeatureNonPrimary)}
}
