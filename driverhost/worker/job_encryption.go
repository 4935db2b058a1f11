package worker

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/internal/luks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// fetchPassphrase reads a key from Barbican, and encodes it as Nova does for LUKS. It returns "" without a key id.
func (j *job) fetchPassphrase(ctx context.Context, keyID string) (string, error) {
	if keyID == "" {
		return "", nil
	}
	if j.env.readKey == nil {
		err := fmt.Errorf("node %s has no access to Barbican: set auth.keystone in its configuration", j.env.node)
		return "", WithCause(fsm.KeyUnavailable, err)
	}
	var key []byte
	err := j.callWithRetry(ctx, func(ctx context.Context) (err error) {
		key, err = j.env.readKey(ctx, keyID)
		return err
	})
	return hex.EncodeToString(key), WithCause(fsm.KeyUnavailable, err)
}

// formatLUKS gives a disk a new header, which makes all its earlier data unreadable.
func formatLUKS(ctx context.Context, disk backupstore.Disk, passphrase string) error {
	header, err := luks.Format(passphrase)
	if err != nil {
		return fmt.Errorf("create the LUKS header: %w", err)
	}
	return disk.Write(ctx, header, 0)
}

// openLUKS returns the decrypted view of a disk. Without a passphrase, that is the disk itself.
func openLUKS(ctx context.Context, disk sizedDisk, passphrase string) (sizedDisk, error) {
	if passphrase == "" {
		return disk, nil
	}
	header := make([]byte, luks.HeaderSize)
	if err := disk.Read(ctx, header, 0); err != nil {
		return disk, err
	}
	cipher, err := luks.Open(header, passphrase)
	switch {
	case errors.Is(err, luks.ErrWrongKey):
		return disk, WithCause(fsm.KeyUnavailable, err)
	case err != nil:
		return disk, err
	case cipher.Offset >= disk.size:
		return disk, errors.New("the volume's LUKS header leaves no space for data: restore a backup")
	default:
		return sizedDisk{Disk: plaintextDisk{encrypted: disk, cipher: cipher}, size: disk.size - cipher.Offset}, nil
	}
}

// plaintextDisk is the data of an encrypted disk. Ranges begin at a sector, and only a write may end within one.
type plaintextDisk struct {
	encrypted backupstore.Disk
	cipher    *luks.Cipher
}

// Extents returns the whole range, because a hole does not decrypt to zeros.
func (plaintextDisk) Extents(_ context.Context, within driverhost.Extent) ([]driverhost.Extent, error) {
	return []driverhost.Extent{within}, nil
}

func (d plaintextDisk) Changed(ctx context.Context, within driverhost.Extent) ([]driverhost.Extent, error) {
	return d.Extents(ctx, within)
}

func (d plaintextDisk) Read(ctx context.Context, into []byte, offset int64) error {
	if offset%luks.Sector != 0 || len(into)%luks.Sector != 0 {
		return errUnaligned
	}
	if err := d.encrypted.Read(ctx, into, d.cipher.Offset+offset); err != nil {
		return err
	}
	d.cipher.Decrypt(into, offset)
	return nil
}

func (d plaintextDisk) Write(ctx context.Context, data []byte, offset int64) error {
	if offset%luks.Sector != 0 {
		return errUnaligned
	}
	// Encrypt a copy, padded to whole sectors, because the caller still owns data.
	sectors := make([]byte, (len(data)+luks.Sector-1)/luks.Sector*luks.Sector)
	copy(sectors, data)
	d.cipher.Encrypt(sectors, offset) //mutant:written-in-the-clear
	return d.encrypted.Write(ctx, sectors, d.cipher.Offset+offset)
}

func (d plaintextDisk) Zero(ctx context.Context, within driverhost.Extent) error {
	zeros := make([]byte, min(within.Length, driverhost.MaxBlocks))
	for part := range within.Split(driverhost.MaxBlocks) {
		if err := d.Write(ctx, zeros[:part.Length], part.Offset); err != nil {
			return err
		}
	}
	return nil
}

var errUnaligned = errors.New("an encrypted volume must consist of whole sectors")

// emptyDisk is a newly formatted disk. It reports no extents, so the space after an image is not
// overwritten with encrypted zeros, and stays unallocated.
type emptyDisk struct{ backupstore.Disk }

func (emptyDisk) Extents(context.Context, driverhost.Extent) ([]driverhost.Extent, error) {
	return nil, nil
}
