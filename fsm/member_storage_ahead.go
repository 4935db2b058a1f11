package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A fencing token is an epoch and the log index of a claim. Each site stores the greatest token that it
// has seen, and members report that token. If this log has not issued it, the storage is "ahead" of
// the log: the log was restored from an old copy, or another deployment has used the storage. The
// cluster then refuses all work until an operator adopts the storage, see [AdoptCluster].

// Ahead reports whether the storage of a cluster is ahead of the log. If so, it returns the site with
// the greatest fencing token that this log has not issued.
//
// The storage is also ahead if a state backup from before the last switch was restored. The log
// then knows the active site, which Ahead returns, but the records of the volumes are outdated.
func (s *State) Ahead(cluster string) (site Site, ahead bool) {
	cl, ok := s.clusters.Get(cluster)
	if !ok {
		return Site{}, false
	}
	if s.move.Phase == MoveImporting {
		return Site{}, false // the import takes over the storage's token, see takeStorage
	}

	if site, ok := s.siteWithUnknownToken(cl); ok {
		return site, true
	}
	if cl.Unadopted {
		site, _ = s.Site(cluster, cl.ActiveBackendID) // empty if no member has reported the site
		return site, true
	}
	return Site{}, false
}

// AheadReason says why a cluster's storage is ahead of the log. It returns nil if it is not.
func (s *State) AheadReason(cluster string) *Refusal {
	site, ahead := s.Ahead(cluster)
	if !ahead {
		return nil
	}
	cl, _ := s.clusters.Get(cluster) // Ahead has found it

	// Without an unknown token, the cause is a restored state backup.
	if s.AwaitsSiteName(cluster) {
		return refuseField(ErrAhead, ActiveSiteUnknown, "cluster", cluster, cl.ActiveBackendID)
	}
	if !s.hasUnknownToken(cl) {
		return refuseField(ErrAhead, BackupOutdated, "cluster", cluster, cl.ActiveBackendID)
	}

	// A later epoch means that the log is too old. The same epoch means that another log has issued the token.
	reason := StorageAhead
	if site.Seen.Epoch == cl.Epoch {
		reason = StorageOfAnotherLog
	}
	return refuseField(ErrAhead, reason, "cluster", cluster, site.BackendID, site.Seen.Epoch, site.Seen.Claim, cl.Epoch, s.Fence(cl.Claim))
}

// refuseAhead rejects a command whose driver calls the cluster's storage would fence.
func (s *State) refuseAhead(cluster string) error {
	if reason := s.AheadReason(cluster); reason != nil {
		return reason
	}
	return nil
}

// AwaitsSiteName reports whether [AdoptCluster] must name the active site, because neither the log nor
// the storage knows it.
func (s *State) AwaitsSiteName(cluster string) bool {
	cl, ok := s.clusters.Get(cluster)
	return ok && cl.SiteUnknown && !s.hasUnknownToken(cl)
}

// InUse returns the site that the storage of a cluster reports as active. If several
// sites are active, it returns the one that was opened last.
func (s *State) InUse(cluster string) (active Site, found bool) {
	// If only a restored backup is outdated, trust the log: a report may be from before the last switch.
	if cl, ok := s.clusters.Get(cluster); ok && cl.Unadopted && !s.hasUnknownToken(cl) {
		active, _ = s.Site(cluster, cl.ActiveBackendID)
		active.BackendID = cl.ActiveBackendID // even if no member has reported the site
		return active, true
	}

	for site := range s.Sites(cluster) {
		if !site.Seen.InUse {
			continue
		}
		if !found || s.openedLater(site.Seen, active.Seen) {
			active = site
			found = true
		}
	}
	return active, found
}

// openedLater reports whether a site was opened after another.
func (s *State) openedLater(site, other SiteReport) bool {
	siteOpened := SiteReport{Epoch: site.SinceEpoch, Claim: site.SinceClaim}
	otherOpened := SiteReport{Epoch: other.SinceEpoch, Claim: other.SinceClaim}
	if siteOpened != otherOpened {
		return siteOpened.hasGreaterToken(otherOpened)
	}

	// The driver does not report which token opened a site, so the greatest token of each decides.
	return s.has(adoptsByToken) && site.hasGreaterToken(other) //mutant:first-open-site-adopted
}

// hasGreaterToken compares the fencing tokens of two reports: first by epoch, then by claim.
func (r SiteReport) hasGreaterToken(other SiteReport) bool {
	if r.Epoch != other.Epoch {
		return r.Epoch > other.Epoch
	}
	return r.Claim > other.Claim
}

// hasUnknownToken reports whether any site of a cluster has seen a token that this log has not issued.
func (s *State) hasUnknownToken(cl *Cluster) bool {
	_, found := s.siteWithUnknownToken(cl)
	return found
}

// siteWithUnknownToken returns the site with the greatest token that this log has not issued.
func (s *State) siteWithUnknownToken(cl *Cluster) (greatest Site, found bool) {
	for site := range s.Sites(cl.Name) {
		if !s.isUnknownToken(cl, site.Seen) {
			continue
		}
		if !found || site.Seen.hasGreaterToken(greatest.Seen) {
			greatest = site
			found = true
		}
	}
	return greatest, found
}

// isUnknownToken reports whether a site has seen a fencing token that this log has not issued, in
// the present incarnation or an earlier one.
func (s *State) isUnknownToken(cl *Cluster, report SiteReport) bool {
	if !cl.isUnknownClaim(report.Epoch, report.Claim) {
		return false
	}

	// After a recovery, a token has the sum of the claim and the incarnation, see [State.Fence].
	// Subtract each incarnation in turn, to see whether that one has issued the token.
	for recovery := range tree.Values(s.recoveries) {
		if report.Claim < recovery.Incarnation {
			continue // the token is older than this incarnation
		}
		claim := report.Claim - recovery.Incarnation

		// An incarnation uses the committed claim, and the claims that it has made itself.
		usable := claim == cl.Claim || claim >= recovery.Index
		if usable && !cl.isUnknownClaim(report.Epoch, claim) { //mutant:earlier-incarnation-is-foreign
			return false
		}
	}
	return true
}

// isUnknownClaim reports whether the cluster's own history cannot explain a claim for an epoch.
func (c *Cluster) isUnknownClaim(epoch, claim uint64) bool {
	switch {
	case epoch < c.Epoch:
		// The site has only missed later failovers.
		return false
	case epoch == c.Epoch && (epoch == firstEpoch || c.epochIsAdopted()): //mutant:unseen-site-taken-for-an-old-one
		// No attempt of this log has led to the epoch, so the epoch has exactly one claim.
		return claim != c.Claim //mutant:another-log-not-noticed
	case epoch == c.Epoch:
		// A lower claim belongs to an attempt that failed before the successful one.
		return claim > c.Claim
	case epoch == c.Epoch+1:
		// A failover that is unfinished or has failed may have left its token.
		return !c.hasClaimedNextEpoch(claim)
	default:
		return true
	}
}

// epochIsAdopted reports whether an adoption led to the cluster's epoch. No attempt of this log has
// claimed it then. Another log may have, at a site that was unreachable.
func (c *Cluster) epochIsAdopted() bool {
	return c.AdoptedAt != 0 && c.AdoptedAt == c.SwitchedAt && c.SiteEpoch == c.Epoch
}

// maxClaims is how many claims for the next epoch a cluster remembers.
const maxClaims = 64

// noteClaim records a claim for the next epoch. From now on the storage may have seen its
// token, even if the attempt fails. Claims holds the log indexes since the epoch began,
// oldest first. It is a string because Cluster must stay comparable.
func (c *Cluster) noteClaim(index uint64) {
	claims := strings.Fields(c.Claims)
	claims = append(claims, strconv.FormatUint(index, 10))
	if len(claims) > maxClaims {
		claims = claims[len(claims)-maxClaims:]
	}
	c.Claims = strings.Join(claims, " ")
}

// hasClaimedNextEpoch reports whether noteClaim has recorded a claim, or may have forgotten it.
func (c *Cluster) hasClaimedNextEpoch(claim uint64) bool {
	claims := strings.Fields(c.Claims)
	if slices.Contains(claims, strconv.FormatUint(claim, 10)) {
		return true
	}

	// A full list has dropped its oldest claims, so any claim before the list counts as the cluster's own.
	if len(claims) != maxClaims {
		return false
	}
	oldest, err := strconv.ParseUint(claims[0], 10, 64)
	return err == nil && claim < oldest
}
