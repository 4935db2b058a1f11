package fsm

import (
	"slices"
	"strconv"
	"strings"
)

// maxClaims is how many claims a cluster remembers. It accepts older claims as its own.
const maxClaims = 64

// noteClaim records a claim for the next epoch. From now on a storage may have seen its
// token, even if the attempt fails. Claims holds the log indexes since the epoch began,
// oldest first. It is a string because Cluster must stay comparable.
func (c *Cluster) noteClaim(index uint64) {
	all := append(c.claims(), strconv.FormatUint(index, 10))
	c.Claims = strings.Join(all[max(0, len(all)-maxClaims):], " ")
}

func (c *Cluster) claims() []string { return strings.Fields(c.Claims) }

// ahead reports whether a site has seen a fencing token that this log has not issued, in
// the present incarnation or an earlier one.
func (s *State) ahead(c *Cluster, r SiteReport) bool {
	if !c.ahead(r.Epoch, r.Claim) {
		return false
	}
	for recovery := range values(s.recoveries) {
		claim := r.Claim - recovery.Incarnation                                                                           // wraps around if the token is from before it
		if r.Claim >= recovery.Incarnation && (claim == c.Claim || claim >= recovery.Index) && !c.ahead(r.Epoch, claim) { //mutant:earlier-incarnation-is-foreign
			return false
		}
	}
	return true
}

// ahead reports whether the cluster has made no such claim for the epoch. A claim for the
// next epoch is one of its own: its failover may still commit it, or may have failed.
func (c *Cluster) ahead(epoch, claim uint64) bool {
	switch {
	case epoch < c.Epoch:
		return false
	case epoch == c.Epoch && (epoch == firstEpoch || c.adopted()): //mutant:unseen-site-taken-for-an-old-one
		return claim != c.Claim //mutant:another-log-not-noticed
	case epoch == c.Epoch:
		return claim > c.Claim
	case epoch > c.Epoch+1:
		return true
	}
	all := c.claims()
	if len(all) == maxClaims {
		if oldest, err := strconv.ParseUint(all[0], 10, 64); err == nil && claim < oldest {
			return false
		}
	}
	return !slices.Contains(all, strconv.FormatUint(claim, 10))
}

// adopted reports whether an adoption led to the cluster's epoch. No attempt of this log has
// claimed it then. Another log may have, at a site that was out of reach.
func (c *Cluster) adopted() bool {
	return c.AdoptedAt != 0 && c.AdoptedAt == c.SwitchedAt && c.SiteEpoch == c.Epoch
}

// Ahead returns the site of a cluster with the greatest fencing token, if this log has
// not issued that token. The log is then older than the storage, or belongs to another
// deployment.
//
// The storage is also ahead if a backup from before the last switch was restored. The log
// then knows the site in use, but the records of the volumes are from before.
func (s *State) Ahead(cluster string) (most Site, ahead bool) {
	cl, ok := s.clusters.Get(cluster)
	if !ok || s.move.Phase == MoveImporting { // see takeStorage
		return Site{}, false
	}
	if most, ahead = s.storageAhead(cl); !ahead && cl.Unadopted {
		most, _ = s.Site(cluster, cl.ActiveBackendID)
		return most, true
	}
	return most, ahead
}

// storageAhead is like Ahead, but knows only what the storage says.
func (s *State) storageAhead(cl *Cluster) (most Site, ahead bool) {
	for site := range s.Sites(cl.Name) {
		if s.ahead(cl, site.Seen) && (!ahead || site.Seen.above(most.Seen)) {
			most, ahead = site, true
		}
	}
	return most, ahead
}

func (r SiteReport) above(o SiteReport) bool {
	return r.Epoch > o.Epoch || r.Epoch == o.Epoch && r.Claim > o.Claim
}

// AheadReason says that a cluster's storage is ahead of the log. It returns nil for other
// clusters.
func (s *State) AheadReason(cluster string) *Refusal {
	site, ahead := s.Ahead(cluster)
	if !ahead {
		return nil
	}
	cl, _ := s.clusters.Get(cluster)
	if s.AwaitsSiteName(cluster) {
		return refuseField(ErrAhead, ActiveSiteUnknown, "cluster", cluster, cl.ActiveBackendID)
	}
	if _, says := s.storageAhead(cl); !says {
		return refuseField(ErrAhead, BackupOutdated, "cluster", cluster, cl.ActiveBackendID)
	}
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

// InUse returns the site that the storage of a cluster reports as active. If several
// sites are, it returns the one that was opened last. If only a backup is outdated, the log
// knows better than a report, which may be from before the switch.
func (s *State) InUse(cluster string) (last Site, ok bool) {
	if cl, known := s.clusters.Get(cluster); known && cl.Unadopted {
		if _, says := s.storageAhead(cl); !says {
			last, _ = s.Site(cluster, cl.ActiveBackendID)
			last.BackendID = cl.ActiveBackendID // also if no driver has told its identity
			return last, true
		}
	}
	for site := range s.Sites(cluster) {
		if site.Seen.InUse && (!ok || s.openedLater(site.Seen, last.Seen)) {
			last, ok = site, true
		}
	}
	return last, ok
}

// openedLater reports whether a site was opened after another. If the driver does not say since
// when they are open, the greater token tells.
func (s *State) openedLater(site, other SiteReport) bool {
	since := SiteReport{Epoch: site.SinceEpoch, Claim: site.SinceClaim}
	before := SiteReport{Epoch: other.SinceEpoch, Claim: other.SinceClaim}
	return since.above(before) || since == before && s.has(adoptsByToken) && site.above(other) //mutant:first-open-site-adopted
}

// AwaitsSiteName reports whether [AdoptCluster] must name the active site, because neither the log nor
// the storage knows it.
func (s *State) AwaitsSiteName(cluster string) bool {
	cl, ok := s.clusters.Get(cluster)
	if !ok || !cl.SiteUnknown {
		return false
	}
	_, storageKnows := s.storageAhead(cl)
	return !storageKnows
}
