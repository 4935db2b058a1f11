//go:build ceph

package rbd

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// Keys in the map of an image's header. They are not replicated, and end with the image. The number
// is the version of their format: a release ignores other versions, and compares everything again.
const (
	comparedPrefix = "lockstep.compared.1."
	objectsKey     = comparedPrefix + "objects.%x" // one page of fingerprints
	snapshotsKey   = comparedPrefix + "snapshots"
	demotionKey    = comparedPrefix + "demotion"
	quickKey       = comparedPrefix + "quick"
	pointsKey      = comparedPrefix + "points"
)

const (
	pageObjects     = 512
	fingerprintSize = 8
)

func pageOf(object uint64) uint64 { return object / pageObjects }

// comparisonRecord is what earlier comparisons of a volume have found. It is written at the replica and
// read at both sites, so it stays valid when a failover swaps their roles.
type comparisonRecord struct {
	source  imageCopy
	replica imageCopy

	snapshots          map[string]snapshotProgress
	unverifiedDemotion *unverifiedDemotion // of the replica, or nil
	lastPage           *fingerprints
}

// snapshotProgress is how far a snapshot has been compared.
type snapshotProgress struct {
	Next    uint64 `json:"next"` // the first object that is left, or volumeDone
	Changed bool   `json:"changed,omitempty"`
}

// unverifiedDemotion says that an image was demoted, and that its successor was not found equal to it.
type unverifiedDemotion struct {
	At              int64  `json:"at"`               // Unix time
	VerifiedObjects uint64 `json:"verified_objects"` // the objects below this number were found equal since
}

func loadComparisonRecord(source, replica imageCopy) (*comparisonRecord, error) {
	r := &comparisonRecord{source: source, replica: replica, snapshots: map[string]snapshotProgress{}}
	for _, image := range []imageCopy{source, replica} {
		var found map[string]snapshotProgress
		if err := image.readJSON(snapshotsKey, &found); err != nil {
			return nil, err
		}
		r.mergeSnapshots(found)
	}
	err := r.loadDemotion()
	return r, err
}

// loadDemotion also notices a failover by hand, or by a release that compared nothing, and recorded nothing. It may
// have promoted a damaged replica. The original image is then the replica, and is the older of the two.
func (r *comparisonRecord) loadDemotion() error {
	if r.replica.header.Created.Before(r.source.header.Created) {
		stored, err := r.replica.readKey(demotionKey)
		if err == nil && stored == nil {
			err = r.replica.noteUnverifiedDemotion()
		}
		if err != nil {
			return err
		}
	}
	return r.replica.readJSON(demotionKey, &r.unverifiedDemotion)
}

func (r *comparisonRecord) mergeSnapshots(found map[string]snapshotProgress) {
	for key, progress := range found {
		if progress.Next >= r.snapshots[key].Next {
			r.snapshots[key] = progress
		}
	}
}

// pairKey names a value of the source and one of the replica, the same way in both directions.
func (r *comparisonRecord) pairKey(atSource, atReplica uint64) string {
	source := fmt.Sprintf("%s@%x", r.source.id, atSource)
	replica := fmt.Sprintf("%s@%x", r.replica.id, atReplica)
	return min(source, replica) + "=" + max(source, replica)
}

// saveSnapshots replaces the progress of all snapshots, which drops that of deleted ones.
func (r *comparisonRecord) saveSnapshots(progress map[string]snapshotProgress) error {
	if maps.Equal(progress, r.snapshots) {
		return nil
	}
	r.snapshots = progress
	return r.replica.writeJSON(snapshotsKey, progress)
}

// noteVerified records that a range of objects is equal, which ends an unverified demotion bit by bit.
func (r *comparisonRecord) noteVerified(first, end uint64) error {
	demotion := r.unverifiedDemotion
	if demotion == nil || first > demotion.VerifiedObjects || end <= demotion.VerifiedObjects {
		return nil
	}
	demotion.VerifiedObjects = end
	if end == volumeDone {
		r.unverifiedDemotion = nil
	}
	return r.replica.writeJSON(demotionKey, r.unverifiedDemotion)
}

// noteVerifiedDemotion records at a primary that its successor has the same bytes.
func (c imageCopy) noteVerifiedDemotion() error { return c.writeJSON(demotionKey, nil) }

// noteUnverifiedDemotion records at a primary that its successor may have other bytes.
func (c imageCopy) noteUnverifiedDemotion() error {
	return c.writeJSON(demotionKey, unverifiedDemotion{At: time.Now().Unix()})
}

// fingerprints remember, for one page of objects, the versions at which both sites had equal bytes. Any
// write changes a version, so finding changes needs neither a clock nor a snapshot.
type fingerprints struct {
	record    *comparisonRecord
	page      uint64
	atSource  []byte // from before the last failover
	atReplica []byte
	changed   bool
}

func (r *comparisonRecord) page(page uint64) (*fingerprints, error) {
	if r.lastPage != nil && r.lastPage.page == page {
		return r.lastPage, nil
	}
	key := fmt.Sprintf(objectsKey, page)
	atSource, err := r.source.readKey(key)
	if err != nil {
		return nil, err
	}
	atReplica, err := r.replica.readKey(key)
	if err != nil {
		return nil, err
	}
	r.lastPage = &fingerprints{record: r, page: page, atSource: wholePage(atSource), atReplica: wholePage(atReplica)}
	return r.lastPage, nil
}

func wholePage(stored []byte) []byte {
	page := make([]byte, pageObjects*fingerprintSize)
	copy(page, stored)
	return page
}

func slotOf(page []byte, object uint64) []byte { return page[object%pageObjects*fingerprintSize:] }

// fingerprintDiffers is the fingerprint of an object that was found to differ. A disk can change the bytes of an
// object without a new version, so the older fingerprint at the source must no longer count.
const fingerprintDiffers = 1

func (f *fingerprints) of(pair objectPair) uint64 {
	sum := sha256.Sum256([]byte(f.record.pairKey(pair.Source.Version, pair.Replica.Version)))
	return binary.LittleEndian.Uint64(sum[:])
}

// has reports whether an object is unchanged at both sites since it was found equal.
func (f *fingerprints) has(pair objectPair) bool {
	latest := binary.LittleEndian.Uint64(slotOf(f.atReplica, pair.number))
	earlier := binary.LittleEndian.Uint64(slotOf(f.atSource, pair.number))
	want := f.of(pair)
	return latest == want || (earlier == want && latest != fingerprintDiffers)
}

// isNew reports whether an object of the replica has never been compared in this direction.
func (f *fingerprints) isNew(object uint64) bool {
	return binary.LittleEndian.Uint64(slotOf(f.atReplica, object)) == 0
}

func (f *fingerprints) add(pair objectPair)  { f.set(pair.number, f.of(pair)) }
func (f *fingerprints) forget(object uint64) { f.set(object, fingerprintDiffers) }

func (f *fingerprints) set(object, fingerprint uint64) {
	slot := slotOf(f.atReplica, object)
	if binary.LittleEndian.Uint64(slot) != fingerprint {
		binary.LittleEndian.PutUint64(slot, fingerprint)
		f.changed = true
	}
}

func (f *fingerprints) save() error {
	if !f.changed {
		return nil
	}
	f.changed = false
	return f.record.replica.writeKey(fmt.Sprintf(objectsKey, f.page), f.atReplica)
}

// readKey returns a value from the map of the image's header, or nil.
func (c imageCopy) readKey(key string) ([]byte, error) {
	values, err := c.p.omapValues(cls.Header(c.id), []string{key})
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	return values[key], nil
}

func (c imageCopy) writeKey(key string, value []byte) error {
	err := c.p.writeRecord(cls.Header(c.id), func(op *rados.WriteOp) {
		op.AssertExists() // or it would bring back the header of a deleted image
		op.SetOmap(map[string][]byte{key: value})
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", key, err)
	}
	return nil
}

// readJSON leaves value as it is if the key is missing.
func (c imageCopy) readJSON(key string, value any) error {
	stored, err := c.readKey(key)
	if err != nil || stored == nil {
		return err
	}
	if err := json.Unmarshal(stored, value); err != nil {
		return fmt.Errorf("read %s of %s: %w", key, cls.Header(c.id), err)
	}
	return nil
}

func (c imageCopy) writeJSON(key string, value any) error {
	encoded, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return c.writeKey(key, encoded)
}
