package cover

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Conditions returns those of a volume for an operator.
func Conditions(state *fsm.State, v *fsm.Volume, switched fsm.Switched) (all []client.Condition) {
	for found := range state.Conditions(v, switched) {
		cl, _ := state.Cluster(v.ClusterName())
		lostAt, _ := state.LostAt(v.ID)
		c := client.Condition{
			Code: string(found.Condition), Forbids: found.Forbids.Names(), EndsAlone: found.EndsAlone,
			Cause:   explain.ConditionDetail(state, v, found.Condition, explain.NamingOf(state, cl.Name)),
			Cluster: cl.Name, Site: cmp.Or(v.PendingAt, lostAt, v.Site), PrimaryName: state.PrimaryName(cl.Name),
		}
		if v.PendingAt != "" && v.PendingAt != cl.ActiveBackendID {
			c.Group = v.ReplicaGroup
		}
		c.Remedy = advice.ConditionStep(v.ID, c).String()
		all = append(all, c)
	}
	return all
}

// HideDeployment changes the conditions of a volume for its owner. They then name no cluster, and have only the
// remedies that she may carry out.
func HideDeployment(volume string, all []client.Condition) {
	for i := range all {
		c := &all[i]
		c.Cluster = ""
		c.Site = ""
		c.Group = ""

		c.Remedy = advice.ConditionStep(volume, *c).String()
	}
}

func (c *Census) isSwitched(v *fsm.Volume) fsm.Switched {
	judge := c.Covers[v.ClusterName()]
	return fsm.Switched(judge != nil && judge.IsSwitched(v.ID))
}

// hasAskedCondition reports whether the query's cause is a condition of a volume.
func (c *Census) hasAskedCondition(v *fsm.Volume) bool {
	for found := range c.State.Conditions(v, c.isSwitched(v)) {
		if string(found.Condition) == c.Query.Cause {
			return true
		}
	}
	return false
}

// countConditions adds a volume to the counts of those conditions that do not end alone.
func (c *Census) countConditions(counts []client.ConditionCount, v *fsm.Volume) []client.ConditionCount {
	for found := range c.State.LastingConditions(v, c.isSwitched(v)) {
		one := client.ConditionCount{Code: string(found.Condition), Cluster: v.ClusterName()}
		at, isCounted := slices.BinarySearchFunc(counts, one, func(a, b client.ConditionCount) int {
			return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Code, b.Code))
		})
		if !isCounted {
			counts = slices.Insert(counts, at, one)
		}
		counts[at].Volumes++
	}
	return counts
}
