package advice

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// AgainstRestart returns the reasons not to restart a node now. A broken member is no
// reason, since the restart may be its repair.
func (q Quorum) AgainstRestart(node string, clusters []client.Cluster) (reasons []string) {
	if q.votes.Of(node) == preflight.CanVote && q.margin() <= 0 {
		reasons = append(reasons, fmt.Sprintf("the quorum needs its vote (%s)", q.Count().Text))
		for _, absent := range q.Missing {
			reasons = append(reasons, absent.Why)
		}
	}
	for _, id := range q.status.UnfinishedFailovers {
		reasons = append(reasons, fmt.Sprintf("failover %s is under way", id))
	}
	for _, cl := range clusters {
		if cl.Run != nil && cl.Run.State == client.RunRunning {
			reasons = append(reasons, fmt.Sprintf("run %s of %s is under way", cl.Run.ID, cl.Name))
		}
		if servesAlone(node, cl) {
			reasons = append(reasons, "it has the only working member of "+cl.Name)
		}
	}
	return reasons
}

// servesAlone reports whether a cluster works only on this node. A cluster of one member does
// not count: there is no better time for its restart. Nor does one with a standby, which takes over.
func servesAlone(node string, cl client.Cluster) bool {
	working := ServingMembers(cl)
	return len(cl.Members) > 1 && len(working) == 1 && working[0].Node == node && len(standbyMembers(cl)) == 0
}
