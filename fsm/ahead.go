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

// planAhead gives up a failover at once if the storage is ahead of the log, because every
// attempt would be fenced. It waits for a call that is under way.
func (s *State) planAhead(f *Failover, o Observation) (cmd Command, decided bool) {
	reason := s.AheadReason(f.Cluster)
	atWork := f.Phase == Promoting && f.ClaimIndex != 0 && !f.Ended && !o.LeaseExpired[f.Executor]
	if reason == nil || atWork || f.Phase != Draining && f.Phase != Promoting {
		return nil, false
	}
	return GiveUp{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: o.Term, Error: reason}, true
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
		since := SiteReport{Epoch: site.Seen.SinceEpoch, Claim: site.Seen.SinceClaim}
		before := SiteReport{Epoch: last.Seen.SinceEpoch, Claim: last.Seen.SinceClaim}
		if site.Seen.InUse && (!ok || since.above(before)) {
			last, ok = site, true
		}
	}
	return last, ok
}

// AdoptCluster commits the storage's view of a cluster at an operator's request: the
// active site, and an epoch above every token that the storage has seen. The operator
// names the values that were shown. If a newer report has replaced them, the command
// changes nothing. If the storage reports no active site, the gates stay closed until a
// failover opens one.
type AdoptCluster struct {
	Cluster         string `cbor:"1,keyasint"`
	ActiveBackendID string `cbor:"2,keyasint,omitempty"` // the site that the storage reports as active; empty for none
	Epoch           uint64 `cbor:"3,keyasint"`           // with Claim: the greatest token that the storage has seen
	Claim           uint64 `cbor:"4,keyasint,omitempty"`
	AdoptedBy       string `cbor:"5,keyasint,omitempty"`
}

func (c AdoptCluster) apply(s *State, m Meta) error {
	old, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return clusterNotFound(c.Cluster)
	}
	if f, ok := s.unfinished(c.Cluster); ok {
		return failingOver(f)
	}
	most, ahead := s.Ahead(c.Cluster)
	if !ahead {
		return refuseField(ErrConflict, StorageNotAhead, "cluster", c.Cluster)
	}
	active, _ := s.InUse(c.Cluster)
	if most.Seen.Epoch != c.Epoch || most.Seen.Claim != c.Claim || active.BackendID != c.ActiveBackendID { //mutant:adopted-unseen
		return refuse(ErrStale, StorageReportedAnew, c.Cluster, most.Seen.Epoch, most.Seen.Claim, active.BackendID)
	}
	cl := new(*old)
	cl.Unadopted, cl.AdoptedBy, cl.AdoptedAt = false, c.AdoptedBy, m.At
	_, says := s.storageAhead(old)
	if says || !cl.Held || !s.recordsSites() { // else the log knows that no site is certain (G9) //mutant:adoption-opens-a-held-cluster
		s.adopt(cl, active.BackendID, most.Seen.Epoch, m)
	}
	if says && s.recordsSites() {
		s.endResyncs(cl.Name, m)                      //mutant:resync-outlives-an-adoption
		s.askSurvey(cl, old.ActiveBackendID, m.Index) //mutant:adoption-without-a-survey
	}
	s.putCluster(cl, m)
	s.outdateRun(c.Cluster, m)
	return nil
}

// adopt gives a cluster the site that its storage has open, if any, and an epoch above the one
// that the storage has seen. The cluster must be a copy.
func (s *State) adopt(cl *Cluster, active string, seen uint64, m Meta) {
	cl.Epoch, cl.Claim, cl.Claims = max(seen, cl.Epoch)+1, m.Index, "" //mutant:adopted-within-the-epoch
	cl.Held, cl.HeldGroup, cl.SwitchedAt = active == "", "", m.At
	if !cl.Held {
		cl.ActiveBackendID, cl.SiteEpoch, cl.Uncertain = active, cl.Epoch, ""
		s.oldSites.Delete(childKey(cl.Name, active))
	}
	s.followSite(cl, m)
	if cl.Held {
		cl.ReplicationStatus = ReplicationFailoverError
		s.disable(cl, ReasonFailoverError, m)
	}
}
