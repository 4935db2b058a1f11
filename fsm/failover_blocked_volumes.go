package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A switch blocks a volume by making a site active that has a [Divergence] of it (G26). So it writes only where
// that does not say enough: for a faulty replica, and for a volume that was blocked before.

// BlockedVolume is a volume that a failover blocks.
type BlockedVolume struct {
	ID     string   `cbor:"1,keyasint" json:"id"`
	Causes []string `cbor:"2,keyasint,omitempty" json:"causes,omitempty"` // see [DivergenceCauses.Names]
}

// doubtfulVolume is a volume that a switch may block, as it is before the switch.
type doubtfulVolume struct {
	id   string
	site string
}

// doubtfulVolumes returns the volumes of a cluster that have a divergence, or a finding about their replica at
// a site. They are ordered by id.
func (s *State) doubtfulVolumes(cluster, target string) []doubtfulVolume {
	if !s.has(blocksVolumes) {
		return nil
	}
	var ids []string
	for d := range tree.Values(s.divergences) {
		ids = append(ids, d.VolumeID)
	}
	for f := range tree.Values(s.suspects) {
		if f.Site == target {
			ids = append(ids, f.VolumeID)
		}
	}
	slices.Sort(ids)

	var doubtful []doubtfulVolume
	for _, id := range slices.Compact(ids) {
		if v, _ := s.Volume(id); v.ClusterName() == cluster && v.Replicated && !v.unmade() {
			doubtful = append(doubtful, doubtfulVolume{id: id, site: v.Site})
		}
	}
	return doubtful
}

// divergenceAfterMove returns the divergence that a volume has at a site once it has moved there. It has no
// causes if the volume is usable there.
func (s *State) divergenceAfterMove(v doubtfulVolume, target string, mode Mode) Divergence {
	d := Divergence{VolumeID: v.id, Site: target}

	// A switchover gives the target all data, and has repaired it. A forced failover takes the replica as it is.
	if mode != Planned {
		if recorded, ok := s.Divergence(v.id, target); ok {
			d = recorded
		}
		if f, found := s.suspects.Get(d.key()); found && !f.Untested { //mutant:damaged-replica-is-available
			d.Causes |= CauseDamage
		}
	}

	// Replication copies a blocked volume like any other, so the block follows it to each site but the intact one.
	block, wasBlocked := s.Divergence(v.id, v.site)
	if !wasBlocked || block.IntactAt == target { //mutant:failback-unblocks-the-same-data
		return d
	}
	if block.Causes.Has(CauseTransfer | CauseOffer) {
		ownersDiffer := d.Causes.Has(CauseTransfer) && d.FormerProjectID != block.FormerProjectID
		block.Mixed = block.Mixed || d.Mixed || ownersDiffer
	}
	if d.Causes.Has(CauseTransfer) && !block.Causes.Has(CauseTransfer) {
		d.IntactAt = block.IntactAt
		d.Causes |= block.Causes
		return d
	}
	block.Site = target
	block.Causes |= d.Causes
	return block
}

// blockMovedVolumes records the divergences of those volumes that a committed switch has moved. It returns the
// volumes that are blocked at their new site.
func (s *State) blockMovedVolumes(before []doubtfulVolume, mode Mode, m Meta) (blocked []BlockedVolume) {
	for _, was := range before {
		v, _ := s.Volume(was.id)
		if v.Site == was.site || v.Missed() {
			continue
		}
		d := s.divergenceAfterMove(was, v.Site, mode)
		d.Index = m.Index

		// Nothing replicates to a former primary until an operator reprotects it.
		_, wasBlocked := s.Divergence(was.id, was.site)
		left, _ := deref(s.oldSite(v.ClusterName(), was.site))
		if isKept := left.State == OldSiteClosed || left.needsDemotion(); isKept && !wasBlocked {
			d.IntactAt = was.site
		}
		s.putDivergence(&d)
		s.demoteBlock(was)
		if d.Causes != 0 && v.HasTenantData() {
			blocked = append(blocked, BlockedVolume{ID: v.ID, Causes: d.Causes.Names()})
		}
	}
	return blocked
}

// demoteBlock turns the block of a volume at a site that it has left into the record of an unconfirmed replica.
func (s *State) demoteBlock(was doubtfulVolume) {
	if d, ok := s.Divergence(was.id, was.site); ok {
		d.IntactAt = ""
		s.putDivergence(&d)
	}
}

// VolumesToBlock returns the volumes that a failover would block if it switched now, by id.
func (s *State) VolumesToBlock(f *Failover) (blocked []BlockedVolume) {
	for _, was := range s.doubtfulVolumes(f.Cluster, f.Target) {
		v, _ := s.Volume(was.id)
		inScope := f.Group == "" || f.Group == v.GroupID
		if !inScope || !v.HasTenantData() || v.Site == f.Target || !s.Promotes(f, &v) {
			continue
		}
		if d := s.divergenceAfterMove(was, f.Target, f.Mode); d.Causes != 0 {
			blocked = append(blocked, BlockedVolume{ID: v.ID, Causes: d.Causes.Names()})
		}
	}
	return blocked
}

func (f *Failover) noteBlocked(blocked []BlockedVolume) {
	f.BlockedCount = uint64(len(blocked))
	f.Blocked = slices.Clone(blocked[:min(len(blocked), maxNamed)])
}
