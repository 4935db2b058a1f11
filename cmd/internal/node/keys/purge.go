package keys

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A purge has no user's token, so the leader deletes the keys with the nodes' account. Barbican's default
// policy forbids that. Such a key stays queued: the project's next volume deletion releases it with a user's
// token, and the leader then finds that the key is gone.

const (
	purgeCheckInterval = 10 * time.Second
	// purgeRetryInterval is the pause before a key that Barbican has refused to delete is tried again.
	purgeRetryInterval = time.Hour
	forgetTimeout      = 30 * time.Second
)

// Log is the replicated log, as a node sees it.
type Log interface {
	Leads() bool
	Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error)
}

// DeletePurgedKeys deletes the keys of purged volumes, and needless spares, while this node leads, until ctx ends.
func (k *Keeper) DeletePurgedKeys(ctx context.Context, log Log) error {
	refused := map[fsm.PurgedKey]bool{}
	retriedAt := time.Now()
	for ticks.Sleep(ctx, purgeCheckInterval) == nil {
		if time.Since(retriedAt) >= purgeRetryInterval {
			clear(refused)
			retriedAt = time.Now()
		}
		if err := k.sweepPurgedKeys(ctx, log, refused); err != nil && ctx.Err() == nil {
			k.logger.Warn("keys of purged volumes not deleted, trying again", "error", err)
		}
	}
	return nil
}

// sweepPurgedKeys tries each queued key that is not in refused, and adds those that Barbican refuses now.
func (k *Keeper) sweepPurgedKeys(ctx context.Context, log Log, refused map[fsm.PurgedKey]bool) error {
	state := k.state()
	if !log.Leads() || state.Moving() != nil {
		return nil //nolint:nilerr // the log accepts no change during an import or export
	}

	due := slices.DeleteFunc(slices.Collect(state.PurgedKeys()), func(key fsm.PurgedKey) bool { return refused[key] })
	if len(due) == 0 {
		return nil
	}

	ids := make([]string, len(due))
	for i, key := range due {
		ids[i] = key.KeyID
	}
	unused := state.UnusedKeys(ids)
	neededSpares := state.NeededSpares()

	for _, key := range due {
		// A key that a record names again only leaves the queue.
		var err error
		switch {
		case key.Spare && !neededSpares[key.KeyID]:
			err = k.deleteSpares(ctx, key.KeyID)
		case !key.Spare && slices.Contains(unused, key.KeyID):
			err = k.Delete(ctx, "", key.KeyID)
		}
		refusal, isRefused := errors.AsType[*api.BarbicanRefusal](err)
		if isRefused && refusal.Status != http.StatusNotFound {
			refused[key] = true
			continue
		}
		if err != nil && !isRefused {
			return fmt.Errorf("delete key %s: %w", key.KeyID, err)
		}

		if err := forgetPurgedKey(ctx, log, key); err != nil {
			return err
		}
	}

	if len(refused) > 0 {
		k.logger.Info("keys of purged volumes wait for their owners: see docs/deleted-volumes.md", "count", len(refused))
	}
	return nil
}

func forgetPurgedKey(ctx context.Context, log Log, key fsm.PurgedKey) error {
	ctx, cancel := context.WithTimeout(ctx, forgetTimeout)
	defer cancel()
	if _, err := log.Propose(ctx, "", fsm.ForgetPurgedKey{Key: key}); err != nil {
		return fmt.Errorf("record the deletion of key %s: %w", key.KeyID, err)
	}
	return nil
}
