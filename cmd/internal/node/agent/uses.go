package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const (
	confirmUsesTick  = time.Second
	confirmUsesLimit = time.Hour

	// The pause after a round doubles between these limits while Nova answers, because its lists are much work.
	firstConfirmUsesPause, maxConfirmUsesPause = 30 * time.Second, 15 * time.Minute
)

// confirmUses returns the part with which the leader asks Nova about unconfirmed volumes.
func confirmUses(process *raftnode.Process, nova instances.Compute, logger hclog.Logger) func(context.Context) error {
	return func(ctx context.Context) error {
		rounds := 0
		for ticks.Sleep(ctx, confirmUsesTick) == nil {
			state := process.Applied()
			if !process.Leads() || !isAnyUseInDoubt(state) {
				rounds = 0
				continue
			}

			began := time.Now()
			err := reportUses(ctx, process, nova, state)
			if err != nil {
				logger.Warn("unconfirmed volumes stay closed", "error", err)
			} else {
				logger.Info("attachments compared with Nova")
			}

			pause := ticks.Backoff(firstConfirmUsesPause, maxConfirmUsesPause, rounds)
			if err == nil || errors.Is(err, instances.ErrIncomplete) || errors.Is(err, instances.ErrUsesUnclear) {
				rounds++
			}
			_ = ticks.Sleep(ctx, max(pause, time.Since(began))) // the loop notices the end of ctx
		}
		return nil
	}
}

func isAnyUseInDoubt(state *fsm.State) bool {
	for doubt := range state.Doubts() {
		if doubt.Use {
			return true
		}
	}
	return false
}

// reportUses commits what Nova can confirm, even if it cannot confirm everything.
func reportUses(ctx context.Context, process *raftnode.Process, nova instances.Compute, state *fsm.State) error {
	ctx, cancel := context.WithTimeout(ctx, confirmUsesLimit)
	defer cancel()
	uses, errNova := instances.FindUses(ctx, nova, state)
	for part := range slices.Chunk(uses, fsm.MaxVolumeUses) {
		if _, err := process.Propose(ctx, "", fsm.ReportUses{Incarnation: state.Incarnation(), Volumes: part}); err != nil {
			return errors.Join(errNova, fmt.Errorf("record the attachments: %w", err))
		}
	}
	return errNova
}
