package backup

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// record is the part of a backup_url that an import takes. It may be forged. This file checks its
// form, the state its owner, and the store its container and key.
type record struct {
	ID            string            `json:"id"`
	VolumeID      string            `json:"volume_id"`
	SnapshotID    string            `json:"snapshot_id"`
	ParentID      string            `json:"parent_id"`
	ProjectID     string            `json:"project_id"`
	Name          string            `json:"display_name"`
	Description   string            `json:"display_description"`
	Metadata      map[string]string `json:"metadata"`
	Size          int32             `json:"size"`
	Objects       int32             `json:"object_count"`
	Zone          string            `json:"availability_zone"`
	Container     string            `json:"container"`
	Key           string            `json:"service_metadata"`
	EncryptionKey string            `json:"encryption_key_id"`
	CreatedAt     time.Time         `json:"created_at"`
	DataAt        time.Time         `json:"data_timestamp"`
	Info          driverInfo        `json:"driver_info"`
}

// driverInfo is the part of a record that Cinder's drivers ignore.
type driverInfo struct {
	Store  string `json:"lockstep_store,omitempty"`
	TypeID string `json:"lockstep_type,omitempty"`
}

func decodeRecord(url string) (*record, error) {
	text, err := base64.StdEncoding.DecodeString(url)
	if err != nil {
		return nil, badRecord("Can't decode backup record.")
	}
	var r record
	err = json.Unmarshal(text, &r)
	switch wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); {
	case ok && wrong.Field != "":
		return nil, badRecord("Can't parse backup record. Its %s must fit the type %s.", web.Cut(wrong.Field), wrong.Type)
	case err != nil:
		return nil, badRecord("Can't parse backup record.")
	}
	return &r, r.check()
}

// check leaves the lengths of texts to the bounds of the log.
func (r *record) check() error {
	switch {
	case r.ID == "":
		return badRecord("Provided backup record is missing an id")
	case r.Size == 0:
		return badRecord("Provided backup record is missing size attribute")
	}
	return cmp.Or(checkID("id", r.ID), checkID("volume_id", r.VolumeID), checkID("encryption_key_id", cmp.Or(r.EncryptionKey, r.ID)),
		checkID("snapshot_id", cmp.Or(r.SnapshotID, r.ID)), checkID("parent_id", cmp.Or(r.ParentID, r.ID)))
}

// checkID allows one spelling of each id, because the state compares ids as texts.
func checkID(field, id string) error {
	if parsed, err := uuid.Parse(id); err != nil || parsed.String() != id {
		return badRecord("The backup record has the %s %.64q, which must be a UUID in lower case with hyphens.", field, id)
	}
	return nil
}

func badRecord(format string, args ...any) error {
	return web.BadRequest(kit.PrefixInvalid+format, args...)
}

// backup returns the backup that the record describes, without its owner and its service.
func (r *record) backup() fsm.VolumeBackup {
	b := fsm.VolumeBackup{
		ID: r.ID, VolumeID: r.VolumeID, SnapshotID: r.SnapshotID, ParentID: r.ParentID, Name: r.Name, Description: r.Description,
		Size: int64(r.Size), Objects: int(r.Objects), Zone: r.Zone, Account: r.ProjectID, Container: r.Container, Key: r.Key,
		KeyID: r.EncryptionKey, TypeID: r.Info.TypeID,
	}
	if at := cmp.Or(r.DataAt, r.CreatedAt); at.Unix() > 0 {
		b.DataAt = fsm.TimeOf(at)
	}
	for _, key := range slices.Sorted(maps.Keys(r.Metadata)) {
		b.Metadata = append(b.Metadata, fsm.KeyValue{Key: key, Value: r.Metadata[key]})
	}
	return b
}
