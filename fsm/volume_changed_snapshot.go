package fsm

import (
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// ChangedSnapshot is the finding that the replica of a snapshot has other bytes than the snapshot, and
// cannot be repaired. A failover that promotes the replica puts the snapshot into error, with a [Failure] that its
// owner sees as a message. The finding stays, and is then about the volume's own site. While it does, a
// replica that differs is the intact snapshot, and a failback to that replica ends the failure.
type ChangedSnapshot struct {
	VolumeID   string `cbor:"1,keyasint"`
	SnapshotID string `cbor:"2,keyasint"`
	Site       string `cbor:"3,keyasint"`
	FoundIn    uint64 `cbor:"4,keyasint"` // log index of the last report
}

func (c *ChangedSnapshot) key() string {
	return tree.ChildKey(c.VolumeID, tree.ChildKey(c.SnapshotID, c.Site))
}

type changedSnapshotTable struct {
	changedSnapshots tree.Map[string, *ChangedSnapshot] // volume id/snapshot id/backend id

	comparedSnapshots tree.Map[string, *comparedSnapshot] // snapshot id
}

func (t *changedSnapshotTable) copyFrom(s *State) {
	t.changedSnapshots = tree.Copy(s.changedSnapshots)
	t.comparedSnapshots = tree.Copy(s.comparedSnapshots)
}

func (t *changedSnapshotTable) sections(s *State) []section {
	return []section{sectionOf(72, t.changedSnapshots, s.putChangedSnapshot), sectionOf(85, t.comparedSnapshots, s.putComparedSnapshot)}
}

func (s *State) putChangedSnapshot(c *ChangedSnapshot) { s.changedSnapshots.Set(c.key(), c) }

// ChangedSnapshots yields the findings about the damaged replicas that a failover to a site would promote:
// those of a group, or of the whole cluster.
func (s *State) ChangedSnapshots(cluster, group, site string) iter.Seq[ChangedSnapshot] {
	return func(yield func(ChangedSnapshot) bool) {
		for c := range s.differingSnapshots(cluster, group, site) {
			if !s.isChangedAtOwnSite(&c) && !yield(c) {
				return
			}
		}
	}
}

// isChangedAtOwnSite reports whether the snapshot of a finding was promoted from a damaged replica.
func (s *State) isChangedAtOwnSite(c *ChangedSnapshot) bool {
	v, _ := s.Volume(c.VolumeID)
	own := ChangedSnapshot{VolumeID: c.VolumeID, SnapshotID: c.SnapshotID, Site: v.Site}
	_, changed := s.changedSnapshots.Get(own.key())
	return changed
}

// differingSnapshots is [State.ChangedSnapshots], including the replicas that are the intact ones.
func (s *State) differingSnapshots(cluster, group, site string) iter.Seq[ChangedSnapshot] {
	return func(yield func(ChangedSnapshot) bool) {
		for c := range tree.Values(s.changedSnapshots) {
			_, exists := s.snapshots.Get(c.SnapshotID) // a restore may have dropped it
			if exists && c.Site == site && s.wouldPromote(c.VolumeID, cluster, group, site) && !yield(c) {
				return
			}
		}
	}
}

// PromotedChangedSnapshots yields the ids of a cluster's snapshots that have had other bytes since a
// failover, until their owners delete the message about that.
func (s *State) PromotedChangedSnapshots(cluster string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for f := range tree.Values(s.failures) {
			if !f.IsChangedSnapshot() || f.Dismissed {
				continue
			}
			if of, _ := s.clusterOfVolume(f.VolumeID); of == cluster && !yield(f.SnapshotID) {
				return
			}
		}
	}
}

// IsChangedSnapshot reports whether the failure is that of no operation, but says that a failover has
// promoted a [ChangedSnapshot].
func (f *Failure) IsChangedSnapshot() bool { return f.Why != nil && f.Why.Reason == SnapshotChanged }

// dropChangedSnapshots deletes those findings about the snapshots of a volume that are obsolete.
func (s *State) dropChangedSnapshots(volume string, obsolete func(*ChangedSnapshot) bool) {
	var keys []string
	tree.EachChild(s.changedSnapshots, volume, func(key string, c *ChangedSnapshot) bool {
		if obsolete(c) {
			keys = append(keys, key)
		}
		return true
	})
	for _, key := range keys {
		s.changedSnapshots.Delete(key)
	}
}

// clearChangedSnapshotsBefore deletes the findings that a full pass has not confirmed, as after a resync.
func (s *State) clearChangedSnapshotsBefore(volume, site string, passBeganIn uint64) {
	s.dropChangedSnapshots(volume, func(c *ChangedSnapshot) bool { return c.Site == site && c.FoundIn <= passBeganIn })
}

// promoteChangedSnapshots tells the owners of the changed snapshots that a switch promotes. It returns
// the ids of those snapshots.
func (s *State) promoteChangedSnapshots(cluster, group, site string, m Meta) (ids []string) {
	for _, c := range slices.Collect(s.differingSnapshots(cluster, group, site)) {
		if s.isChangedAtOwnSite(&c) { // the switch brings the intact snapshot back
			s.changedSnapshots.Delete(c.key())
			if f, failed := s.failureOf(c.VolumeID, c.SnapshotID); failed && f.IsChangedSnapshot() {
				s.forgetFailure(c.VolumeID, c.SnapshotID)
				s.replaceSnapshotStatus(c.SnapshotID, StatusError, StatusAvailable, m)
			}
			continue
		}
		s.closeSnapshot(c.SnapshotID, refuseField(ErrConflict, SnapshotChanged, "site", site), m)
		ids = append(ids, c.SnapshotID)
	}
	return ids
}

// ReportChangedSnapshots records snapshots whose replicas at a site have other bytes. The background
// verification reports them, and so does the executor of a failover before the switch. It skips
// snapshots that are gone.
type ReportChangedSnapshots struct {
	Host      string   `cbor:"1,keyasint"`
	Epoch     uint64   `cbor:"2,keyasint"` // under which the member has compared
	Site      string   `cbor:"3,keyasint"`
	Snapshots []string `cbor:"4,keyasint,omitempty" items:"1000"`
}

func (c ReportChangedSnapshots) service() string { return c.Host }

func (c ReportChangedSnapshots) apply(s *State, m Meta) error {
	cl, err := s.clusterInEpoch(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	if !slices.Contains(s.BackendIDs(cl.Name), c.Site) {
		return overtaken()
	}
	for _, id := range c.Snapshots {
		if sn, ok := s.snapshots.Get(id); ok && s.wouldPromote(sn.VolumeID, cl.Name, "", c.Site) {
			s.putChangedSnapshot(&ChangedSnapshot{VolumeID: sn.VolumeID, SnapshotID: id, Site: c.Site, FoundIn: m.Index})
		}
	}
	return nil
}
