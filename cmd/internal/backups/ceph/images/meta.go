//go:build ceph

package images

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"syscall"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/blocks"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/ceph"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// Stored backups depend on these sizes.
const (
	blockSize = 256 << 10 // has one checksum
	spanSize  = 256 << 20 // has one key in the omap
)

func metaName(p ceph.Place) string { return "backup." + p.Owner + ".meta" }

// readVolume returns the volume's metadata. That of an unfinished backup is empty.
func (j *job) readVolume() ([]byte, error) {
	text := make([]byte, record.MaxVolume)
	n, err := j.pool.Read(metaName(j.Place), text, 0)
	if is(err, syscall.ENOENT) {
		return nil, nil
	}
	return text[:n], err
}

func (j *job) removeMeta() error {
	if err := j.pool.Delete(metaName(j.Place)); !is(err, syscall.ENOENT) {
		return err
	}
	return nil
}

// checksums has the CRC-32C of each block of a span, big-endian. They detect damage, and never decide
// whether a block has changed.
type checksums struct {
	span driverhost.Extent
	list []byte
}

func newChecksums(span driverhost.Extent) checksums {
	return checksums{span, make([]byte, crc32.Size*blocks.Count(span.Length, blockSize))}
}

func (c checksums) key() string { return fmt.Sprintf("lockstep.crc32c.%016x", c.span.Offset) }

func (c checksums) of(block driverhost.Extent) []byte {
	return c.list[(block.Offset-c.span.Offset)/blockSize*crc32.Size:][:crc32.Size]
}

func checksum(data []byte) []byte {
	return binary.BigEndian.AppendUint32(nil, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
}

func (j *job) readChecksums(p ceph.Place, into checksums) error {
	found, err := j.pool.GetOmapValues(metaName(p), "", into.key(), 1)
	if err != nil && !is(err, syscall.ENOENT) {
		return err
	}
	if copy(into.list, found[into.key()]) != len(into.list) {
		return fmt.Errorf("the checksums of backup %s at offset %d are %w", p.Owner, into.span.Offset, objects.ErrMissing)
	}
	return nil
}

func (j *job) writeChecksums(c checksums) error {
	return j.pool.SetOmap(metaName(j.Place), map[string][]byte{c.key(): c.list})
}
