package preflight

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// findNoSurvivingQuorum holds if the voters could elect no leader after the loss of the active site. Like
// [subject.findNoSurvivor], it does not apply to a deployment at one site. Nor does it once the storage
// is lost, because the failover is then due, and works while there is a leader.
func (s subject) findNoSurvivingQuorum() error {
	cl := s.cluster()
	if s.lacksLeader() || s.To == cl.ActiveBackendID || len(s.nodeSites()) < 2 {
		return nil
	}
	left := s.quorumWithout(cl.ActiveBackendID)
	if left.Fragile == "" || s.activeSite(s.state, &cl).State == SiteLost {
		return nil
	}

	reason := fmt.Sprintf("the loss of site %s would leave no quorum: %d of %d voters would be up, and a leader needs %d",
		left.Fragile, left.Votes.Able(), len(left.Votes), left.Votes.Needed())
	isGuess := left.Fragile != s.locationOf(cl.ActiveBackendID)
	if isGuess && cl.ActiveBackendID == fsm.DefaultBackendID {
		reason += fmt.Sprintf("; if the primary storage is elsewhere, say where: lockstep cluster site name %s SITE", s.Cluster)
	}
	return Blocker(reason)
}
