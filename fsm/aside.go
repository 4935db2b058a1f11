package fsm

// Aside describes what a driver has set aside at a site: data that only this site had, when
// replication was about to overwrite them. They stay until an operator discards them.
type Aside struct {
	Copies uint64 `cbor:"1,keyasint,omitempty"`              // of volumes and snapshots
	Mark   string `cbor:"2,keyasint,omitempty"`              // changes whenever the copies do
	Note   string `cbor:"3,keyasint,omitempty" chars:"4096"` // where they are, for people
}

// DiscardAside requests the deletion of what a site has set aside. Mark is the one that the
// operator was shown, so the consent covers nothing that was set aside later.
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
	site.Discard, site.Index = true, m.Index
	s.restoreSite(&site)
	s.touchCluster(c.Cluster, m)
	return nil
}
