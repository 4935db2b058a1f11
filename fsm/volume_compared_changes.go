package fsm

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Passes over the changes are too frequent to be logged one by one. So a cluster has one record for all
// its replicas: two lower bounds, and the replicas that these do not cover.

// ComparedChanges says until when the changes of a cluster's replicas have been compared.
type ComparedChanges struct {
	Covers   Time `cbor:"1,keyasint,omitempty"` // replicas with a later [VerificationStatus].Since are not included
	AtRiskAt Time `cbor:"2,keyasint,omitempty"` // for the volumes that replication may damage
	AllAt    Time `cbor:"3,keyasint,omitempty"`

	Exceptions []comparedReplica `cbor:"4,keyasint,omitempty"` // sorted
}

type comparedReplica struct {
	VolumeID string `cbor:"1,keyasint"`
	Site     string `cbor:"2,keyasint"`
	At       Time   `cbor:"3,keyasint,omitempty"`
}

func (r comparedReplica) compare(other comparedReplica) int {
	return cmp.Or(cmp.Compare(r.VolumeID, other.VolumeID), cmp.Compare(r.Site, other.Site))
}

// AtRisk reports whether replication can damage the changed data of a volume. In a cluster with such volumes,
// that includes those which the driver has not compared yet.
func (s *State) AtRisk(v *Volume) bool {
	return s.ClusterVerification(v.ClusterName()).AtRisk && s.MayBeAtRisk(v.ID)
}

// MayBeAtRisk is false once the driver has compared a volume, and has reported no risk.
func (s *State) MayBeAtRisk(volume string) bool {
	stored, _ := deref(s.verifications.Get(volume))
	return !stored.NotAtRisk
}

// ChangesComparedAt returns a time until which all changes that had reached a replica were found equal, or were
// repaired. It returns 0 if no such time is known. Until the first full pass, it covers only the changes since status.Since.
func (s *State) ChangesComparedAt(v *Volume, status VerificationStatus) Time {
	record := s.ClusterVerification(v.ClusterName()).Changes
	if record == nil || status.Since > record.Covers { //mutant:new-replica-counts-as-compared
		return 0
	}
	wanted := comparedReplica{VolumeID: v.ID, Site: status.Site}
	if i, listed := slices.BinarySearchFunc(record.Exceptions, wanted, comparedReplica.compare); listed {
		return record.Exceptions[i].At
	}
	if s.MayBeAtRisk(v.ID) {
		return record.AtRiskAt
	}
	return record.AllAt
}

// NeverCompared is the age of changes that no pass has compared.
const NeverCompared time.Duration = math.MaxInt64

// ReplicaAge is the time since the last pass over the changes of a replica began, among those that left no difference.
type ReplicaAge struct {
	VolumeID string        `cbor:"1,keyasint"`
	Site     string        `cbor:"2,keyasint"`
	Age      time.Duration `cbor:"3,keyasint,omitempty"`
}

// ReportComparedChanges replaces the [ComparedChanges] of a cluster. It has ages, because the member's clock
// may differ from the leader's. It is [ErrStale] after a switch.
type ReportComparedChanges struct {
	Host   string `cbor:"1,keyasint"`
	Epoch  uint64 `cbor:"2,keyasint"`
	Covers Time   `cbor:"3,keyasint,omitempty"` // the latest [VerificationStatus].Since that the member has seen

	// The greatest ages apart from the exceptions: of the volumes that [State.MayBeAtRisk], and of all.
	AtRiskAge time.Duration `cbor:"4,keyasint,omitempty"`
	AllAge    time.Duration `cbor:"5,keyasint,omitempty"`

	Exceptions []ReplicaAge `cbor:"6,keyasint,omitempty" items:"1000"`
}

func (c ReportComparedChanges) service() string { return c.Host }

func (c ReportComparedChanges) apply(s *State, m Meta) error {
	cl, err := s.clusterInEpoch(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	ago := func(age time.Duration) Time { return max(m.At.add(-max(age, 0)), 0) }
	record := &ComparedChanges{Covers: c.Covers, AtRiskAt: ago(c.AtRiskAge), AllAt: ago(c.AllAge)}
	for _, r := range c.Exceptions {
		record.Exceptions = append(record.Exceptions, comparedReplica{VolumeID: r.VolumeID, Site: r.Site, At: ago(r.Age)})
	}
	slices.SortStableFunc(record.Exceptions, comparedReplica.compare)
	s.editClusterVerification(cl.Name, func(v *ClusterVerification) { v.Changes = record })
	return nil
}
