package fsm

import (
	"math"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Webhook records how far a webhook has got.
type Webhook struct {
	Name      string `cbor:"1,keyasint"`
	Delivered uint64 `cbor:"2,keyasint"` // number of the last event that it needs no more
}

// maxWebhooks bounds the webhooks that the state remembers. It is more than a node may
// have, because the state is not told when one is removed from the configuration.
const maxWebhooks = 64

type webhookTable struct {
	webhooks tree.Map[string, *Webhook] // by name
}

func (t *webhookTable) copyFrom(s *State) { t.webhooks = tree.Copy(s.webhooks) }

func (t *webhookTable) sections(*State) []section {
	return []section{sectionOf(23, t.webhooks, func(v *Webhook) { t.webhooks.Set(v.Name, v) })}
}

// Delivered returns the number of the last event that a webhook needs no more. Known is
// false for a webhook that has got nothing yet.
func (s *State) Delivered(webhook string) (number uint64, known bool) {
	w, known := deref(s.webhooks.Get(webhook))
	return w.Delivered, known
}

// AdvanceWebhook records that a webhook needs no event up to a number any more: its
// receiver has accepted them, or they have expired. The position never moves back.
type AdvanceWebhook struct {
	Name      string `cbor:"1,keyasint"`
	Delivered uint64 `cbor:"2,keyasint"`
}

func (c AdvanceWebhook) apply(s *State, _ Meta) error { //nolint:unparam // as all commands
	last, _, _ := s.events.Max()
	number := min(c.Delivered, last)
	if old, known := s.webhooks.Get(c.Name); known && old.Delivered >= number {
		return nil
	}
	s.webhooks.Set(c.Name, &Webhook{Name: c.Name, Delivered: number})
	if s.webhooks.Len() > maxWebhooks {
		s.webhooks.Delete(s.idlestWebhook())
	}
	return nil
}

// idlestWebhook returns the webhook that has got the least. If it is still in use, it gets
// the events again that are still kept.
func (s *State) idlestWebhook() (name string) {
	least := uint64(math.MaxUint64)
	for w := range tree.Values(s.webhooks) {
		if w.Delivered < least {
			name, least = w.Name, w.Delivered
		}
	}
	return name
}
