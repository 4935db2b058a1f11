package fsm

import (
	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// VolumeResult records what a failover did to one volume. Only volumes that differ from
// the rest have one.
type VolumeResult struct {
	VolumeID string `cbor:"1,keyasint"`
	Failed   bool   `cbor:"2,keyasint,omitempty"`           // the driver's update said error or failover-error
	LeftAt   string `cbor:"3,keyasint,omitempty" since:"3"` // with Failed: where its newest data stay; the state sets it

	PendingAt string `cbor:"8,keyasint,omitempty" json:",omitempty" since:"6"` // with Failed: the site that could not read its replica
	VolumeUpdate
}

// stage holds the results of a failover. They are invisible until the switch is
// committed. From then on, readers see them in each volume, while [SettleResults] moves
// them into the volumes' records in batches. The commit of the switch therefore takes the
// same short time for one volume and for a million.
type stage struct {
	Failover string         `cbor:"1,keyasint"`
	Cluster  string         `cbor:"2,keyasint"`
	Epoch    uint64         `cbor:"3,keyasint,omitempty"` // epoch of the committed switch; 0 before it
	Failed   uint64         `cbor:"4,keyasint,omitempty"` // number of results with Failed set
	At       Time           `cbor:"5,keyasint,omitempty"`
	Group    string         `cbor:"6,keyasint,omitempty"` // the only group whose results count; empty if all count
	Named    []FailedVolume `cbor:"7,keyasint,omitempty"` // the first volumes that failed
	results  tree.Map[string, VolumeResult]
}

// clone returns a copy of st that the caller may change.
func (st *stage) clone() *stage {
	next := new(*st)
	next.results = tree.Copy(st.results)
	return next
}

type stageTable struct {
	staged tree.Map[string, *stage] // by cluster
}

// copyFrom copies each stage, because results are added to it in place.
func (t *stageTable) copyFrom(s *State) {
	t.staged = tree.New[string, *stage]()
	s.staged.Scan(func(cluster string, st *stage) bool {
		t.staged.Set(cluster, st.clone())
		return true
	})
}

func (t *stageTable) sections(*State) []section {
	// A snapshot of the state has the stages without their results, and then all results.
	stages := sectionOf(5, t.staged, func(v *stage) { t.staged.Set(v.Cluster, v.clone()) })
	results := section{number: 6, write: t.writeResults, read: readEach(t.restoreResult)}
	t.staged.Scan(func(_ string, st *stage) bool {
		results.count += st.results.Len()
		return true
	})
	return []section{stages, results}
}

func (t *stageTable) writeResults(enc *cbor.Encoder) (err error) {
	t.staged.Scan(func(cluster string, st *stage) bool {
		err = writeEach(st.results, func(r VolumeResult) any { return stagedResult{cluster, r} })(enc)
		return err == nil
	})
	return err
}

func (t *stageTable) restoreResult(v *stagedResult) {
	if st, ok := t.staged.Get(v.Cluster); ok {
		st.results.Set(v.Result.VolumeID, v.Result)
	}
}

// stagedResult is a result in a snapshot.
type stagedResult struct {
	Cluster string       `cbor:"1,keyasint"`
	Result  VolumeResult `cbor:"2,keyasint"`
}

// merged returns the record of a volume with its result from a committed switch, if that
// is not settled yet. A volume that is not on the storage has no result, because nothing
// was promoted.
func (s *State) merged(v *Volume) Volume {
	out := *v
	st, ok := s.staged.Get(v.ClusterName())
	if !ok || st.Epoch == 0 || v.unmade() { //mutant:results-after-the-switch
		return out
	}
	if st.Group != "" && st.Group != v.GroupID {
		return out // only another group has failed over
	}
	r, ok := st.results.Get(v.ID)
	if !ok {
		return out
	}

	out.update(r.VolumeUpdate)
	if s.has(recordsSites) && out.Replicated {
		out.BackendID = intern(r.LeftAt)
		out.FailedEpoch = 0
		out.PendingAt = intern(r.PendingAt)
	}
	if r.Failed {
		out.FailedEpoch = st.Epoch
	}
	out.UpdatedAt = max(out.UpdatedAt, st.At)
	return out
}

// dropResult drops the committed result of a volume whose record includes it.
func (s *State) dropResult(v *Volume) {
	if st, ok := s.staged.Get(v.ClusterName()); ok && st.Epoch != 0 {
		st.results.Delete(v.ID)
	}
}
