package raftnode

import (
	"cmp"
	"context"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/membership"
)

// DefaultVoterLimit is the default of [Config.VoterLimit].
const DefaultVoterLimit = membership.DefaultVoterLimit

// autopilot returns the rules in the node's own configuration. It sets all of them.
func (c Config) autopilot() fsm.Autopilot {
	return fsm.Autopilot{
		Voters:            new(cmp.Or(c.VoterLimit, DefaultVoterLimit)),
		ReplaceVoterAfter: new(cmp.Or(c.ReplaceAfter, membership.DefaultReplaceAfter)),
		RemoveNodeAfter:   new(c.RemoveAfter),
	}
}

// ConfiguredAutopilot returns the rules in the configuration of the leader, and the
// leader's name. They apply where operators have set no rule for the whole deployment, see
// [fsm.State.Autopilot]. If this node knows no leader, it returns its own.
func (n *Node) ConfiguredAutopilot(ctx context.Context) (node string, rules fsm.Autopilot, err error) {
	err = n.retry(ctx, func() (err error) {
		ctx, cancel := n.untilLeaderChanges(ctx)
		defer cancel()
		node, _ = n.leaderID()
		if node == "" || node == n.cfg.ID {
			node = n.cfg.ID
			rules = n.cfg.autopilot()
			return nil
		}
		rules, err = ask[fsm.Autopilot](ctx, n, node, methodAutopilot, struct{}{})
		if err == nil && len(rules.Set()) < len(n.cfg.autopilot().Set()) {
			err = fmt.Errorf("node %s tells only the rules %q: %w", node, rules.Set(), fsm.ErrInternal)
		}
		return err
	})
	return node, rules, err
}
