package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Unrecorded is the warning for a cluster of which [client.Cluster.Unrecorded] is true.
const Unrecorded = "the log knows none of the volumes on the storage, and an adoption brings none back: if you have a backup of the deployment, restore it first"

// BeforeAdoption warns of volumes that the storage has and the log lacks. It is empty without any.
func BeforeAdoption(cl client.Cluster) string {
	switch {
	case cl.Unrecorded():
		return Unrecorded
	case slices.ContainsFunc(cl.Sites, func(s client.StorageSite) bool { return s.Volumes > cl.Volumes }):
		return "the storage has volumes that the Raft log does not know, and an adoption brings none back: if any node has a newer backup, restore that first; " +
			"otherwise adopt, and take them in with 'cinder manage': see docs/runbooks.md#when-storage-and-log-do-not-match"
	}
	return ""
}

// clusterNeeds returns those of one cluster. Without a quorum each command would be refused, so only
// an alarm remains.
func clusterNeeds(cl client.Cluster, peers []client.Peer) []need {
	if votes := votesOf(peers); len(votes) > 0 && !votes.Quorum() {
		return slices.DeleteFunc(wayHome(cl), func(n need) bool { return n.rank != rankTwoSites })
	}
	needs, members := rankStuck.each(stuck(cl)...), rankNodes.each(membersDown(cl, peers)...)
	if cl.Move != "" { // each other command would be refused
		return slices.Concat(needs, rankOutage.each(moving(cl)), members)
	}
	down := rankOutage.together(outage(cl)...)
	if len(down) > 0 && lost(cl) && !cl.Held && cl.Shown == "" {
		down[0].cause = gone(cl.ActiveBackendID)
		if down[0].steps[0].Command == "" {
			down[0].rank, down[0].effect = rankHelpless, true
		}
	}
	needs = slices.Concat(needs, down, rankOutage.each(Strays(cl)...))
	for _, s := range stranded(cl) {
		needs = append(needs, rankOutage.effectOf(gone(s.Task.Site), s))
	}
	if len(needs) == 0 && cl.Failover == "" {
		needs = restrictions(cl)
	}
	return slices.Concat(needs, followingNeeds(cl), members, rankFault.each(ReplicationFaults(cl)...), wayHome(cl), rankFault.each(groupsBehind(cl)...), missingSteps(cl))
}

func missingSteps(cl client.Cluster) (needs []need) {
	for _, problem := range cl.MissingSteps {
		needs = append(needs, rankFault.each(Step{Level: Warn, Problem: problem, Action: "for the cause, type there", Command: "lockstep config validate CONFIG"})...)
	}
	return needs
}

// stuck returns the steps for members whose drivers may still write. They prevent a failover.
func stuck(cl client.Cluster) (steps []Step) {
	for _, m := range cl.Members {
		if m.State == client.StateStuck {
			steps = append(steps, Step{
				Level: Bad, Problem: fmt.Sprintf("a process of the driver of %s cannot be ended", m.Host),
				Action: fmt.Sprintf("restart the machine of %s; if it does not come back, power it off and type", m.Node), Command: "lockstep node remove " + m.Node,
			})
		}
	}
	return steps
}

// outage returns the step that lets a cluster serve again.
func outage(cl client.Cluster) []Step {
	switch {
	case cl.Unrecorded():
		return []Step{{Level: Bad, Problem: cl.Error}, {Level: Bad, Problem: Unrecorded, Command: "lockstep backup restore --help"}}
	case cl.Shown != "": // the storage is ahead of the log, and every failover is refused until it is adopted
		return []Step{{Level: Bad, Problem: cl.Error, Command: "lockstep cluster adopt " + cl.Name}}
	case cl.Failover != "":
		return nil
	case cl.Held:
		return []Step{release(cl)}
	case cl.Down() || lost(cl):
		return withHosts(cl, leave(cl))
	}
	return nil
}

// release returns the step for a held cluster. Its command names no site, because only the
// operator knows which data to keep.
func release(cl client.Cluster) Step {
	site, whose, only := cl.ActiveBackendID, "", ""
	if g := cl.HeldGroup; g.ID != "" {
		site, whose, only = g.Site, " of a group", " --group "+g.ID
	}
	site = refuge(cl, site)
	return Step{
		Level: Bad, Problem: fmt.Sprintf("%s is held: a failed failover%s may have promoted another site, so no member serves", cl.Name, whose),
		Command: fmt.Sprintf("lockstep failover %s SITE%s", cl.Name, only), Note: "with the site whose data you want to keep, such as " + site,
		Failover: &client.FailoverRequest{Cluster: cl.Name, Group: cl.HeldGroup.ID, BackendID: site, Mode: client.Forced},
	}
}

// refuge returns the site to propose for a held cluster. A forced failover presumed the old site lost,
// so its target comes first. A site that is known not to answer comes last.
func refuge(cl client.Cluster, old string) string {
	answers := func(name string) bool {
		return name != "" && !slices.ContainsFunc(cl.Outlook, func(o client.Outlook) bool {
			return o.BackendID == name && (o.State == client.SiteLost || o.State == client.SiteAway)
		})
	}
	sites := append([]string{cl.HeldTarget, old}, SiteNames(cl)...)
	if i := slices.IndexFunc(sites, answers); i >= 0 {
		return sites[i]
	}
	return cmp.Or(cl.HeldTarget, old)
}

// leave returns the step for a cluster that cannot work at its site.
func leave(cl client.Cluster) Step {
	s := Step{Level: Bad, Problem: whyDown(cl)}
	to, ok := Target(cl)
	if !ok {
		if lost(cl) {
			s.Action = fmt.Sprintf("bring %s back, because no other site can take over now", cl.ActiveBackendID)
		}
		return s
	}
	s.Command = fmt.Sprintf("lockstep failover %s %s", cl.Name, to.Name)
	if cl.Nova {
		s.Command += " --servers --enable --wait"
	}
	s.Failover = &client.FailoverRequest{Cluster: cl.Name, BackendID: to.Name, Mode: to.Mode}
	switch {
	case to.Mode == client.Planned:
		s.Action, s.Command = "fix what the members report, or fail over without loss", s.Command+" --mode planned"
	case lost(cl):
		s.Action = fmt.Sprintf("bring %s back, or fail over", cl.ActiveBackendID)
	default:
		s.Action = fmt.Sprintf("fix what the members report or, if %s is lost", cl.ActiveBackendID)
	}
	return s
}

// withHosts adds to a forced failover the command for a site whose compute hosts are lost too.
func withHosts(cl client.Cluster, s Step) []Step {
	if !cl.SiteHosts || s.Failover == nil || s.Failover.Mode == client.Planned {
		return []Step{s}
	}
	command := "lockstep failover --site " + cl.ActiveBackendID
	if len(SiteNames(cl)) > 2 {
		command += " --to " + s.Failover.BackendID
	}
	return []Step{s, hostsOff(command, cl.ActiveBackendID)}
}

func hostsOff(command, site string) Step {
	return Step{
		Level: Bad, Action: "or, if the whole site is lost and you know that its compute hosts are powered off",
		Command: command + " --servers --hosts-off --enable --wait", Task: Task{Kind: TaskSiteFailover, Site: site},
	}
}

// Target returns the best site to which a cluster can fail over now. It ignores a small lead,
// which would change the advice from one look to the next.
func Target(cl client.Cluster) (Site, bool) {
	sites := Sites(cl)
	for _, suits := range []func(Site) bool{
		func(s Site) bool { return s.Mode == client.Planned && s.Level == Good },
		func(s Site) bool { return s.Mode == client.Planned },
		func(s Site) bool { return s.Mode == client.Forced && s.Level == Good && s.Newer == "" },
		func(s Site) bool { return s.Mode == client.Forced && s.Level == Good },
		func(s Site) bool { return s.Mode == client.Forced },
	} {
		if i := slices.IndexFunc(sites, suits); i >= 0 {
			return sites[i], true
		}
	}
	return Site{}, false
}

func stranded(cl client.Cluster) (steps []Step) {
	for _, g := range cl.Stranded() {
		steps = append(steps, Step{
			Level: Bad, Problem: fmt.Sprintf("group %s of %s works at %s, which does not answer", cmp.Or(g.Name, g.ID), cl.Name, g.Site),
			Action: "if it is lost, type", Command: "lockstep failover --site " + g.Site, Task: Task{Kind: TaskSiteFailover, Site: g.Site},
		})
	}
	return steps
}

// restrictions returns what lets a working cluster accept all requests again. Those that an operator
// has chosen can wait.
func restrictions(cl client.Cluster) (needs []need) {
	if cl.Frozen {
		needs = rankChoice.each(Step{Level: Warn, Command: "lockstep thaw " + cl.Name, Note: "to end the freeze when the work is over"})
	}
	enable := Step{
		Level: Warn, Command: "lockstep cluster enable " + cl.Name, Note: "to let it take new volumes at " + cl.ActiveBackendID,
		Task: Task{Kind: TaskEnable, Cluster: cl.Name},
	}
	switch reason := cl.DisabledReason; {
	case cl.Run != nil && cl.Run.State == client.RunRunning && cl.Run.Asked.Enable:
		return needs
	case !cl.Disabled || cl.Frozen && reason == "frozen": // the thaw enables it
		return needs
	case DisabledOnPurpose(cl):
		enable.Problem = join(": ", cl.Name+" is disabled", reason)
	case !cl.Frozen:
		return rankEnable.each(enable)
	}
	return append(needs, rankChoice.each(enable)...)
}

func membersDown(cl client.Cluster, peers []client.Peer) (steps []Step) {
	votes := votesOf(peers)
	for _, m := range cl.Members {
		s := Step{Level: Warn}
		switch {
		case m.Outside(peers):
			s.Action = fmt.Sprintf("empty the data directory of %s, then start its agent; the deployment continued without it", m.Node)
		case m.State != client.StateDown || len(peers) == 0:
			continue
		case cmp.Or(votes.Of(m.Node), preflight.CanVote) != preflight.CanVote: // the steps of the quorum cover it
			continue
		case slices.ContainsFunc(peers, func(p client.Peer) bool { return p.ID == m.Node && p.Alive }):
			s.Problem, s.Action = m.Host+" is down, although its node answers", "if it stays down, read the log of "+m.Node
		default:
			s.Action = start([]string{m.Node}, 1)
		}
		steps = append(steps, s)
	}
	return steps
}
