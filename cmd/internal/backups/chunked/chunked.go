// Package chunked implements Cinder's chunked format of backups over any [objects.Store].
//
// A backup with the key K has chunks K-N, the hashes of all its volume's blocks in K_sha256file, and
// the list of chunks in K_metadata. That list is written last, and makes the backup finished.
//
// N follows from the chunk's offset, and the volume's bytes alone decide which chunks exist. So two
// writers of one backup cannot harm each other. No list is ever in memory as a whole.
package chunked

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/blocks"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// ChunkSize is the usual size of a chunk in bytes. Each worker holds one, and its compressed copy.
const ChunkSize = 8 << 20

// Format says how new backups are written.
type Format struct {
	Compression string // one of [Compressions]
	ChunkSize   int64  // a power of two, from 32 KiB to [ChunkSize]
	Flat        bool   // keys have no slash, as with Cinder's posix driver
}

// spanSize returns how many bytes lie between two reports of progress.
func (f Format) spanSize() int64 { return 32 * f.ChunkSize }

// Store is a [backupstore.Store].
type Store struct {
	containers objects.Store
	format     Format
	zeroChunk  func() (encodedChunk, error) // a compressed chunk of zeros, computed once
}

// New returns a store that keeps backups as objects.
func New(containers objects.Store, f Format) *Store {
	zeroChunk := sync.OnceValues(func() (encodedChunk, error) {
		zeros, err := (&chunkEncoder{compression: f.Compression}).encode(make([]byte, f.ChunkSize))
		zeros.data = bytes.Clone(zeros.data) // frees the encoder's buffer
		return zeros, err
	})
	return &Store{containers: containers, format: f, zeroChunk: zeroChunk}
}

// Describe implements [backupstore.Store].
func (s *Store) Describe(ctx context.Context, b backupstore.Backup) (backupstore.BackedUpVolume, error) {
	chain, err := s.resolveChain(b)
	if err != nil {
		return backupstore.BackedUpVolume{}, err
	}
	found, err := chain[len(chain)-1].validateMetadata(ctx)
	if err != nil {
		return backupstore.BackedUpVolume{}, err
	}
	return record.DecodeVolume([]byte(found.volume), b.VolumeID)
}

// Measure implements [backupstore.Store]. The chunks of the full backup cover all bytes.
func (s *Store) Measure(ctx context.Context, b backupstore.Backup) (int64, error) {
	chain, err := s.resolveChain(b)
	if err != nil {
		return 0, err
	}
	chain[0].headerAllowance = driverhost.MaxHeader
	found, err := chain[0].validateMetadata(ctx)
	return found.coveredBytes, chain[0].blame(err)
}

// Delete implements [backupstore.Store]. A record that points at the location of another backup owns
// no object there.
func (s *Store) Delete(ctx context.Context, b backupstore.Backup) error {
	p, err := s.resolve(b)
	if err != nil || p.owner != b.ID {
		return nil //nolint:nilerr // a location that is not allowed has no backup
	}

	// Remove the metadata first, so that a partly deleted backup cannot be restored.
	if err := p.remove(ctx, p.Key+metadataSuffix); err != nil {
		return err
	}
	if err := p.removeByPrefix(ctx, objects.TempPrefix+p.Key); err != nil {
		return err
	}
	return p.removeByPrefix(ctx, p.Key)
}

// removeByPrefix removes the backup's objects with a prefix.
func (p location) removeByPrefix(ctx context.Context, prefix string) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(blocks.Workers)
	err := p.container.List(ctx, prefix, func(name string) error {
		if matchesName(name, prefix, anySuffix) {
			group.Go(func() error { return p.remove(ctx, name) })
		}
		return context.Cause(ctx)
	})
	if errors.Is(err, objects.ErrMissing) {
		err = nil
	}
	return cmp.Or(group.Wait(), err)
}

func (p location) remove(ctx context.Context, name string) error {
	if err := p.container.Remove(ctx, name); err != nil && !errors.Is(err, objects.ErrMissing) {
		return fmt.Errorf("delete backup %s: %w", p.ID, err)
	}
	return nil
}
