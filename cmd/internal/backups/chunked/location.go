package chunked

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

const (
	metadataSuffix = "_metadata"
	hashesSuffix   = "_sha256file"
)

var (
	flatKey      = regexp.MustCompile(`^volume_(` + record.UUID + `)_\d{14}_backup_(` + record.UUID + `)$`)
	nestedKey    = regexp.MustCompile(`^volume_(` + record.UUID + `)/\d{14}/az_[^/\p{Cc}]{0,255}_backup_(` + record.UUID + `)$`)
	endOfKey     = regexp.MustCompile(`\d{14}_backup_` + record.UUID)
	unsafeInZone = regexp.MustCompile(`[^\w.-]`)

	chunkSuffix = regexp.MustCompile(`^-\d{5,18}$`)
	// anySuffix matches every object of a backup, also with the random ending of a temporary file.
	anySuffix = regexp.MustCompile(`^(-\d{5,18}|` + metadataSuffix + `|` + hashesSuffix + `)(\.[A-Z2-7]+)?$`)
)

func matchesName(name, prefix string, suffix *regexp.Regexp) bool {
	rest, ok := strings.CutPrefix(name, prefix)
	return ok && suffix.MatchString(rest)
}

// Locate implements [backupstore.Store].
func (s *Store) Locate(b backupstore.Backup) (backupstore.BackupPlace, error) {
	if err := record.CheckIDs(b); err != nil {
		return backupstore.BackupPlace{}, err
	}
	b.Container = cmp.Or(b.Container, s.containers.DefaultContainer(b.ID))
	began := b.Time.UTC().Format("20060102150405")
	if s.format.Flat {
		b.Key = fmt.Sprintf("volume_%s_%s_backup_%s", b.VolumeID, began, b.ID)
	} else {
		zone := unsafeInZone.ReplaceAllString(b.Zone, "_")
		b.Key = fmt.Sprintf("volume_%s/%s/az_%.128s_backup_%s", b.VolumeID, began, zone, b.ID)
	}
	if _, err := s.resolve(b); err != nil {
		return backupstore.BackupPlace{}, err
	}
	return b.BackupPlace, nil
}

// location is a backup whose container and key have been validated. An imported record can name anything.
type location struct {
	backupstore.Backup

	container   objects.Container
	owner       string // the backup id in the key; an imported record may have another
	parentOwner string // the backup id in the parent's key

	headerAllowance int64 // bytes by which the backup may exceed its size
}

func (s *Store) resolve(b backupstore.Backup) (location, error) {
	pattern := nestedKey
	if s.format.Flat {
		pattern = flatKey
	}
	ids := pattern.FindStringSubmatch(b.Key)
	if ids == nil || ids[1] != b.VolumeID {
		return location{}, fmt.Errorf("service_metadata %.255q is not allowed: need the key of a backup of volume %.64q",
			b.Key, b.VolumeID)
	}
	if endOfKey.MatchString(b.Container) { // such a folder could take the name of another backup's file
		return location{}, fmt.Errorf("container %.255q is not allowed: the name looks like a part of a backup", b.Container)
	}
	container, err := s.containers.Container(b.Account, b.Container)
	return location{Backup: b, container: container, owner: ids[2]}, err
}

// resolveChain returns the locations of a backup and its ancestors, the full one first.
func (s *Store) resolveChain(b backupstore.Backup) ([]location, error) {
	links, err := record.Chain(b)
	if err != nil {
		return nil, err
	}
	chain := make([]location, len(links))
	for i, link := range links {
		if link.Size != b.Size {
			return nil, fmt.Errorf("the volume has %d bytes, but had %d in backup %s: make a full backup",
				b.Size, link.Size, link.ID)
		}
		chain[i], err = s.resolve(link)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			chain[i].parentOwner = chain[i-1].owner
		}
	}
	return chain, nil
}
