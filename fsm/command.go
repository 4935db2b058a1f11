package fsm

import (
	"reflect"
	"slices"
	"strings"
	"time"
)

// Time is a wall-clock time in microseconds since the Unix epoch. It comes from the node
// that accepted a request, and is mostly for people. Only the pacing of retries and the
// expiry of remembered request ids depend on it.
type Time int64

// TimeOf converts t and drops any fraction of a microsecond.
func TimeOf(t time.Time) Time { return Time(t.UnixMicro()) }

// Time converts t to UTC; the zero Time becomes the zero [time.Time].
func (t Time) Time() time.Time {
	if t == 0 {
		return time.Time{}
	}
	return time.UnixMicro(int64(t)).UTC()
}

// MarshalJSON implements [json.Marshaler]. The zero Time is null.
func (t Time) MarshalJSON() ([]byte, error) {
	if t == 0 {
		return []byte("null"), nil
	}
	return t.Time().MarshalJSON()
}

// UnmarshalJSON implements [json.Unmarshaler].
func (t *Time) UnmarshalJSON(text []byte) error {
	var at time.Time // null leaves it as it is
	if err := at.UnmarshalJSON(text); err != nil {
		return err
	}
	*t = 0
	if !at.IsZero() {
		*t = TimeOf(at)
	}
	return nil
}

// Sub returns t-o.
func (t Time) Sub(o Time) time.Duration { return time.Duration(t-o) * time.Microsecond }

// Meta is what a log entry holds besides its command.
type Meta struct {
	Index   uint64 // index of the entry
	Term    uint64 // term of the entry
	Request string // id that makes a request idempotent; empty for compare-and-set commands
	At      Time   // when the command was accepted
}

// Command is one change to the state. Only this package can define commands, and each is
// declared in [commands]. Its type documents when the state rejects it.
type Command interface {
	apply(s *State, m Meta) error
}

// Apply commits cmd. A non-nil error wraps a [Code] and means that only the index has
// changed. If a request id was applied before, Apply changes nothing and returns the
// answer of [State.Repeated].
func (s *State) Apply(m Meta, cmd Command) error {
	s.index = m.Index
	s.forgetParts(m.At)
	if m.Request == "" {
		return s.change(m, cmd)
	}
	if seen, refusal := s.requests.repeated(m.Request); seen { //mutant:request-id-ignored
		return refusal
	}
	err := s.change(m, cmd)
	if s.oldRules() {
		m.At = 0 // as in a snapshot of df4a9ef
	}
	s.requests.remember(m, err)
	return err
}

func (s *State) change(m Meta, cmd Command) error {
	if s.oldRules() {
		err := s.applyOld(m, cmd)
		if s.metLaterRelease() {
			s.leaveOldRules(m)
		}
		return err
	}
	if c, ok := cmd.(screened); ok && s.format > 1 { // with format 1, see Screen //mutant:deleted-type-in-flight
		if err := c.screen(s); err != nil {
			return err
		}
	}
	return cmd.apply(s, m)
}

// Repeated reports whether a request id was applied before, and returns its answer. The
// answer is the original refusal or nil, or [ErrReused] if the same key came with a
// different request. The state remembers an id for at least ten minutes.
func (s *State) Repeated(request string) (seen bool, refusal error) {
	return s.requests.repeated(request)
}

// Kind is the number of a type of command in the log.
type Kind uint8

// commands declares every type of command with its [Kind], whether it can grow the state,
// which nodes may propose it, and the log format that added it, if that is not the first.
// Never reuse a number: append new ones.
//
// A command that is bounded cannot fill a disk, however often it is repeated. It frees
// space, replaces a bounded value in an existing record, or is a step of an admitted
// failover or operation. Such a command may use the space that is reserved for a full
// disk.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var commands = [...]declaration{
	// Each node has one record, which its next registration replaces.
	1:  bounded(theNode[RegisterNode]),
	2:  bounded(theLeader[RemoveNode]),
	3:  grows(theNode[RegisterService]),
	4:  bounded(theLeader[DeleteService]),
	5:  bounded(aUser[SetServiceDisabled]),
	6:  bounded(aUser[SetClusterDisabled]),
	7:  bounded(aUser[SetFrozen]),
	8:  bounded(theService[FreezeReported]),
	9:  bounded(aUser[RequestFailover]),
	10: bounded(aUser[AbortFailover]),
	11: bounded(theService[MemberDrained]),
	12: bounded(theLeader[Assign]),
	13: bounded(theService[Claim]),
	14: bounded(theExecutor[StageResults]),
	15: bounded(theExecutor[FailoverCompleted]),
	16: bounded(theExecutor[FailoverRefused]),
	17: bounded(theExecutor[AttemptEnded]),
	18: bounded(theLeader[GiveUp]),
	19: bounded(theService[MemberSwitched]),
	20: bounded(theLeader[FinishFailover]),
	21: bounded(theLeader[SettleResults]),
	22: grows(aUser[CreateVolume]),
	23: bounded(aUser[DeleteVolume]),
	24: grows(aUser[ExtendVolume]),
	25: grows(aUser[CreateSnapshot]),
	26: bounded(aUser[DeleteSnapshot]),
	27: bounded(theService[EndOperation]),
	28: bounded(theLeader[MoveOperations]),
	29: grows(aUser[CreateVolumeType]),
	30: bounded(aUser[DeleteVolumeType]),
	31: grows(aUser[EditVolume]),
	32: grows(aUser[EditSnapshot]),
	33: bounded(aUser[ResetVolume]),
	34: bounded(aUser[ResetSnapshot]),
	35: bounded(aUser[MoveAttaching]),
	36: grows(aUser[CreateAttachment]),
	37: grows(aUser[UpdateAttachment]),
	38: bounded(aUser[DeleteAttachments]),
	39: grows(aUser[SetQuota]),
	40: grows(aUser[SetExtraSpecs]),
	41: grows(aUser[EditVolumeType]),
	42: bounded(theServiceOrLeader[ReportStuck]),
	43: grows(aUser[ManageVolume]),
	44: bounded(aUser[UnmanageVolume]),
	45: grows(aUser[RetypeVolume]),
	46: grows(aUser[CreateGroupType]),
	47: grows(aUser[EditGroupType]),
	48: bounded(aUser[DeleteGroupType]),
	49: grows(aUser[CreateGroup]),
	50: grows(aUser[EditGroup]),
	51: bounded(aUser[ResetGroup]),
	52: bounded(aUser[DeleteGroup]),
	53: bounded(aUser[SetGroupReplication]),
	54: bounded(theService[ReportSites]),
	55: bounded(aUser[ForgetSite]),
	56: bounded(theService[ReportServiceError]),
	57: bounded(aUser[AdoptCluster]),
	58: bounded(aUser[RemoveCluster]),
	59: bounded(aUser[ForgetVolume]),
	60: bounded(theService[SiteClosed]),
	61: bounded(theService[SiteResynced]),
	62: bounded(aUser[ReprotectSite]),
	63: bounded(theService[SiteFailed]),
	64: bounded(theLeader[SetVote]),
	65: bounded(theLeader[FinalizeFormat]).inFormat2(),
	66: grows(aUser[BackupPart]).inFormat2(),
	67: grows(aUser[RestoreBackup]).inFormat2(),
	68: bounded(theService[ReportTarget]).inFormat2(),
	69: bounded(theLeader[ReportQuorum]).inFormat2(),
	70: bounded(theLeader[AdvanceWebhook]).inFormat2(), //mutant:follower-moves-a-webhook
	71: bounded(aUser[SetAutopilot]).inFormat2(),
	72: bounded(theService[TakeLock]).inFormat2(),
	73: bounded(theService[ReleaseLock]).inFormat2(),
	74: bounded(theLeader[FreeLocks]).inFormat2(),
	75: bounded(aUser[RecordRequest]).inFormat2(),
	76: bounded(theService[ReportFound]).inFormat3(),
	77: bounded(aUser[DiscardAside]).inFormat3(),
	78: grows(theService[KeepExport]).inFormat3(),
}

// declaration defines the rules for one type of command. The zero value is the strictest:
// the command is unknown, no node may propose it, and it grows the state.
type declaration struct {
	command reflect.Type
	decode  func(body []byte, format uint8) (Command, error)
	by      func(s *State, cmd Command, p Proposer) error // returns an error if the proposer may not propose the command
	bounded bool

	since    uint8 // the log format that added the command
	extended bool  // a later format has added fields to it
}

func grows[C Command](by func(*State, C, Proposer) error) declaration {
	return declaration{
		command: reflect.TypeFor[C](), since: 1, extended: isExtended(reflect.TypeFor[C]()),
		decode: func(body []byte, format uint8) (Command, error) {
			cmd, err := decodeBody[C](body, format)
			if format < newestFormat { //mutant:newer-field-of-an-older-entry
				dropNewer(reflect.ValueOf(&cmd), format)
			}
			return cmd, err
		},
		by: func(s *State, cmd Command, p Proposer) error {
			c, _ := cmd.(C) // declared looks declarations up by type
			return by(s, c, p)
		},
	}
}

func bounded[C Command](by func(*State, C, Proposer) error) declaration {
	d := grows(by)
	d.bounded = true
	return d
}

// inFormat2 says that log format 2 added the command.
func (d declaration) inFormat2() declaration {
	d.since = 2
	return d
}

// inFormat3 says that log format 3 added the command.
func (d declaration) inFormat3() declaration {
	d.since = 3
	return d
}

// kindOf returns the kind of a command, or zero if it is not declared.
func kindOf(cmd Command) Kind {
	t := reflect.TypeOf(cmd)
	return Kind(max(slices.IndexFunc(commands[:], func(d declaration) bool { return d.command == t }), 0)) //nolint:gosec // there are few
}

// declared returns the declaration of k, or the zero declaration if this build does not
// know k.
func declared(k Kind) declaration {
	if int(k) < len(commands) {
		return commands[k]
	}
	return declaration{}
}

// Grows reports whether cmd may add something lasting to the state. When space runs out,
// such commands are rejected first.
func Grows(cmd Command) bool { return !declared(kindOf(cmd)).bounded } //mutant:undeclared-command-uses-the-reserve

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

// screened is a command with a rule that format 2 added.
type screened interface{ screen(*State) error }

// Screen returns an error if the leader must not append a command. While format 1 is in use,
// it checks the rules of format 2: if [State.Apply] did, replicas of an earlier release would
// differ. Afterwards it leaves them to Apply, which remembers each refusal for a repeat.
func (s *State) Screen(cmd Command) error {
	if c, ok := cmd.(SetAutopilot); ok { // its mistakes do not depend on the state
		_, err := c.over(s.autopilot)
		return err
	}
	if c, ok := cmd.(screened); ok && s.format == 1 { //mutant:refusal-not-remembered
		return c.screen(s)
	}
	return nil
}

// Screened reports whether [State.Screen] refuses requests of users for this reason, which may pass.
func (r *Refusal) Screened() bool {
	return slices.Contains([]Reason{VolumeTypeNotFound, VolumeTypeChanged, VolumeTypeInUse, VolumeStatusInvalid, GroupUnsupported}, r.Reason) //mutant:screened-refusal-is-final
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

// ofService is a command from the node of the service that it names.
type ofService interface {
	Command
	service() string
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
