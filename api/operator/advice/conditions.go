package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// conditionAdvice is the severity and the remedy of one [fsm.Condition].
type conditionAdvice struct {
	level  Level // of one that does not end alone
	action string
	task   TaskKind

	byOwner   bool // the volume's owner can do it
	onlyShows bool // so it also suits a condition that ends alone
}

// adviceOn also serves a condition of a newer release.
func adviceOn(c fsm.Condition) conditionAdvice {
	confirm := conditionAdvice{level: Bad, action: "see what the storage and Nova say, and confirm it", task: TaskConfirm}
	job := conditionAdvice{action: "wait, or see how far it is", task: TaskShowVolume, byOwner: true, onlyShows: true}
	known := map[fsm.Condition]conditionAdvice{
		fsm.ConditionPending: {
			level: Bad, task: TaskComplete,
			action: "repair the storage at that site, and complete the failover; add --instances to recover the instances",
		},
		fsm.ConditionLeftBehind: {
			level: Bad, task: TaskForget,
			action: "fail over to that site when it works, or restore backups with 'lockstep volume backup rescue'; if the site will not return",
		},
		fsm.ConditionRollingBack: {action: "if this lasts, see why", task: TaskListVolumePoints, onlyShows: true},
		fsm.ConditionBlocked: {
			level:  Bad,
			action: "delete its transfer if it has an open one; otherwise delete the volume, or see what accepting it does", task: TaskAccept,
		},
		fsm.ConditionSwitched:         {level: Bad, action: "undo that", task: TaskSettle},
		fsm.ConditionUnsurveyed:       {action: "if this lasts, check the members", task: TaskShowCluster, onlyShows: true},
		fsm.ConditionUnconfirmedOwner: confirm,
		fsm.ConditionUnconfirmedUse:   confirm,
		fsm.ConditionRetained:         {action: "if its data are needed", task: TaskUndelete},
		fsm.ConditionMigrating:        job,
		fsm.ConditionUntransferred:    {level: Bad, action: "fix the driver's error, and the call is repeated; or give up", task: TaskAccept},
		fsm.ConditionMaintenance:      {action: "when the maintenance is over", task: taskResetStatus},
		fsm.ConditionUncreated:        {action: "create another volume, and delete this one", task: taskDelete, byOwner: true},
		fsm.ConditionIncomplete:       {action: "reimage or delete the volume, or have its status reset and restore a backup again", byOwner: true},
		fsm.ConditionBeingCopied:      job,
		fsm.ConditionStranded:         {level: Warn, action: "before the failback, give the volume a replicated type", task: TaskRetype, byOwner: true},
		fsm.ConditionSuspect:          {level: Warn, action: "see the details, and verify its replicas again", task: TaskVerify},
	}
	return cmp.Or(known[c], conditionAdvice{level: Warn})
}

// ConditionStep returns a condition of a volume with its remedy. Without a cluster, that is the remedy of an owner.
func ConditionStep(volume string, c client.Condition) Step {
	condition := fsm.Condition(c.Code)
	known := adviceOn(condition)
	step := Step{Code: Code(c.Code), Level: known.level, Summary: "the volume " + explain.ConditionPhrase(condition), Detail: c.Cause}
	if c.EndsAlone {
		step.Level = Busy
	}

	isAllowed := c.Cluster != "" || known.byOwner
	switch {
	case known.action == "": // the node knows more than this client
		step.Action = c.Remedy
	case c.EndsAlone && (!known.onlyShows || !isAllowed):
		step.Action = "wait"
	case !isAllowed:
		step.Action = "ask an operator"
	case known.task == TaskComplete:
		step.Action = known.action
		step.Task = completionTask(c.Cluster, c.SiteLabel(c.Site), c.Group)
	case known.task == "":
		step.Action = known.action
	default:
		step.Action = known.action
		step.Task = Task{Kind: known.task, Cluster: c.Cluster, Site: c.SiteLabel(c.Site), ID: volume}
	}
	return step
}

// ConditionSteps is [ConditionStep] for all conditions of a volume.
func ConditionSteps(volume string, all []client.Condition) (steps []Step) {
	for _, c := range all {
		step := ConditionStep(volume, c)
		if step.Task.Kind == TaskForget { // the last resort must not be the only button
			rescue := Step{Finding: step.Finding, Action: "fail over to that site when it works, or restore backups", Task: TaskBackupRescue.In(c.Cluster)}
			steps = append(steps, rescue)
			step = followUp("or, if the site will not return", step.Task)
		}
		steps = append(steps, step)
	}
	return steps
}

// Conditions names those of a volume for a row of a list. It is zero without any.
func Conditions(all []client.Condition) (s Sentence) {
	for i, c := range all {
		step := ConditionStep("", c)
		s.Text = join(", ", s.Text, conditionName(c.Code))
		if i == 0 || CompareUrgency(step.Level, s.Level) < 0 {
			s.Level = step.Level
		}
	}
	return s
}

func conditionName(code string) string { return strings.ReplaceAll(code, "_", " ") }

// ConditionCount returns the step for the volumes of a cluster that share a condition.
func ConditionCount(n client.ConditionCount) Step {
	return Step{
		Code: Code(n.Code), Level: adviceOn(fsm.Condition(n.Code)).level,
		Summary: fmt.Sprintf("%s of %s: %s", explain.Count(n.Volumes, "volume"), n.Cluster, conditionName(n.Code)),
		Detail:  explain.ConditionCause(fsm.Condition(n.Code)),
		Action:  "list them",
		Task:    showCause(n.Cluster, n.Code),
	}
}

// OtherConditions returns a step for each condition of a report that is not among its causes.
func OtherConditions(p client.Protection) (steps []Step) {
	for _, n := range p.Conditions {
		isCause := func(c client.SharedCause) bool { return c.Code == n.Code && c.Cluster == n.Cluster }
		if !slices.ContainsFunc(p.Causes, isCause) {
			steps = append(steps, ConditionCount(n))
		}
	}
	return steps
}

// HiddenConditions returns the steps for the conditions of a cluster's volumes that need an operator, for a list that
// shows only statuses and [Strays].
func HiddenConditions(cl client.Cluster) (steps []Step) {
	for _, n := range cmp.Or(cl.Coverage, &client.Coverage{}).Conditions {
		if step := ConditionCount(n); step.Level != Unknown && n.Code != string(fsm.ConditionSwitched) {
			steps = append(steps, step)
		}
	}
	return steps
}

// conditionsFacts is empty unless some volumes of a cluster have a condition that does not end alone.
func conditionsFacts(cl client.Cluster) []Fact {
	if cl.Coverage == nil || len(cl.Coverage.Conditions) == 0 {
		return nil
	}

	fact := Fact{Name: FactConditions}
	for _, n := range cl.Coverage.Conditions {
		step := ConditionCount(n)
		fact.Text = join(", ", fact.Text, fmt.Sprint(n.Volumes, " ", conditionName(n.Code)))
		if fact.Task.Kind == "" || (fact.concern == "" && step.Level != Unknown) {
			fact.Task = step.Task
		}

		// The steps of the cluster say how urgent it is.
		if fact.concern == "" && step.Level != Unknown {
			fact.Level = Warn
			fact.concern = "a volume " + explain.ConditionPhrase(fsm.Condition(n.Code))
		}
	}
	return []Fact{fact}
}

func isCondition(code string) bool { return explain.ConditionCause(fsm.Condition(code)) != "" }
