package preflight

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Plan is the dry run of a failover.
type Plan struct {
	Request

	Checks   []Check
	Possible bool   // no check has failed
	Version  string // changes with the request, the cluster's site, any result, and what stays behind
}

// Check is one line of a plan.
type Check struct {
	Name    string
	Result  Result
	Finding Finding
}

// Result is the outcome of a check.
type Result string

// Values of Result.
const (
	Passed  Result = "ok"
	Warning Result = "warning" // the failover would start, but the operator should know this
	Failed  Result = "failed"  // the failover would be refused
)

// Finding holds the facts that a check has found. Each check has a type of its own. A finding can
// make its check warn, but only a [ReadinessCondition] can make it fail.
type Finding interface {
	warns() bool

	// fingerprint identifies the loss to which an operator consents. It is part of [Plan.Version], so
	// it must not change by the second.
	fingerprint() string
}

// planCheckReadiness reports the readiness conditions that no other check describes.
const planCheckReadiness = "readiness"

// planCheck declares a check of a plan.
type planCheck struct {
	name        string
	find        func(subject) Finding // returns nil if the check has nothing to say
	needsTarget bool                  // the check says nothing about a site that the cluster does not have
}

// planChecks returns the checks that apply to a request, in the order in which people see them.
func (s subject) planChecks() []planCheck {
	all := []planCheck{
		{name: "request", find: subject.checkRequest},
		{name: "quorum", find: subject.checkQuorum},
		{name: "reach", find: subject.checkReach, needsTarget: true},
		{name: "replication", find: subject.checkReplication, needsTarget: true},
		{name: "points", find: subject.checkPoints, needsTarget: true},
		{name: "copies", find: subject.checkCopies, needsTarget: true},
		{name: "blocked", find: subject.checkBlocked, needsTarget: true},
		{name: "members", find: subject.checkMembers},
		{name: planCheckReadiness, find: subject.checkReadiness, needsTarget: true},
		{name: "volumes", find: subject.checkVolumes, needsTarget: true},
		{name: "attachments", find: subject.checkAttachments, needsTarget: true},
		{name: "backups", find: subject.checkBackups, needsTarget: true},
		{name: "migrations", find: subject.checkMigrations},
		{name: "keys", find: subject.checkKeys, needsTarget: true},
		{name: "steps", find: subject.checkSteps},
		{name: "promise", find: subject.checkCompliance, needsTarget: true},
		{name: "replicas", find: subject.checkReplicas, needsTarget: true},
		{name: "setup", find: subject.checkSetup, needsTarget: true},
		{name: "consistency", find: subject.checkConsistency, needsTarget: true},
		{name: "zone", find: subject.checkZone, needsTarget: true},
	}

	if s.Idle {
		return all[:1]
	}
	if s.Completes { // the other checks are about a site that the cluster would leave
		return slices.DeleteFunc(all, func(c planCheck) bool {
			return !slices.Contains([]string{"request", "quorum", "reach", "blocked", "members", planCheckReadiness, "volumes"}, c.name)
		})
	}
	return slices.DeleteFunc(all, func(c planCheck) bool { return c.needsTarget && !s.knownTarget })
}

// NewPlan runs all checks of a request. It looks at every volume of the cluster.
func NewPlan(state *fsm.State, r Request, e Evidence) Plan {
	s := subject{state: state, Request: r, Evidence: r.relevant(e)}
	problems := s.problems()
	requestProblems := s.asRequestSeesIt().problems()

	plan := Plan{Request: r, Possible: true}

	// The version is a hash of the request and of the result of each check.
	facts := fmt.Appendln(nil, r.Cluster, r.Group, r.From, r.To, r.Mode, s.cluster().Epoch)
	facts = append(facts, r.Moment.Choice...)
	for _, declared := range s.planChecks() {
		c := Check{Name: declared.name, Result: Passed, Finding: declared.find(s)}
		switch {
		case c.Finding == nil:
			continue
		case len(requestProblems.ofPlanCheck(c.Name, r.Mode, Refuses)) > 0:
			c.Result = Failed
			plan.Possible = false
		case c.Finding.warns(), len(problems.ofPlanCheck(c.Name, r.Mode, Warns)) > 0:
			c.Result = Warning
		}
		plan.Checks = append(plan.Checks, c)
		facts = fmt.Appendln(facts, c.Name, c.Result, c.Finding.fingerprint()) //mutant:plan-outlives-its-results
	}

	version := sha256.Sum256(facts)
	plan.Version = hex.EncodeToString(version[:6])
	return plan
}

// Vetoes returns the reason of each check that [NewPlan] would fail, the state machine's refusal first.
// Of the evidence it needs only Unreached and Measured, and those only if [Request.NeedsAnswers].
func Vetoes(state *fsm.State, r Request, e Evidence) []error {
	s := subject{state: state, Request: r, Evidence: e}
	problems := s.asRequestSeesIt().problems()
	var reasons []error
	for _, check := range s.planChecks() {
		if refusing := problems.ofPlanCheck(check.name, r.Mode, Refuses); len(refusing) > 0 {
			reasons = append(reasons, refusing[0].Err)
		}
	}
	return reasons
}

// asRequestSeesIt hides the evidence that a request does not gather. A plan has more evidence, and
// could otherwise fail although the request would be accepted.
func (s subject) asRequestSeesIt() subject {
	gathered := Evidence{Now: s.Now}
	if s.NeedsAnswers() {
		gathered.Unreached = s.Unreached
		gathered.Measured = s.Measured
	}
	s.Evidence = gathered
	return s
}

// ofPlanCheck returns the problems that a check reports, and that have at least some effect in a mode.
func (all Problems) ofPlanCheck(name string, mode fsm.Mode, least Effect) Problems {
	var found Problems
	for _, p := range all {
		if cmp.Or(p.planCheck, planCheckReadiness) == name && p.EffectOn(mode) >= least {
			found = append(found, p)
		}
	}
	return found
}

func (s subject) checkReadiness() Finding {
	return onlyIfWarning(s.problems().ofPlanCheck(planCheckReadiness, s.Mode, Warns))
}

// onlyIfWarning keeps a check out of the plan while all is well.
func onlyIfWarning(found Finding) Finding {
	if !found.warns() {
		return nil
	}
	return found
}
