package cover

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Coverage counts the verdicts of [Census.Take] for each cluster, by name. In place of Nova it asks lastPlan,
// which returns the last forecast for the forced failover of a cluster to a target, or an empty one.
// unselected has the ids of the servers that had no volume and no recorded disk at that time.
func (c *Census) Coverage(lastPlan func(cl *fsm.Cluster, target string) instances.Plan, unselected []string) map[string]*client.Coverage {
	all := map[string]*client.Coverage{}
	f := newForecast()
	for name := range c.Covers {
		cl, _ := c.State.Cluster(name)
		all[name] = &client.Coverage{Drills: c.drillCoverage(&cl), Changes: c.changesCoverage(name), Points: c.pointCoverage(name)}
		var age time.Duration
		for _, target := range c.targets(name) {
			plan := lastPlan(&cl, target)
			f.add(name, target, plan.Updated(c.State))
			age = max(age, plan.NotableAge())
		}
		if age > 0 {
			all[name].ServersAge = age.String()
		}
	}

	for v, e := range c.volumes(0) {
		coverage := all[v.ClusterName()]
		coverage.Conditions = c.countConditions(coverage.Conditions, v)
		count(&coverage.Volumes, verdictOf(e.Cause))
		if e.Cause == preflight.Unsynced {
			coverage.Unsynced++
		}
	}

	disksByServer := c.disks(&f)
	stillUnselected := slices.DeleteFunc(slices.Clone(unselected), func(id string) bool { return len(disksByServer[id]) > 0 })
	for _, coverage := range all {
		coverage.UnselectedServers = len(stillUnselected)
	}

	for id, disks := range disksByServer {
		verdict := c.judgeServer(&f, id, disks).Verdict
		var counted []string
		for _, d := range disks {
			if !slices.Contains(counted, d.cluster) {
				counted = append(counted, d.cluster)
				count(&all[d.cluster].Servers, verdict)
			}
		}
	}

	for a := range c.State.EveryAttachment(0) {
		if _, stale := c.State.Stale(&a); !stale {
			continue
		}
		if v, _ := c.State.Volume(a.VolumeID); all[v.ClusterName()] != nil {
			all[v.ClusterName()].StaleAttachments++
		}
	}
	return all
}

func (c *Census) drillCoverage(cl *fsm.Cluster) (all []client.DrillCoverage) {
	for _, standing := range c.State.Standings(cl) {
		if drill, ok := c.State.Run(standing.Passed); ok {
			found := preflight.CoverageOf(c.State, &drill)
			all = append(all, client.DrillCoverage{Drill: drill.ID, Replicated: found.Replicated, Tested: found.Tested, Newer: found.Newer, Disks: found.Disks})
		}
	}
	return all
}
