package preflight

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// To fence a site is to run the operator's fence hooks, which stop the instances there. To release a
// cluster is to let its forced failover begin after the fence.
//
// An auto-failover policy fences the active site when its mode is "on", and every check of
// policyChecks passes for every one of its clusters. What is unknown fails its check. The leader
// evaluates each policy every second, and the stage of the policy's run selects the checks:
//
//	stage          checks                             if they pass          if one fails
//	idle           all                                open a run to fence   do nothing
//	opened         all                                the fence may begin   cancel the run, and rearm
//	fencing        untilPromoted, and before a        a retry may begin     a retry waits
//	               retry also untilFenced
//	fenced         untilPromoted, for each cluster    fail that one over    that cluster waits
//
// No check interrupts a running hook. Once one hook has succeeded or was skipped, instances may be off,
// so the first attempt at each remaining hook waits for no check: see [fsm.Run.FencePending].
//
// This file only evaluates. [fsm.JudgeAuto] commits the result, and takes the action.

// The checks that other code refers to by name.
const (
	policyCheckArmed   = "armed"
	policyCheckRequest = "request"
	policyCheckTarget  = "target"
	policyCheckFence   = "fence"
	policyCheckDrill   = "drill"
)

// policyChecks returns the checks of a policy. Their names and their order are part of the API.
func policyChecks() []policyCheck {
	return []policyCheck{
		{policyCheckArmed, (*policyCluster).checkArmed, beforeFence},
		{policyCheckRequest, (*policyCluster).checkFailoverPossible, untilPromoted},
		{"heard", (*policyCluster).checkQuorum, untilFenced},
		{"silent", (*policyCluster).checkSiteUnreachable, untilFenced},
		{policyCheckTarget, (*policyCluster).checkTargetReachable, untilPromoted},
		{"driver", (*policyCluster).checkHeartbeatsWorked, beforeFence},
		{"received", (*policyCluster).checkHeartbeatsStopped, untilFenced},
		{"loss", (*policyCluster).checkWithinRPO, untilFenced},
		{"servers", (*policyCluster).checkComputeHosts, beforeFence},
		{policyCheckFence, (*policyCluster).checkFenceHooks, prerequisite},
		{"sites", (*policyCluster).checkThirdSite, prerequisite},
		{policyCheckDrill, (*policyCluster).checkDrillPassed, prerequisite},
		{"exclusive", (*policyCluster).checkNoOpposingFence, untilFenced},
		{"scope", (*policyCluster).checkFenceScope, untilFenced},
	}
}

type policyCheck struct {
	name  string
	run   func(*policyCluster) CheckResult
	scope checkScope
}

// checkScope says for how long a check must pass.
type checkScope uint8

const (
	beforeFence   checkScope = iota // until the first attempt to fence begins
	untilFenced                     // also before each retry of a hook
	untilPromoted                   // also after the fence, when the instances are already off
	prerequisite                    // like beforeFence, and also to arm the policy; the mode "advise" ignores it
)

// PolicyInputs is what the leader knows besides the replicated state.
type PolicyInputs struct {
	Now     time.Time
	Nodes   []Node          // Alive means that the node has responded within [HeardWithin]
	Live    map[string]bool // as in [Evidence]
	Reports []ProbeReport   // the newest of each member and of each node, sorted by host

	// JustReturned lists the nodes that have not collected reports for long enough to speak of the others.
	JustReturned []string
}

// CheckResult is the result of one check of a policy. It is about the first cluster that fails the
// check, or else about the first unchecked one, or else about the first one with the most tolerated replicas.
type CheckResult struct {
	Check, Cluster string
	Fault          Fault // empty if the check passes, or is waived
	Unchecked      bool  // the check cannot be made, and an operator has waived it, or Nova is lost with the site

	Who         string        // the member, run, hook, site or cluster that the result names
	Span, Limit time.Duration // what was measured, and what it was compared with
	Err         error         // the reason, if a readiness condition fails the check

	Replicas, Tolerated int // how many replicas are late or faulty, and how many may be
}

func (r CheckResult) failed() bool { return r.Fault != "" }

// Evaluation is what follows from the checks of a policy.
type Evaluation struct {
	State    fsm.AutoState // with [fsm.AutoActing], the policy fences
	Results  []CheckResult
	Contacts []fsm.Contact // each cluster's last contact with its active site
	Release  string        // after the fence: the next cluster that may fail over

	// BetterLeader is a voter that reaches the member at the target, while this leader does not.
	BetterLeader string
}

// EvaluatePolicy runs the checks of a policy. Like [Try], it needs a private copy of the state.
func EvaluatePolicy(private *fsm.State, p *fsm.AutoPolicy, in *PolicyInputs) Evaluation {
	var e Evaluation
	clusters := clustersOf(private, p, in)
	for _, c := range clusters {
		c.problems = c.findProblems()
		e.Contacts = append(e.Contacts, c.lastContact())
		e.BetterLeader = cmp.Or(e.BetterLeader, c.betterLeader())
	}

	stage := private.AutoStage(p.Name)
	if stage == fsm.AutoIdle || stage == fsm.AutoOpened {
		e.State, e.Results = clusters.evaluateBeforeFence(p)
		return e
	}

	run, _ := private.Run(p.Run)
	e.State, e.Results = clusters.evaluateSinceFence(&run, stage)
	if stage == fsm.AutoFenced {
		e.Release = clusters.nextToRelease(run.From)
	}
	return e
}

// evaluateBeforeFence decides whether the policy fences.
func (all policyClusters) evaluateBeforeFence(p *fsm.AutoPolicy) (fsm.AutoState, []CheckResult) {
	var results []CheckResult
	failoverDue := true
	for _, check := range policyChecks() {
		result := all.runCheck(check)
		results = append(results, result)
		optional := check.scope == prerequisite && p.Terms.Mode == fsm.AutoAdvise
		if result.failed() && !optional {
			failoverDue = false
		}
		if result.Fault == AtTarget {
			break // the other checks would be about the wrong site
		}
	}

	switch {
	case failoverDue && p.Terms.Mode == fsm.AutoOn: //mutant:advice-acts
		return fsm.AutoActing, results
	case failoverDue:
		return fsm.AutoDue, results
	}
	return all.inactiveState(p, results), results
}

// inactiveState returns the state of a policy for which no failover is due.
func (all policyClusters) inactiveState(p *fsm.AutoPolicy, results []CheckResult) fsm.AutoState {
	var unreachableFor time.Duration
	for _, c := range all {
		unreachableFor = max(unreachableFor, c.reports.unreachableFor())
	}

	// The checks that detect a lost site fail while all is well. Any other failure needs attention.
	couldNotAct := slices.ContainsFunc(results, func(r CheckResult) bool {
		return r.failed() && !fsm.AutoCheck{Name: r.Check}.Triggers()
	})
	armed := results[0]
	switch {
	case armed.Fault == Paused:
		return fsm.AutoPaused
	case unreachableFor >= p.Terms.After:
		return fsm.AutoRefused
	case armed.Fault == Disarmed:
		return fsm.AutoDisarmed
	case couldNotAct:
		return fsm.AutoUnready
	case unreachableFor > 0:
		return fsm.AutoWaiting
	}
	return fsm.AutoReady
}

// evaluateSinceFence decides whether a policy continues once its fence has begun. The first result is
// about the fence itself, as [fsm.AutoVerdict.StoppedAtFence] expects.
func (all policyClusters) evaluateSinceFence(run *fsm.Run, stage fsm.AutoStage) (fsm.AutoState, []CheckResult) {
	fence := CheckResult{Check: policyCheckFence}
	if run.State == fsm.RunStopped && stage == fsm.AutoFencing {
		fence.Fault = FenceFailed
		fence.Who = run.ID
	}
	mayRetryFence := run.FencePending() || fence.failed()

	// A promotion concerns the clusters that still wait. A fence also concerns any that has failed back.
	atSite := slices.DeleteFunc(slices.Clone(all), func(c *policyCluster) bool {
		return c.cluster.ActiveBackendID != run.From
	})
	waiting := slices.DeleteFunc(slices.Clone(atSite), func(c *policyCluster) bool { return !c.isPending() })

	results := []CheckResult{fence}
	for _, check := range policyChecks() {
		applies := check.scope == untilPromoted || (check.scope == untilFenced && mayRetryFence)
		if !applies || len(waiting) == 0 {
			continue
		}

		concerned := waiting
		if check.scope == untilFenced {
			concerned = atSite
		}
		result := concerned.runCheck(check)
		results = append(results, result)
		if result.Fault == SiteResponds {
			results[0] = CheckResult{Check: policyCheckFence, Cluster: result.Cluster, Fault: SiteBack, Who: run.ID}
		}
	}

	if slices.ContainsFunc(results, CheckResult.failed) {
		return fsm.AutoRefused, results
	}
	return fsm.AutoActing, results
}

// nextToRelease returns the first pending cluster that can leave the fenced site, or that an operator
// has already moved. No cluster waits for another, because its instances are off.
func (all policyClusters) nextToRelease(fencedSite string) string {
	for _, c := range all {
		if !c.isPending() {
			continue
		}
		if c.cluster.ActiveBackendID != fencedSite || c.canPromote() { //mutant:released-without-a-target
			return c.cluster.Name
		}
	}
	return ""
}

// ArmingFailures returns why a policy must not be armed, for each of its clusters. It checks only the
// setup, so it needs no probe reports.
func ArmingFailures(state *fsm.State, p *fsm.AutoPolicy, in *PolicyInputs) []CheckResult {
	clusters := clustersOf(state, p, in)
	for _, c := range clusters {
		c.arming = true
	}
	sites := clusters.runCheck(policyCheck{name: policyCheckRequest, run: (*policyCluster).checkActiveSite})
	if sites.failed() {
		return []CheckResult{sites} // the other checks would be about the wrong site
	}

	checks := slices.DeleteFunc(policyChecks(), func(c policyCheck) bool { return c.scope != prerequisite })
	checks = append(checks,
		policyCheck{name: "servers", run: (*policyCluster).checkNovaConfigured},
		policyCheck{name: "driver", run: (*policyCluster).checkHeartbeatSupport},
		policyCheck{name: "loss", run: (*policyCluster).checkRPOAchievable},
	)
	var failures []CheckResult
	for _, check := range checks {
		for _, c := range clusters {
			if result := c.runCheck(check); result.failed() {
				failures = append(failures, result)
			}
		}
	}
	return failures
}

// policyCluster is one cluster of a policy, with everything that a check may look at.
type policyCluster struct {
	*PolicyInputs

	state    *fsm.State
	policy   *fsm.AutoPolicy
	stage    fsm.AutoStage
	site     string // the physical site to fence; empty if it is ambiguous
	cluster  fsm.Cluster
	reports  probeReports // only those about this cluster
	problems Problems     // of a forced failover to the policy's target
	arming   bool         // there are no reports or problems, and the active site counts as working
}

type policyClusters []*policyCluster

func clustersOf(state *fsm.State, p *fsm.AutoPolicy, in *PolicyInputs) policyClusters {
	var all policyClusters
	site := state.SiteToFence(&p.Terms)
	if site == "" && state.AutoStage(p.Name) != fsm.AutoIdle { // some clusters may have left the site already
		run, _ := state.Run(p.Run)
		site = state.PhysicalSite(run.Cluster, run.From)
	}
	for _, name := range p.Terms.Clusters {
		cl, _ := state.Cluster(name)
		all = append(all, &policyCluster{
			PolicyInputs: in,
			state:        state,
			policy:       p,
			stage:        state.AutoStage(p.Name),
			site:         site,
			cluster:      cl,
			reports:      in.reportsAbout(&cl, p.Terms.Target),
		})
	}
	return all
}

// runCheck passes only if all clusters do, because the fence would also stop the instances of a
// cluster that still works.
func (all policyClusters) runCheck(check policyCheck) CheckResult {
	shown := all[0].runCheck(check)
	if shown.failed() {
		return shown
	}
	for _, c := range all[1:] { //mutant:one-cluster-speaks-for-all
		result := c.runCheck(check)
		if result.failed() {
			return result
		}
		if !shown.Unchecked && (result.Unchecked || result.Replicas > shown.Replicas) {
			shown = result
		}
	}
	return shown
}

func (c *policyCluster) runCheck(check policyCheck) CheckResult {
	result := check.run(c)
	result.Check = check.name
	result.Cluster = c.cluster.Name
	return result
}

func (c *policyCluster) isPending() bool { return slices.Contains(c.policy.Pending, c.cluster.Name) }

func (c *policyCluster) canPromote() bool {
	return !slices.ContainsFunc(policyChecks(), func(check policyCheck) bool {
		return check.scope == untilPromoted && check.run(c).failed()
	})
}

func (c *policyCluster) findProblems() Problems {
	s := subject{
		state:   c.state,
		Request: Try(c.state, c.policy.Request(c.cluster.Name)),
		Now:     c.Now, Nodes: c.Nodes, Live: c.Live,
	}
	if c.stage != fsm.AutoIdle {
		s.ownRun = c.policy.Run
	}
	return s.problems()
}
