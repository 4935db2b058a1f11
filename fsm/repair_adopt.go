package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// AdoptCluster commits the storage's view of a cluster at an operator's request: the
// active site, and an epoch above every token that the storage has seen. The operator
// names the values that were shown. If a newer report has replaced them, the command
// changes nothing. If the storage reports no active site, the gates stay closed until a
// failover opens one. While [State.AwaitsSiteName] holds, the operator may name any site.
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

	// The storage must still report what the operator was shown.
	newest, ahead := s.Ahead(c.Cluster)
	if !ahead {
		return refuseField(ErrConflict, StorageNotAhead, "cluster", c.Cluster)
	}
	active, _ := s.InUse(c.Cluster)
	isNamed := s.AwaitsSiteName(c.Cluster)
	if isNamed {
		if sites := s.BackendIDs(c.Cluster); !slices.Contains(sites, c.ActiveBackendID) {
			return refuseField(ErrInvalid, ActiveSiteInvalid, "site", c.ActiveBackendID, c.Cluster).allowing(sites...)
		}
		active.BackendID = c.ActiveBackendID
	}
	tokenDiffers := newest.Seen.Epoch != c.Epoch || newest.Seen.Claim != c.Claim
	if tokenDiffers || active.BackendID != c.ActiveBackendID { //mutant:adopted-unseen
		return refuse(ErrStale, StorageReportedAnew, c.Cluster, newest.Seen.Epoch, newest.Seen.Claim, active.BackendID)
	}

	doubtful := s.doubtfulVolumes(c.Cluster, active.BackendID)
	cl := new(*old)
	cl.Unadopted = false
	cl.SiteUnknown = false
	cl.AdoptedBy = c.AdoptedBy
	cl.AdoptedAt = m.At

	// A restore also asks for an adoption, although the storage may know no more than the log. A held
	// cluster then stays held, because the log knows that no site is certain (G9).
	storageKnowsMore := s.hasUnknownToken(old)
	storageKnowsMore = storageKnowsMore || (isNamed && active.BackendID != old.ActiveBackendID)
	if storageKnowsMore || !cl.Held || !s.has(recordsSites) { //mutant:adoption-opens-a-held-cluster
		s.adoptSite(cl, active.BackendID, newest.Seen.Epoch, m)
	}

	// The storage has seen failovers that the log lacks, so decisions and records may be outdated (G17).
	if storageKnowsMore && s.has(recordsSites) {
		s.endResyncs(cl.Name, m)                      //mutant:resync-outlives-an-adoption
		s.askSurvey(cl, old.ActiveBackendID, m.Index) //mutant:adoption-without-a-survey
		s.distrustPoints(cl.Name, true)
	}
	s.putCluster(cl, m)
	s.blockMovedVolumes(doubtful, Forced, m) // the failovers that the log lacks may have been forced
	s.cancelOutdatedRun(c.Cluster, m)
	return nil
}

// adoptSite gives a cluster the site that its storage has open, if any, and an epoch above the one
// that the storage has seen. The cluster must be a copy.
func (s *State) adoptSite(cl *Cluster, active string, seen uint64, m Meta) {
	cl.beginEpoch(max(seen, cl.Epoch)+1, m) //mutant:adopted-within-the-epoch
	cl.Held = active == ""
	cl.HeldGroup = ""
	cl.SwitchedAt = m.At
	if !cl.Held {
		cl.ActiveBackendID = active
		cl.SiteEpoch = cl.Epoch
		cl.Uncertain = ""
		s.oldSites.Delete(tree.ChildKey(cl.Name, active))
	}
	s.followSite(cl, m)
	if cl.Held {
		cl.ReplicationStatus = ReplicationFailoverError
		s.disable(cl, ReasonFailoverError, m)
	}
}

// beginEpoch gives a cluster a new fencing token without a failover. The entry stands in for the claim.
// The cluster must be a copy.
func (c *Cluster) beginEpoch(epoch uint64, m Meta) {
	c.Epoch = epoch
	c.Claim = m.Index
	c.Claims = ""
}

// retractAdoption holds a cluster whose adopted site turns out to be demoted. That site was
// unreachable, and the report that called it active came from a state backup.
func (s *State) retractAdoption(cluster, demoted string, m Meta) {
	cl, _ := s.Cluster(cluster)
	_, failoverUnfinished := s.unfinished(cluster)
	wasAdopted := cl.epochIsAdopted() && cl.ActiveBackendID == demoted
	noFailoverSince := cl.Claims == "" && !failoverUnfinished
	if s.has(retractsAdoption) && wasAdopted && noFailoverSince { //mutant:closed-site-stays-adopted
		s.adoptSite(&cl, "", cl.Epoch, m)
		s.putCluster(&cl, m)
	}
}
