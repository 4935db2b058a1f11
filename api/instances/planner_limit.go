package instances

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// codeTooMany is the blocker of a server for which its run has no record left.
const codeTooMany = "too_many"

// applyRunLimit marks the servers that do not fit into the run of the question's cluster, so that the others are
// still recovered. The candidates are in their order, and recorded are the records that the run has already.
func (p *planner) applyRunLimit(candidates []*candidate, own map[string]bool, recorded []fsm.RunServer) {
	most, _ := p.state.ServerLimits()
	if len(recorded)+len(candidates) <= most {
		return
	}
	hasRecord := make(map[string]bool, len(recorded))
	for i := range recorded {
		hasRecord[recorded[i].ID] = true
	}
	unrecorded := slices.DeleteFunc(slices.Clone(candidates), func(c *candidate) bool { return !own[c.ID] || hasRecord[c.ID] })

	// A server that needs no recovery gets a record last. Only a planned failover needs one for it.
	needsNoRecord := func(c *candidate) int {
		if p.Forced && c.Outlook == Current {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(unrecorded, func(a, b *candidate) int { return cmp.Compare(needsNoRecord(a), needsNoRecord(b)) })
	for _, c := range unrecorded[min(max(most-len(recorded), 0), len(unrecorded)):] {
		c.exceedsRun = true
		if needsNoRecord(c) == 0 {
			c.Outlook = Blocked
			c.Obstacles = slices.Insert(c.Obstacles, 0, tooManyBlocker(most))
		}
	}
}

func tooManyBlocker(most int) Note {
	return Note{codeTooMany, fmt.Sprintf("a run takes at most %d instances, and others come first: spread the instances over more clusters", most)}
}

// excessError returns an error if a move has omitted servers because of that limit.
func (p Plan) excessError(cluster string) error {
	omitted := slices.DeleteFunc(slices.Clone(p.Servers), func(v Verdict) bool { return !hasNote(v.Obstacles, codeTooMany) })
	if len(omitted) == 0 {
		return nil
	}
	return fmt.Errorf("the run has no room for %s: run `lockstep instances recover %s`",
		describeServers(cmp.Or(omitted[0].Name, omitted[0].ID), len(omitted)), cluster)
}
