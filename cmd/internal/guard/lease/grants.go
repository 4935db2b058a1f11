package lease

import (
	"maps"
	"slices"
	"time"
)

// Grants holds the last grant of each voter. All times are readings of the guard's clock.
type Grants map[string]grant

type grant struct {
	end     time.Duration
	lineage uint64
	voters  []string
}

// Add records the answer to a request that was sent after askedAt. It returns the end of the lease
// that the answer completes, or 0.
func (all Grants) Add(a Answer, askedAt time.Duration) time.Duration {
	if !a.Granted { //mutant:guard-counts-a-refusal
		return 0
	}
	maps.DeleteFunc(all, func(_ string, g grant) bool { return g.end < askedAt })
	if end := askedAt + Duration; end >= all[a.Node].end {
		all[a.Node] = grant{end: end, lineage: a.State.Lineage, voters: a.Voters}
	}

	// Only a majority that agrees on the voters is sure to include a node with every committed entry.
	var ends []time.Duration
	for _, voter := range a.Voters {
		g, granted := all[voter]
		agrees := g.lineage == a.State.Lineage && slices.Equal(g.voters, a.Voters) //mutant:guard-mixes-configurations
		if granted && agrees {
			ends = append(ends, g.end)
		}
	}
	majority := len(a.Voters)/2 + 1 //mutant:guard-lease-from-a-minority
	if len(ends) < majority {
		return 0
	}
	slices.Sort(ends)
	return ends[len(ends)-majority] //mutant:guard-lease-from-the-newest-grant
}
