package explain

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Site returns the sentence for the state of a site.
func Site(s preflight.Site) string {
	return fmt.Sprintf(map[preflight.SiteState]string{
		preflight.SiteWorking:   "site %s is in use",
		preflight.SiteFailing:   "site %s is in use, but no member can work with it",
		preflight.SiteLost:      "site %s is lost: no member reaches it",
		preflight.SiteFollowing: "site %s follows the site in use",
		preflight.SiteStandby:   "site %s answers, and the site in use is lost",
		preflight.SiteBehind:    "site %s does not follow the site in use",
		preflight.SiteAway:      "site %s does not answer",
		preflight.SiteUnknown:   "no member can tell the state of site %s",
	}[s.State], s.ID)
}

func obstacle(o preflight.Obstacle) string {
	return map[preflight.Obstacle]string{
		preflight.ErrInUse:          "it is the site in use",
		preflight.ErrNoLeader:       "this node reaches no leader",
		preflight.ErrNoLiveMember:   "no live member could execute the failover",
		preflight.ErrStuckMember:    "a member cannot stop its driver: power off its node, then remove the member",
		preflight.ErrStale:          "its last measurement is too old",
		preflight.ErrNotFollowing:   "it does not follow",
		preflight.ErrBrokenReplicas: "some replicas are broken: lockstep protection lists them",
		preflight.ErrAhead:          "the storage of the cluster is ahead of the log",
		preflight.ErrHeld:           "the cluster is held",
		preflight.ErrSwitched:       "volumes were switched at the storage: first type lockstep cluster settle CLUSTER",
	}[o]
}

// Unready returns the sentence for a result of [preflight.Unready], or an empty string for nil.
func Unready(err error, target preflight.Measurement) string {
	if errors.Is(err, preflight.ErrNotFollowing) {
		return Error(err) + ": " + whyBroken(target)
	}
	return Error(err)
}

// leastLoss is the shortest span that is shown as a loss, because "0s" would promise too much.
const leastLoss = 100 * time.Millisecond

// Loss returns the words that follow "a forced failover loses".
func Loss(l preflight.Loss) string {
	parts := []string{"an unknown amount of writes"}
	if l.Writes >= 0 {
		parts[0] = "the writes of the last " + Lag(max(l.Writes, leastLoss))
	}
	if l.Writes >= 0 && l.SourceLost {
		parts[0] += " before contact was lost, and any since"
	}
	if l.Excluded > 0 {
		parts = append(parts, "possibly more on "+Count(l.Excluded, "volume")+" with a broken or syncing replica")
	}
	if l.Unreplicated > 0 {
		parts = append(parts, Count(l.Unreplicated, "volume")+" whose type is not replicated")
	}
	if l.Uncopied > 0 {
		parts = append(parts, "up to "+Count(l.Uncopied, "volume")+" created since the last sync")
	}
	if l.Newer != "" {
		parts[len(parts)-1] += "; " + l.Newer + " has newer data"
	}
	return strings.Join(parts, ", and ")
}
