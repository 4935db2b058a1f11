package record

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// MaxVolume is the greatest length of a volume's metadata in bytes. Cinder reads no more from Ceph.
const MaxVolume = 1 << 20

// ErrOtherVolume means that a record and the store disagree about the volume.
var ErrOtherVolume = errors.New("the store has the metadata of another volume")

type volume struct {
	Version  int               `json:"version"`
	Base     base              `json:"volume-base-metadata"`
	Metadata map[string]string `json:"volume-metadata,omitempty"`
	Image    map[string]string `json:"volume-glance-metadata,omitempty"` // even an empty one makes Cinder's volume bootable
}

type base struct {
	ID          string `json:"id"`
	Name        string `json:"display_name"`
	Description string `json:"display_description"`
	Bootable    bool   `json:"bootable"`
	KeyID       string `json:"encryption_key_id,omitempty"`
	TypeID      string `json:"volume_type_id,omitempty"`
}

// EncodeVolume returns the metadata of a backup's volume.
func EncodeVolume(b backupstore.Backup) ([]byte, error) {
	v := b.Volume
	text, err := json.Marshal(volume{
		Version: 2,
		Base: base{
			ID: b.VolumeID, Name: v.Name, Description: v.Description,
			Bootable: v.Bootable, KeyID: v.KeyID, TypeID: v.TypeID,
		},
		Metadata: v.Metadata,
		Image:    v.ImageMetadata,
	})
	if len(text) > MaxVolume {
		return nil, fmt.Errorf("the volume's metadata has %d bytes: need at most %d", len(text), MaxVolume)
	}
	return text, err
}

// DecodeVolume reads the metadata of the volume with an id. It may be empty.
func DecodeVolume(text []byte, id string) (backupstore.BackedUpVolume, error) {
	if len(text) == 0 {
		return backupstore.BackedUpVolume{}, nil
	}
	var v volume
	if err := json.Unmarshal(text, &v); err != nil {
		return backupstore.BackedUpVolume{}, fmt.Errorf("the volume's metadata is damaged: %w", err)
	}
	switch {
	case v.Version != 1 && v.Version != 2:
		return backupstore.BackedUpVolume{}, fmt.Errorf("the volume's metadata has version %d: need 1 or 2", v.Version)
	case v.Base.ID != "" && v.Base.ID != id:
		return backupstore.BackedUpVolume{}, ErrOtherVolume
	}
	return backupstore.BackedUpVolume{
		Name: v.Base.Name, Description: v.Base.Description, Bootable: v.Base.Bootable,
		Metadata: v.Metadata, ImageMetadata: v.Image,
	}, nil
}
