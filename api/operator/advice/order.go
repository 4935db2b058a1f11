package advice

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// rank orders all steps of a deployment: first service, then protection, then failback.
type rank int

const (
	rankQuorum      rank = iota // every command is refused
	rankSplitBrain              // two sites accept writes
	rankStuck                   // every failover is refused
	rankPolicy                  // an automatic failover is under way
	rankOutage                  // volumes do not work
	rankPending                 // some volumes do not work, and neither can their instances
	rankServers                 // instances do not work
	rankEnable                  // users get no new volumes
	rankRescue                  // volumes that stayed behind have backups
	rankNoRemedy                // volumes do not work, and no command changes that
	rankNodes                   // the next loss may stop everything
	rankUnreachable             // from here on, a site does not protect its cluster
	rankReprotect               // the site waits for an operator
	rankSyncing                 // the site is catching up
	rankFault                   // a failover would go badly
	rankFailback
	rankDrill
	rankUpkeep
	rankChoice // an operator may want it that way
)

// need is one problem. Its steps after the first are alternatives, or follow from it.
type need struct {
	rank  rank
	steps []Step

	cause cause // may be empty

	// isEffect lets a more urgent need with the same cause absorb this one: the problem is added to
	// that need's, and the steps are dropped.
	isEffect bool
}

// cause is a key that needs share if one remedy fixes them all. It is never shown.
type cause = string

func unreachableCause(site string) cause        { return "unreachable/" + site }
func writableCause(site string) cause           { return "writable/" + site }
func syncingCause(site string) cause            { return "syncing/" + site }
func reprotectCause(cluster, site string) cause { return "reprotect/" + cluster + "/" + site }
func failbackCause(cluster string) cause        { return "failback/" + cluster }
func siteFailbackCause(site string) cause       { return "site-failback/" + site }
func drillCause(id string) cause                { return "drill/" + id }

// together returns the steps as one need, if there are any.
func (r rank) together(steps ...Step) []need {
	if len(steps) == 0 {
		return nil
	}
	return []need{{rank: r, steps: steps}}
}

// each returns a need for each step. Those with the same remedy have the same cause.
func (r rank) each(steps ...Step) (needs []need) {
	for _, s := range steps {
		needs = append(needs, r.effectOf(s.String(), s))
	}
	return needs
}

// effectOf returns a need that a more urgent one with the same cause absorbs. Without a cause, it stands alone.
func (r rank) effectOf(c cause, steps ...Step) need {
	return need{rank: r, steps: steps, cause: c, isEffect: c != ""}
}

// Next returns what the nodes and the clusters need from an operator: the most urgent first, and one
// remedy for one cause. For more than one cluster, it must get all that the deployment has.
func (q Quorum) Next(clusters ...client.Cluster) []Step {
	needs := rankFault.each(Notifications(q.status.Notifications, time.Now())...)
	needs = append(needs, rankFault.each(Unconfirmed(q.status.UnconfirmedVolumes)...)...)
	needs = append(needs, rankFault.each(Untransferred(q.status.UntransferredVolumes)...)...)
	needs = append(needs, rankUpkeep.each(Jobs(q.status.StalledJobs)...)...)
	needs = append(needs, rankUpkeep.each(BackupStores(q.status.UnavailableStores)...)...)
	needs = append(needs, rankUpkeep.each(Retention(q.status.Retention)...)...)
	needs = append(needs, rankUpkeep.each(DefaultType(q.status.UnreplicatedDefaultType)...)...)
	needs = append(needs, guardNeeds(q.status.Guards)...)
	needs = append(needs, autoNeeds(q.status.Auto)...)
	for _, cl := range clusters {
		needs = append(needs, clusterNeeds(cl, q.peers)...)
	}
	deferToPolicies(needs, q.status.Auto)
	needs = combineBySite(needs, clusters)
	addKeystoneCaveats(needs, q.peers)
	needs = q.addNodeNeeds(needs)
	return mergeNeeds(needs)
}

// Steps is like [Quorum.Next] for one cluster, without [Quorum.Steps]. peers is nil if the nodes are unknown.
func Steps(cl client.Cluster, peers []client.Peer) []Step { return mergeNeeds(clusterNeeds(cl, peers)) }

// addNodeNeeds adds the needs of the nodes. Within a rank, the order of the result is the order of the advice.
func (q Quorum) addNodeNeeds(needs []need) []need {
	maintenance := slices.Concat(q.maintenanceNeeds(), rankFault.each(q.Slow()...), rankFault.each(q.thirdVoterSteps()...))
	voterSteps := q.voterSteps()
	if !q.Holds() {
		return slices.Concat(maintenance, rankQuorum.together(voterSteps...), pausedGuestsNeeds(q.status.Guards), needs)
	}

	// If the missing voters were lost with a site, their restart follows that site's most urgent step.
	slices.SortStableFunc(needs, byRank)
	i := slices.IndexFunc(needs, q.explainsMissingVoters)
	onlyNeedsRestart := len(voterSteps) == 1 && voterSteps[0].Level == Warn
	if i >= 0 && onlyNeedsRestart {
		restart := followUp("then "+voterSteps[0].Action+", as soon as you can", voterSteps[0].Task)
		needs[i].steps = append(needs[i].steps, restart)
		return slices.Concat(maintenance, needs)
	}

	// An agent does not start with an expired certificate, so the renewal must come first.
	if hasExpiredCertificate(q.peers) {
		return slices.Concat(maintenance, rankNodes.together(voterSteps...), needs)
	}
	return slices.Concat(rankNodes.together(voterSteps...), maintenance, needs)
}

// explainsMissingVoters reports whether a need is about an unreachable site that has all unreachable voters.
func (q Quorum) explainsMissingVoters(n need) bool {
	for _, p := range q.peers {
		if q.votes.Of(p.ID) == preflight.Silent && n.cause != unreachableCause(p.Site) {
			return false
		}
	}
	return true
}

func byRank(a, b need) int { return cmp.Compare(a.rank, b.rank) }

// maintenanceNeeds ranks the steps of [Upkeep], and those for dead compute hosts and the volume endpoints.
func (q Quorum) maintenanceNeeds() (needs []need) {
	mayHaveCostQuorum := !q.Holds() && hasExpiredCertificate(q.peers)
	for _, step := range Upkeep(q.peers) {
		urgency := rankUpkeep
		if mayHaveCostQuorum {
			urgency = rankQuorum
		} else if step.Level == Bad {
			urgency = rankNodes
		}
		needs = append(needs, urgency.together(step)...)
	}
	if q.Holds() {
		needs = append(needs, rankFault.each(computeHostSteps(q.peers)...)...)
		needs = append(needs, q.volumeEndpointNeeds()...)
	}
	return needs
}

// mergeNeeds returns the steps of the needs, the most urgent first. An effect contributes only its
// problem, to the first need with the same cause.
func mergeNeeds(needs []need) (steps []Step) {
	slices.SortStableFunc(needs, byRank)
	stepByCause := map[cause]int{}
	for _, n := range needs {
		index, isKnownCause := stepByCause[n.cause]
		if isKnownCause && n.isEffect {
			steps[index].others = append(steps[index].others, n.steps[0].Finding)
			continue
		}

		if !isKnownCause {
			stepByCause[n.cause] = len(steps)
		}
		steps = append(steps, n.steps...)
	}
	return steps
}
