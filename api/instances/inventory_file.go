package instances

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// inventoryVersion changes with the meaning of a field of the file or of [Server].
	inventoryVersion = 1
	// maxInventoryFile bounds the file, in bytes. A server takes about 700.
	maxInventoryFile = 256 << 20
	// ownPropertyPrefix begins the keys of the properties that Lockstep defines.
	ownPropertyPrefix = "lockstep:"
	// withheldValue stands for the value of any other property, which may be a tenant's secret.
	withheldValue = "\x00"
)

// inventoryFile is what outlasts a restart.
type inventoryFile struct {
	Version                     int
	Cursor, UpdatedAt, PassedAt time.Time
	PassTook                    time.Duration
	Distrusted                  bool
	Confirmed                   bool          `json:",omitempty"` // otherwise a pass follows the start
	ReportInterval              time.Duration `json:",omitempty"`
	Attached                    map[string]string
	Servers                     []Server
}

// Encode returns the inventory for [Inventory.Load], or nil until a pass has listed all servers. It omits what may be secret.
func (inv *Inventory) Encode() ([]byte, error) {
	file := inv.toFile()
	if file.PassedAt.IsZero() {
		return nil, nil
	}

	// Drop what may be secret. Keep only Lockstep's own properties, and those by which a cluster selects
	// servers.
	selecting := SelectingProperties(inv.state())
	for i := range file.Servers {
		s := &file.Servers[i]
		s.Fault = ""
		s.Revision = 0
		s.Metadata = maps.Clone(s.Metadata)
		for key := range s.Metadata {
			if !strings.HasPrefix(key, ownPropertyPrefix) && !slices.Contains(selecting, key) {
				s.Metadata[key] = withheldValue
			}
		}
	}

	content, err := json.Marshal(file)
	if len(content) > maxInventoryFile {
		return nil, fmt.Errorf("the inventory exceeds %d MiB", maxInventoryFile>>20)
	}
	return content, err
}

func (inv *Inventory) toFile() inventoryFile {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if inv.completeness == partial {
		return inventoryFile{}
	}
	file := inventoryFile{
		Version: inventoryVersion, Cursor: inv.cursor, UpdatedAt: inv.updatedAt, PassedAt: inv.passedAt, PassTook: inv.passTook,
		Distrusted: inv.distrustedAt != 0, Attached: maps.Clone(inv.attached),
		Confirmed: inv.completeness == confirmed, ReportInterval: inv.intervals.usual,
	}
	if covered := inv.lateCursor.Add(lateInterval); covered.Before(file.Cursor) { // see [Inventory.Load]
		file.Cursor = covered
	}
	for id := range inv.doubts {
		file.Attached[id] = "unknown" // it differs from any list of volumes
	}
	for _, e := range inv.entries {
		file.Servers = append(file.Servers, e.server)
	}
	return file
}

// Load fills an inventory before it runs. After an error, the inventory is unchanged.
func (inv *Inventory) Load(r io.Reader) error {
	var file inventoryFile
	if err := json.NewDecoder(io.LimitReader(r, maxInventoryFile)).Decode(&file); err != nil {
		return fmt.Errorf("damaged: %w", err)
	}
	switch {
	case file.Version != inventoryVersion:
		return fmt.Errorf("written by another release, in version %d", file.Version)
	case file.Cursor.IsZero() || file.PassedAt.IsZero() || file.PassedAt.After(time.Now()):
		return errors.New("its times are impossible")
	}

	inv.mu.Lock()
	defer inv.mu.Unlock()
	for _, s := range file.Servers {
		inv.storeListed(s, 0)
	}
	inv.cursor = file.Cursor
	inv.lateCursor = file.Cursor.Add(-lateInterval)
	inv.updatedAt = file.UpdatedAt
	inv.passedAt = file.PassedAt
	inv.passTook = file.PassTook
	inv.attached = file.Attached
	inv.intervals.usual = file.ReportInterval
	inv.completeness = plausible
	if file.Confirmed {
		inv.completeness = confirmed
	}
	if file.Distrusted {
		inv.distrustedAt = inv.nextTicket()
	}
	return nil
}

// SelectingProperties returns the keys of the properties by which clusters select servers for replication.
func SelectingProperties(state *fsm.State) (keys []string) {
	for cl := range state.Clusters() {
		if cl.Disks != nil && cl.Disks.Property != "" {
			key, _, _ := strings.Cut(cl.Disks.Property, "=")
			keys = append(keys, key)
		}
	}
	return keys
}
