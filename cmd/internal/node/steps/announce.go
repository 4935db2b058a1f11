package steps

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// lookEvery is how soon the plan knows that a program was removed or installed.
	lookEvery = 2 * time.Second
	// formatWithRuns is the first log format that has runs.
	formatWithRuns = 3
	// formatWithRetries is the first that has repeatable steps.
	formatWithRetries = 5
)

// announce keeps the member's offer in the state true until ctx ends.
func (m *Member) announce(ctx context.Context) {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for offer := m.Offer(); ctx.Err() == nil; {
		select {
		case <-m.record(ctx, offer):
		case <-tick.C:
			offer = m.Offer()
		case <-ctx.Done():
		}
	}
}

// record commits an offer that the state lacks. If the state cannot take it yet, record returns a
// channel that tells when to try again.
func (m *Member) record(ctx context.Context, offer fsm.Offer) <-chan struct{} {
	var known, possible bool
	changed := m.Log.ViewFor(m.Host, func(s *fsm.State) {
		if s.Format() < formatWithRetries {
			offer = withoutRetries(offer)
		}
		svc, registered := s.Service(m.Host)
		known = svc.Offer.Equal(offer)
		possible = registered && s.Format() >= formatWithRuns
	})

	if known {
		return nil
	}

	if !possible {
		return changed
	}
	if err := m.commit(ctx, fsm.AnnounceSteps{Host: m.Host, Offer: offer}); err != nil {
		m.Logger.Debug("steps not announced yet", "error", err)
	}
	return nil
}

func withoutRetries(offer fsm.Offer) fsm.Offer {
	offer.Steps = slices.Clone(offer.Steps)
	for i := range offer.Steps {
		offer.Steps[i].Repeatable = false
	}
	return offer
}
