package keys

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

// Only a user of its project can delete a key, and no token may enter the log. So the node that has taken the
// request keeps the token in memory until the work has ended. If it stops before, a needless key stays.

const (
	// maxReleased bounds the requests that wait, and again those that have just arrived.
	maxReleased = 4096
	// keepReleased is how long Keystone accepts an expired token from a service, by default.
	keepReleased = 48 * time.Hour
	sweepEvery   = time.Second
)

// release is a request after which some keys may be needless.
type release struct {
	token, record string
	keys          []string
	incarnation   uint64 // a restore forgets records whose data still need their keys
	at            time.Time
}

// Release implements [api.Barbican].
func (k *Keeper) Release(token, record string, keys ...string) {
	select {
	case k.released <- release{token, record, keys, k.state().Incarnation(), time.Now()}:
	default:
		k.logger.Warn("keys may stay in Barbican, too many wait for their deletion", "keys", keys)
	}
}

// Run deletes the released keys until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	var waiting []release
	var due <-chan time.Time
	for {
		arrived := k.released
		if len(waiting) >= maxReleased {
			arrived = nil
		}
		if due == nil && len(waiting) > 0 {
			due = time.After(sweepEvery)
		}
		select {
		case r := <-arrived:
			waiting = append(waiting, r)
		case <-due:
			waiting, due = k.sweep(ctx, waiting), nil
		case <-ctx.Done():
			return nil
		}
	}
}

// sweep returns the releases that must wait further.
func (k *Keeper) sweep(ctx context.Context, all []release) (waiting []release) {
	// A key can be judged only after the work on its record has ended.
	state, owners := k.state(), map[string]release{}
	for _, r := range all {
		switch {
		case r.incarnation != state.Incarnation() || time.Since(r.at) > keepReleased: //mutant:key-of-a-forgotten-volume-deleted
			k.logger.Warn("keys may stay in Barbican", "keys", r.keys)
		case state.AtWork(r.record):
			waiting = append(waiting, r)
		default:
			for _, id := range r.keys {
				owners[id] = r
			}
		}
	}
	if len(owners) == 0 {
		return waiting
	}

	// Once Barbican fails to answer, the remaining keys wait for the next sweep.
	away := false
	for _, id := range state.UnusedKeys(slices.Collect(maps.Keys(owners))) { //mutant:used-key-deleted
		r := owners[id]
		if r.keys, away = []string{id}, away || !k.delete(ctx, r.token, id); away {
			waiting = append(waiting, r)
		}
	}
	return waiting
}

// delete reports whether Barbican has answered.
func (k *Keeper) delete(ctx context.Context, token, id string) bool {
	err := k.Delete(ctx, token, id)
	refusal, refused := errors.AsType[*api.BarbicanRefusal](err)
	refused = refused || openstack.Status(err) == http.StatusUnauthorized
	if refused && (refusal == nil || refusal.Status != http.StatusNotFound) {
		k.logger.Warn("needless key not deleted, its owner can delete it", "key", id, "error", err)
	}
	return err == nil || refused
}
