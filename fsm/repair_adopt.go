package fsm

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
	if says || !cl.Held || !s.has(recordsSites) { // else the log knows that no site is certain (G9) //mutant:adoption-opens-a-held-cluster
		s.adopt(cl, active.BackendID, most.Seen.Epoch, m)
	}
	if says && s.has(recordsSites) {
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

// retractAdoption holds a cluster whose adopted site turns out to be closed. That site was out of
// reach, and the report that called it open came from a backup.
func (s *State) retractAdoption(cluster, closed string, m Meta) {
	cl, _ := s.Cluster(cluster)
	_, moving := s.unfinished(cluster)
	if s.has(retractsAdoption) && cl.adopted() && cl.ActiveBackendID == closed && cl.Claims == "" && !moving { //mutant:closed-site-stays-adopted
		s.adopt(&cl, "", cl.Epoch, m)
		s.putCluster(&cl, m)
	}
}
