// Package ceph keeps backups as snapshots of RBD images, as Cinder's Ceph driver does.
//
// The agent has no cgo, so it starts the RBD driver's program for each call. There, package images does
// the work, and uses the job's disk through the standard input and output.
package ceph

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// Config configures a store in Ceph.
type Config struct {
	Conf    string `yaml:"conf"`
	User    string `yaml:"user"`    // without "client."
	Keyring string `yaml:"keyring"` // empty: as Conf says
	Pool    string `yaml:"pool"`    // empty: backups
	Program string `yaml:"program"` // empty: [DefaultProgram]
}

// DefaultPool is the pool that Cinder uses by default.
const DefaultPool = "backups"

// DefaultProgram is where the package of the RBD driver has its program.
const DefaultProgram = "/usr/libexec/lockstep/lockstep-driver-rbd"

// Store is a [backupstore.Store].
type Store struct {
	cfg          Config
	stallTimeout time.Duration
}

// New returns a store whose calls end after stallTimeout without progress.
func New(c Config, stallTimeout time.Duration) *Store {
	c.Pool = cmp.Or(c.Pool, DefaultPool)
	c.Program = cmp.Or(c.Program, DefaultProgram)
	return &Store{cfg: c, stallTimeout: stallTimeout}
}

// Save implements [backupstore.Store]. Like Cinder, it counts no objects.
func (s *Store) Save(ctx context.Context, b backupstore.Backup, from backupstore.Disk, progress backupstore.Progress) (int, error) {
	call, err := s.newCall(Save, b)
	if err != nil {
		return 0, err
	}
	if !call.Place.Checksums || call.Place.Owner != b.ID {
		return 0, fmt.Errorf("service_metadata %.255q is not allowed: it is the key of another backup", b.Key)
	}
	call.Volume, err = record.EncodeVolume(b)
	if err != nil {
		return 0, err
	}
	_, err = s.runProgram(ctx, call, from, progress)
	return 0, err
}

// Restore implements [backupstore.Store].
func (s *Store) Restore(ctx context.Context, b backupstore.Backup, to backupstore.Disk, progress backupstore.Progress) error {
	call, err := s.newCall(Restore, b)
	if err != nil {
		return err
	}
	_, err = s.runProgram(ctx, call, to, progress)
	return err
}

// Describe implements [backupstore.Store].
func (s *Store) Describe(ctx context.Context, b backupstore.Backup) (backupstore.BackedUpVolume, error) {
	call, err := s.newCall(Describe, b)
	if err != nil {
		return backupstore.BackedUpVolume{}, err
	}
	volume, err := s.runProgram(ctx, call, nil, backupstore.Progress{})
	if err != nil {
		return backupstore.BackedUpVolume{}, err
	}
	return record.DecodeVolume(volume, b.VolumeID)
}

// Measure implements [backupstore.Store].
func (s *Store) Measure(ctx context.Context, b backupstore.Backup) (int64, error) {
	call, err := s.newCall(Measure, b)
	if err != nil {
		return 0, err
	}
	digits, err := s.runProgram(ctx, call, nil, backupstore.Progress{})
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(digits), 10, 64)
}

// Delete implements [backupstore.Store]. It removes only what bears the record's own id.
func (s *Store) Delete(ctx context.Context, b backupstore.Backup) error {
	if err := s.checkPool(b); err != nil { // Cinder may have saved it there
		return fmt.Errorf("%w, so %w: remove its image by hand", err, backupstore.ErrNotDeletable)
	}
	p, err := s.resolve(b)
	if err != nil {
		return nil //nolint:nilerr // a place that is not allowed has no backup
	}
	p.Owner = b.ID
	_, err = s.runProgram(ctx, Call{Verb: Delete, Place: p}, nil, backupstore.Progress{})
	return err
}

func (s *Store) newCall(verb Verb, b backupstore.Backup) (call Call, err error) {
	if _, err := record.Chain(b); err != nil {
		return call, err
	}
	call = Call{Verb: verb, Size: b.Size, Time: b.Time}
	call.Place, err = s.resolve(b)
	if err == nil && b.Parent != nil {
		call.Parent, err = s.resolve(*b.Parent)
	}
	return call, err
}
