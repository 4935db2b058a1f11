package preflight

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// checkConditions fails for the first readiness condition that blocks the policy, and that the named
// check reports. The conditions are the rows of readinessConditions that have an Auto effect.
func (c *policyCluster) checkConditions(check string) CheckResult {
	fenceBegun := c.stage == fsm.AutoFencing || c.stage == fsm.AutoFenced
	for _, p := range c.problems {
		blocks := p.Auto == BlocksPromotion || (p.Auto == BlocksFence && !fenceBegun)
		reportedBy := cmp.Or(p.policyCheck, policyCheckRequest)
		if fenceBegun && reportedBy == policyCheckArmed {
			reportedBy = policyCheckRequest // "armed" no longer runs
		}
		if !blocks || reportedBy != check {
			continue
		}

		result := CheckResult{Fault: cmp.Or(p.policyFault, Blocked), Err: p.Err}
		if result.Fault == RunOpen {
			run, _ := c.state.OpenRun(c.cluster.Name)
			result.Who = run.ID
		}
		return result
	}
	return CheckResult{}
}

// checkArmed passes if the policy may act, and no operator is working on the cluster.
func (c *policyCluster) checkArmed() CheckResult {
	switch {
	case fsm.TimeOf(c.Now) < c.policy.PausedUntil: //mutant:paused-policy-acts
		return CheckResult{Fault: Paused}
	case c.policy.Disarmed && c.stage == fsm.AutoIdle: // a policy disarms itself when it opens its run
		return CheckResult{Fault: Disarmed}
	}
	return c.checkConditions(policyCheckArmed) //mutant:policy-overrules-an-operator
}

// checkFailoverPossible keeps a policy from fencing a site for a failover that would then be refused.
func (c *policyCluster) checkFailoverPossible() CheckResult {
	if result := c.checkConditions(policyCheckRequest); result.failed() {
		return result
	}
	return c.checkActiveSite()
}

// checkActiveSite passes if all clusters share one active site, which is not the target.
func (c *policyCluster) checkActiveSite() CheckResult {
	first, _ := c.state.Cluster(c.policy.Terms.Clusters[0])
	switch {
	case c.cluster.ActiveBackendID == c.policy.Terms.Target: //mutant:policy-fences-its-target
		return CheckResult{Fault: AtTarget}
	case c.cluster.ActiveBackendID != first.ActiveBackendID && c.stage == fsm.AutoIdle:
		return CheckResult{Fault: Scattered, Who: first.Name}
	}
	return CheckResult{}
}

// checkQuorum passes if a majority of the voters has just sent its probe reports. A leader that is cut
// off would otherwise miss the reports of members that still reach the site.
func (c *policyCluster) checkQuorum() CheckResult {
	if !CountVotes(c.Nodes).Quorum() { //mutant:minority-decides
		return CheckResult{Fault: NoQuorum}
	}
	return CheckResult{}
}

// checkSiteUnreachable passes if the active site has responded to no member for the detection timeout,
// one member has probed it for that whole time, and no node at the site leaves a doubt.
func (c *policyCluster) checkSiteUnreachable() CheckResult {
	result := CheckResult{Span: c.reports.unreachableFor(), Limit: c.policy.Terms.After}
	age, host := c.reports.lastResponse()
	switch {
	case age < result.Limit: //mutant:answer-to-another-member-ignored
		result.Fault = SiteResponds
		result.Who = host
	case result.Span < result.Limit: //mutant:silence-without-a-question
		result.Fault = ProbedTooBriefly
	default:
		nodes := c.checkNodesConfirmLoss()
		result.Fault = nodes.Fault
		result.Who = nodes.Who
	}
	return result
}

// checkTargetReachable passes if a live member that survives the fence reaches the target's storage,
// and that storage is not full.
func (c *policyCluster) checkTargetReachable() CheckResult {
	if result := c.checkConditions(policyCheckTarget); result.failed() {
		return result
	}
	if slices.ContainsFunc(c.reports.fresh(), func(report ProbeReport) bool { return report.TargetFull }) {
		return CheckResult{Fault: TargetFull}
	}
	for _, report := range c.reports.fresh() {
		if report.TargetReachable && c.Live[report.Host] && c.survivesFence(report.Host) { //mutant:target-not-reached
			return CheckResult{Who: report.Host}
		}
	}
	return CheckResult{Fault: TargetUnreached}
}

// survivesFence reports whether a member runs at the target. If no member does, every member counts.
func (c *policyCluster) survivesFence(host string) bool {
	return c.state.SpeaksFor(host, c.policy.Terms.Target)
}

// betterLeader returns a voter that relays the reports of a member at the target, if a failover may be
// needed and this leader cannot give that member a lease.
func (c *policyCluster) betterLeader() string {
	responseAge, _ := c.reports.lastResponse()
	siteWorks := responseAge < c.policy.Terms.After && c.stage == fsm.AutoIdle
	if target := c.checkTargetReachable(); siteWorks || !target.failed() || target.Fault == TargetFull {
		return ""
	}
	votes := CountVotes(c.Nodes)
	for _, report := range c.reports.fresh() {
		if report.TargetReachable && c.survivesFence(report.Host) && votes.Of(report.Via) == CanVote {
			return report.Via
		}
	}
	return ""
}

func (c *policyCluster) checkHeartbeatSupport() CheckResult {
	if abilities, _ := c.state.Abilities(c.cluster.Name); !abilities.Testify {
		return CheckResult{Fault: NoHeartbeatSupport}
	}
	return CheckResult{}
}

// checkHeartbeatsWorked passes if replication heartbeats arrived often enough while the site worked.
// Otherwise their absence proves nothing.
func (c *policyCluster) checkHeartbeatsWorked() CheckResult {
	if result := c.checkHeartbeatSupport(); result.failed() {
		return result
	}
	heartbeatAge, interval := c.reports.lastHeartbeat()
	responseAge, _ := c.reports.lastResponse()
	timeout := c.policy.Terms.After
	stoppedLongBeforeSite := heartbeatAge-responseAge > max(timeout, c.cluster.Promise.MaxLoss)
	switch {
	case timeout < 2*interval:
		return CheckResult{Fault: TimeoutTooShort, Span: interval, Limit: 2 * interval}
	case interval == 0, stoppedLongBeforeSite: //mutant:dead-pulse-counts
		return CheckResult{Fault: NoHeartbeat}
	}
	return CheckResult{}
}

// checkHeartbeatsStopped passes if the target has received no replication heartbeat for the detection
// timeout. A site that still replicates is alive, even if no member reaches it.
func (c *policyCluster) checkHeartbeatsStopped() CheckResult {
	age, _ := c.reports.lastHeartbeat()
	result := CheckResult{Span: age, Limit: c.policy.Terms.After}
	if result.Span < result.Limit { //mutant:replication-ignored
		result.Fault = HeartbeatRecent
	}
	return result
}

func (c *policyCluster) checkNovaConfigured() CheckResult {
	if c.policy.Terms.Servers && !c.state.HasNova(c.cluster.Name) {
		return CheckResult{Fault: NoNova}
	}
	return CheckResult{}
}

// checkComputeHosts passes if instances can be recovered at the target, or the policy recovers none.
func (c *policyCluster) checkComputeHosts() CheckResult {
	hasHost := slices.ContainsFunc(c.reports.fresh(), func(report ProbeReport) bool {
		return report.HasComputeHost && c.survivesFence(report.Host)
	})
	if c.policy.Terms.Servers && !hasHost { //mutant:servers-without-a-host
		if c.isNovaLostWithSite() {
			return CheckResult{Unchecked: true}
		}
		return CheckResult{Fault: cmp.Or(c.checkNovaConfigured().Fault, NoHosts)}
	}
	return CheckResult{}
}

// isNovaLostWithSite reports whether the active site is unreachable, and so is Nova from a surviving member.
// The control plane may then start at the target only after the failover, so the policy must not wait for it.
func (c *policyCluster) isNovaLostWithSite() bool {
	survivors := slices.DeleteFunc(slices.Clone(c.reports.fresh()), func(report ProbeReport) bool { return !c.survivesFence(report.Host) })
	isSilent := slices.ContainsFunc(survivors, func(report ProbeReport) bool { return report.NovaSilent })
	return isSilent && c.reports.unreachableFor() > 0
}

// checkFenceHooks passes if guards cover all clusters, or else if the cluster has fence hooks, and a
// surviving member can run each.
func (c *policyCluster) checkFenceHooks() CheckResult {
	guards := c.state.GuardCoverage(c.policy.Terms.Clusters, c.cluster.ActiveBackendID)
	if guards.Complete() {
		return CheckResult{Who: fsm.GuardFence}
	}
	hooks := c.state.Fences(c.cluster.Name)
	if err := guards.Err(); err != nil && len(hooks) == 0 {
		return CheckResult{Fault: Unguarded, Err: err}
	}
	if len(hooks) == 0 { //mutant:armed-without-a-fence
		return CheckResult{Fault: NoFence}
	}

	// The run of the first cluster fences for all, so only its members count.
	members := slices.Collect(c.state.Members(c.policy.Terms.Clusters[0]))
	for _, hook := range hooks {
		canRun := func(svc fsm.Service) bool {
			return c.Live[svc.Host] && c.survivesFence(svc.Host) && svc.Offer.Runs(&hook)
		}
		if !slices.ContainsFunc(members, canRun) {
			return CheckResult{Fault: FenceMissing, Who: hook.Name}
		}
	}
	return CheckResult{}
}

// checkThirdSite passes if the voters run at three sites, and would keep a quorum without the active one.
func (c *policyCluster) checkThirdSite() CheckResult {
	responseAge, _ := c.reports.lastResponse()
	siteLost := c.reports.unreachableFor() > 0 && responseAge > HeardWithin

	// A voter at a lost site may have been replaced already, so then every node counts.
	voters := slices.DeleteFunc(slices.Clone(c.Nodes), func(n Node) bool { return !n.Voter && !siteLost })
	quorum := quorumAfterLoss(c.Nodes, c.cluster.ActiveBackendID, c.policy.Terms.Target)
	switch {
	case len(SitesOf(voters)) < 3: //mutant:armed-at-two-sites
		return CheckResult{Fault: NoThirdSite}
	case quorum.Fragile != "" && !siteLost: // after the loss, checkQuorum has the real outcome
		return CheckResult{Fault: NoMajority, Who: quorum.Fragile}
	}
	return CheckResult{}
}
