package kit

import (
	"context"
	"errors"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// sparingBarbican is a [Barbican] that has spares of the keys of scheduled backups.
type sparingBarbican interface {
	// Spare returns the bytes of a key from its spare.
	Spare(ctx context.Context, key string) ([]byte, error)
	// StoreFor keeps a new key in the nodes' project, and lets a user read it.
	StoreFor(ctx context.Context, user, name string, key []byte) (id string, err error)
}

// WithSpareOf lets a user of a scheduled backup's project read its key even if that is deleted.
func (k Keys) WithSpareOf(b *fsm.VolumeBackup) Keys {
	if b.HasSpareKey() && b.ProjectID == k.x.Project {
		k.spared = b.KeyID
	}
	return k
}

// RestoreForOwner calls commit with the key for a volume into which an operator restores a backup.
func RestoreForOwner(ctx context.Context, barbican Barbican, b *fsm.VolumeBackup, v *fsm.Volume, commit func(key string) error) error {
	key, err := keyForOwner(ctx, barbican, b, v)
	if err != nil {
		return err
	}
	outcome := commit(key)
	if key != b.KeyID && isKnown(outcome) {
		barbican.Release("", v.ID, key)
	}
	return outcome
}

// keyForOwner returns the backup's own key, because an operator can store none in the volume's project. If that
// key is lost, it returns a copy of the spare, which the volume's user may read.
func keyForOwner(ctx context.Context, barbican Barbican, b *fsm.VolumeBackup, v *fsm.Volume) (string, error) {
	spares, ok := barbican.(sparingBarbican)
	if !ok || !b.HasSpareKey() {
		return b.KeyID, nil
	}
	_, err := barbican.Secret(ctx, "", b.KeyID)
	if !isRefusal(err) {
		return b.KeyID, keyFault(b, err)
	}

	// Without a spare, the owner may still have the key. If not, the restore says so before it writes.
	key, err := spares.Spare(ctx, b.KeyID)
	if isRefusal(err) {
		return b.KeyID, nil
	}
	if err != nil {
		return "", keyFault(b, err)
	}
	id, err := spares.StoreFor(ctx, v.UserID, volumeKeyName(v.ID), key)
	return id, keyFault(b, err)
}

func keyFault(b *fsm.VolumeBackup, err error) error {
	if err == nil {
		return nil
	}
	return web.NewFault(http.StatusServiceUnavailable,
		"The key of backup %s is unavailable: %s. Repeat the request when Barbican works.", b.ID, web.Cut(err.Error()))
}

func isRefusal(err error) bool {
	_, refused := errors.AsType[*BarbicanRefusal](err)
	return refused
}

func isNotFound(err error) bool {
	refusal, refused := errors.AsType[*BarbicanRefusal](err)
	return refused && refusal.Status == http.StatusNotFound
}
