package fsm

import (
	"cmp"
	"iter"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// LostAt returns the site where a volume was left, if its services cannot reach it since
// the last switch. An unreplicated volume stays at the site that stores it. A volume
// whose promotion failed stays at the last site where it was in use.
func (s *State) LostAt(id string) (site string, lost bool) {
	v, ok := s.stored(id)
	if !ok {
		return "", false
	}
	return s.lostAt(&v)
}

func (s *State) lostAt(v *Volume) (site string, lost bool) {
	if !s.has(sparesLostVolumes) {
		return "", false
	}
	seen, lost := s.derive(v)
	if lost && seen.Replicated && seen.BackendID == "" {
		return s.leftInHistory(&seen), true
	}
	return seen.Site, lost
}

// refuseLost refuses to delete a volume, or its snapshots, while the volume is out of
// reach. The data would stay at the other site without any record of it. If the cluster
// cannot serve, refuseLost returns that error instead, because the commands that it
// suggests would fail.
func (s *State) refuseLost(v *Volume) error {
	site, lost := s.lostAt(v)
	cl, ok := s.clusters.Get(v.ClusterName())
	if !lost || !ok { //mutant:lost-volume-deleted
		return nil
	}
	if err := s.serves(cl); err != nil {
		return err
	}
	return refuseField(ErrConflict, VolumeLeft, "site", site, v.ID)
}

// ForgetVolume forgets a volume that is out of reach, with its snapshots, and leaves its
// data on the storage. An operator uses it if the volume's site will not come back.
type ForgetVolume struct {
	ID   string `cbor:"1,keyasint"`
	Site string `cbor:"2,keyasint"` // site where the volume was left; the state rejects any other one
}

func (c ForgetVolume) apply(s *State, _ Meta) error {
	v, seen, err := s.editVolume(c.ID)
	if err != nil {
		return err
	}
	if cl, ok := s.clusters.Get(v.ClusterName()); ok {
		if err := s.serves(cl); err != nil {
			return err
		}
	}

	site, lost := s.lostAt(v)
	snapshots, busy := s.snapshotsIn(v.ID)
	isMigrating := v.Role != RoleRemains && !v.Retained() && s.refuseUse(v.ID, UseAdminister) != nil
	switch {
	case !lost:
		return refuseField(ErrConflict, VolumeWithinReach, "volume_id", v.ID)
	case c.Site != site: //mutant:forgotten-within-reach
		return refuseField(ErrConflict, VolumeLeftElsewhere, "site", c.Site, v.ID, site).allowing(site)
	case seen.busy() || busy || isMigrating || s.refuseHeld("", append(snapshots, v.ID)...) != nil:
		return refuseField(ErrConflict, VolumeBusy, "volume_id", v.ID)
	case s.attached(v.ID):
		return refuseField(ErrConflict, VolumeAttached, "volume_id", v.ID)
	case len(snapshots) > maxCascade:
		return refuseField(ErrTooLarge, TooManySnapshots, "volume_id", v.ID, maxCascade)
	}

	s.dropWith(&Operation{Snapshots: snapshots}, v)
	return nil
}

// endLost turns the end of an operation into a failure if a switch has put the volume out
// of reach meanwhile. The driver worked at the active site, where the volume is not.
func (c EndOperation) endLost(s *State, op *Operation) EndOperation {
	for _, id := range s.worksOn(op) {
		if _, lost := s.LostAt(id); lost {
			c.Error, c.Update = cmp.Or(c.Error, "out of reach"), VolumeUpdate{} // the text is part of the log's format
		}
	}
	return c
}

// FailedVolume is a volume that did not follow a failover.
type FailedVolume struct {
	ID     string `cbor:"1,keyasint" json:"id"`
	Reason string `cbor:"2,keyasint,omitempty" json:"reason,omitempty"` // the driver's message
}

// staysAt precedes the site's ID at the end of a reason from [State.LeftBehind]. It is part of the replicated
// state, so it never changes.
const staysAt = ", so it stays at "

// NamedReason returns the reason. If that is from [State.LeftBehind], it calls the primary site by the given name.
func (v FailedVolume) NamedReason(primary string) string {
	if cause, found := strings.CutSuffix(v.Reason, staysAt+DefaultBackendID); found {
		return cause + staysAt + primary
	}
	return v.Reason
}

// Missed reports whether a replicated volume is out of reach because it has missed a failover.
// [State.LostAt] says where it is.
func (v *Volume) Missed() bool { return v.ReplicationStatus == ReplicationFailoverError }

// pendingAt returns the site at which a volume's replica waits for its promotion, or "".
func (s *State) pendingAt(v *Volume) string {
	if v.PendingAt == "" || v.BackendID == "" || v.FailedEpoch == 0 || !v.Replicated || v.PendingAt != s.activeSiteOf(v) {
		return ""
	}
	return v.PendingAt
}

// activeSiteOf returns the site of a volume's group, or else that of its cluster.
func (s *State) activeSiteOf(v *Volume) string {
	cl, _ := s.Cluster(v.ClusterName())
	return cl.siteOf(s.replicaGroup(v)).backend
}

// noteMissed keeps the index of the volumes that have missed a failover.
func (s *State) noteMissed(r *record) {
	switch {
	case r.replicated && r.backend != "":
		s.missed.Set(tree.ChildKey(r.ClusterName(), r.id), r.backend)
	case s.missed.Len() > 0:
		s.missed.Delete(tree.ChildKey(r.ClusterName(), r.id))
	}
}

// countMissed returns how many volumes of a cluster have missed a failover.
func (s *State) countMissed(cluster string) (n uint64) {
	missed := func(id string) bool {
		v, ok := s.Volume(id)
		return ok && v.Missed() && v.HasTenantData()
	}
	tree.EachChild(s.missed, cluster, func(key, _ string) bool {
		if missed(key[len(cluster)+1:]) {
			n++
		}
		return true
	})
	if st, ok := s.staged.Get(cluster); ok && st.Epoch != 0 && st.Failed > 0 { // not settled yet
		st.results.Scan(func(id string, r VolumeResult) bool {
			if _, counted := s.missed.Get(tree.ChildKey(cluster, id)); r.Failed && !counted && missed(id) {
				n++
			}
			return true
		})
	}
	return n
}

// bound returns the key of a volume in boundVolumes, the index of the volumes that only one site stores.
func (r *record) bound(id string) string {
	return tree.ChildKey(tree.ChildKey(r.ClusterName(), r.backend), id)
}

// noteBound adds a volume to boundVolumes if only one site stores it.
func (s *State) noteBound(id string, r *record) {
	if !r.replicated && r.backend != "" && r.rare().role == "" {
		s.boundVolumes.Set(r.bound(id), struct{}{})
	}
}

// LeftBehind yields the unreplicated volumes that stay at other sites when the whole
// cluster switches to a site.
func (s *State) LeftBehind(cluster, site string) iter.Seq[FailedVolume] {
	all := tree.ChildKey(cluster, "")
	here := tree.ChildKey(tree.ChildKey(cluster, site), "")
	cause := "it is not replicated" // enters the replicated state
	if !s.has(trustsDriver) {
		cause = "its type is not replicated"
	}
	return func(yield func(FailedVolume) bool) {
		more := true
		each := func(key string, _ struct{}) bool {
			if !strings.HasPrefix(key, all) || strings.HasPrefix(key, here) {
				return false
			}
			at, id, _ := strings.Cut(key[len(all):], "/")
			more = yield(FailedVolume{ID: id, Reason: cause + staysAt + at})
			return more
		}

		// Two passes skip the volumes at the site, which may be many.
		s.boundVolumes.Ascend(all, func(key string, value struct{}) bool {
			if key > here && s.has(leavesBehindOnce) {
				return false
			}
			return each(key, value)
		})
		if more {
			s.boundVolumes.Ascend(here[:len(here)-1]+"0", each) // the character after "/"
		}
	}
}

// OutOfReach returns how many volumes of a cluster were left at other sites, because a failover
// failed for them or they are not replicated.
func (s *State) OutOfReach(cluster string) (volumes uint64) {
	cl, ok := s.clusters.Get(cluster)
	if !ok {
		return 0
	}
	for range s.LeftBehind(cluster, cl.ActiveBackendID) {
		volumes++
	}
	if s.has(recordsSites) {
		return volumes + s.countMissed(cluster)
	}
	return volumes + s.missedInHistory(cl)
}
