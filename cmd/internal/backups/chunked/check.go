package chunked

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// CheckChain implements [backupstore.ChainChecker]. It compares each backup's metadata with the store's listing.
func (s *Store) CheckChain(ctx context.Context, b backupstore.Backup) error {
	chain, err := s.resolveChain(b)
	if err != nil {
		return &backupstore.BrokenBackupError{ID: b.ID, Err: err}
	}
	for _, p := range chain {
		if err := p.checkChunksExist(ctx); err != nil {
			return p.blame(err)
		}
	}
	return nil
}

// CheckParent implements [backupstore.ChainChecker]. It reads the hashes, which no restore needs.
func (s *Store) CheckParent(ctx context.Context, b backupstore.Backup) error {
	p, err := s.resolve(b)
	if err != nil {
		return err
	}
	hashes := p.openHashes(ctx)
	defer hashes.close()
	err = hashes.readHeader(p.owner, s.format.ChunkSize)
	if err == nil {
		err = hashes.read(make([]digest, 1), b.Size-1) // the last hash, and so all before it
	}
	if err != nil {
		return p.blame(fmt.Errorf("hashes of backup %s: %w", p.ID, err))
	}
	return nil
}

func (p location) checkChunksExist(ctx context.Context) error {
	listed := chunkSet{}
	count := 0
	err := p.container.List(ctx, p.Key, func(name string) error {
		if matchesName(name, p.Key, chunkSuffix) {
			listed.add(p.chunkNumber(name))
			count++
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("backup %s: %w", p.ID, asAccessError(err))
	}

	m, err := p.walkChunks(ctx, func(c chunk) error {
		if listed.has(p.chunkNumber(c.Name)) {
			return nil
		}
		return p.probeChunk(ctx, c) // Swift's listings lag behind its objects
	})
	if err == nil && p.Parent != nil && count > m.chunks {
		return p.metadataError(surplusChunksError(m))
	}
	return err
}

func (p location) probeChunk(ctx context.Context, c chunk) error {
	object := p.openObject(ctx, c.Name)
	defer object.close()
	if _, err := io.ReadFull(object, make([]byte, 1)); err != nil {
		return fmt.Errorf("chunk %05d of backup %s: %w", p.chunkNumber(c.Name), p.ID, object.decodeError(err))
	}
	return nil
}

func (p location) chunkNumber(name string) uint64 {
	number, _ := strconv.ParseUint(strings.TrimPrefix(name, p.Key+"-"), 10, 64) // the name matches chunkSuffix
	return number
}

// chunkSet is a sparse bitmap of chunk numbers, because a backup may have millions of chunks.
type chunkSet map[uint64]uint64

func (s chunkSet) add(number uint64)      { s[number/64] |= 1 << (number % 64) }
func (s chunkSet) has(number uint64) bool { return s[number/64]&(1<<(number%64)) != 0 }

// accessError is a failure of the store itself, such as a denied request. It says nothing about a backup.
type accessError struct{ error }

// Unwrap returns the store's error.
func (e accessError) Unwrap() error { return e.error }

func asAccessError(err error) error {
	if err == nil || errors.Is(err, objects.ErrMissing) {
		return err
	}
	return accessError{err}
}

// blame attributes an error to this link of a chain, unless the store has failed.
func (p location) blame(err error) error {
	if _, storeFailed := errors.AsType[accessError](err); err == nil || storeFailed {
		return err
	}
	return &backupstore.BrokenBackupError{ID: p.ID, Err: err}
}
