package fsm

import (
	"reflect"
	"strings"
)

// Proposer is the node that asks the leader to commit a command. The caller has verified
// its identity and its membership.
type Proposer struct {
	Node   string
	Leads  bool // the proposer is the leader itself
	Behind bool // the leader has not applied every committed entry yet
}

// MayPropose returns an error if the proposer may not propose the command, or if the
// finalized log format lacks it. A state that lags behind the log may return [ErrStale]
// for a failover that it does not know yet, and [ErrNotFinalized] for a format that has
// been finalized since. Its other answers hold for any state.
func (s *State) MayPropose(p Proposer, cmd Command) error {
	by := declared(kindOf(cmd)).by
	if by == nil || p.Node == "" { //mutant:undeclared-command-may-be-proposed
		return p.refused(NoNodeMayPropose, cmd)
	}
	if err := by(s, cmd, p); err != nil {
		return err
	}
	return s.Supports(cmd)
}

func (p Proposer) refused(reason Reason, cmd Command, args ...any) error {
	return refuseField(ErrInvalid, reason, "node", p.Node, append([]any{reflect.TypeOf(cmd).Name()}, args...)...)
}

// isNode returns an error unless the proposer is the node that the command speaks for.
func (p Proposer) isNode(cmd Command, node string) error {
	if p.Node != node { //mutant:any-node-speaks-for-any
		return p.refused(OnlyNodeMayPropose, cmd, node)
	}
	return nil
}

// aUser accepts the members that may speak for users.
func aUser[C Command](s *State, _ C, p Proposer) error { return s.SpeaksForUsers(p) }

// SpeaksForUsers returns an error if the proposer may not forward the requests of users. An
// operator who trusts a node less takes its vote, and that node could invent requests. The
// leader checks the users of such a node itself.
func (s *State) SpeaksForUsers(p Proposer) error {
	if p.Leads {
		return nil
	}
	if p.Behind { //mutant:new-leader-trusts-a-demoted-node
		return ErrNotLeader // it may not know yet that an operator has taken the vote
	}
	if node, _ := s.Node(p.Node); node.Vote == VoteNever { //mutant:demoted-node-speaks-for-users
		return refuseField(ErrConflict, DemotedForwards, "node", p.Node)
	}
	return nil
}

// theLeader accepts only the leader, because the command is the leader's own decision.
func theLeader[C Command](_ *State, cmd C, p Proposer) error {
	if !p.Leads { //mutant:followers-decide
		return p.refused(OnlyLeaderMayPropose, cmd)
	}
	return nil
}

// theNode accepts the node that the command names. If the command names none, it accepts
// only the leader.
func theNode[C interface {
	Command
	node() string
}](s *State, cmd C, p Proposer) error {
	if cmd.node() == "" {
		return theLeader(s, cmd, p)
	}
	return p.isNode(cmd, cmd.node())
}

func theService[C ofService](_ *State, cmd C, p Proposer) error {
	return p.isNode(cmd, nodeOf(cmd.service()))
}

func theServiceOrLeader[C ofService](s *State, cmd C, p Proposer) error {
	if p.Leads {
		return nil
	}
	return theService(s, cmd, p)
}

// ofAttempt is a command from the executor of the failover attempt that it names.
type ofAttempt interface {
	Command
	attempt() (failover string, attempt uint64)
}

// theExecutor accepts the node that executes the failover attempt in the command. The
// executor of an attempt never changes.
func theExecutor[C ofAttempt](s *State, cmd C, p Proposer) error {
	id, attempt := cmd.attempt()
	f, ok := s.failovers.Get(id)
	if !ok || f.Attempt != attempt {
		return refuse(ErrStale, AttemptSuperseded, attempt, id)
	}
	return p.isNode(cmd, nodeOf(f.Executor))
}

// nodeOf returns the node of a service. The host name is enough, because no command moves
// a service to another node.
func nodeOf(host string) string {
	node, _, _ := strings.Cut(host, "@")
	return node
}
