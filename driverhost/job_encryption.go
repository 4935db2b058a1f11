package driverhost

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost/internal/luks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// passphrase returns what opens a volume with a key, in the form that Nova uses. It is empty without a key.
func (j *job) passphrase(ctx context.Context, id string) (string, error) {
	var key []byte
	switch {
	case id == "":
		return "", nil
	case j.cfg.Key == nil:
		return "", Because(fsm.KeyUnavailable, fmt.Errorf("node %s reaches no Barbican: set auth.keystone in its configuration", j.svc.Node))
	}
	err := j.atStore(ctx, func(ctx context.Context) (err error) {
		key, err = j.cfg.Key(ctx, id)
		return err
	})
	return hex.EncodeToString(key), Because(fsm.KeyUnavailable, err)
}

// format gives a disk a new header, which makes all its earlier data unreadable.
func format(ctx context.Context, disk Disk, passphrase string) error {
	head, err := luks.Format(passphrase)
	if err != nil {
		return fmt.Errorf("make the header of the volume: %w", err)
	}
	return disk.Write(ctx, head, 0)
}

// unlock returns a disk as its server sees it. Without a passphrase, that is the disk itself.
func unlock(ctx context.Context, disk sizedDisk, passphrase string) (sizedDisk, error) {
	if passphrase == "" {
		return disk, nil
	}
	head := make([]byte, luks.HeaderSize)
	if err := disk.Read(ctx, head, 0); err != nil {
		return disk, err
	}
	switch cipher, err := luks.Open(head, passphrase); {
	case errors.Is(err, luks.ErrWrongKey):
		return disk, Because(fsm.KeyUnavailable, err)
	case err != nil:
		return disk, err
	case cipher.Offset >= disk.size:
		return disk, errors.New("the header of the volume leaves no room for data: restore a backup")
	default:
		return sizedDisk{plainDisk{disk, cipher}, disk.size - cipher.Offset}, nil
	}
}

// plainDisk is the data of an encrypted disk. Ranges begin at a sector, and only a write may end within one.
type plainDisk struct {
	encrypted Disk
	cipher    *luks.Cipher
}

// Extents returns the whole range, because a hole does not decrypt to zeros.
func (plainDisk) Extents(_ context.Context, within Extent) ([]Extent, error) {
	return []Extent{within}, nil
}

func (d plainDisk) Changed(ctx context.Context, within Extent) ([]Extent, error) {
	return d.Extents(ctx, within)
}

func (d plainDisk) Read(ctx context.Context, into []byte, offset int64) error {
	if (offset|int64(len(into)))%luks.Sector != 0 {
		return errUnaligned
	}
	if err := d.encrypted.Read(ctx, into, d.cipher.Offset+offset); err != nil {
		return err
	}
	d.cipher.Decrypt(into, offset)
	return nil
}

func (d plainDisk) Write(ctx context.Context, data []byte, offset int64) error {
	if offset%luks.Sector != 0 {
		return errUnaligned
	}
	sectors := make([]byte, (len(data)+luks.Sector-1)/luks.Sector*luks.Sector)
	copy(sectors, data)
	d.cipher.Encrypt(sectors, offset) //mutant:written-in-the-clear
	return d.encrypted.Write(ctx, sectors, d.cipher.Offset+offset)
}

func (d plainDisk) Zero(ctx context.Context, within Extent) error {
	zeros := make([]byte, min(within.Length, MaxBlocks))
	for part := range within.Split(MaxBlocks) {
		if err := d.Write(ctx, zeros[:part.Length], part.Offset); err != nil {
			return err
		}
	}
	return nil
}

var errUnaligned = errors.New("an encrypted volume must consist of whole sectors")

// newDisk has just been formatted. It has no old data to remove, so the room after an image stays thin.
type newDisk struct{ Disk }

func (newDisk) Extents(context.Context, Extent) ([]Extent, error) { return nil, nil }
