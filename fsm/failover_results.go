package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// dropStaged drops the staged results of a cluster unless their switch is committed.
func (s *State) dropStaged(cluster string) {
	if st, ok := s.staged.Get(cluster); ok && st.Epoch == 0 { //mutant:staged-results-kept
		s.staged.Delete(cluster)
	}
}

// hasUnsettledResults reports whether results of the previous switch still wait for [SettleResults].
// A cluster has one set of staged results, so no new attempt can begin until then.
func (s *State) hasUnsettledResults(cluster string) bool {
	st, ok := s.staged.Get(cluster)
	return ok && st.Epoch != 0
}

// MaxStagedResults is how many results one [StageResults] may carry, and how many one
// [SettleResults] settles. Applying either takes at most tens of milliseconds.
const MaxStagedResults = 2000

// StageResults records results of a promotion before the switch is committed. They come
// in chunks, because no log entry may exceed [MaxEntry].
type StageResults struct {
	Failover   string         `cbor:"1,keyasint"`
	Attempt    uint64         `cbor:"2,keyasint"`
	ClaimIndex uint64         `cbor:"3,keyasint"`
	Results    []VolumeResult `cbor:"4,keyasint" items:"2000"`
}

func (c StageResults) attempt() (failover string, attempt uint64) { return c.Failover, c.Attempt }

func (c StageResults) apply(s *State, m Meta) error {
	f, err := s.claimedFailover(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}
	if len(c.Results) > MaxStagedResults {
		return refuseField(ErrTooLarge, TooManyItems, "results", len(c.Results), MaxStagedResults)
	}
	st := s.stageOf(f, m)
	for _, r := range c.Results {
		r.Failed = r.Failed && !s.isBeingDeleted(r.VolumeID) //mutant:deleted-volume-must-follow
		st.add(s.locateResult(f, r))
	}
	return nil
}

// stageOf returns the stage of a failover, for the caller to add results.
func (s *State) stageOf(f *Failover, m Meta) *stage {
	st, ok := s.staged.Get(f.Cluster)
	if !ok {
		st = &stage{Failover: f.ID, Cluster: f.Cluster, Group: f.Group, results: tree.New[string, VolumeResult]()}
		s.staged.Set(f.Cluster, st)
	}
	st.At = m.At
	return st
}

// add stages a result, in place of an earlier one for its volume.
func (st *stage) add(r VolumeResult) {
	old, _ := st.results.Set(r.VolumeID, r)
	if old.Failed { //mutant:failure-staged-twice-counts-twice
		st.Failed--
	}
	if r.Failed {
		st.Failed++
	}
	if old.Failed || r.Failed {
		st.updateNamedFailures(r)
	}
}

// checkStaged rejects the end of a promotion unless all its results are staged.
func (s *State) checkStaged(cluster string, want uint64) error {
	var results uint64
	if st, ok := s.staged.Get(cluster); ok {
		results = uint64(st.results.Len())
	}
	if results != want { //mutant:switch-without-results
		return refuseField(ErrConflict, ResultsIncomplete, "results", want, results)
	}
	return nil
}

// commitStaged makes the staged results visible, in the epoch that f has led to. It edits f,
// which must be a copy.
func (s *State) commitStaged(f *Failover) {
	if st, ok := s.staged.Get(f.Cluster); ok {
		f.Results = uint64(st.results.Len())
		f.FailedCount = st.Failed
		f.NamedFailed = st.Named
		st.Epoch = f.Epoch
	}
}

// isBeingDeleted reports whether a member is deleting a volume. The storage may have deleted
// it already, so the volume need not follow a failover. The member repeats the deletion
// at the new site.
func (s *State) isBeingDeleted(id string) bool {
	v, ok := s.stored(id)
	return ok && v.Status == StatusDeleting && !v.Nominal && s.has(excusesDeleted)
}

// The record of a failover names at most this many volumes that did not follow, with reasons
// of this length. It counts all of them.
const (
	maxNamed  = 50
	maxReason = 200 // bytes
)

// updateNamedFailures updates the list of failed volumes after a result. It replaces the list instead of
// editing it, because copies of st share it.
func (st *stage) updateNamedFailures(r VolumeResult) {
	named := slices.DeleteFunc(slices.Clone(st.Named), func(v FailedVolume) bool { return v.ID == r.VolumeID })
	if r.Failed && len(named) < maxNamed {
		named = append(named, FailedVolume{ID: r.VolumeID, Reason: truncateReason(r.ReplicationExtendedStatus)})
	}
	st.Named = named
}

// SettleResults moves committed results into the records of their volumes. Readers see no
// difference.
type SettleResults struct {
	Cluster string `cbor:"1,keyasint"`
	Epoch   uint64 `cbor:"2,keyasint"`
	Term    uint64 `cbor:"3,keyasint"`
}

func (c SettleResults) apply(s *State, m Meta) error {
	st, ok := s.staged.Get(c.Cluster)
	if !ok || st.Epoch != c.Epoch || st.Epoch == 0 || c.Term != m.Term {
		return overtaken()
	}
	for range MaxStagedResults {
		id, _, ok := st.results.Min()
		if !ok {
			break
		}
		// A driver may report volumes that are deleted, or belong to another cluster.
		if v, ok := s.stored(id); ok && v.ClusterName() == c.Cluster {
			s.store(pack(new(s.merged(&v))))
		}
		st.results.Delete(id)
	}
	if st.results.Len() == 0 {
		s.staged.Delete(c.Cluster)
	}
	return nil
}

// recordUnreplicated records the volumes that stay at other sites because they are not replicated.
// A log of format 1 has only their number.
func (f *Failover) recordUnreplicated(s *State) {
	f.NamedFailed = slices.Clip(f.NamedFailed) // the staged results share it
	for v := range s.LeftBehind(f.Cluster, f.Target) {
		f.Unreplicated++
		if s.has(namesUnreplicated) && len(f.NamedFailed) < maxNamed {
			f.NamedFailed = append(f.NamedFailed, v)
		}
	}
}
