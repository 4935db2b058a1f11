// Package record checks the record of a backup, and encodes the metadata of its volume as Cinder does.
package record

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// UUID is a regular expression for an id. All ids have one length, so no id begins with another.
const UUID = `[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}`

var validID = regexp.MustCompile(`^` + UUID + `$`)

// The bounds keep the product of size and length of a chain within an int64.
const (
	maxSize  = 256 << 40
	maxChain = 20_000
)

// CheckIDs returns an error unless the ids of a backup are safe as parts of names.
func CheckIDs(b backupstore.Backup) error { return cmp.Or(CheckID(b.ID), CheckID(b.VolumeID)) }

// CheckID returns an error unless an id is safe as a part of a name.
func CheckID(id string) error {
	if !validID.MatchString(id) {
		return fmt.Errorf("id %.64q is not allowed: need a UUID", id)
	}
	return nil
}

// Chain returns a backup and its ancestors, the full one first. All must have one volume.
func Chain(b backupstore.Backup) ([]backupstore.Backup, error) {
	if b.Size <= 0 || b.Size > maxSize {
		return nil, fmt.Errorf("a size of %d bytes is not allowed: need 1 byte to 256 TiB", b.Size)
	}
	var chain []backupstore.Backup
	for link := &b; link != nil; link = link.Parent {
		if err := CheckIDs(*link); err != nil {
			return nil, err
		}
		switch {
		case link.VolumeID != b.VolumeID:
			return nil, fmt.Errorf("parent %s is a backup of another volume", link.ID)
		case len(chain) == maxChain:
			return nil, fmt.Errorf("the chain has over %d backups: make a full backup", maxChain)
		}
		chain = append(chain, *link)
	}
	slices.Reverse(chain)
	return chain, nil
}
