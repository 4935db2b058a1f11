package main

// flaws are rules that a mutant can break. They show that the model detects each
// violation.
type flaws struct {
	noClaim, leaseFromAnswer, leaseUnapplied, noWait, noDrain, toldKept   bool
	failoverIgnored, attemptIgnored, toldFirst, noDriverDeadline          bool
	clockStops, noProof, noBarrier, planForwarded, assignBlind            bool
	claimOutlives, abortAfterClaim, noRecheck, orphanIgnored              bool
	grantShortens, refusalOpens, assignForgets, reclaimForgets            bool
	claimIgnored, stagedKept, chunksOfAnyClaim, resultsUncounted          bool
	reopensSameEpoch, failsBeforeReopening, leasePerNode, timingUnchecked bool
	switchesAll, emptiedDiskVotes, stuckCountsAsGone                      bool
	silentNotDrained, unbegunForgives, gathersAny                         bool
	recoveryUnfenced, aheadIgnored, grantsOfAnyTerm, recallsAnswers       bool
}

// mutant breaks one rule, in the smallest model that shows the effect.
type mutant struct {
	name   string
	rule   string // the broken rule
	caught property
	breaks func(*model)
}

// mutants returns all mutants. Each uses the standard model without the lease property, so
// that the model reports the harm and not its cause.
func mutants() []mutant {
	return append(protocolMutants(), detailMutants()...)
}

// long reports whether detection takes more than a few seconds.
func (r mutant) long() bool { return r.name == "claim-ignored" || r.name == "chunks-of-any-claim" }

// protocolMutants break the rules for claims, leases and drains.
func protocolMutants() []mutant {
	return []mutant{
		{"no-claim", "an executor claims its attempt through the log", replacedExecutor, func(m *model) { m.flaws.noClaim = true }},
		{"lease-from-answer", "a lease counts from before it was asked for", callInFlight, func(m *model) { m.flaws.leaseFromAnswer = true }},
		{"lease-unapplied", "a lease counts once what the leader had committed is applied", callStarted, func(m *model) { m.flaws.leaseUnapplied = true }},
		{"no-wait", "a new leader counts no member as gone before earlier grants have run out", callInFlight, func(m *model) { m.elections, m.flaws.noWait = 1, true }},
		{"recalls-answers", "a new leader waits from the last confirmation, even if the old one has not answered yet", callInFlight, func(m *model) {
			m.elections, m.recall, m.attempts, m.flaws.recallsAnswers = 1, true, 1, true
		}},
		{"grants-of-any-term", "a leader keeps its grants only if no other has led in between", callInFlight, func(m *model) { m.elections, m.attempts, m.flaws.grantsOfAnyTerm = 2, 1, true }},
		{"no-drain", "a member reports its drain when no call is in flight", callInFlight, func(m *model) { m.flaws.noDrain = true }},
		{"grace-short", "G covers L and K", callInFlight, func(m *model) { m.grace = 1 }},
		{"told-kept", "what a driver was told is forgotten when its process ends", wrongSite, func(m *model) { m.crashes, m.flaws.toldKept = 1, true }},
		{"silent-not-drained", "members that have not reported the switch before drain for the next failover", callInFlight, func(m *model) { m.failovers, m.attempts, m.flaws.silentNotDrained = 2, 1, true }},
		{"no-failover-id", "reports name their failover", callInFlight, func(m *model) { m.failovers, m.aborts, m.flaws.failoverIgnored = 2, true, true }},
		{"gathers-any", "a report that is not committed counts only if the log would accept it", callInFlight, func(m *model) {
			m.gathers, m.failovers, m.aborts, m.flaws.gathersAny = true, 2, true, true
		}},
		{"no-attempt", "reports and claims name their attempt", replacedExecutor, func(m *model) { m.refusals, m.flaws.attemptIgnored = true, true }},
		{"told-first", "while a failover drains or promotes, a driver is told nothing", callInFlight, func(m *model) { m.crashes, m.flaws.toldFirst = 1, true }},
		{"gate-remembered", "the gate has no memory", callInFlight, func(m *model) { m.gate = remembered }},
		{"gate-forgetful", "a gate that was closed is still closed after a restart", callStarted, func(m *model) { m.crashes, m.gate = 1, forgetful }},
		{"no-deadline-asleep", "a driver process keeps its deadline when the machine wakes", callInFlight, func(m *model) { m.pauses, m.pauseMachine, m.flaws.noDriverDeadline = 1, true, true }},
		{"no-deadline-stopped", "a driver process keeps its deadline while its agent is stopped", callInFlight, func(m *model) { m.pauses, m.pauseAgent, m.flaws.noDriverDeadline = 1, true, true }},
		{"clock-stops", "the clock of a lease runs while the machine sleeps", callInFlight, func(m *model) { m.pauses, m.pauseMachine, m.flaws.clockStops = 1, true, true }},
		{"no-proof", "a lease is granted only after a majority of voters has confirmed the term", callInFlight, func(m *model) { m.elections, m.pauses, m.pauseMachine, m.flaws.noProof = 1, 1, true, true }},
		{"no-barrier", "a new leader grants no lease before it has applied its barrier", callStarted, func(m *model) { m.elections, m.flaws.noBarrier = 1, true }},
		{"plan-forwarded", "a decision is valid only in the term in which it was made", replacedExecutor, func(m *model) { m.elections, m.flaws.planForwarded = 1, true }},
		{"assign-blind", "Assign names the claim that the leader saw", replacedExecutor, func(m *model) { m.flaws.assignBlind = true }},
		{"claim-outlives-lease", "claim and call belong to one unbroken lease", replacedExecutor, func(m *model) { m.flaws.claimOutlives = true }},
		{"abort-after-claim", "a failover that any attempt has claimed cannot be aborted", callStarted, func(m *model) { m.aborts, m.flaws.abortAfterClaim = true, true }},
		{"no-recheck", "the lease is checked again right before the call", replacedExecutor, func(m *model) { m.flaws.noRecheck, m.flaws.claimOutlives = true, true }},
		{"orphan-ignored", "an agent waits until the previous driver process has released its lock", callInFlight, func(m *model) { m.crashes, m.orphans, m.flaws.orphanIgnored = 1, true, true }},
		{"drift-uncovered", "G covers the error of clocks", callInFlight, func(m *model) { m.drift = 1 }},
		{"late-answer", "a deposed leader that runs late grants no lease", callInFlight, func(m *model) { m.elections, m.lag, m.flaws.noProof = 1, 1, true }},
		{"grant-shortens", "a grant never shortens an earlier wait", callInFlight, func(m *model) {
			m.elections, m.lag, m.extraWait, m.attempts = 1, 1, 1, 1
			m.flaws.noProof, m.flaws.grantShortens = true, true
		}},
	}
}

// detailed turns volume calls off and unknown outcomes on.
func (m *model) detailed() {
	m.volumes, m.outcomes, m.refusals = false, true, true
}

// detailMutants break the rules for outcomes, results and planned failovers, and for state
// that nodes and clusters share.
func detailMutants() []mutant {
	return []mutant{
		{"refusal-opens", "a refusal after an unknown outcome keeps the gates closed", openedAfterUnknown, func(m *model) { m.detailed(); m.flaws.refusalOpens = true }},
		{"assign-forgets", "replacing an attempt that had claimed leaves its outcome unknown", openedAfterUnknown, func(m *model) { m.detailed(); m.flaws.assignForgets = true }},
		{"reclaim-forgets", "a second claim leaves the outcome of the first unknown", openedAfterUnknown, func(m *model) { m.detailed(); m.attempts, m.flaws.reclaimForgets = 1, true }},
		{"unbegun-forgives", "an attempt that began nothing does not settle the outcome of earlier ones", openedAfterUnknown, func(m *model) { m.detailed(); m.unbegun, m.flaws.unbegunForgives = true, true }},
		{"claim-ignored", "reports name their claim", replacedExecutor, func(m *model) {
			m.detailed()
			m.crashes, m.attempts, m.overtaking, m.flaws.claimIgnored = 1, 1, true, true
		}},
		{"staged-kept", "a claim drops what an earlier one has staged", mixedResults, func(m *model) { m.detailed(); m.results, m.flaws.stagedKept = true, true }},
		{"chunks-of-any-claim", "staged results name their claim", mixedResults, func(m *model) {
			m.detailed()
			m.results, m.crashes, m.attempts, m.overtaking, m.flaws.chunksOfAnyClaim = true, 1, 1, true, true
		}},
		{"results-uncounted", "the switch names how many results it wants staged", mixedResults, func(m *model) { m.detailed(); m.results, m.flaws.resultsUncounted = true, true }},
		{"reopened-same-epoch", "a site that was demoted and opened again gets a new epoch", siteLeftClosed, func(m *model) { m.detailed(); m.planned, m.flaws.reopensSameEpoch = true, true }},
		{"failed-before-reopening", "a planned failover fails after the old site is open again", siteLeftClosed, func(m *model) { m.detailed(); m.planned, m.flaws.failsBeforeReopening = true, true }},
		{"reopening-unclaimed", "opening the old site again is a call under the claim", replacedExecutor, func(m *model) { m.detailed(); m.planned, m.flaws.claimOutlives, m.flaws.noRecheck = true, true, true }},
		{"lease-per-node", "each service has its own lease", independence, func(m *model) { m.volumes, m.clusters, m.deadlines, m.flaws.leasePerNode = false, 2, true, true }},
		{"switches-all", "a switch changes one cluster only", independence, func(m *model) { m.detailed(); m.clusters, m.flaws.switchesAll = 2, true }},
		{"timing-unchecked", "the leader waits for the L and K of every member", callInFlight, func(m *model) { m.mixed, m.leaseOf[1], m.flaws.timingUnchecked = true, 2, true }},
		{"emptied-disk-votes", "a voter whose disk was emptied does not vote", callStarted, func(m *model) { m.crashes, m.flaws.emptiedDiskVotes = 1, true }},
		{"stuck-counts-as-gone", "a member whose driver cannot be killed does not count as gone", callInFlight, func(m *model) { m.hangs, m.stuck, m.grace, m.flaws.stuckCountsAsGone = 1, true, 3, true }},
		{"recovery-unfenced", "fencing tokens contain the number of the last recovery", usedBehind, func(m *model) { m.recoveries, m.attempts, m.flaws.recoveryUnfenced = 1, 1, true }},
		{"ahead-ignored", "a recovered deployment waits while its storage is ahead of the log", callStarted, func(m *model) { m.recoveries, m.attempts, m.flaws.aheadIgnored = 1, 1, true }},
	}
}
