package ceph

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// key is a backup's service_metadata. Cinder reads only the base.
type key struct {
	Base string `json:"base"`
	ID   string `json:"lockstep"` // of the backup; if set, the backup has checksums
}

var baseName = regexp.MustCompile(`^volume-(` + record.UUID + `)\.backup\.(?:base|(` + record.UUID + `))$`)

// Place says where the pool has a backup. Its names are checked.
type Place struct {
	VolumeID  string
	Owner     string // the id under which the backup was saved
	Image     string // empty for Cinder's plain copies, and for its old layout
	Checksums bool   // Lockstep has saved the backup
}

// OwnImage returns the name of the image that a full backup makes.
func (p Place) OwnImage() string { return "volume-" + p.VolumeID + ".backup." + p.Owner }

// Images returns the images that may have the backup. The first that exists counts.
func (p Place) Images() []string {
	if p.Image != "" {
		return []string{p.Image}
	}
	return []string{p.OwnImage(), "volume-" + p.VolumeID + ".backup.base"}
}

// Locate implements [backupstore.Store]. An incremental backup shares the image that its parent's
// record names. If that names no image, the backup gets its own.
func (s *Store) Locate(b backupstore.Backup) (backupstore.BackupPlace, error) {
	b.Container = cmp.Or(b.Container, s.cfg.Pool)
	b.Key = ""
	own, err := s.resolve(b)
	var parent Place
	if err == nil && b.Parent != nil {
		parent, err = s.resolve(*b.Parent)
	}
	if err != nil {
		return backupstore.BackupPlace{}, err
	}
	text, err := json.Marshal(key{Base: cmp.Or(parent.Image, own.OwnImage()), ID: b.ID})
	return backupstore.BackupPlace{Container: b.Container, Key: string(text)}, err
}

func (s *Store) checkPool(b backupstore.Backup) error {
	if cmp.Or(b.Container, s.cfg.Pool) != s.cfg.Pool {
		return fmt.Errorf("container %.255q is not allowed: need %s", b.Container, s.cfg.Pool)
	}
	return nil
}

// resolve validates a backup's container and key, and returns the names that follow from them.
func (s *Store) resolve(b backupstore.Backup) (Place, error) {
	if err := s.checkPool(b); err != nil {
		return Place{}, err
	}
	if err := record.CheckIDs(b); err != nil || b.Key == "" {
		return Place{VolumeID: b.VolumeID, Owner: b.ID}, err
	}
	var k key
	err := json.Unmarshal([]byte(b.Key), &k)
	ids := baseName.FindStringSubmatch(k.Base)
	if err != nil || ids == nil || ids[1] != b.VolumeID {
		return Place{}, fmt.Errorf("service_metadata %.255q is not allowed: need the image of a backup of volume %s",
			b.Key, b.VolumeID)
	}

	// An imported record may have a new id. The key has the id under which the backup was saved.
	if b.Parent == nil {
		b.ID = cmp.Or(ids[2], b.ID) // an image is named after its full backup
	}
	b.ID = cmp.Or(k.ID, b.ID)
	return Place{VolumeID: b.VolumeID, Owner: b.ID, Image: k.Base, Checksums: k.ID != ""}, record.CheckIDs(b)
}
