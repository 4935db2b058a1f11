package fsm

import (
	"iter"
	"slices"
)

// Suspect is a drill's finding that the copy of a volume at a site may not equal the volume. It stays
// until that copy passes a drill, or a planned failover has repaired it. A forced failover to the site
// does not end it: the volume itself then has these data.
type Suspect struct {
	VolumeID string `cbor:"1,keyasint"`
	Site     string `cbor:"2,keyasint"`
	Drill    string `cbor:"3,keyasint,omitempty"`
	Problem  string `cbor:"4,keyasint,omitempty"`

	FirstDrill string `cbor:"5,keyasint,omitempty" since:"5"` // set if Drill has only confirmed an earlier finding
}

func (f *Suspect) key() string { return childKey(f.VolumeID, f.Site) }

type suspectTable struct {
	suspects tree[string, *Suspect] // volume id/backend id
}

func (t *suspectTable) copyFrom(s *State) { t.suspects = copyOf(s.suspects) }

func (t *suspectTable) sections(*State) []section {
	return []section{sectionOf(38, t.suspects, func(f *Suspect) { t.suspects.Set(f.key(), f) })}
}

// SuspectsOf returns the findings about a volume, by site.
func (s *State) SuspectsOf(volume string) (all []Suspect) {
	eachChild(s.suspects, volume, func(_ string, f *Suspect) bool { all = append(all, *f); return true })
	return all
}

// Suspects yields the findings about the replicas that a failover to a site would promote: those of
// a group, or of the whole cluster.
func (s *State) Suspects(cluster, group, site string) iter.Seq[Suspect] {
	return func(yield func(Suspect) bool) {
		for f := range values(s.suspects) {
			v, _ := s.Volume(f.VolumeID)
			moves := v.Follows() && v.Site != site && (group == "" || v.ReplicaGroup == group)
			if f.Site == site && v.clusterName() == cluster && moves && !yield(f) {
				return
			}
		}
	}
}

// clearSuspects deletes findings. It collects them first, because the iterator may read the same table.
func (s *State) clearSuspects(findings iter.Seq[Suspect]) {
	for _, f := range slices.Collect(findings) {
		s.suspects.Delete(f.key())
	}
}
