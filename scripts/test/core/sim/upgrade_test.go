package sim

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// upgrade continues the upgrade of a deployment that began with the previous release. At
// random moments a member starts with the new release, an operator finalizes the new log
// format, and another one proposes a command that only the new format has.
func (s *story) upgrade() {
	what, who, within := s.rnd.IntN(16), s.rnd.IntN(1000), s.within()
	if !s.c.opts.Earlier || what > 2 {
		return
	}
	m := s.someone(who, false)
	if what == 0 {
		if _, broken := s.broken[m]; !broken && m != s.leaving && m != s.stuck {
			s.install(m)
		}
		return
	}
	node, up := s.c.node(m.ID)
	if !up {
		return
	}
	s.clients.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), within)
		defer cancel()
		if what == 1 {
			s.note("operator: finalizes log format %d at %s: %v", fsm.Format, m.ID, node.FinalizeFormat(ctx, fsm.Format))
			return
		}
		_, err := node.Propose(ctx, "", fsm.RevokeTokens{IDs: []string{"0123456789ab"}})
		if fsm.CodeOf(err) == fsm.ErrNotFinalized {
			s.stats.Add("upgrade: a new command is refused", 1)
		}
		s.note("operator: revokes a token at %s: %v", m.ID, err)
	})
}

// install starts a member with the new release, unless it has it already.
func (s *story) install(m *Member) {
	if m.format.Swap(uint32(fsm.Format)) == uint32(fsm.Format) {
		return
	}
	s.note("upgraded: %s", m.ID)
	s.stats.Add("upgrade: a member is upgraded", 1)
	s.c.Kill(m)
	s.c.Restart(m)
}

// finalize ends the upgrade once all faults are repaired.
func (s *story) finalize() {
	if !s.c.opts.Earlier {
		return
	}
	for _, m := range s.c.members() {
		s.install(m)
	}
	s.c.Eventually("an upgraded deployment is quiet", s.c.Quiet)
	leader := s.c.Leader()
	if leader.Node.Applied().Format() == fsm.Format {
		s.stats.Add("upgrade: finalized amid faults", 1)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err := leader.Node.FinalizeFormat(ctx, fsm.Format)
	if refusal, ok := errors.AsType[*fsm.Refusal](err); ok && refusal.Reason == fsm.DemotedForwards {
		// A demoted node can win an election before it loses its vote. It has handed over by now.
		err = s.c.Leader().Node.FinalizeFormat(ctx, fsm.Format)
	}
	if err != nil {
		s.t.Errorf("upgrade: all members run the new release, and its log format is not finalized: %v", err)
	}
}
