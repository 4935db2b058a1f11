package fsm

import (
	"slices"

	"github.com/fxamacker/cbor/v2"
)

// VolumeResult records what a failover did to one volume. Only volumes that differ from
// the rest have one.
type VolumeResult struct {
	VolumeID string `cbor:"1,keyasint"`
	Failed   bool   `cbor:"2,keyasint,omitempty"`           // the driver's update said error or failover-error
	LeftAt   string `cbor:"3,keyasint,omitempty" since:"3"` // with Failed: where its newest data stay; the state sets it
	VolumeUpdate
}

// VolumeUpdate is what a driver reports about a volume or a snapshot. Empty fields leave
// the record unchanged, unless Clear names them. Snapshots have only the first two.
type VolumeUpdate struct {
	ProviderID                string `cbor:"11,keyasint,omitempty"`
	ProviderLocation          string `cbor:"12,keyasint,omitempty" chars:"4096"`
	ReplicationExtendedStatus string `cbor:"13,keyasint,omitempty" chars:"4096"`
	ReplicationDriverData     string `cbor:"14,keyasint,omitempty" chars:"4096"`
	Clear                     Fields `cbor:"15,keyasint,omitempty"`
	ProviderAuth              string `cbor:"16,keyasint,omitempty" json:"-" since:"3" chars:"4096"` // sealed
	ProviderData              string `cbor:"17,keyasint,omitempty" json:",omitempty" since:"3" chars:"4096"`
}

// Fields is a set of the fields that a driver reports.
type Fields uint8

// The fields that an update can clear. Values are stored: append only.
const (
	FieldProviderID Fields = 1 << iota
	FieldProviderLocation
	FieldReplicationExtendedStatus
	FieldReplicationDriverData
	FieldProviderAuth
	FieldProviderData
)

// set changes one field of a record, if the update says so.
func (u *VolumeUpdate) set(field *string, value string, name Fields) {
	if value != "" || u.Clear&name != 0 {
		*field = value
	}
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
	results  tree[string, VolumeResult]
}

// clone returns a copy of st that the caller may change.
func (st *stage) clone() *stage {
	next := new(*st)
	next.results = copyOf(st.results)
	return next
}

type stageTable struct {
	staged tree[string, *stage] // by cluster
}

// copyFrom copies each stage, because results are added to it in place.
func (t *stageTable) copyFrom(s *State) {
	t.staged = newTree[string, *stage]()
	s.staged.Scan(func(cluster string, st *stage) bool { t.staged.Set(cluster, st.clone()); return true })
}

func (t *stageTable) sections(*State) []section {
	results := section{number: 6, write: t.writeResults, read: readEach(t.restoreResult)}
	t.staged.Scan(func(_ string, st *stage) bool { results.count += st.results.Len(); return true })
	return []section{sectionOf(5, t.staged, func(v *stage) { t.staged.Set(v.Cluster, v.clone()) }), results}
}

// stagedResult is a result in a snapshot.
type stagedResult struct {
	Cluster string       `cbor:"1,keyasint"`
	Result  VolumeResult `cbor:"2,keyasint"`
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

// dropStaged drops the staged results of a cluster unless their switch is committed.
func (s *State) dropStaged(cluster string) {
	if st, ok := s.staged.Get(cluster); ok && st.Epoch == 0 { //mutant:staged-results-kept
		s.staged.Delete(cluster)
	}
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
	f, err := s.claimed(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}
	if len(c.Results) > MaxStagedResults {
		return refuseField(ErrTooLarge, TooManyItems, "results", len(c.Results), MaxStagedResults)
	}
	st := s.stageOf(f, m)
	for _, r := range c.Results {
		r.Failed = r.Failed && !s.isDeleted(r.VolumeID) //mutant:deleted-volume-must-follow
		st.add(s.placed(f, r))
	}
	return nil
}

// stageOf returns the stage of a failover, for the caller to add results.
func (s *State) stageOf(f *Failover, m Meta) *stage {
	st, ok := s.staged.Get(f.Cluster)
	if !ok {
		st = &stage{Failover: f.ID, Cluster: f.Cluster, Group: f.Group, results: newTree[string, VolumeResult]()}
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
		st.name(r)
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
		f.Results, f.FailedCount, f.NamedFailed = uint64(st.results.Len()), st.Failed, st.Named
		st.Epoch = f.Epoch
	}
}

// isDeleted reports whether a member is deleting a volume. The storage may have deleted
// it already, so the volume need not follow a failover. The member repeats the deletion
// at the new site.
func (s *State) isDeleted(id string) bool {
	v, ok := s.stored(id)
	return ok && v.Status == StatusDeleting && !v.Nominal && !s.oldRules()
}

// FailedVolume is a volume that did not follow a failover.
type FailedVolume struct {
	ID     string `cbor:"1,keyasint" json:"id"`
	Reason string `cbor:"2,keyasint,omitempty" json:"reason,omitempty"` // the driver's message
}

// The record of a failover names at most this many volumes that did not follow, with reasons
// of this length. It counts all of them.
const (
	maxNamed  = 50
	maxReason = 200 // bytes
)

// name updates the list of failed volumes after a result. It replaces the list instead of
// editing it, because copies of st share it.
func (st *stage) name(r VolumeResult) {
	named := slices.DeleteFunc(slices.Clone(st.Named), func(v FailedVolume) bool { return v.ID == r.VolumeID })
	if r.Failed && len(named) < maxNamed {
		named = append(named, FailedVolume{ID: r.VolumeID, Reason: short(r.ReplicationExtendedStatus)})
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
		if v, ok := s.stored(id); ok && v.clusterName() == c.Cluster {
			s.store(pack(new(s.merged(&v))))
		}
		st.results.Delete(id)
	}
	if st.results.Len() == 0 {
		s.staged.Delete(c.Cluster)
	}
	return nil
}

// merged returns the record of a volume with its result from a committed switch, if that
// is not settled yet. A volume that is not on the storage has no result, because nothing
// was promoted.
func (s *State) merged(v *Volume) Volume {
	out := *v
	st, ok := s.staged.Get(v.clusterName())
	if !ok || st.Epoch == 0 || v.unmade() || st.Group != "" && st.Group != v.GroupID { //mutant:results-after-the-switch
		return out
	}
	if r, ok := st.results.Get(v.ID); ok {
		out.update(r.VolumeUpdate)
		if s.recordsSites() && out.Replicated {
			out.BackendID, out.FailedEpoch = intern(r.LeftAt), 0
		}
		if r.Failed {
			out.FailedEpoch = st.Epoch
		}
		out.UpdatedAt = max(out.UpdatedAt, st.At)
	}
	return out
}

// dropResult drops the committed result of a volume whose record includes it.
func (s *State) dropResult(v *Volume) {
	if st, ok := s.staged.Get(v.clusterName()); ok && st.Epoch != 0 {
		st.results.Delete(v.ID)
	}
}

// leave records the volumes that stay at other sites because their type is not replicated.
// A log of format 1 has only their number.
func (f *Failover) leave(s *State) {
	f.NamedFailed = slices.Clip(f.NamedFailed) // the staged results share it
	for v := range s.LeftBehind(f.Cluster, f.Target) {
		if f.Unreplicated++; s.format > 1 && len(f.NamedFailed) < maxNamed {
			f.NamedFailed = append(f.NamedFailed, v)
		}
	}
}
