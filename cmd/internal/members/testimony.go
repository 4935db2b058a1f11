package members

import (
	"context"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// Testimony makes m answer with what own returns, and returns the means to ask any node for it. Call it before m
// gets a question.
func (m *Members) Testimony(own func() []preflight.Testimony) func(context.Context, raftnode.PeerStatus) ([]preflight.Testimony, error) {
	q := declare(m, "testimony", anyNode, func(context.Context, struct{}) ([]preflight.Testimony, error) { return own(), nil })
	return func(ctx context.Context, p raftnode.PeerStatus) ([]preflight.Testimony, error) {
		return q.ask(ctx, p, struct{}{})
	}
}
