package members

import (
	"context"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// ServeProbeReports makes m answer with the probe reports that local returns. It returns a function that
// fetches the reports of any node. Call it before m gets a question.
func (m *Members) ServeProbeReports(
	local func() []preflight.ProbeReport,
) func(context.Context, raftnode.PeerStatus) ([]preflight.ProbeReport, error) {
	answer := func(context.Context, struct{}) ([]preflight.ProbeReport, error) { return local(), nil }
	q := declare(m, "testimony", anyNode, answer) // released nodes ask by this name
	return func(ctx context.Context, p raftnode.PeerStatus) ([]preflight.ProbeReport, error) {
		return q.ask(ctx, p, struct{}{})
	}
}
