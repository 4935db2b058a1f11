package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// A spare is a copy of a scheduled backup's key in the nodes' project, where no member can delete it. Its name
// has the id of the key, so storing it needs no commit, and a new leader or a new deployment finds it.

const (
	spareCheckInterval = 5 * time.Second
	// sparesPerSweep keeps the keys of new backups from waiting until a new leader has checked all others.
	sparesPerSweep = 50
	// spareRecheckInterval is how long a leader relies on a spare that it has seen.
	spareRecheckInterval = 24 * time.Hour
	// spareRetryInterval is the pause after Barbican has refused to read a key, or to store its spare.
	spareRetryInterval = time.Hour
	// spareBackoff is the pause after any other failure, so that a key which keeps failing holds up no others.
	spareBackoff = 30 * time.Second
)

func spareName(key string) string { return "lockstep-spare-" + key }

// Spare returns the bytes of a key from its spare. Without a spare, it returns a refusal with the status 404.
func (k *Keeper) Spare(ctx context.Context, key string) ([]byte, error) {
	spares, err := k.Find(ctx, spareName(key))
	if err != nil {
		return nil, err
	}
	if len(spares) == 0 {
		return nil, &api.BarbicanRefusal{Status: http.StatusNotFound, Message: "the key has no spare"}
	}
	return k.Secret(ctx, "", spares[0])
}

// CheckSpare is [worker.Config].CheckSpareKey.
func (k *Keeper) CheckSpare(ctx context.Context, key string) error {
	_, err := k.Spare(ctx, key)
	if err != nil && !isRefusal(err) {
		return driverhost.RetryAfter(time.Second, err)
	}
	return err
}

// KeepSpares stores a spare of each scheduled backup's key while this node leads, until ctx ends.
func (k *Keeper) KeepSpares(ctx context.Context, log Log) error {
	var nextCheck map[string]time.Time // by key
	for ticks.Sleep(ctx, spareCheckInterval) == nil {
		if !log.Leads() {
			nextCheck = nil // another leader may delete spares
			continue
		}
		var err error
		nextCheck, err = k.sweepSpares(ctx, nextCheck)
		if err != nil && ctx.Err() == nil {
			k.logger.Warn("keys of scheduled backups not copied, trying again", "error", err)
		}
	}
	return nil
}

// sweepSpares checks some of the keys that are due, and returns when each key is due next.
func (k *Keeper) sweepSpares(ctx context.Context, earlier map[string]time.Time) (map[string]time.Time, error) {
	nextCheck := map[string]time.Time{}
	var due []string
	for _, key := range k.state().KeysToSpare() {
		if time.Now().Before(earlier[key]) {
			nextCheck[key] = earlier[key]
		} else if len(due) < sparesPerSweep {
			due = append(due, key)
		}
	}

	var firstFailure error
	for _, key := range due {
		switch err := k.ensureSpare(ctx, key); {
		case err == nil:
			nextCheck[key] = time.Now().Add(spareRecheckInterval)
		case isRefusal(err):
			k.logger.Warn("key of scheduled backups has no spare: see docs/encryption.md", "key", key, "error", err)
			nextCheck[key] = time.Now().Add(spareRetryInterval)
		default:
			firstFailure = cmp.Or(firstFailure, fmt.Errorf("key %s: %w", key, err))
			nextCheck[key] = time.Now().Add(spareBackoff)
		}
	}
	return nextCheck, firstFailure
}

func (k *Keeper) ensureSpare(ctx context.Context, key string) error {
	spares, err := k.Find(ctx, spareName(key))
	if err != nil || len(spares) > 0 {
		return err
	}
	secret, err := k.Secret(ctx, "", key)
	if err != nil {
		return err
	}
	_, err = k.StoreNamed(ctx, "", spareName(key), secret)
	return err
}

// deleteSpares deletes the spares of a key. It has several if two leaders have stored one at the same time.
func (k *Keeper) deleteSpares(ctx context.Context, key string) error {
	spares, err := k.Find(ctx, spareName(key))
	if err != nil {
		return err
	}
	for _, id := range spares {
		if err := k.Delete(ctx, "", id); err != nil {
			return err
		}
	}
	return nil
}

func isRefusal(err error) bool {
	_, refused := errors.AsType[*api.BarbicanRefusal](err)
	return refused
}
