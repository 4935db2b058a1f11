package worker

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// loadStoredSize gives the backup of an encrypted volume the size that it has in its store.
func loadStoredSize(ctx context.Context, store backupstore.Store, b *backupstore.Backup) error {
	if b.Volume.KeyID == "" {
		return nil
	}
	size, err := store.Measure(ctx, *b)
	includeHeader(b, size)
	return err
}

// includeHeader adds the encryption header to the size of a backup and of its ancestors.
func includeHeader(b *backupstore.Backup, stored int64) {
	for link := b; link != nil; link = link.Parent {
		headerSize := stored - link.Size
		if headerSize <= 0 || headerSize > driverhost.MaxHeader {
			return
		}
		link.Size = stored
	}
}
