package steps_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAStepRunsOnlyUnderALease(t *testing.T) {
	t.Parallel()
	assigned(t, func(w *world) {
		w.expect(fsm.StepAssigned, 0)
		w.grant()
		w.expect(fsm.StepRunning, 1)
		w.lapse()
		w.grant()
		w.expect(fsm.StepDue, 1)
	})
}

func TestAClaimEndsWithItsLease(t *testing.T) {
	t.Parallel()
	assigned(t, func(w *world) {
		w.network(func(commit func() error) error {
			w.lapse()
			w.grant()
			return commit()
		})
		w.grant()
		w.expect(fsm.StepDue, 0)
	})
}

func TestAClaimWithoutAnAnswerIsGivenBack(t *testing.T) {
	t.Parallel()
	assigned(t, func(w *world) {
		w.network(func(commit func() error) error { return errors.Join(commit(), fsm.ErrNoLeader) })
		w.grant()
		w.expect(fsm.StepDue, 0)
	})
}

func TestAResultOutlastsTheLossOfTheQuorum(t *testing.T) {
	t.Parallel()
	assigned(t, func(w *world) {
		w.grant()
		w.expect(fsm.StepRunning, 1)
		w.network(func(func() error) error { return fsm.ErrNoLeader })
		w.exit <- nil
		w.expect(fsm.StepRunning, 1)
		w.network(nil)
		if run := w.expect(fsm.StepDone, 1); !slices.Equal(run.Fenced, []string{"compute1"}) {
			w.Errorf("fenced %q", run.Fenced)
		}
	})
}

func TestAnyMessageFitsIntoTheLog(t *testing.T) {
	t.Parallel()
	assigned(t, func(w *world) {
		w.grant()
		w.exit <- errors.New("\x1b\xff" + strings.Repeat("ü", 5000))
		w.expect(fsm.StepFailed, 1)
	})
}

func TestAnUnwantedStepIsInterrupted(t *testing.T) {
	t.Parallel()
	assigned(t, func(w *world) {
		w.grant()
		w.expect(fsm.StepRunning, 1)
		w.do(fsm.AbortFailover{ID: runID})
		w.expect(fsm.StepCancelled, 1)
	})
}

func TestAnAgentThatStopsGivesItsStepBack(t *testing.T) {
	t.Parallel()
	assigned(t, func(w *world) {
		w.grant()
		w.expect(fsm.StepRunning, 1)
		w.stop()
		w.expect(fsm.StepDue, 1)
	})
}

func TestOnlyAChangedOfferIsAnnounced(t *testing.T) {
	t.Parallel()
	assigned(t, func(w *world) {
		var before uint64
		w.locked(func() { before, w.missing = w.index, true })
		time.Sleep(time.Minute)
		w.locked(func() {
			if svc, _ := w.state.Service(host); !svc.Offer.Steps[0].Missing || w.index != before+1 {
				w.Errorf("got %v after %d commands", svc.Offer, w.index-before)
			}
		})
	})
}

func TestASlowCommitWastesNoAttempt(t *testing.T) {
	t.Parallel()
	assigned(t, func(w *world) {
		w.network(func(commit func() error) error {
			time.Sleep(22 * time.Second)
			return commit()
		})
		w.grant()
		w.expect(fsm.StepRunning, 1)
		w.network(nil)
	})
}
