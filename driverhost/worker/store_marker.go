package worker

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

var errNoCatalog = errors.New("the store has no catalog: check that it is mounted, " +
	"and that Lockstep 0.5.0 or later has made a backup there")

// identifyStore returns the store's marker, or an error if the store is unavailable or not the expected one.
//
//	the state has  the store has                    result
//	a marker       the same marker                  that marker
//	a marker       another marker, or none          an error
//	no marker      a marker                         that marker
//	no marker      no marker                        see [storeMonitor.markIfInUse]
//	no marker      no permission to read a marker   no marker; the store works without a catalog
func (m storeMonitor) identifyStore(ctx context.Context, s *fsm.State) (fsm.StoreMarker, error) {
	expected := s.StoreStatus(m.name).Marker
	limited, cancel := context.WithTimeoutCause(ctx, storeProbeTimeout, storeUnavailable(errors.New("no answer in time")))
	defer cancel()
	found, err := m.catalog.ReadMarker(limited)

	if expected.IsZero() {
		if err == nil && found.IsZero() {
			found, err = m.markIfInUse(ctx, s)
		}
		if err != nil && !isRetryable(err) {
			if m.hasBackupJob(s) {
				m.env.logger.Warn("backup store works without a catalog", "store", m.name, "error", err)
			}
			return fsm.StoreMarker{}, nil
		}
		return found, err
	}

	switch {
	case isRetryable(err):
		return found, err
	case err != nil: // such as revoked credentials, which say nothing about any backup
		return found, storeUnavailable(err)
	case found.IsZero(): //mutant:backup-onto-a-bare-mount-point
		return found, wrongStoreError("its marker is missing")
	case found != expected:
		return found, wrongStoreError(
			fmt.Sprintf("it has another marker, of store %.64q in deployment %.64q", found.Store, found.Deployment))
	}
	return found, nil
}

func storeUnavailable(cause error) error {
	return driverhost.RetryAfter(storeRetryInterval, fmt.Errorf("the store is unavailable: %w", cause))
}

func wrongStoreError(finding string) error {
	return storeUnavailable(fmt.Errorf("%s: mount the store or, if it was replaced, reset it", finding))
}

// markIfInUse writes the marker of a store that has this deployment's backups, or is about to get the first.
// Any other store stays untouched: it may be a bare mount point, or belong to someone else.
func (m storeMonitor) markIfInUse(ctx context.Context, s *fsm.State) (fsm.StoreMarker, error) {
	hasBackups, err := m.findOwnBackups(ctx, s)
	if err != nil {
		return fsm.StoreMarker{}, err
	}
	if !hasBackups && !m.hasBackupJob(s) {
		return fsm.StoreMarker{}, nil
	}

	// All members derive the same marker, so concurrent writers agree.
	marker := fsm.StoreMarker{Deployment: m.env.backups.Deployment, Origin: s.Origin(), Store: m.name}
	return marker, m.catalog.WriteMarker(ctx, marker)
}

// maxSampledBackups is how many backups may be missing before an unmarked store counts as the wrong one.
const maxSampledBackups = 5

// findOwnBackups recognises the store of an earlier release by its newest backups. It returns an error if
// backups are on record, and the store lacks them all.
func (m storeMonitor) findOwnBackups(ctx context.Context, s *fsm.State) (found bool, _ error) {
	missing := 0
	for b := range s.VolumeBackups(0) {
		if b.Store != m.name || !b.Usable() || b.WasImported() {
			continue
		}
		err := m.findBackup(ctx, s, b.ID)
		if err == nil || isRetryable(err) {
			return err == nil, err
		}
		missing++
		if missing == maxSampledBackups {
			break
		}
	}
	if missing > 0 && !s.StoreStatus(m.name).Replaced {
		return false, wrongStoreError("it has neither a marker nor its newest backups")
	}
	return false, nil
}

// findBackup returns an error unless the store has the metadata of a backup.
func (m storeMonitor) findBackup(ctx context.Context, s *fsm.State, id string) error {
	store, backup, err := m.env.backups.lookUp(s, id)
	if err != nil {
		return err
	}
	if err := loadStoredSize(ctx, store, &backup); err != nil {
		return err
	}
	_, err = store.Describe(ctx, backup)
	return err
}

// hasBackupJob reports whether this member owes a backup to the store.
func (m storeMonitor) hasBackupJob(s *fsm.State) bool {
	for op := range s.OwedBy(m.env.host) {
		if b, _ := s.VolumeBackup(op.Job.BackupID); op.BacksUp() && b.Store == m.name {
			return true
		}
	}
	return false
}

func (m storeMonitor) isForeignBackup(s *fsm.State, b *fsm.VolumeBackup) bool {
	return b.Imported && s.IsForeignStore(m.name)
}
