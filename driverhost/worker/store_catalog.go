package worker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

// StoreCatalog is how a [backupstore.Store] describes itself: a marker with its identity, and an entry for each
// finished backup. Its errors follow the rules of the store, and every call may be repeated.
type StoreCatalog interface {
	// ReadMarker returns the zero marker for an unmarked store.
	ReadMarker(ctx context.Context) (fsm.StoreMarker, error)
	WriteMarker(ctx context.Context, marker fsm.StoreMarker) error

	// ListEntries returns the ids of the backups, sorted.
	ListEntries(ctx context.Context) (ids []string, err error)
	ReadEntry(ctx context.Context, id string) (fsm.CatalogEntry, error)
	WriteEntry(ctx context.Context, entry fsm.CatalogEntry) error

	// RemoveEntry succeeds if the entry is gone.
	RemoveEntry(ctx context.Context, id string) error
}

// ListCatalog returns the sorted ids of the backups in a store's catalog. A store without a marker is an
// error, so that an unmounted share does not pass for an empty store.
func (h *Host) ListCatalog(ctx context.Context, store string) ([]string, error) {
	catalog, err := h.backups.catalogOf(store)
	if err != nil {
		return nil, err
	}
	marker, err := catalog.ReadMarker(ctx)
	if err != nil {
		return nil, err
	}
	if marker.IsZero() {
		return nil, errNoCatalog
	}
	return catalog.ListEntries(ctx)
}

// ReadCatalog returns the entry of one backup in a store's catalog.
func (h *Host) ReadCatalog(ctx context.Context, store, id string) (fsm.CatalogEntry, error) {
	catalog, err := h.backups.catalogOf(store)
	if err != nil {
		return fsm.CatalogEntry{}, err
	}
	return catalog.ReadEntry(ctx, id)
}

func (c Backups) catalogOf(store string) (StoreCatalog, error) {
	catalog, ok := c.Catalogs[store]
	if !ok {
		return nil, fmt.Errorf("this node lacks the store %s: add it to volume_backups.stores, or ask another node", store)
	}
	return catalog, nil
}

// newCatalogEntry describes a backup. The backup's owner stands in for the owner of a deleted volume.
func newCatalogEntry(s *fsm.State, b *fsm.VolumeBackup) fsm.CatalogEntry {
	v, _ := s.Volume(b.VolumeID)
	entry := fsm.CatalogEntry{
		Backup:        *b,
		VolumeName:    v.Name,
		VolumeType:    v.VolumeType,
		VolumeProject: cmp.Or(v.ProjectID, b.ProjectID),
		VolumeUser:    cmp.Or(v.UserID, b.UserID),
	}
	entry.Backup.Position = s.BackupPosition(b) // records before log format 6 lack it

	// The present owner of a volume has no right to the data from before its transfer.
	if !s.HoldsOwnersData(b, &v) {
		entry.VolumeProject = b.ProjectID
		entry.VolumeUser = b.UserID
	}

	// A retype may have changed the encryption since the backup.
	if b.KeyID != "" {
		then, _ := s.VolumeType(b.TypeID)
		entry.VolumeType = cmp.Or(then.Name, v.VolumeType)
	} else if v.KeyID != "" {
		entry.VolumeType = ""
	}
	return entry
}

// hasCatalog reports whether the store is known to have a marker. Only such a store gets entries.
func (m storeMonitor) hasCatalog(s *fsm.State) bool {
	return m.catalog != nil && !s.StoreStatus(m.name).Marker.IsZero()
}

// addEntry describes a backup whose data the store has just received.
func (m storeMonitor) addEntry(ctx context.Context, id string, objectCount int) error {
	s := m.env.state.Applied()
	b, exists := s.VolumeBackup(id)
	if !exists || !m.hasCatalog(s) {
		return nil
	}
	b.Objects = objectCount
	return m.catalog.WriteEntry(ctx, newCatalogEntry(s, &b))
}

func (m storeMonitor) removeEntry(ctx context.Context, id string) error {
	if !m.hasCatalog(m.env.state.Applied()) {
		return nil
	}
	return m.catalog.RemoveEntry(ctx, id)
}

// backfillInterval is the time between two searches for backups without an entry.
const backfillInterval = time.Hour

// runBackfill adds the missing entries until ctx ends: for the backups of Cinder and of earlier releases.
func (m storeMonitor) runBackfill(ctx context.Context) {
	isUsable := func(s *fsm.State) bool { return m.isTracked(s) && m.hasCatalog(s) && !m.isDown(s) }
	for ctx.Err() == nil {
		// This polls because the member that reports the marker may be in another cluster.
		delay := storeProbeInterval
		if isUsable(m.env.state.Applied()) {
			delay = backfillInterval
			if err := m.backfillEntries(ctx); err != nil && ctx.Err() == nil {
				m.env.logger.Warn("catalog of a backup store is incomplete", "store", m.name, "error", err)
			}
		}
		_ = sleep.For(ctx, delay)
	}
}

// backfillEntries passes over a backup that cannot be read, and returns the first such error in the end.
func (m storeMonitor) backfillEntries(ctx context.Context) (firstErr error) {
	s := m.env.state.Applied() // before the listing, which then has the entry of each new backup in s
	listed, err := m.catalog.ListEntries(ctx)
	if err != nil {
		return err
	}
	for b := range s.VolumeBackups(0) {
		store, _ := b.StoreAmong(m.env.backups.Offered)
		_, isListed := slices.BinarySearch(listed, b.ID)
		if store.Name != m.name || !b.Usable() || isListed || m.isForeignBackup(s, &b) {
			continue
		}
		err := m.guardCall(ctx, func(ctx context.Context) error { return m.backfillEntry(ctx, s, &b) })
		if isRetryable(err) || ctx.Err() != nil {
			return err
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return firstErr
}

func (m storeMonitor) backfillEntry(ctx context.Context, s *fsm.State, b *fsm.VolumeBackup) error {
	if _, err := m.catalog.ReadEntry(ctx, b.ID); err == nil { // another node was faster
		return nil
	}
	if err := m.findBackup(ctx, s, b.ID); err != nil {
		return err
	}
	if err := m.catalog.WriteEntry(ctx, newCatalogEntry(s, b)); err != nil {
		return err
	}

	// A concurrent deletion may have looked for the entry before it was written.
	if now, _ := m.env.state.Applied().VolumeBackup(b.ID); !now.Whole {
		return m.catalog.RemoveEntry(ctx, b.ID)
	}
	return nil
}
