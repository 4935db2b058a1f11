package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// wayHome returns what a cluster needs until it works at its primary site, and all others protect it.
func wayHome(cl client.Cluster) (needs []need) {
	causes := map[string]string{} // why a site does not protect the cluster
	for _, s := range Sites(cl) {
		if n, ok := unprotected(cl, s); ok {
			needs, causes[s.Name] = append(needs, n), n.cause
		}
	}
	needs = slices.Concat(needs, setAside(cl, causes), promiseNeeds(cl, causes))
	cause := causes[fsm.DefaultBackendID]
	if s, ok := failback(cl); ok {
		cause = "failback " + cl.Name
		needs = append(needs, need{rank: rankFailback, steps: []Step{s}, cause: cause})
	}
	if cl.OutOfReach > 0 {
		needs = append(needs, rankUpkeep.effectOf(cause, leftBehind(cl)))
	}
	return needs
}

// calm reports whether a cluster serves, and no failover or run is about to change that.
func calm(cl client.Cluster) bool {
	return cl.Move == "" && cl.Failover == "" && len(outage(cl)) == 0 && (cl.Run == nil || cl.Run.Finished())
}

func oldSite(cl client.Cluster, name string) (client.OldSite, bool) {
	if i := slices.IndexFunc(cl.OldSites, func(o client.OldSite) bool { return o.BackendID == name }); i >= 0 {
		return cl.OldSites[i], true
	}
	return client.OldSite{}, false
}

// unprotected returns what a site needs next in order to follow, unless it does.
func unprotected(cl client.Cluster, s Site) (need, bool) {
	old, left := oldSite(cl, s.Name)
	step, cause := Step{Level: Warn, Problem: cl.Name + ": " + old.Message}, cl.Name+" at "+s.Name
	switch {
	case old.State == client.OldSiteOpen:
		step.Level, step.Problem, step.Action = Bad, "ALARM: "+step.Problem, "stop the instances that write at "+s.Name
		return rankTwoSites.effectOf("open "+s.Name, step), true
	case old.State == string(fsm.OldSiteForgotten):
		return rankSiteAway.effectOf(cause, step), true
	case s.State == client.SiteAway:
		if old.State != client.OldSiteUnreachable {
			step.Problem = fmt.Sprintf("%s does not answer, so %s cannot fail over to it", s.Name, cl.Name)
		}
		step.Action = fmt.Sprintf("make %s reachable again", s.Name)
		return rankSiteAway.effectOf(gone(s.Name), step), true
	case old.State == client.OldSiteUnreachable:
		step.Action = fmt.Sprintf("make %s reachable again, and wait until a member has closed it", s.Name)
		return rankSiteAway.effectOf(gone(s.Name), step), true
	case old.State == client.OldSiteClosed:
		return rankReprotect.effectOf(cause, reprotect(cl, s.Name, "is demoted and not replicating; it may have writes that no other site has")...), true
	case left:
		step.Level, step.Action = Busy, "wait for the copy"
		return rankCopy.effectOf("copy to "+s.Name, step), true
	case misconfigured(cl, s.Name):
		return need{}, false // waiting does not help, and ReplicationFaults has the remedy
	case s.State == client.SiteBehind && calm(cl):
		step.Problem = join(": ", fmt.Sprintf("%s: site %s is not replicating yet", cl.Name, s.Name), s.Error)
		step.Action = "wait for the copy; if it makes no progress, fix what the driver reports"
		return rankCopy.effectOf("copy to "+s.Name, step), true
	}
	return need{}, false
}

// reprotect returns the steps for a site with data of its own.
func reprotect(cl client.Cluster, site, problem string) []Step {
	problem = fmt.Sprintf("%s: site %s %s", cl.Name, site, problem)
	if !MayDiscard(cl) {
		return []Step{{Level: Warn, Problem: problem}}
	}
	return []Step{{
		Level: Warn, Problem: problem, Action: "see what is rescued, and rescue what else you need",
		Command: fmt.Sprintf("lockstep lost-writes list %s %s", cl.Name, site), Task: Task{TaskLostWrites, cl.Name, site},
	}, {
		Level: Warn, Action: "then discard what only " + site + " has",
		Command: fmt.Sprintf("lockstep reprotect %s %s --wait", cl.Name, site), Task: Task{TaskReprotect, cl.Name, site},
	}}
}

func setAside(cl client.Cluster, causes map[string]string) (needs []need) {
	for _, s := range cl.Sites {
		steps := reprotect(cl, s.BackendID, fmt.Sprintf("has quarantined data that no other site has (copies: %d, %s)", s.Aside.Copies, s.Aside.Where))
		switch _, left := oldSite(cl, s.BackendID); {
		case s.Aside.Copies == 0:
		case s.Aside.Discarding:
			needs = append(needs, rankCopy.each(Step{Level: Busy, Problem: cl.Name + ": " + s.Aside.Message, Action: "wait until they are gone"})...)
		case left || causes[s.BackendID] == gone(s.BackendID):
			needs = append(needs, rankFault.effectOf(causes[s.BackendID], steps...))
		default: // also while it copies, which may need the room
			needs = append(needs, rankReprotect.together(steps...)...)
		}
	}
	return needs
}

// failback returns the step for a cluster whose primary site needs nothing else. To stay is no fault,
// unless volumes wait.
func failback(cl client.Cluster) (Step, bool) {
	home := Sites(cl)[0]
	if _, waits := unprotected(cl, home); waits || home.InUse || len(cl.Targets) == 0 || !calm(cl) {
		return Step{}, false
	}
	if home.hasBrokenReplicas() || misconfigured(cl, home.Name) {
		return Step{}, false
	}
	s := Step{Problem: fmt.Sprintf("%s works at %s", cl.Name, cl.ActiveBackendID), Command: "lockstep failback " + cl.Name, Task: Task{TaskFailback, cl.Name, home.Name}}
	if cl.OutOfReach > 0 {
		s.Level = Warn
	}
	if cl.Nova {
		s.Command += " --servers"
	}
	if home.State != client.SiteFollowing || home.Mode != client.Planned {
		s.Problem += ": " + cmp.Or(home.outlook(cl).Planned.WhyNot, "no member can tell whether "+home.Name+" is replicating")
		s.Action, s.Command = "see whether it can fail back", s.Command+" --plan"
		return s, true
	}
	s.Problem += ", and " + home.Name + " is replicating again"
	s.Action, s.Command = "fail back, without loss", s.Command+" --wait"
	if cl.Nova {
		s.Action = "fail back when its instances may restart"
	}
	return s, true
}

func leftBehind(cl client.Cluster) Step {
	s := Step{
		Level: Warn, Problem: fmt.Sprintf("%s of %s stayed at another site, out of reach", explain.Count(cl.OutOfReach, "volume"), cl.Name),
		Command: "lockstep failovers show " + cl.LastFailover, Note: "to see what the last failover left behind",
	}
	if cl.LastFailover == "" || cl.Failover != "" {
		s.Command, s.Note = "lockstep failovers list --cluster "+cl.Name, "to find the failover whose record says why"
	}
	return s
}
