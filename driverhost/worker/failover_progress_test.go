package worker_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG5_ExecutorCommitsProgressUntilItsDriverHangs(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		format  uint8
		reports int
	}{
		"finalized":     {fsm.Format, 12},
		"not finalized": {4, 0},
	}
	for name, test := range tests {
		bubble(t, name, func(t *testing.T) {
			n := member(t)
			n.must(fsm.FinalizeFormat{Format: test.format})
			n.on("demote", func(ctx context.Context) error {
				err := advancesFor(time.Minute)(ctx)
				return errors.Join(err, untilCancelled(ctx))
			})
			n.promote(fsm.Planned)
			time.Sleep(time.Hour)
			if got := n.proposed("PromotionProgressed"); got != test.reports {
				t.Errorf("%d progress reports, want %d", got, test.reports)
			}
		})
	}
}
