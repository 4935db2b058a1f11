package fsm

import (
	"iter"
	"slices"
)

// Condition is a reason why a volume cannot be used as usual. No record stores it: [State.Conditions] derives it.
// Refusals, reports and screens all read [conditionRules], so a new condition needs a constant and a row here,
// its words in package explain, and its remedy in package advice.
type Condition string

// The conditions. The API shows these values.
const (
	ConditionPending          Condition = "failover_pending"
	ConditionLeftBehind       Condition = "left_behind"
	ConditionRollingBack      Condition = "rolling_back"
	ConditionBlocked          Condition = "blocked"
	ConditionSwitched         Condition = "switched"
	ConditionUnsurveyed       Condition = "unsurveyed"
	ConditionUnconfirmedOwner Condition = "unconfirmed_owner"
	ConditionUnconfirmedUse   Condition = "unconfirmed_use"
	ConditionRetained         Condition = "retained"
	ConditionMigrating        Condition = "migrating"
	ConditionUntransferred    Condition = "untransferred"
	ConditionMaintenance      Condition = "maintenance"
	ConditionUncreated        Condition = "uncreated"
	ConditionIncomplete       Condition = "incomplete"
	ConditionBeingCopied      Condition = "being_copied"
	ConditionStranded         Condition = "stranded"
	ConditionSuspect          Condition = "suspect"

	// ofNova is the normal state of a disk that Nova keeps itself, so no report lists it.
	ofNova Condition = "of_nova"
)

// conditionRule says when a volume has a condition, and what that forbids.
type conditionRule struct {
	condition Condition
	holds     func(*judged) bool

	// forbids has the uses that [State.Refuse] rejects. Old logs must replay with the same refusals, so a further
	// use or a further row needs a [rule] in holds, or outsideLog.
	forbids Use

	// implies has the uses that another check of the request rejects. Mostly that is the check of the status, whose
	// refusal Cinder's clients know.
	implies Use

	outsideLog bool                   // only the API and the members enforce it
	endsAlone  func(*judged) bool     // default: somebody must act
	refusal    func(*judged) *Refusal // default: [VolumeHasCondition]
}

// judged is a volume whose conditions are asked for.
type judged struct {
	*Volume // as [State.Volume] returns it

	state    *State
	switched Switched
}

// conditionRules has a row for each condition. The first row that forbids a use gives the refusal.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var conditionRules = [...]conditionRule{
	{
		condition: ConditionPending, holds: isPending, refusal: because(VolumeLost),
		forbids: UseConnect,
		implies: needsUsableStatus | byOperation | UseCopySnapshots | UseDeleteSnapshots,
	},
	{
		condition: ConditionLeftBehind, holds: isLeftBehind, refusal: because(VolumeLost),
		forbids: UseConnect,
		implies: needsUsableStatus | byOperation | UseCopySnapshots | UseDeleteSnapshots,
	},
	{
		condition: ConditionRollingBack, holds: isRollingBack, refusal: blockRefusal, endsAlone: always,
		forbids: UseConnect | UseShowConnection | byOperation&^UseDelete | UseCopySnapshots | UseSetStatus,
		implies: needsUsableStatus,
	},
	{
		condition: ConditionBlocked, holds: isBlocked, refusal: blockRefusal,
		forbids: UseConnect | UseShowConnection | byOperation&^UseDelete | UseCopySnapshots | UseSetStatus,
		implies: needsUsableStatus,
	},
	{
		// Only the members' measurements tell this one, so the caller of [RefuseSwitched] enforces it.
		condition: ConditionSwitched, holds: isSwitched, outsideLog: true,
		forbids: UseConnect | UseShowConnection,
	},
	{
		// Operations wait for the survey by themselves, but a transfer and a local path need no driver.
		condition: ConditionUnsurveyed, holds: isUnsurveyed, refusal: surveyRefusal, endsAlone: always, outsideLog: true,
		forbids: UseShowConnection | UseTransfer,
	},
	{
		condition: ConditionUnconfirmedOwner, holds: hasOwnerInDoubt, refusal: because(VolumeUnconfirmed),
		forbids: UseAttach | UseShowConnection | byOperation | UseCopySnapshots | UseDeleteSnapshots | UseTransfer,
	},
	{
		condition: ConditionUnconfirmedUse, holds: hasOnlyUseInDoubt, refusal: because(VolumeUnconfirmed),
		forbids: UseAttach | byOperation&^UseCopy | UseTransfer,
	},
	{
		condition: ConditionRetained, holds: isRetained, refusal: notFoundRefusal,
		forbids: UseAttach | byOperation | UseCopySnapshots | UseAdminister,
		implies: UseTransfer | UseDeleteSnapshots | UseSetStatus,
	},
	{
		condition: ofNova, holds: isOfNova, refusal: notFoundRefusal,
		forbids: UseAttach | byOperation | UseCopySnapshots | UseAdminister,
	},
	{
		condition: ConditionMigrating, holds: isMigrating, refusal: because(VolumeMigrating), endsAlone: always,
		forbids: UseAttach | byOperation | UseCopySnapshots | UseAdminister,
		implies: UseTransfer | UseSetStatus,
	},
	{
		// A connection would have the credentials of the former owner.
		condition: ConditionUntransferred, holds: isUntransferred, refusal: because(VolumeNotTransferred), outsideLog: true,
		endsAlone: hasNoFailedTransfer,
		forbids:   UseConnect,
	},
	{
		condition: ConditionMaintenance, holds: isInMaintenance, refusal: because(VolumeInMaintenance),
		forbids: UseConnect | UseEdit,
		implies: needsUsableStatus | byOperation,
	},
	{
		condition: ConditionUncreated, holds: isUncreated,
		implies: needsUsableStatus | UseConnect | UseOverwrite,
	},
	{
		condition: ConditionIncomplete, holds: isIncomplete, endsAlone: isBusy,
		forbids: UseConnect,
		implies: needsUsableStatus,
	},
	{
		condition: ConditionBeingCopied, holds: isBeingCopied, refusal: heldRefusal, endsAlone: always,
		forbids: UseChange | UseOverwrite | UseTransfer | UseDelete | UseUnmanage,
	},
	{
		condition: ConditionStranded, holds: isStranded,
		implies: UsePlannedMove,
	},
	{
		// It forbids nothing yet. A forced failover to the site of the replica would block the volume.
		condition: ConditionSuspect, holds: isSuspect,
	},
}

// VolumeCondition is a condition that a volume has.
type VolumeCondition struct {
	Condition Condition
	Forbids   Use
	EndsAlone bool // it needs no remedy
}

func (r *conditionRule) endsAloneFor(v *judged) bool { return r.endsAlone != nil && r.endsAlone(v) }

// AllConditions returns every condition that a report can have, in the order of [State.Conditions].
func AllConditions() (all []VolumeCondition) {
	for _, r := range &conditionRules {
		if r.condition != ofNova {
			all = append(all, VolumeCondition{Condition: r.condition, Forbids: r.forbids | r.implies})
		}
	}
	return all
}

// Switched is what a member has seen of a volume: that someone has promoted or demoted it at the storage.
type Switched bool

// Conditions yields those of a volume, as [State.Volume] returns it, the gravest first.
func (s *State) Conditions(v *Volume, switched Switched) iter.Seq[VolumeCondition] {
	return s.conditions(v, switched, func(*conditionRule, *judged) bool { return true })
}

// LastingConditions is like [State.Conditions] for those that do not end alone. It is quick enough for every volume.
func (s *State) LastingConditions(v *Volume, switched Switched) iter.Seq[VolumeCondition] {
	return s.conditions(v, switched, func(r *conditionRule, v *judged) bool { return !r.endsAloneFor(v) })
}

func (s *State) conditions(v *Volume, switched Switched, counts func(*conditionRule, *judged) bool) iter.Seq[VolumeCondition] {
	return func(yield func(VolumeCondition) bool) {
		subject := &judged{Volume: v, state: s, switched: switched}
		for i := range &conditionRules {
			r := &conditionRules[i]
			if r.condition == ofNova || !counts(r, subject) || !r.holds(subject) {
				continue
			}
			if !yield(VolumeCondition{Condition: r.condition, Forbids: r.forbids | r.implies, EndsAlone: r.endsAloneFor(subject)}) {
				return
			}
		}
	}
}

// Refuse returns the refusal of the first condition of a volume that forbids a use, or nil. It ignores the
// conditions in except, and a volume that does not exist.
func (s *State) Refuse(volume string, use Use, except ...Condition) error {
	return s.firstRefusal(volume, func(r *conditionRule) bool { return r.forbids&use != 0 && !slices.Contains(except, r.condition) })
}

// refuseUse is [State.Refuse] for a command of the log.
func (s *State) refuseUse(volume string, use Use, except ...Condition) error {
	return s.firstRefusal(volume, func(r *conditionRule) bool {
		return r.forbids&use != 0 && !r.outsideLog && !slices.Contains(except, r.condition) //mutant:condition-forbids-nothing
	})
}

// refuseFor returns the refusal for one condition, if a volume has it. Snapshots store refusals, so a request whose
// other checks come between two conditions must keep that order.
func (s *State) refuseFor(volume string, condition Condition) error {
	return s.firstRefusal(volume, func(r *conditionRule) bool { return r.condition == condition })
}

func (s *State) firstRefusal(volume string, counts func(*conditionRule) bool) error {
	v, exists := s.Volume(volume)
	if !exists {
		return nil
	}

	subject := &judged{Volume: &v, state: s}
	for i := range &conditionRules {
		r := &conditionRules[i]
		if !counts(r) || !r.holds(subject) {
			continue
		}
		if r.refusal == nil {
			return refuseField(ErrConflict, VolumeHasCondition, "volume_id", volume, r.condition)
		}
		return r.refusal(subject)
	}
	return nil
}
