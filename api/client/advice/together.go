package advice

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
)

// bySite replaces the failovers of clusters by one of their site, if all of them must leave it for the
// same target. That also moves the servers which they share.
func bySite(needs []need, clusters []client.Cluster) []need {
	var seen []string
	for _, cl := range clusters {
		site := cl.ActiveBackendID
		if slices.Contains(seen, site) {
			continue
		}
		seen = append(seen, site)
		there := slices.DeleteFunc(slices.Clone(clusters), func(c client.Cluster) bool { return c.ActiveBackendID != site || len(c.Targets) == 0 })
		if len(there) > 1 {
			needs = failBackTogether(leaveTogether(needs, there), there)
		}
	}
	return needs
}

func leaveTogether(needs []need, there []client.Cluster) []need {
	site := there[0].ActiveBackendID
	to, _ := Target(there[0])
	leaves := func(n need) bool {
		f := n.steps[0].Failover
		return n.cause == gone(site) && f != nil && f.BackendID == to.Name && f.Mode == client.Forced
	}
	others := slices.DeleteFunc(slices.Clone(needs), leaves)
	if len(needs)-len(others) != len(there) {
		return needs
	}
	var names []string
	command, servers, hosts := "lockstep failover --site "+site, "", false
	for _, cl := range there {
		names, hosts = append(names, cl.Name), hosts || cl.SiteHosts
		if cl.Nova {
			servers = " --servers"
		}
	}
	if slices.ContainsFunc(there, func(cl client.Cluster) bool { return len(SiteNames(cl)) > 2 }) {
		command += " --to " + to.Name
	}
	steps := []Step{{
		Level: Bad, Problem: fmt.Sprintf("%s are down: site %s is lost", some(names, ", "), site),
		Action: fmt.Sprintf("bring %s back, or fail over", site), Command: command + servers + " --enable --wait", Task: Task{Kind: TaskSiteFailover, Site: site},
	}}
	if hosts {
		steps = append(steps, hostsOff(command, site))
	}
	return slices.Insert(others, 0, need{rank: rankOutage, steps: steps, cause: gone(site)})
}

// failBackTogether is only for clusters with Nova. Others can return one by one.
func failBackTogether(needs []need, there []client.Cluster) []need {
	site, causes := there[0].ActiveBackendID, map[string]bool{}
	for _, cl := range there {
		if s, _ := failback(cl); !cl.Nova || !strings.HasSuffix(s.Command, "--wait") {
			return needs
		}
		causes["failback "+cl.Name] = true
	}
	for i, n := range needs {
		if !causes[n.cause] {
			continue
		}
		if n.rank == rankFailback {
			n.steps[0].Command, n.steps[0].Task = "lockstep failback --site "+site+" --servers --wait", Task{Kind: TaskFailback, Site: site}
		}
		needs[i] = n.rank.effectOf("failback from "+site, n.steps...)
	}
	return needs
}
