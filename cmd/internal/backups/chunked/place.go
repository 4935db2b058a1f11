package chunked

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	metadataSuffix = "_metadata"
	hashesSuffix   = "_sha256file"
)

var (
	flatKey   = regexp.MustCompile(`^volume_(` + record.UUID + `)_\d{14}_backup_(` + record.UUID + `)$`)
	nestedKey = regexp.MustCompile(`^volume_(` + record.UUID + `)/\d{14}/az_[^/\p{Cc}]{0,255}_backup_(` + record.UUID + `)$`)
	endOfKey  = regexp.MustCompile(`\d{14}_backup_` + record.UUID)
	oddInZone = regexp.MustCompile(`[^\w.-]`)

	chunkSuffix = regexp.MustCompile(`^-\d{5,18}$`)
	anySuffix   = regexp.MustCompile(`^(-\d{5,18}|` + metadataSuffix + `|` + hashesSuffix + `)(\.[A-Z2-7]+)?$`) // with that of a temporary file
)

func named(name, prefix string, suffix *regexp.Regexp) bool {
	rest, ok := strings.CutPrefix(name, prefix)
	return ok && suffix.MatchString(rest)
}

// Locate implements [driverhost.BackupStore].
func (s *Store) Locate(b driverhost.Backup) (driverhost.BackupPlace, error) {
	if err := record.CheckIDs(b); err != nil {
		return driverhost.BackupPlace{}, err
	}
	b.Container = cmp.Or(b.Container, s.containers.DefaultContainer(b.ID))
	began := b.Time.UTC().Format("20060102150405")
	if s.format.Flat {
		b.Key = fmt.Sprintf("volume_%s_%s_backup_%s", b.VolumeID, began, b.ID)
	} else {
		b.Key = fmt.Sprintf("volume_%s/%s/az_%.128s_backup_%s", b.VolumeID, began, oddInZone.ReplaceAllString(b.Zone, "_"), b.ID)
	}
	if _, err := s.place(b); err != nil {
		return driverhost.BackupPlace{}, err
	}
	return b.BackupPlace, nil
}

// place is a backup whose container and key are allowed.
type place struct {
	driverhost.Backup

	container   objects.Container
	owner       string // the id in the key
	parentOwner string // that in the parent's key

	slack int64 // bytes by which the backup may exceed its size
}

func (s *Store) place(b driverhost.Backup) (place, error) {
	pattern := nestedKey
	if s.format.Flat {
		pattern = flatKey
	}
	ids := pattern.FindStringSubmatch(b.Key)
	if ids == nil || ids[1] != b.VolumeID {
		return place{}, fmt.Errorf("service_metadata %.255q is not allowed: need the key of a backup of volume %.64q", b.Key, b.VolumeID)
	}
	if endOfKey.MatchString(b.Container) { // such a folder could take the name of another backup's file
		return place{}, fmt.Errorf("container %.255q is not allowed: it looks like a part of a backup", b.Container)
	}
	container, err := s.containers.Container(b.Account, b.Container)
	return place{Backup: b, container: container, owner: ids[2]}, err
}

// chain returns the places of a backup and its ancestors, the full one first.
func (s *Store) chain(b driverhost.Backup) ([]place, error) {
	links, err := record.Chain(b)
	if err != nil {
		return nil, err
	}
	chain := make([]place, len(links))
	for i, link := range links {
		if link.Size != b.Size {
			return nil, fmt.Errorf("the volume has %d bytes, but had %d in backup %s: make a full backup", b.Size, link.Size, link.ID)
		}
		if chain[i], err = s.place(link); err != nil {
			return nil, err
		}
		if i > 0 {
			chain[i].parentOwner = chain[i-1].owner
		}
	}
	return chain, nil
}
