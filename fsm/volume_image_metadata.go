package fsm

import (
	"slices"
	"strings"
)

// Property is one entry of image metadata, from which Nova learns how to boot a volume. Snapshots
// and clones inherit the list, and share its memory.
type Property struct {
	Key   string `cbor:"1,keyasint"`
	Value string `cbor:"2,keyasint" bytes:"65536"`
}

// maxImageMetadata bounds the keys and values of one record together, in bytes.
const maxImageMetadata = 64 << 10

func findProperty(all []Property, key string) (int, bool) {
	return slices.BinarySearchFunc(all, key, func(p Property, key string) int { return strings.Compare(p.Key, key) })
}

// setProperties returns a copy of old, which is ordered by key, with more set in it.
func setProperties(old, more []Property) ([]Property, error) {
	next := append([]Property(nil), old...)
	for _, p := range more {
		if at, ok := findProperty(next, p.Key); ok {
			next[at] = p
		} else {
			next = slices.Insert(next, at, p)
		}
	}
	size := 0
	for _, p := range next {
		size += len(p.Key) + len(p.Value)
	}
	if len(next) > maxMetadata || size > maxImageMetadata {
		return nil, refuseField(ErrTooLarge, ImageMetadataTooLarge, "metadata", len(next), size, maxMetadata, maxImageMetadata)
	}
	return next, nil
}

// imageIn returns the id of the image that metadata describe.
func imageIn(metadata []Property) string {
	if at, ok := findProperty(metadata, "image_id"); ok {
		return metadata[at].Value
	}
	return ""
}

// followImage gives a volume the metadata of its data, if those come from another image than it
// says. Otherwise the edits of its owner stay.
func (v *Volume) followImage(metadata []Property) (changed bool) {
	if changed = imageIn(metadata) != imageIn(v.ImageMetadata); changed {
		v.ImageMetadata = metadata
	}
	return changed
}

// inheritImage gives a new volume the image metadata of its source, if it has one.
func (s *State) inheritImage(v *Volume) {
	if sn, ok := s.snapshots.Get(v.SnapshotID); ok {
		v.ImageMetadata = sn.ImageMetadata
	} else if source, ok := s.stored(v.SourceVolumeID); ok {
		v.ImageMetadata = source.ImageMetadata
	}
}

// EditImageMetadata sets image metadata of a volume, and drops one key.
type EditImageMetadata struct {
	ID   string     `cbor:"1,keyasint"`
	Set  []Property `cbor:"2,keyasint,omitempty"`
	Drop string     `cbor:"3,keyasint,omitempty"`
}

func (c EditImageMetadata) apply(s *State, m Meta) error {
	return s.editVolumeWith(c.ID, m, func(v, _ *Volume) (err error) {
		kept := v.ImageMetadata
		if c.Drop != "" {
			at, ok := findProperty(kept, c.Drop)
			if !ok {
				return refuseField(ErrNotFound, MetadataNotFound, "key", c.Drop)
			}
			kept = slices.Concat(kept[:at], kept[at+1:])
		}
		v.ImageMetadata, err = setProperties(kept, c.Set)
		return err
	})
}
