package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Unrecorded is the warning for a cluster of which [client.Cluster.Unrecorded] is true.
const Unrecorded = "the log knows none of the volumes on the storage, and an adoption brings none back: " +
	"if you have a backup of the deployment, restore it first"

// BeforeAdoption warns of volumes that the storage has and the log lacks. It is empty without any.
func BeforeAdoption(cl client.Cluster) string {
	switch {
	case cl.Unrecorded():
		return Unrecorded
	case slices.ContainsFunc(cl.Sites, func(s client.StorageSite) bool { return s.Volumes > cl.Volumes }):
		return "the storage has volumes that the Raft log does not know, and an adoption brings none back: " +
			"if any node has a newer backup, restore that first; " +
			"otherwise adopt, and take them in with 'cinder manage': see docs/runbooks.md#when-storage-and-log-do-not-match"
	}
	return ""
}

// clusterNeeds returns the needs of one cluster. peers is nil if the nodes are unknown.
func clusterNeeds(cl client.Cluster, peers []client.Peer) []need {
	// Without a quorum every command is refused, so only the split brain alarm is of use.
	votes := votesOf(peers)
	if len(votes) > 0 && !votes.Quorum() {
		return filter(recoveryNeeds(cl), func(n need) bool { return n.rank == rankSplitBrain })
	}

	// During a migration from or to Cinder, most commands are refused too.
	needs := rankStuck.each(stuckMemberSteps(cl)...)
	downMembers := rankNodes.each(downMemberSteps(cl, peers)...)
	if cl.Move != "" {
		return slices.Concat(needs, rankOutage.each(cinderMigrationStep(cl)), downMembers)
	}

	// Enabling or thawing a cluster helps only once its volumes work.
	needs = append(needs, outageNeeds(cl)...)
	if len(needs) == 0 && cl.Failover == "" {
		needs = restrictionNeeds(cl)
	}
	return slices.Concat(
		needs,
		followingNeeds(cl),
		rankFault.each(staleAttachmentSteps(cl)...),
		downMembers,
		rankFault.each(ReplicationFaults(cl)...),
		rankFault.each(readinessSteps(cl)...),
		rankFault.each(changedSnapshotSteps(cl)...),
		recoveryNeeds(cl),
		rankFault.each(groupReplicationSteps(cl)...),
		pointNeeds(cl),
		rankFault.each(missingHookSteps(cl)...),
	)
}

// outageNeeds covers volumes that do not work: those of the whole cluster, single ones, and those of groups.
func outageNeeds(cl client.Cluster) []need {
	needs := rankOutage.together(outageSteps(cl)...)
	isDueToSiteLoss := IsActiveSiteLost(cl) && !cl.Held && cl.Shown == ""
	if len(needs) > 0 && isDueToSiteLoss {
		outage := &needs[0]
		outage.cause = unreachableCause(cl.ActiveBackendID)
		if outage.steps[0].Task.Kind == "" { // the clusters that can fail over come first
			outage.rank = rankNoRemedy
			outage.isEffect = true
		}
	}

	needs = append(needs, rankOutage.each(Strays(cl)...)...)
	for _, step := range strandedGroupSteps(cl) {
		needs = append(needs, rankOutage.effectOf(unreachableCause(cl.SiteID(step.Task.Site)), step))
	}
	return needs
}

func missingHookSteps(cl client.Cluster) (steps []Step) {
	for _, problem := range cl.MissingSteps {
		steps = append(steps, Step{
			Code: "hook_missing", Level: Warn,
			Summary:  problem,
			headline: "a hook cannot start",
			Action:   "for the cause, type there",
			Task:     Task{Kind: taskValidate},
		})
	}
	return steps
}

// stuckMemberSteps returns the steps for members whose drivers may still write. They prevent a failover.
func stuckMemberSteps(cl client.Cluster) (steps []Step) {
	for _, m := range cl.Members {
		if m.State == client.StateStuck {
			steps = append(steps, Step{
				Code: "member_stuck", Level: Bad,
				Summary: fmt.Sprintf("a process of the driver of %s cannot be ended", m.Host),
				Action:  fmt.Sprintf("restart the machine of %s; if it does not come back, power it off and type", m.Node),
				Task:    TaskRemoveNode.For(m.Node),
			})
		}
	}
	return steps
}

// outageSteps returns the step that lets a cluster serve again.
func outageSteps(cl client.Cluster) []Step {
	mismatch := Finding{Code: "storage_ahead", Level: Bad, Summary: cl.Error, headline: "the storage of " + cl.Name + " does not match the log"}
	switch {
	case cl.Unrecorded():
		return []Step{{Finding: mismatch}, {Code: "volumes_unrecorded", Level: Bad, Summary: Unrecorded, Task: Task{Kind: taskRestoreState}}}
	case cl.SiteUnknown:
		return []Step{{Finding: mismatch, Task: TaskAdopt.In(cl.Name).With("--site SITE")}}
	case cl.Shown != "": // the storage is ahead of the log, and every failover is refused until it is adopted
		return []Step{{Finding: mismatch, Task: TaskAdopt.In(cl.Name)}}
	case cl.Failover != "":
		return nil
	case cl.Held:
		return []Step{heldClusterStep(cl)}
	case awaitsTakeOver(cl):
		return []Step{{Finding: whyDown(cl), Action: "wait for that, and check again", Task: Task{Kind: TaskShowStatus}}}
	case cl.Down() || IsActiveSiteLost(cl):
		return withHostsOffAlternative(cl, failoverStep(cl))
	}
	return nil
}

// heldClusterStep returns the step for a held cluster. Its command names no site, because only the
// operator knows which data to keep.
func heldClusterStep(cl client.Cluster) Step {
	site := cl.SiteLabel(HeldFailover(cl).BackendID)
	ofGroup := ""
	needed := WorkingCloud(cl)
	flags := runFlags(needed)
	if g := cl.HeldGroup; g.ID != "" {
		ofGroup = " of a group"
		flags = "--group " + g.ID
	}
	return Step{
		Code: "cluster_held", Level: Bad, Summary: cl.Name + " is held",
		Detail: "a failed failover" + ofGroup + " may have promoted another site, so no member serves",
		Task:   TaskResolve.At(cl.Name, site).With(flags, "--wait"),
		Note:   "with the site whose data you want to keep, such as " + site,

		needsNova: needed.Servers && ofGroup == "",
	}
}

// siteForHeldCluster returns the site to propose for a held cluster. The failed failover presumed its source
// lost, so its target comes first. An unreachable site is the last resort.
func siteForHeldCluster(cl client.Cluster, source string) string {
	for _, name := range append([]string{cl.HeldTarget, source}, SiteNames(cl)...) {
		o := OutlookOf(cl, name)
		if name != "" && o.State != client.SiteLost && o.State != client.SiteAway {
			return name
		}
	}
	return cmp.Or(cl.HeldTarget, source)
}

// failoverStep returns the step for a cluster that cannot work at its site.
func failoverStep(cl client.Cluster) Step {
	s := Step{Finding: whyDown(cl)}
	remedy := "fix what the members report"
	if startingMember(cl) != "" {
		remedy = "wait for the driver"
	}

	to, ok := Target(cl)
	if !ok {
		s.Action = remedy
		if !slices.ContainsFunc(cl.Members, func(m client.ClusterMember) bool { return m.State != client.StateDown }) {
			s.Action = "bring a member of " + cl.Name + " back, because no other site can take over now"
		}
		if IsActiveSiteLost(cl) {
			s.Action = fmt.Sprintf("bring %s back, because no other site can take over now", cl.SiteName(cl.ActiveBackendID))
		}
		if len(cl.Targets) == 0 && cl.Volumes > 0 {
			s.Action += "; if the storage is lost for good, " +
				"restore its backups with 'lockstep volume backup rescue " + cl.Name + " --all --into CLUSTER'"
		}
		return s
	}

	// A target can take over. Advise a switchover if one is possible, because it loses no data.
	needed := WorkingCloud(cl)
	s.Task = TaskFailover.At(cl.Name, to.Label()).With(runFlags(needed), "--wait")
	s.needsNova = needed.Servers && to.Mode != client.Planned
	switch {
	case to.Mode == client.Planned:
		s.Action = remedy + ", or switch over without loss"
		s.Task = TaskSwitchover.At(cl.Name, to.Label())
	case IsActiveSiteLost(cl):
		s.Action = fmt.Sprintf("bring %s back, or fail over", cl.SiteName(cl.ActiveBackendID))
	default:
		s.Action = fmt.Sprintf("%s or, if %s is lost", remedy, cl.SiteName(cl.ActiveBackendID))
	}
	return s
}

// withHostsOffAlternative adds to a forced failover the command for a site whose compute hosts are lost too.
func withHostsOffAlternative(cl client.Cluster, s Step) []Step {
	if !cl.SiteHosts || s.Task.Kind != TaskFailover {
		return []Step{s}
	}
	return []Step{s, hostsOffStep(siteFailoverTask(cl.ActiveBackendID, s.Task.Site, cl))}
}

func hostsOffStep(failover Task) Step {
	return Step{
		Level:        Bad,
		Action:       "or, if the whole site is lost and you know that its compute hosts are powered off",
		Task:         failover.With("--instances --hosts-off --enable --wait"),
		Continuation: true,
	}
}

// Target returns the best site to which a cluster can fail over now. It ignores small differences in lag,
// which would change the advice from one call to the next.
func Target(cl client.Cluster) (Site, bool) {
	sites := Sites(cl)
	preferences := []func(Site) bool{
		func(s Site) bool { return s.Mode == client.Planned && s.Level == Good },
		func(s Site) bool { return s.Mode == client.Planned },
		func(s Site) bool { return s.Mode == client.Forced && s.Level == Good && s.Newer == "" },
		func(s Site) bool { return s.Mode == client.Forced && s.Level == Good },
		func(s Site) bool { return s.Mode == client.Forced },
	}
	for _, matches := range preferences {
		if site, ok := find(sites, matches); ok {
			return site, true
		}
	}
	return Site{}, false
}

func strandedGroupSteps(cl client.Cluster) (steps []Step) {
	for _, g := range cl.Stranded() {
		steps = append(steps, Step{
			Code: "group_stranded", Level: Bad,
			Summary: fmt.Sprintf("group %s of %s is active at %s, which does not answer", cmp.Or(g.Name, g.ID), cl.Name, cl.SiteName(g.Site)),
			Action:  "if it is lost, type",
			Task:    TaskSiteFailover.At("", cl.SiteLabel(g.Site)).With("--wait"),
		})
	}
	return steps
}

// restrictionNeeds returns what lets a working cluster accept all requests again. Those that an operator
// has chosen can wait.
func restrictionNeeds(cl client.Cluster) (needs []need) {
	if cl.Frozen {
		needs = rankChoice.each(Step{
			Code: "frozen", Level: Warn,
			Task:     TaskThaw.In(cl.Name),
			Note:     "to end the freeze when the work is over",
			headline: cl.Name + " is frozen",
		})
	}

	enable := Step{
		Code: "disabled", Level: Warn,
		Note:     "to let it take new volumes at " + cl.SiteName(cl.ActiveBackendID),
		Task:     TaskEnable.In(cl.Name),
		headline: "new volumes are not allowed yet",
	}

	runWillEnable := cl.Run != nil && cl.Run.State == client.RunRunning && cl.Run.Asked.Enable
	thawWillEnable := cl.Frozen && cl.DisabledReason == disabledByFreeze
	switch {
	case !cl.Disabled || runWillEnable || thawWillEnable:
		return needs
	case DisabledOnPurpose(cl):
		enable.Finding = Finding{Code: enable.Code, Level: Warn, Summary: cl.Name + " is disabled", Detail: cl.DisabledReason}
	case !cl.Frozen:
		return rankEnable.each(enable)
	}
	return append(needs, rankChoice.each(enable)...)
}

func downMemberSteps(cl client.Cluster, peers []client.Peer) (steps []Step) {
	votes := votesOf(peers)
	for _, m := range cl.Members {
		vote := votes.Of(m.Node)
		isMissingVoter := vote != "" && vote != preflight.CanVote
		s := Step{Code: "member_down", Level: Warn}

		switch {
		case m.Outside(peers):
			s.Action = fmt.Sprintf("empty the data directory of %s, then start its agent; the deployment continued without it",
				m.Node)
		case m.State != client.StateDown || len(peers) == 0:
			continue
		case isMissingVoter: // the steps of the quorum cover it
			continue
		case slices.ContainsFunc(peers, func(p client.Peer) bool { return p.ID == m.Node && p.Alive }):
			s.Summary = m.Host + " is down, although its node answers"
			s.Action = "if it stays down, read the log of " + m.Node
		default:
			s.Action = startAgentsAction([]string{m.Node}, 1)
		}
		steps = append(steps, s)
	}
	return steps
}
