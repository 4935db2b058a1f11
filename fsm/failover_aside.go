package fsm

import "cmp"

// DiscardAside requests the deletion of the quarantined volume copies of a site. Mark is the one that the
// operator was shown, so the consent covers nothing that was quarantined later.
type DiscardAside struct {
	Cluster   string `cbor:"1,keyasint"`
	BackendID string `cbor:"2,keyasint"`
	Mark      string `cbor:"3,keyasint"`
}

func (c DiscardAside) apply(s *State, m Meta) error {
	if _, ok := s.clusters.Get(c.Cluster); !ok {
		return clusterNotFound(c.Cluster)
	}
	site, _ := s.Site(c.Cluster, c.BackendID)
	if c.Mark == "" || site.Seen.Aside.Mark != c.Mark { //mutant:unseen-data-discarded
		return refuseField(ErrStale, AsideDiffers, "set_aside", c.Mark, c.BackendID, c.Cluster)
	}
	if err := cmp.Or(s.refuseRescuing(c.Cluster, c.BackendID), s.refuseDiscardingIntact(c.Cluster, c.BackendID)); err != nil {
		return err
	}
	site.Discard = true
	site.Index = m.Index
	s.restoreSite(&site)
	s.touchCluster(c.Cluster, m)
	return nil
}
