package worker_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG5_ExecutorCommitsProgressUntilItsDriverHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		n.on("demote", func(ctx context.Context) error {
			err := advancesFor(time.Minute)(ctx)
			return errors.Join(err, untilCancelled(ctx))
		})
		n.promote(fsm.Planned)
		time.Sleep(time.Hour)
		if got := n.proposed("PromotionProgressed"); got != 12 {
			t.Errorf("%d progress reports, want 12", got)
		}
	})
}
