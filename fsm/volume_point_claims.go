package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// The members of a cluster share its open rollbacks. Each holds a [Lock] of its own while it takes part, and claims
// rollbacks under that lock. A member gives up its lock only after its driver's calls have ended, and the leader frees
// it only after the member's lease. So a claim lasts as long as its lock, and no two members work on one set (G27).

// PointsLock is held by the member that takes the recovery points of its cluster. That member also makes the
// rollbacks that are not [Rollback].Shared.
const PointsLock = "lockstep:points"

// RollbackLock returns the name of the lock under which a member claims rollbacks.
func RollbackLock(host string) string { return PointsLock + ":" + host }

// patientTries is how many tries a rollback gets before it counts as stuck.
const patientTries = 3

// IsStuck reports whether an open rollback keeps failing. Members still repeat it, but nothing waits for it.
func (r *Rollback) IsStuck() bool {
	if r.Shared {
		return r.Tries > patientTries
	}
	return r.Problem != ""
}

// HasOpenRollbacks reports whether any volume of a cluster has yet to return to a point.
func (s *State) HasOpenRollbacks(cluster string) bool { return tree.HasChild(s.openRollbacks, cluster) }

// OpenRollbacks yields the histories of a cluster that have an open rollback, by set.
func (s *State) OpenRollbacks(cluster string) iter.Seq[PointHistory] {
	return func(yield func(PointHistory) bool) {
		tree.EachChild(s.openRollbacks, cluster, func(_ string, h *PointHistory) bool { return yield(*h) })
	}
}

// DueVolumes returns the volumes of a history's rollback that a member can handle now, which includes deleted ones. The
// others have missed the failover, and wait for its completion.
func (s *State) DueVolumes(h *PointHistory) []string {
	if !h.Rollback.IsOpen() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(h.Rollback.Volumes), func(id string) bool {
		v, exists := s.Volume(id)
		return exists && !v.Blocked.Has(CauseRollback)
	})
}

// IsClaimed reports whether a member may be working on the rollback of a history.
func (s *State) IsClaimed(h *PointHistory) bool {
	if h.Rollback == nil {
		return false
	}
	_, isHeld := s.lockAt(h.Cluster, h.Rollback.Lock)
	return isHeld
}

// strandRollback makes a rollback stuck, because its try cannot be ended. No other member may take it over
// meanwhile, so a wait for it would have no end.
func (s *State) strandRollback(h *PointHistory, problem string) {
	next := h.editRollback()
	next.Rollback.Tries = max(h.Rollback.Tries, patientTries+1)
	next.Rollback.Problem = problem
	s.putPointHistory(next)
}

// strandClaims strands the rollbacks of a member whose driver cannot be killed.
func (s *State) strandClaims(svc *Service) {
	for _, h := range slices.Collect(s.OpenRollbacks(svc.ClusterName())) {
		if lock, _ := s.lockAt(h.Cluster, h.Rollback.Lock); lock.Host == svc.Host {
			s.strandRollback(&h, h.Rollback.Problem)
		}
	}
}

// lockAt returns the lock of a cluster with an index.
func (s *State) lockAt(cluster string, index uint64) (Lock, bool) {
	return deref(s.locks.Get(tree.ChildKey(cluster, tree.IndexKey(index))))
}

// IsReturning reports whether only an open rollback blocks a volume, so that it becomes usable without an operator.
func (s *State) IsReturning(volume string) bool {
	if s.openRollbacks.Len() == 0 {
		return false
	}
	v, _ := s.Volume(volume)
	_, isOpen := s.OpenRollbackOf(volume)
	return isOpen && v.Blocked == CauseRollback
}

// RollbackAdvances reports whether it is worth waiting for the rollback of a volume: it is not stuck, and a member
// is at work. That needs no clock, because a member ends each call that makes no progress.
func (s *State) RollbackAdvances(volume string) bool {
	h, isOpen := s.OpenRollbackOf(volume)
	return isOpen && !h.Rollback.IsStuck() && s.MakesRollbacks(h.Cluster)
}

// AwaitsRollback reports whether an operation must not run yet, because it needs a volume that is returning to a
// point. Such an operation began before a failover, or deletes the volume. It waits for no rollback that is stuck.
func (s *State) AwaitsRollback(op Operation) bool {
	if s.openRollbacks.Len() == 0 {
		return false
	}
	return slices.ContainsFunc(slices.Concat(s.worksOn(&op), s.reads(&op)), func(id string) bool {
		if sn, isSnapshot := s.snapshots.Get(id); isSnapshot {
			id = sn.VolumeID
		}
		h, isOpen := s.OpenRollbackOf(id)
		return isOpen && !h.Rollback.IsStuck() && slices.Contains(s.DueVolumes(&h), id)
	})
}

// MakesRollbacks reports whether a member of a cluster would work on its open rollbacks now.
func (s *State) MakesRollbacks(cluster string) (works bool) {
	cl, _ := s.Cluster(cluster)
	tree.EachChild(s.locks, cluster, func(_ string, l *Lock) bool {
		svc, _ := s.Service(l.Host)
		works = strings.HasPrefix(l.Name, PointsLock) && !svc.Stuck && s.admitsLook(l.Host, cl.Epoch)
		return !works
	})
	return works
}

// OpenRollbackOf returns the history in which a volume has yet to return to a point.
func (s *State) OpenRollbackOf(volume string) (PointHistory, bool) {
	for _, h := range s.PointHistoriesOf(volume) {
		if h.Rollback.IsOpen() && slices.Contains(h.Rollback.Volumes, volume) {
			return h, true
		}
	}
	return PointHistory{}, false
}

// ClaimRollbacks gives a member one try of the rollbacks of some sets. It skips those that another member has. It
// is [ErrStale] if the member has lost its lock, or a failover has begun.
type ClaimRollbacks struct {
	Host  string   `cbor:"1,keyasint"`
	Epoch uint64   `cbor:"2,keyasint"`
	Lock  uint64   `cbor:"3,keyasint"` // the index of its [RollbackLock]
	Sets  []string `cbor:"4,keyasint,omitempty"`
}

func (c ClaimRollbacks) service() string { return c.Host }

func (c ClaimRollbacks) apply(s *State, _ Meta) error {
	cl, err := s.clusterOfPointReport(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	if lock, _ := s.lockAt(cl.Name, c.Lock); lock.Host != c.Host {
		return overtaken()
	}

	for _, set := range c.Sets {
		h := s.PointHistory(cl.Name, set)
		if !h.Rollback.IsOpen() || !h.Rollback.Shared || s.IsClaimed(&h) { //mutant:two-members-return-one-set
			continue
		}
		next := h.editRollback()
		next.Rollback.Lock = c.Lock
		next.Rollback.Tries++
		s.putPointHistory(next)
	}
	return nil
}
