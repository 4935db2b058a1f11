package steps

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// lookEvery is how soon the plan knows that a program was removed or installed.
const lookEvery = 2 * time.Second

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
	var known, registered bool
	changed := m.Log.ViewFor(m.Host, func(s *fsm.State) {
		var svc fsm.Service
		svc, registered = s.Service(m.Host)
		known = svc.Offer.Equal(offer)
	})

	if known {
		return nil
	}

	if !registered {
		return changed
	}
	if err := m.commit(ctx, fsm.AnnounceSteps{Host: m.Host, Offer: offer}); err != nil {
		m.Logger.Debug("steps not announced yet", "error", err)
	}
	return nil
}
