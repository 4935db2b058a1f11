package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// siteCauses says, by site name, why a site does not protect its cluster. A healthy site has no entry.
type siteCauses map[string]cause

// recoveryNeeds returns what a cluster needs until it is active at its primary site, and all other sites replicate.
func recoveryNeeds(cl client.Cluster) (needs []need) {
	// Start with replication, because its failure explains many other problems of a site.
	causes := siteCauses{}
	for _, site := range Sites(cl) {
		if n, ok := replicationNeed(cl, site); ok {
			needs = append(needs, n)
			causes[site.Name] = n.cause
		}
	}
	needs = slices.Concat(needs, quarantineNeeds(cl, causes), objectiveNeeds(cl, causes))

	// Volumes that were left behind wait for the failback, or for whatever prevents it.
	leftBehindCause := causes[fsm.DefaultBackendID]
	if isFailbackDue(cl) {
		leftBehindCause = failbackCause(cl.Name)
		needs = append(needs, need{rank: rankFailback, steps: []Step{failbackStep(cl)}, cause: leftBehindCause})
	}
	needs = append(needs, rankPending.together(Pending(cl)...)...)
	needs = append(needs, rankPending.together(Blocked(cl)...)...)
	if volumes, disks := leftBehind(cl); volumes > 0 {
		needs = append(needs, rankUpkeep.effectOf(leftBehindCause, leftBehindStep(cl, volumes, disks)))
	}
	if cl.Rescuable > 0 && isStable(cl) && !isFailbackDue(cl) { // a failback brings newer data than any backup
		needs = append(needs, rankRescue.each(backupRescueStep(cl))...)
	}
	return needs
}

// isStable reports whether a cluster serves, and no failover or run is about to change that.
func isStable(cl client.Cluster) bool {
	hasOpenRun := cl.Run != nil && !cl.Run.Finished()
	return cl.Move == "" && isServing(cl) && !hasOpenRun
}

// isServing reports whether a cluster is neither down nor failing over.
func isServing(cl client.Cluster) bool { return cl.Failover == "" && len(outageSteps(cl)) == 0 }

// findFormerPrimary returns a site that a failover has left, and that is not yet reprotected.
func findFormerPrimary(cl client.Cluster, site string) (client.OldSite, bool) {
	return find(cl.OldSites, func(old client.OldSite) bool { return old.BackendID == site })
}

func isFormerPrimary(cl client.Cluster, site string) bool {
	_, ok := findFormerPrimary(cl, site)
	return ok
}

// replicationNeed returns what a site needs next in order to replicate, if anything.
func replicationNeed(cl client.Cluster, site Site) (need, bool) {
	former, wasPrimary := findFormerPrimary(cl, site.Name)
	step := Step{
		Code: Code("former_primary_" + former.State), Level: Warn, Subject: cl.Name, Summary: former.Message,
		headline: site.Phrase() + " is not replicating",
	}
	switch {
	case former.State == client.OldSiteOpen:
		step.Level = Bad
		step.Subject = "ALARM: " + cl.Name
		step.headline = site.Phrase() + " still accepts writes"
		step.Action = "stop the instances that write at " + site.InProse()
		return rankSplitBrain.effectOf(writableCause(site.Name), step), true

	case former.State == string(fsm.OldSiteForgotten):
		return rankUnreachable.effectOf(reprotectCause(cl.Name, site.Name), step), true

	case site.State == client.SiteAway:
		if former.State != client.OldSiteUnreachable {
			step.Finding = Finding{Code: "target_unreachable", Level: Warn, Summary: site.InProse() + " does not answer, so " + cl.Name + " cannot fail over to it"}
		}
		step.Action = fmt.Sprintf("make %s reachable again", site.InProse())
		return rankUnreachable.effectOf(unreachableCause(site.Name), step), true

	case site.State == siteNotDemoted:
		step.Action = fmt.Sprintf("wait until a member has demoted it; if that takes minutes, repair the storage at %s", site.InProse())
		return rankUnreachable.effectOf(unreachableCause(site.Name), step), true

	case former.State == client.OldSiteUnreachable:
		step.Action = fmt.Sprintf("make %s reachable again, and wait until a member has demoted it", site.InProse())
		return rankUnreachable.effectOf(unreachableCause(site.Name), step), true

	case former.State == client.OldSiteClosed:
		step.Summary = join("; ", site.Phrase()+" is demoted and not replicating; it may have writes that no other site has", DamageWarning(cl, site.Name))
		step.headline = site.Phrase() + " is demoted and not replicating"
		return rankReprotect.effectOf(reprotectCause(cl.Name, site.Name), reprotectSteps(cl, site.Name, step.Finding)...), true

	case wasPrimary: // it is resyncing
		step.Level = Busy
		step.Action = "wait for the copy"
		return rankSyncing.effectOf(syncingCause(site.Name), step), true

	case isMisconfigured(cl, site.Name):
		return need{}, false // waiting does not help, and ReplicationFaults has the remedy

	case site.State == client.SiteBehind && isStable(cl):
		step.Finding = Finding{Code: "target_behind", Level: Warn, Subject: cl.Name, Summary: site.Phrase() + " is not replicating yet", Detail: site.Error}
		step.Action = "wait for the copy; if it makes no progress, fix what the driver reports"
		return rankSyncing.effectOf(syncingCause(site.Name), step), true
	}
	return need{}, false
}

// reprotectSteps returns the steps for a site with unreplicated writes: rescue them, then discard them.
func reprotectSteps(cl client.Cluster, site string, found Finding) []Step {
	rescue := Step{Finding: found}
	if !MayDiscard(cl) {
		return []Step{rescue}
	}
	rescue.Action = "see what is rescued, and rescue what else you need"
	rescue.Task = TaskLostWrites.At(cl.Name, cl.SiteLabel(site))

	discard := followUp("then discard what only "+cl.SiteName(site)+" has", TaskReprotect.At(cl.Name, cl.SiteLabel(site)))
	if site != fsm.DefaultBackendID || site == cl.ActiveBackendID {
		return []Step{rescue, discard}
	}
	return []Step{rescue, discard, followUp("or be guided through both, and through the failback", TaskGuide.In(cl.Name))}
}

// quarantineNeeds returns a need for each site with quarantined copies.
func quarantineNeeds(cl client.Cluster, causes siteCauses) (needs []need) {
	for _, site := range cl.Sites {
		if site.Aside.Copies == 0 {
			continue
		}

		name := site.BackendID
		found := Finding{Code: "quarantined_copies", Level: Warn, Subject: cl.Name, headline: cl.SitePhrase(name) + " has quarantined copies"}
		found.Summary = fmt.Sprintf("%s has quarantined damaged replicas or unreplicated writes (copies: %d, %s)", cl.SitePhrase(name), site.Aside.Copies, site.Aside.Where)
		if former, ok := findFormerPrimary(cl, name); ok && former.State != client.OldSiteResyncing {
			found.Summary += ", and its other volumes may have unreplicated writes too"
		}

		steps := reprotectSteps(cl, name, found)
		switch {
		case site.Aside.Discarding:
			wait := Step{Level: Busy, Code: "discarding", Subject: cl.Name, Summary: site.Aside.Message, Action: "wait until they are gone"}
			needs = append(needs, rankSyncing.each(wait)...)
		case isFormerPrimary(cl, name) || causes[name] == unreachableCause(name):
			needs = append(needs, rankFault.effectOf(causes[name], steps...))
		default: // also during a sync, which may need the capacity
			needs = append(needs, rankReprotect.together(steps...)...)
		}
	}
	return needs
}

func primarySite(cl client.Cluster) Site { return Sites(cl)[0] }

// isFailbackDue reports whether a cluster has failed over, and its primary site needs no repair first.
func isFailbackDue(cl client.Cluster) bool {
	primary := primarySite(cl)
	if primary.InUse || len(cl.Targets) == 0 || !isStable(cl) {
		return false
	}
	_, needsRepair := replicationNeed(cl, primary)
	return !needsRepair && !primary.hasBrokenReplicas() && !isMisconfigured(cl, primary.Name)
}

func (s Site) isReadyForSwitchover() bool {
	return s.State == client.SiteFollowing && s.Mode == client.Planned
}

// failbackStep advises a failback, or its dry run if the primary site may not be ready.
func failbackStep(cl client.Cluster) Step {
	primary := primarySite(cl)
	step := Step{
		Code:    "failback_due",
		Summary: fmt.Sprintf("%s is active at %s", cl.Name, cl.SiteName(cl.ActiveBackendID)),
		Task:    TaskFailback.In(cl.Name),
	}
	if cl.OutOfReach > 0 { // otherwise it does no harm to stay
		step.Level = Warn
	}

	if !primary.isReadyForSwitchover() {
		unknown := "no member can tell whether " + primary.InProse() + " is replicating"
		step.Detail = cmp.Or(primary.outlook(cl).Planned.WhyNot, unknown)
		step.Action = "see whether it can fail back"
		step.Task = step.Task.With(runFlags(client.RunOptions{Servers: cl.Nova}), "--dry-run")
		return step
	}

	step.Summary += ", and " + primary.InProse() + " is replicating again"
	step.Task = step.Task.With("--guided")
	step.Action = "fail back, without loss"
	if cl.Nova {
		step.Action = "fail back when its instances may restart"
	}
	return step
}

func leftBehindStep(cl client.Cluster, volumes, disks uint64) Step {
	step := Step{
		Code: "left_behind", Level: Warn,
		Summary: fmt.Sprintf("%s of %s stayed at another site, out of reach", VolumesAndDisks(volumes, disks, ""), cl.Name),
		Task:    TaskShowFailover.For(cl.LastFailover),
		Note:    "to see what the last failover left behind",
	}
	if cl.LastFailover == "" || cl.Failover != "" {
		step.Task = TaskListFailovers.In(cl.Name)
		step.Note = "to find the failover whose record says why"
	}
	return step
}

func backupRescueStep(cl client.Cluster) Step {
	return Step{
		Code: "rescuable", Level: Warn,
		Summary: fmt.Sprintf("%s of %s stayed behind, and can be restored from backups", explain.Count(cl.Rescuable, "volume"), cl.Name),
		Action:  "unless you can wait for the failback, create replacements",
		Task:    TaskBackupRescue.In(cl.Name),
	}
}
