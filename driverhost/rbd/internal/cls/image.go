package cls

import (
	"slices"
	"time"
)

const (
	featureFastDiff   = 1 << 4
	featureJournaling = 1 << 6
	featureDirtyCache = 1 << 11
)

// Image is what the header of an image says at one moment.
type Image struct {
	ID        string
	Prefix    string // of the names of its data objects
	DataPool  int64  // id of the pool with the data; -1 for the image's own pool
	Created   time.Time
	LockOwner uint64            // the client that holds the exclusive lock, or 0
	Metadata  map[string]string // has at least the keys that begin with "lockstep."
	Snapshots []Snapshot        // the oldest first

	features uint64
	stripes  uint64
	versions map[uint64]*version // by snapshot, and of Head
}

func idObject(name string) string { return "rbd_id." + name }

// ImageID returns the id of the image with a name.
func (read Reader) ImageID(name string) (id string, err error) {
	err = read.decode(idObject(name), Call{"rbd", "get_id", nil}, func(d *decoder) { id = d.string() })
	return id, err
}

// Image reads the header of an image, usually in two requests.
func (read Reader) Image(id string) (image Image, err error) {
	for range listTries {
		if image, err = read.imageOnce(id); !isNotFound(err) {
			break
		}
	}
	return image, err
}

func (read Reader) imageOnce(id string) (Image, error) {
	image := Image{ID: id, versions: map[uint64]*version{Head: {}}}
	var ids []uint64
	var general batch
	general.add(Call{"rbd", "get_object_prefix", nil}, func(d *decoder) { image.Prefix = d.string() })
	general.add(Call{"rbd", "get_data_pool", nil}, func(d *decoder) { image.DataPool = int64(d.uint64()) })
	general.add(Call{"rbd", "get_create_timestamp", nil}, func(d *decoder) { image.Created = d.time() })
	general.addFeatures(&image.features)
	general.addVersion(Head, image.versions[Head])
	general.addLockOwner(&image.LockOwner)
	general.addMetadata(&image.Metadata)
	general.addSnapshotIDs(&ids)
	if err := read.send(Header(id), general); err != nil {
		return Image{}, err
	}

	var snapshots batch
	image.Snapshots = snapshots.addSnapshots(ids)
	for _, snapshot := range ids {
		image.versions[snapshot] = &version{}
		snapshots.addVersion(snapshot, image.versions[snapshot])
	}
	if err := read.send(Header(id), snapshots); err != nil {
		return Image{}, err
	}

	var err error
	image.stripes, err = read.stripeCount(id, image.features)
	return image, err
}

func (b *batch) addMetadata(metadata *map[string]string) {
	const maxKeys = 1 << 16 // each transfer of the volume, or of one that it was cloned from, has added a key
	b.add(Call{"rbd", "metadata_list", encoder{}.string("lockstep").uint64(maxKeys)}, func(d *decoder) {
		*metadata = map[string]string{}
		for range d.length() {
			key := d.string()
			(*metadata)[key] = d.string()
		}
	})
}

// SetMetadata returns the call that sets one key of an image's metadata in its [Header].
func SetMetadata(key, value string) Call {
	return Call{"rbd", "metadata_set", encoder{}.uint32(1).string(key).string(value)}
}

// LockOwner returns the client that holds the exclusive lock of an image, or 0.
func (read Reader) LockOwner(imageID string) (owner uint64, err error) {
	var b batch
	b.addLockOwner(&owner)
	err = read.send(Header(imageID), b)
	return owner, err
}

func (b *batch) addLockOwner(owner *uint64) {
	decodeLocker := func(d *decoder) {
		d.uint8() // kind of client
		*owner = d.uint64()
	}
	b.add(Call{"lock", "get_info", encoder{}.structure(encoder{}.string("rbd_lock"))}, func(d *decoder) {
		d.structure(1, func(d *decoder) {
			if d.length() > 0 {
				d.structure(1, decodeLocker)
			}
		})
	})
}

// HasSnapshot reports whether the image had a snapshot when it was read.
func (i Image) HasSnapshot(id uint64) bool { return id != Head && i.versions[id] != nil }

// Layout returns the layout of one of the image's snapshots, or of [Head].
func (i Image) Layout(snapshot uint64) Layout { return i.versions[snapshot].layout(i.stripes) }

// HasJournal reports whether clients enter each write into a journal first.
func (i Image) HasJournal() bool { return i.features&featureJournaling != 0 }

// MarksChanges reports whether the image's object map tells changed objects from clean ones.
func (i Image) MarksChanges() bool { return i.features&featureFastDiff != 0 }

// HasDirtyCache reports whether a persistent cache on a client's host may have writes that Ceph lacks.
func (i Image) HasDirtyCache() bool { return i.features&featureDirtyCache != 0 }

// ObjectMapOf is [Reader.ObjectMap] in one request, for one of an image's snapshots or [Head].
func (read Reader) ObjectMapOf(image Image, snapshot uint64) (ObjectMap, error) {
	return read.loadObjectMap(image.ID, snapshot, image.features, image.versions[snapshot].flags)
}

// IsPrimary reports whether a mirrored image is the source, by the rules of librbd.
func (read Reader) IsPrimary(image Image, mirroring Mirroring) (bool, error) {
	if mirroring.Journal {
		tag, err := read.NewestTag(image.ID)
		return tag.Local, err
	}
	for _, s := range slices.Backward(image.Snapshots) {
		if s.Namespace == NamespaceMirror {
			return !s.NonPrimary && !s.Demoted, nil
		}
	}
	return false, nil
}
