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

// Only a user of a key's project can delete the key, and no token may enter the Raft log. So the node that has taken
// a request, such as the deletion of a volume, keeps the user's token in memory until the operation has ended. If the
// node stops before that, an unused key stays in Barbican.

const (
	// maxReleased bounds the releases that wait for their operation, and separately those that have just arrived.
	maxReleased = 4096
	// keepReleased is how long Keystone accepts an expired token from a service, by default.
	keepReleased = 48 * time.Hour
	sweepEvery   = time.Second
)

// release is a request after which some keys may be unused.
type release struct {
	token       string // of the user
	record      string // the id of the record that the request works on
	keys        []string
	incarnation uint64 // of the state; a restore forgets records whose data still need their keys
	at          time.Time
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
			arrived = nil // take no more until a sweep has made space
		}
		if due == nil && len(waiting) > 0 {
			due = time.After(sweepEvery)
		}

		select {
		case r := <-arrived:
			waiting = append(waiting, r)
		case <-due:
			waiting = k.sweep(ctx, waiting)
			due = nil
		case <-ctx.Done():
			return nil
		}
	}
}

// sweep deletes the released keys that are unused, and returns the releases that must wait further.
func (k *Keeper) sweep(ctx context.Context, all []release) (waiting []release) {
	// Whether a key is unused is known only after the operation on its record has ended.
	state := k.state()
	owners := map[string]release{} // by key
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
	reachable := true
	for _, id := range state.UnusedKeys(slices.Collect(maps.Keys(owners))) { //mutant:used-key-deleted
		r := owners[id]
		if reachable {
			reachable = k.delete(ctx, r.token, id)
		}
		if !reachable {
			r.keys = []string{id}
			waiting = append(waiting, r)
		}
	}
	return waiting
}

// delete deletes a key, and reports whether Barbican has answered. A refusal is an answer, and is not retried.
func (k *Keeper) delete(ctx context.Context, token, id string) bool {
	err := k.Delete(ctx, token, id)
	refusal, isRefusal := errors.AsType[*api.BarbicanRefusal](err)
	refused := isRefusal || openstack.Status(err) == http.StatusUnauthorized
	isAlreadyGone := refusal != nil && refusal.Status == http.StatusNotFound
	if refused && !isAlreadyGone {
		k.logger.Warn("needless key not deleted, its owner can delete it", "key", id, "error", err)
	}
	return err == nil || refused
}
