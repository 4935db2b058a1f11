package explain

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Site returns the sentence for the state of a site.
func Site(s preflight.Site, n Naming) string {
	return fmt.Sprintf(map[preflight.SiteState]string{
		preflight.SiteWorking:   "%s is active",
		preflight.SiteFailing:   "%s is active, but no member can work with it",
		preflight.SiteLost:      "%s is lost: no member reaches it",
		preflight.SiteFollowing: "%s is replicating from the active site",
		preflight.SiteStandby:   "%s is reachable, and the active site is lost",
		preflight.SiteBehind:    "%s is not replicating from the active site",
		preflight.SiteAway:      "%s is unreachable",
		preflight.SiteUnknown:   "no member can tell the state of %s",
	}[s.State], n.SitePhrase(s.ID))
}

// blockerSentence returns the blocker's own text, unless that text is only a keyword.
func blockerSentence(b preflight.Blocker) string {
	sentences := map[preflight.Blocker]string{
		preflight.ErrInUse:          "the site is already active",
		preflight.ErrNoLeader:       "this node reaches no leader",
		preflight.ErrNoLiveMember:   "no live member could execute the failover",
		preflight.ErrStuckMember:    "a member cannot stop its driver: power off its node, then remove the member",
		preflight.ErrStale:          "the site has no recent replication measurement",
		preflight.ErrNotFollowing:   "the site is not replicating",
		preflight.ErrBrokenReplicas: "some replicas are broken: lockstep protection lists them",
		preflight.ErrTargetFull:     "the target's pool is full: free space there, or add capacity",
		preflight.ErrSourceFull:     "the active site's pool is full, so its volumes cannot be demoted: free space there, or add capacity",
		preflight.ErrAhead:          "the cluster's storage is ahead of the Raft log",
		preflight.ErrHeld:           "the cluster is held to prevent split brain",
		preflight.ErrSwitched:       "volumes were promoted or demoted manually: first type lockstep cluster settle CLUSTER",
	}
	return cmp.Or(sentences[b], b.Error())
}

// Unready returns the sentence for the reason why a target is not ready, or an empty string for nil.
func Unready(err error, target preflight.Measurement) string {
	if errors.Is(err, preflight.ErrNotFollowing) {
		return Error(err) + ": " + whyBroken(target)
	}
	return Error(err)
}

// Loss returns the words that follow "a forced failover loses".
func Loss(l preflight.Loss, n Naming) string {
	parts := []string{"an unknown amount of writes"}
	if l.Writes >= 0 {
		parts[0] = "the writes of the last " + ShownLag(l.Writes)
	}
	if l.Newest > 0 && ShownLag(l.Newest) != ShownLag(l.Writes) {
		parts[0] += " (disks return to a recovery point; " + ShownLag(l.Newest) + " with --recovery newest)"
	}
	if l.Writes >= 0 && l.SourceLost {
		parts[0] += " before contact was lost, and any since"
	}

	if l.Excluded > 0 {
		parts = append(parts, "possibly more on "+Count(l.Excluded, "broken or syncing replica"))
	}
	if l.AtRisk > 0 {
		parts = append(parts, "possibly data on up to "+Count(l.AtRisk, "replica")+" that replication has damaged since the last verification")
	}
	if l.Unreplicated > 0 {
		parts = append(parts, "access to "+Count(l.Unreplicated, "unreplicated volume"))
	}
	if l.Uncopied > 0 {
		parts = append(parts, "up to "+Count(l.Uncopied, "volume")+" created since the last sync")
	}

	if l.Newer != "" {
		parts[len(parts)-1] += "; " + n.SiteName(l.Newer) + " has newer data"
	}
	return strings.Join(parts, ", and ")
}
