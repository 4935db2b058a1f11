package agent

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// shareRevocationsEvery is how often a node compares its token file with the log.
	shareRevocationsEvery = time.Second
	revocationsPerEntry   = 1000
)

// revocationLog is what a node needs to share the revocations in its token file.
type revocationLog interface {
	Applied() *fsm.State
	Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error)
}

// shareRevocations makes tokens obey the revocations in the log. It returns the loop that commits those of their file.
func shareRevocations(tokens *auth.Tokens, log revocationLog, logger hclog.Logger) func(context.Context) error {
	tokens.ObeyRevocations(func(id string) bool { return log.Applied().IsTokenRevoked(id) })
	return func(ctx context.Context) error {
		for range ticks.Every(ctx, shareRevocationsEvery) {
			state := log.Applied()
			ids := slices.DeleteFunc(tokens.Revoked(), state.IsTokenRevoked)
			cmd := fsm.RevokeTokens{IDs: ids[:min(len(ids), revocationsPerEntry)]}
			if len(ids) == 0 || state.Supports(cmd) != nil {
				continue
			}

			// After an error, as without a leader, the next round tries again.
			attempt, cancel := context.WithTimeout(ctx, time.Minute)
			if _, err := log.Propose(attempt, uuid.NewString(), cmd); err == nil {
				logger.Warn("tokens revoked on all nodes", "ids", cmd.IDs)
			}
			cancel()
		}
		return nil
	}
}
