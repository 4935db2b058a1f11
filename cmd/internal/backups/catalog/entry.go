package catalog

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// entryDocument is the stored form of an entry. Fields that Cinder's exported record has too keep its names.
type entryDocument struct {
	Version     int               `json:"version"`
	ID          string            `json:"id"`
	ParentID    string            `json:"parent_id,omitempty"`
	SnapshotID  string            `json:"snapshot_id,omitempty"`
	ProjectID   string            `json:"project_id"`
	UserID      string            `json:"user_id"`
	Name        string            `json:"display_name"`
	Description string            `json:"display_description"`
	Metadata    map[string]string `json:"metadata,omitempty"`
	Size        int64             `json:"size"` // GiB
	Zone        string            `json:"availability_zone"`
	DataAt      time.Time         `json:"data_timestamp"`
	Schedule    string            `json:"schedule,omitempty"`

	// Since [orderedVersion].
	Incarnation uint64 `json:"log_incarnation,omitempty"`
	Index       uint64 `json:"log_index,omitempty"`
	OwnerID     string `json:"data_project_id,omitempty"`

	Service   string `json:"service"`
	Account   string `json:"account,omitempty"`
	Container string `json:"container"`
	Key       string `json:"service_metadata"`
	Objects   int    `json:"object_count"`

	KeyID  string `json:"encryption_key_id,omitempty"`
	TypeID string `json:"volume_type_id,omitempty"`

	VolumeID      string `json:"volume_id"`
	VolumeName    string `json:"volume_name"`
	VolumeType    string `json:"volume_type"`
	VolumeProject string `json:"volume_project_id"`
	VolumeUser    string `json:"volume_user_id"`
}

func newEntryDocument(entry *fsm.CatalogEntry) entryDocument {
	b := &entry.Backup
	metadata := map[string]string{}
	for _, pair := range b.Metadata {
		metadata[pair.Key] = pair.Value
	}
	version := firstVersion
	if !b.Position.IsZero() || b.OwnerID != "" {
		version = orderedVersion
	}
	return entryDocument{
		Version: version, ID: b.ID, ParentID: b.ParentID, SnapshotID: b.SnapshotID,
		ProjectID: b.ProjectID, UserID: b.UserID, Name: b.Name, Description: b.Description, Metadata: metadata,
		Size: b.Size, Zone: b.Zone, DataAt: b.DataAt.Time().UTC(), Schedule: b.Schedule,
		Incarnation: b.Position.Incarnation, Index: b.Position.Index, OwnerID: b.OwnerID,
		Service: b.Service, Account: b.Account, Container: b.Container, Key: b.Key, Objects: b.Objects,
		KeyID: b.KeyID, TypeID: b.TypeID,
		VolumeID: b.VolumeID, VolumeName: entry.VolumeName, VolumeType: entry.VolumeType,
		VolumeProject: entry.VolumeProject, VolumeUser: entry.VolumeUser,
	}
}

func (d *entryDocument) toEntry() fsm.CatalogEntry {
	b := fsm.VolumeBackup{
		ID: d.ID, ParentID: d.ParentID, SnapshotID: d.SnapshotID, VolumeID: d.VolumeID,
		ProjectID: d.ProjectID, UserID: d.UserID, Name: d.Name, Description: d.Description,
		Size: d.Size, Zone: d.Zone, Schedule: d.Schedule,
		Position: fsm.LogPosition{Incarnation: d.Incarnation, Index: d.Index}, OwnerID: d.OwnerID,
		Service: d.Service, Account: d.Account, Container: d.Container, Key: d.Key, Objects: d.Objects,
		KeyID: d.KeyID, TypeID: d.TypeID,
	}
	if d.DataAt.Unix() > 0 {
		b.DataAt = fsm.TimeOf(d.DataAt)
	}
	for _, key := range slices.Sorted(maps.Keys(d.Metadata)) {
		b.Metadata = append(b.Metadata, fsm.KeyValue{Key: key, Value: d.Metadata[key]})
	}
	return fsm.CatalogEntry{
		Backup:     b,
		VolumeName: d.VolumeName, VolumeType: d.VolumeType, VolumeProject: d.VolumeProject, VolumeUser: d.VolumeUser,
	}
}
