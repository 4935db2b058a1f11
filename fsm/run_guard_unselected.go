package fsm

import "slices"

// A guard stops every guest with disks in Nova's pool, so that it needs no notice of a new instance. Like an
// unreplicated volume, the disks of an instance that is known not to fail over are then exempt.

// MaxUnselectedOfHost is how many instances one [RecordUnselected] can name.
const MaxUnselectedOfHost = 1000

const exemptDisksPrefix = "disks:"

// ExemptDisks returns what stands for the disks of an instance in [Guard.Exempt]. Guards store it.
func ExemptDisks(instance string) string { return exemptDisksPrefix + instance }

// RecordUnselected replaces [Guard.Unselected]. The next [ReportGuard] then changes the guard's order.
type RecordUnselected struct {
	Host        string   `cbor:"1,keyasint,omitempty"` // the member that has asked Nova
	ComputeHost string   `cbor:"2,keyasint,omitempty"`
	Instances   []string `cbor:"3,keyasint,omitempty" items:"1000"`
}

func (c RecordUnselected) service() string { return c.Host }

func (c RecordUnselected) apply(s *State, _ Meta) error {
	g, known := s.Guard(c.ComputeHost)
	if !known {
		return noGuard(c.ComputeHost)
	}
	for _, id := range c.Instances {
		if err := checkName("instance", ExemptDisks(id)); err != nil {
			return err
		}
	}
	g.Unselected = union(c.Instances, nil)
	s.putGuard(&g)
	return nil
}

// appendExemptDisks omits an instance as soon as its disks have records, because a run may then evacuate it.
func (s *State) appendExemptDisks(exempt []string, g *Guard) []string {
	for _, instance := range g.Unselected {
		if len(exempt) < maxExemptVolumes && len(s.DisksOf(instance)) == 0 {
			exempt = append(exempt, ExemptDisks(instance))
		}
	}
	return exempt
}

// hasDisksIn reports whether one of some clusters has the records of an instance's disks.
func (s *State) hasDisksIn(instance string, clusters []string) bool {
	return slices.ContainsFunc(s.DisksOf(instance), func(v Volume) bool { return slices.Contains(clusters, v.ClusterName()) })
}
