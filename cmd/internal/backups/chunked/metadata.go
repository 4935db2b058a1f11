package chunked

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// chunk is an element of the list in a backup's metadata.
type chunk struct {
	Name        string `json:"-"`
	Offset      int64  `json:"offset"`
	Length      int64  `json:"length"`
	Compression string `json:"compression"`
	MD5         string `json:"md5"`
}

func (c chunk) extent() driverhost.Extent {
	return driverhost.Extent{Offset: c.Offset, Length: c.Length}
}

// metadata is what a backup says about itself, beside its list.
type metadata struct {
	version, backupID, volumeID, parentID string

	volume       string // its metadata, in JSON
	chunks       int
	end          int64 // of the last chunk
	coveredBytes int64 // the sum of the chunks' lengths
}

// validateMetadata checks the whole metadata against the record.
func (p location) validateMetadata(ctx context.Context) (metadata, error) {
	m, err := p.walkChunks(ctx, func(chunk) error { return nil })
	if err != nil || p.Parent == nil {
		return m, err
	}
	// An incremental backup has gaps, so only the store's own list shows that an entry is lost.
	stored := 0
	err = p.container.List(ctx, p.Key, func(name string) error {
		if matchesName(name, p.Key, chunkSuffix) {
			stored++
		}
		if stored > m.chunks {
			return surplusChunksError(m)
		}
		return nil
	})
	return m, p.metadataError(err)
}

func surplusChunksError(m metadata) error {
	return fmt.Errorf("the metadata lists %d chunks, but the store has more", m.chunks)
}

// walkChunks visits the chunks in the order of their offsets. Each is the backup's own, and lies within its size.
func (p location) walkChunks(ctx context.Context, visit func(chunk) error) (m metadata, err error) {
	d := p.openDocument(ctx, metadataSuffix, map[string]any{
		"version": &m.version, "backup_id": &m.backupID, "volume_id": &m.volumeID,
		"parent_id": &m.parentID, "volume_meta": &m.volume,
	})
	defer d.close()
	if err := d.beginList("objects"); err != nil {
		return m, p.metadataError(err)
	}

	for d.decoder.More() {
		c, err := p.nextChunk(d, m.end)
		if err != nil {
			return m, p.metadataError(err)
		}
		m.chunks++
		m.end = c.Offset + c.Length
		m.coveredBytes += c.Length
		if err := visit(c); err != nil {
			return m, err
		}
	}

	if err := d.endList(); err != nil {
		return m, p.metadataError(err)
	}
	return m, p.metadataError(p.checkAgainstRecord(m))
}

func (p location) metadataError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("metadata of backup %s: %w", p.ID, err)
}

// nextChunk reads and validates one entry. Cinder writes each as an object whose only key is the chunk's name.
func (p location) nextChunk(d *document, from int64) (c chunk, err error) {
	var entry map[string]chunk
	if err := d.nextElement(&entry); err != nil {
		return c, err
	}
	for name, only := range entry {
		c = only
		c.Name = name
	}
	switch {
	case len(entry) != 1 || len(c.MD5) != 2*md5.Size || len(c.Compression) > 16:
		return c, errors.New("an entry needs one name, an MD5 and a compression")
	case !matchesName(c.Name, p.Key, chunkSuffix):
		return c, fmt.Errorf("object %.255q is not a chunk of this backup", c.Name)
	case c.Offset < from || c.Length <= 0 || c.Length > p.Size+p.headerAllowance-c.Offset:
		return c, fmt.Errorf("a chunk has %d bytes at offset %d: need a range between %d and %d",
			c.Length, c.Offset, from, p.Size)
	}
	return c, nil
}

// checkAgainstRecord checks that stored metadata describes this backup, and all of its volume.
func (p location) checkAgainstRecord(m metadata) error {
	// An imported parent may have two ids: one in its key, and one in its record.
	parentMatches := m.parentID == p.parentOwner || (p.Parent != nil && m.parentID == p.Parent.ID)
	switch {
	case m.version != version:
		return fmt.Errorf("version %.16q is not supported: need %s", m.version, version)
	case m.backupID != p.owner || m.volumeID != p.VolumeID:
		return errors.New("the metadata describes another backup")
	case !parentMatches:
		return fmt.Errorf("the stored parent is %.64q, but the record names %q", m.parentID, p.parentOwner)
	case p.Parent == nil && m.coveredBytes < p.Size:
		return fmt.Errorf("the chunks cover %d of %d bytes", m.coveredBytes, p.Size)
	}
	return nil
}
