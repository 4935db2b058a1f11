package fsm

import (
	"cmp"
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A replicated volume that misses a failover has its newest data at one site only, like an
// unreplicated one. Its record names that site in BackendID, until a failover to that site has
// promoted it. A copy at any other site is older, so no other failover may promote it (G17). The
// exception is in failover_pending_volumes.go.

// missedVolumes yields the id and the site of each volume that f would promote if it had not missed
// an earlier failover.
func (s *State) missedVolumes(f *Failover) iter.Seq2[string, string] {
	return func(yield func(id, site string) bool) {
		tree.EachChild(s.missed, f.Cluster, func(key, site string) bool {
			v, _ := s.stored(key[len(f.Cluster)+1:])
			inScope := f.Group == "" || f.Group == v.GroupID
			if v.unmade() || !inScope {
				return true
			}
			return yield(v.ID, site)
		})
	}
}

// reopensMissed reports whether a forced failover to the active site has work to do there: a volume that an
// earlier failover could not make writable.
func (s *State) reopensMissed(f *Failover) bool {
	for _, site := range s.missedVolumes(f) {
		if site == f.Target && f.Mode == Forced {
			return true
		}
	}
	return false
}

// locateResult returns a result with the site at which it leaves its volume. Whatever a driver says, a
// volume has failed if its newest data are at another site than the target, unless it is pending there.
func (s *State) locateResult(f *Failover, r VolumeResult) VolumeResult {
	r.LeftAt = ""
	v, ok := s.stored(r.VolumeID)
	cl, known := s.clusters.Get(f.Cluster)
	if !s.has(recordsSites) || !ok || !known || !v.Replicated {
		return r
	}

	leftAlone := v.BackendID != "" && !s.Promotes(f, &v)
	if leftAlone && !r.Failed { //mutant:older-copy-promoted
		r = VolumeResult{VolumeID: v.ID, Failed: true}
	}

	// Only a failed result can leave its volume pending.
	switch {
	case leftAlone:
		r.PendingAt = s.pendingAt(&v)
	case !r.Failed && v.PendingAt != "":
		r.PendingAt = ""
		r.Clear |= FieldReplicationExtendedStatus // it says why the replica was unreadable
	case !r.Failed:
		r.PendingAt = ""
	}

	if r.Failed {
		r.LeftAt = cmp.Or(v.BackendID, cl.siteOf(s.replicaGroup(&v)).backend) //mutant:left-where-it-was-not
	}
	return r
}

// stageMissed adds the missing results of volumes that had missed a failover. A driver may
// omit the volumes that it has promoted, and is not asked for the others.
func (s *State) stageMissed(f *Failover, m Meta) {
	for id := range s.missedVolumes(f) {
		st := s.stageOf(f, m)
		if _, reported := st.results.Get(id); !reported {
			st.add(s.locateResult(f, VolumeResult{VolumeID: id}))
		}
	}
}
