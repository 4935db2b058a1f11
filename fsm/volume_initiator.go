package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// Initiator is what the driver of a cluster keeps about one host that uses its volumes.
type Initiator struct {
	Cluster string `cbor:"1,keyasint"`
	Name    string `cbor:"2,keyasint"`                       // as in the host's connector
	Data    string `cbor:"3,keyasint" json:"-" chars:"4096"` // sealed
}

// maxInitiators bounds the initiators of a deployment, because users name them.
const maxInitiators = 100_000

type initiatorTable struct {
	initiators tree.Map[string, *Initiator] // cluster/name
}

func (t *initiatorTable) copyFrom(s *State) { t.initiators = tree.Copy(s.initiators) }

func (t *initiatorTable) sections(s *State) []section {
	return []section{sectionOf(26, t.initiators, s.putInitiator)}
}

// InitiatorData returns the sealed data that a cluster keeps about an initiator, if any.
func (s *State) InitiatorData(cluster, name string) string {
	kept, _ := deref(s.initiators.Get(tree.ChildKey(cluster, name)))
	return kept.Data
}

func (s *State) putInitiator(i *Initiator) { s.initiators.Set(tree.ChildKey(i.Cluster, i.Name), i) }

func (s *State) forgetInitiators(cluster string) {
	tree.EachChild(tree.Copy(s.initiators), cluster, func(key string, _ *Initiator) bool {
		s.initiators.Delete(key)
		return true
	})
}

// restoreInitiators adds those that only a backup has. The storage knows the present ones.
func (s *State) restoreInitiators(from *State) {
	for i := range tree.Values(from.initiators) {
		if s.InitiatorData(i.Cluster, i.Name) == "" { //mutant:restore-brings-back-old-credentials
			s.putInitiator(&i)
		}
	}
}
