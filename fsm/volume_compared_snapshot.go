package fsm

import "slices"

// Where replication can damage a volume, the replica of a snapshot counts only once it has been compared.
// A forced failover puts each other snapshot into error, until an administrator resets its status.

// comparedSnapshot says that a snapshot has the same bytes at some sites.
type comparedSnapshot struct {
	SnapshotID string   `cbor:"1,keyasint"`
	Sites      []string `cbor:"2,keyasint,omitempty"`
	At         Time     `cbor:"3,keyasint,omitempty"`
	Index      uint64   `cbor:"4,keyasint,omitempty"`
}

func (s *State) putComparedSnapshot(c *comparedSnapshot) { s.comparedSnapshots.Set(c.SnapshotID, c) }

// equalSites returns the sites that are known to have the right bytes of a snapshot.
func (s *State) equalSites(v *Volume, snapshot string) []string {
	record, _ := deref(s.comparedSnapshots.Get(snapshot))
	stored, _ := deref(s.verifications.Get(v.ID))
	if record.At < stored.Since { // the volume has new replicas
		return nil
	}

	// After a forced failover, a reprotect may copy the snapshot to the other sites again.
	cluster := s.ClusterVerification(v.ClusterName())
	return slices.DeleteFunc(slices.Clone(record.Sites), func(site string) bool {
		return record.Index < cluster.ForcedIn && site != cluster.ForcedTo
	})
}

// UncomparedSnapshots returns the ids of the available snapshots of a volume whose replicas at a site may be
// damaged, and have been found neither equal nor changed. It is empty before log format 7.
func (s *State) UncomparedSnapshots(v *Volume, site string) (ids []string) {
	if !s.has(closesSnapshots) || !s.AtRisk(v) {
		return nil
	}
	for _, id := range s.VolumeSnapshots(v.ID) {
		sn, _ := deref(s.snapshots.Get(id))
		if sn.Status != StatusAvailable || slices.Contains(sn.AbsentAt, v.Site) || slices.Contains(s.equalSites(v, id), site) {
			continue
		}
		finding := ChangedSnapshot{VolumeID: v.ID, SnapshotID: id, Site: site}
		if _, changed := s.changedSnapshots.Get(finding.key()); !changed {
			ids = append(ids, id)
		}
	}
	return ids
}

// closeSnapshot tells the owner of a snapshot why its data cannot be trusted, and ends its use.
func (s *State) closeSnapshot(id string, why *Refusal, m Meta) {
	sn, _ := deref(s.snapshots.Get(id))
	s.addFailure(&Failure{VolumeID: sn.VolumeID, SnapshotID: id, Why: why}, m)
	s.replaceSnapshotStatus(id, StatusAvailable, StatusError, m)
}

func (s *State) replaceSnapshotStatus(id string, from, to VolumeStatus, m Meta) {
	sn, _ := deref(s.snapshots.Get(id))
	if sn.Status != from || !s.has(closesSnapshots) {
		return
	}
	sn.Status = to
	sn.Nominal = s.nominal(to)
	s.putSnapshot(&sn, m)
}

// IsUncomparedSnapshot reports whether the failure is that of no operation, but says that a forced failover has
// promoted a snapshot that was never compared.
func (f *Failure) IsUncomparedSnapshot() bool {
	return f.Why != nil && f.Why.Reason == SnapshotUncompared
}

// ReportEqualSnapshots records snapshots whose replicas at a site have the right bytes. It skips snapshots
// that are gone, and is [ErrStale] after a switch.
type ReportEqualSnapshots struct {
	Host      string   `cbor:"1,keyasint"`
	Epoch     uint64   `cbor:"2,keyasint"` // under which the member has compared
	Site      string   `cbor:"3,keyasint"`
	Snapshots []string `cbor:"4,keyasint,omitempty" items:"1000"`
}

func (c ReportEqualSnapshots) service() string { return c.Host }

func (c ReportEqualSnapshots) apply(s *State, m Meta) error {
	cl, err := s.clusterInEpoch(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	if !slices.Contains(s.BackendIDs(cl.Name), c.Site) {
		return overtaken()
	}
	for _, id := range c.Snapshots {
		sn, exists := s.snapshots.Get(id)
		if !exists || !s.wouldPromote(sn.VolumeID, cl.Name, "", c.Site) {
			continue
		}
		v, _ := s.Volume(sn.VolumeID)
		sites := append(s.equalSites(&v, id), v.Site, c.Site)
		slices.Sort(sites)
		s.putComparedSnapshot(&comparedSnapshot{SnapshotID: id, Sites: slices.Compact(sites), At: m.At, Index: m.Index})
	}
	return nil
}
