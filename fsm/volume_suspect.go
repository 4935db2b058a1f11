package fsm

import (
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Suspect is the finding of a drill or of the background verification that the copy of a volume at a site
// may not equal the volume. It stays until a full pass has verified that copy, or a planned failover has
// repaired it. A drill compares only a sample, so it clears only what drills have found. A forced failover
// to the site does not end the finding: the volume itself then has these data.
type Suspect struct {
	VolumeID string `cbor:"1,keyasint"`
	Site     string `cbor:"2,keyasint"`
	Drill    string `cbor:"3,keyasint,omitempty"` // empty if only the verification has found it
	Problem  string `cbor:"4,keyasint,omitempty"`

	FirstDrill string `cbor:"5,keyasint,omitempty" since:"5"` // set if Drill has only confirmed an earlier finding

	Differs bool   `cbor:"6,keyasint,omitempty" json:",omitempty" since:"6"` // the verification has found a difference
	FoundIn uint64 `cbor:"7,keyasint,omitempty" json:",omitempty" since:"6"` // log index of the last finding

	// Untested says that drills have failed before they could read the replica, so it is not known to be damaged.
	Untested bool `cbor:"8,keyasint,omitempty" json:",omitempty" since:"7"`
}

func (f *Suspect) key() string { return tree.ChildKey(f.VolumeID, f.Site) }

type suspectTable struct {
	suspects tree.Map[string, *Suspect] // volume id/backend id
}

func (t *suspectTable) copyFrom(s *State) { t.suspects = tree.Copy(s.suspects) }

func (t *suspectTable) sections(*State) []section {
	return []section{sectionOf(38, t.suspects, func(f *Suspect) { t.suspects.Set(f.key(), f) })}
}

// SuspectsOf returns the findings about a volume, by site.
func (s *State) SuspectsOf(volume string) (all []Suspect) {
	tree.EachChild(s.suspects, volume, func(_ string, f *Suspect) bool {
		all = append(all, *f)
		return true
	})
	return all
}

// RelevantSuspects is [State.SuspectsOf] without the findings about replicas that a volume no longer has.
func (s *State) RelevantSuspects(v *Volume) []Suspect {
	if s.suspects.Len() == 0 { // spares each reader of a volume the key
		return nil
	}
	return slices.DeleteFunc(s.SuspectsOf(v.ID), func(f Suspect) bool { return !v.Replicated && f.Site != v.Site })
}

// Suspects yields the findings about the replicas that a failover to a site would promote: those of
// a group, or of the whole cluster.
func (s *State) Suspects(cluster, group, site string) iter.Seq[Suspect] {
	return func(yield func(Suspect) bool) {
		for f := range tree.Values(s.suspects) {
			if f.Site == site && s.wouldPromote(f.VolumeID, cluster, group, site) && !yield(f) {
				return
			}
		}
	}
}

// wouldPromote reports whether a failover of a group or a cluster to a site would promote a volume's replica.
func (s *State) wouldPromote(volume, cluster, group, site string) bool {
	v, _ := s.Volume(volume)
	return v.ClusterName() == cluster && v.Follows() && v.Site != site && (group == "" || v.ReplicaGroup == group)
}

// noteDifference records a finding of the verification. It keeps what drills have found.
func (s *State) noteDifference(volume, site, problem string, m Meta) {
	f, _ := deref(s.suspects.Get(tree.ChildKey(volume, site)))
	f.VolumeID = volume
	f.Site = site
	f.Problem = problem
	f.Differs = true
	f.Untested = false
	f.FoundIn = m.Index
	s.suspects.Set(f.key(), &f)
}

// clearSuspectBefore deletes a finding that is older than a full pass, and reports whether there was one.
func (s *State) clearSuspectBefore(volume, site string, passBeganIn uint64) bool {
	f, found := s.suspects.Get(tree.ChildKey(volume, site))
	if !found || f.FoundIn > passBeganIn {
		return false
	}
	s.suspects.Delete(f.key())
	return true
}

// clearSuspects deletes findings. It collects them first, because the iterator may read the same table.
func (s *State) clearSuspects(findings iter.Seq[Suspect]) {
	for _, f := range slices.Collect(findings) {
		s.suspects.Delete(f.key())
	}
}
