package move

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
)

// findWithoutPolicy notes the nodes at which the restrictions of Cinder's policy files would vanish.
// It does not compare the rules, because the operator may have changed them for the move.
func (p *pass) findWithoutPolicy(ctx context.Context, of *plan.Plan) error {
	p.summary.WithoutPolicy = nil
	if !slices.ContainsFunc(of.With(plan.Informs), func(f plan.Finding) bool { return f.Code == plan.Policy }) {
		return nil
	}
	peers, err := p.Peers(ctx)
	for _, peer := range peers {
		if peer.Alive && (peer.Upkeep == nil || peer.Upkeep.Policies.Digest == "") {
			p.summary.WithoutPolicy = append(p.summary.WithoutPolicy, peer.ID)
		}
	}
	return err
}

// policyProblem returns "" if no node lacks a policy.
func (s *summary) policyProblem() string {
	if len(s.WithoutPolicy) == 0 {
		return ""
	}
	return fmt.Sprintf("Cinder has policy files, but none is in force at %s: set auth.policies there and restart, or add --drop policy", strings.Join(s.WithoutPolicy, ", "))
}
