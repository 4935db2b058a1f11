package worker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Backups configures volume backups.
type Backups struct {
	Offered   []fsm.BackupStore            // in the order of preference
	Stores    map[string]backupstore.Store // by name
	Bandwidth int64                        // of each job, in MiB a second; 0: unlimited

	// Catalogs has the catalog of each store, by name. A store without one is neither probed nor identified.
	Catalogs   map[string]StoreCatalog
	Deployment string // its name, for the markers of stores
}

// BackupStores returns the stores that the node is configured with.
func (h *Host) BackupStores() []fsm.BackupStore { return h.backups.Offered }

// lookUp returns the store of a backup, and the backup with its ancestors.
func (c Backups) lookUp(s *fsm.State, id string) (backupstore.Store, backupstore.Backup, error) {
	chain := s.BackupChain(id)
	if len(chain) == 0 {
		return nil, backupstore.Backup{}, fmt.Errorf("backup %s or one of its parents has no record: import the records of the chain", id)
	}
	store, ok := chain[0].StoreAmong(c.Offered)
	if !ok {
		return nil, backupstore.Backup{}, fmt.Errorf("the store %s is not configured: add it to volume_backups.stores",
			cmp.Or(chain[0].Store, chain[0].Service))
	}

	// The chain starts with the newest backup, so link it from its end.
	var b *backupstore.Backup
	for _, link := range slices.Backward(chain) {
		b = &backupstore.Backup{
			Container: link.Container, Key: link.Key, Parent: b,
			ID: link.ID, VolumeID: link.VolumeID, Name: link.Name, Description: link.Description,
			Account: cmp.Or(link.Account, link.ProjectID), Zone: link.Zone,
			Time: link.CreatedAt.Time(), Size: link.Size << 30,
		}
	}
	b.Volume = backupMetadata(s, &chain[0])
	return c.Stores[store.Name], *b, nil
}

// backupMetadata returns the volume metadata for a new backup.
func backupMetadata(s *fsm.State, b *fsm.VolumeBackup) backupstore.BackedUpVolume {
	v, _ := s.Volume(b.VolumeID)
	if sn, ok := s.Snapshot(b.SnapshotID); ok {
		v.ImageMetadata = sn.ImageMetadata
	}

	metadata := backupstore.BackedUpVolume{
		Name:          v.Name,
		Description:   v.Description,
		Bootable:      v.Bootable,
		KeyID:         b.KeyID,
		TypeID:        b.TypeID,
		Metadata:      map[string]string{},
		ImageMetadata: map[string]string{},
	}

	for _, pair := range v.Metadata {
		metadata.Metadata[pair.Key] = pair.Value
	}
	for _, pair := range v.ImageMetadata {
		metadata.ImageMetadata[pair.Key] = pair.Value
	}
	return metadata
}

// metadataForLog converts the metadata to the sorted form that the Raft log needs.
func metadataForLog(v backupstore.BackedUpVolume) *fsm.BackedUpVolume {
	out := &fsm.BackedUpVolume{Name: v.Name, Description: v.Description, Bootable: v.Bootable}
	for _, key := range slices.Sorted(maps.Keys(v.Metadata)) {
		out.Metadata = append(out.Metadata, fsm.KeyValue{Key: key, Value: v.Metadata[key]})
	}
	for _, key := range slices.Sorted(maps.Keys(v.ImageMetadata)) {
		out.ImageMetadata = append(out.ImageMetadata, fsm.Property{Key: key, Value: v.ImageMetadata[key]})
	}
	return out
}
