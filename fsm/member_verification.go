package fsm

import (
	"cmp"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// The defaults and bounds of a [VerificationPolicy].
const (
	defaultVerificationPeriod = 7 * 24 * time.Hour
	minVerificationPeriod     = 10 * time.Second
	maxVerificationPeriod     = 366 * 24 * time.Hour

	defaultVerificationRate = 32 << 20
	minVerificationRate     = 1 << 20
	maxVerificationRate     = 1 << 40

	// The default rate grows with the cluster. A full pass then takes four days, if nothing else needs the rate.
	ratePerTiB           = 3 << 20
	ratePerReplicaAtRisk = 32 << 10 // pays for the requests of each pass over its changes
)

// VerificationPolicy says how a cluster compares its replicas with their volumes in the background.
type VerificationPolicy struct {
	Off    bool          `cbor:"1,keyasint,omitempty"`
	Period time.Duration `cbor:"2,keyasint,omitempty"` // within which every allocated byte is compared
	Rate   int64         `cbor:"3,keyasint,omitempty"` // bytes per second at each site, for the whole cluster
}

// TimeFor returns how long the comparison of some bytes takes at the policy's rate.
func (p VerificationPolicy) TimeFor(bytes int64) time.Duration {
	const longest = 100 * 365 * 24 * time.Hour // far from an overflow
	seconds := float64(bytes) / float64(p.Rate)
	return time.Duration(min(seconds, longest.Seconds()) * float64(time.Second))
}

// VerificationLoad is how much a cluster has to verify.
type VerificationLoad struct {
	Allocated int64 // bytes of all replicas, as far as they are measured
	AtRisk    int   // replicas that replication can damage
}

// VerificationPolicyFor returns the policy of a cluster. Unless an operator has set the rate, it follows the load.
func (s *State) VerificationPolicyFor(cluster string, load VerificationLoad) VerificationPolicy {
	policy := s.ClusterVerification(cluster).Policy
	if stored, _ := deref(s.clusterVerifications.Get(cluster)); stored.Policy.Rate == 0 {
		needed := (load.Allocated>>30)*ratePerTiB>>10 + int64(load.AtRisk)*ratePerReplicaAtRisk
		policy.Rate = min(max(policy.Rate, needed), maxVerificationRate)
	}
	return policy
}

// AtRiskInterval returns how often changes are compared if replication can damage them.
func (p VerificationPolicy) AtRiskInterval() time.Duration { return min(3*time.Minute, p.Period/10) }

// ChangeInterval returns how often other changes are compared: every hour, and in a large cluster one hour less
// often for each 2 TiB, but at least every 6 hours. A driver may have to ask about all data to find those changes.
func (p VerificationPolicy) ChangeInterval(load VerificationLoad) time.Duration {
	hours := min(1+load.Allocated/(2<<40), 6)
	return min(time.Duration(hours)*time.Hour, p.Period/4)
}

// ClusterVerification has the settings and the totals of a cluster's background verification.
type ClusterVerification struct {
	Cluster string             `cbor:"1,keyasint"`
	Policy  VerificationPolicy `cbor:"2,keyasint"`
	Since   Time               `cbor:"3,keyasint,omitempty"` // when it began, or was turned on again; the first period counts from then

	// The log indexes of the last [RequestVerification], and of the last one for all volumes.
	LastRequestIn uint64 `cbor:"4,keyasint,omitempty"`
	RequestedIn   uint64 `cbor:"5,keyasint,omitempty"`

	Repairs       uint64 `cbor:"6,keyasint,omitempty"`
	RepairedBytes int64  `cbor:"7,keyasint,omitempty"`

	AtRisk bool `cbor:"8,keyasint,omitempty"` // a member has reported that replication can damage some volume

	Changes *ComparedChanges `cbor:"9,keyasint,omitempty" json:",omitempty" since:"7"`

	// The log index and the target of the last forced switch, if the cluster is AtRisk.
	ForcedIn uint64 `cbor:"10,keyasint,omitempty" json:",omitempty" since:"7"`
	ForcedTo string `cbor:"11,keyasint,omitempty" json:",omitempty" since:"7"`

	FirstCopyAtRisk bool `cbor:"12,keyasint,omitempty" json:",omitempty" since:"7"` // a member has reported it in its [Abilities]
}

type clusterVerificationTable struct {
	clusterVerifications tree.Map[string, *ClusterVerification]
}

func (t *clusterVerificationTable) copyFrom(s *State) {
	t.clusterVerifications = tree.Copy(s.clusterVerifications)
}

func (t *clusterVerificationTable) sections(s *State) []section {
	return []section{sectionOf(70, t.clusterVerifications, s.putClusterVerification)}
}

func (s *State) putClusterVerification(v *ClusterVerification) {
	s.clusterVerifications.Set(v.Cluster, v)
}

// ClusterVerification returns the verification record of a cluster. Its policy has the defaults until an operator
// sets it. For the rate, see [State.VerificationPolicyFor].
func (s *State) ClusterVerification(cluster string) ClusterVerification {
	v, _ := deref(s.clusterVerifications.Get(cluster))
	v.Cluster = cluster
	v.Policy.Period = cmp.Or(v.Policy.Period, defaultVerificationPeriod)
	v.Policy.Rate = cmp.Or(v.Policy.Rate, defaultVerificationRate)
	return v
}

// editClusterVerification stores a change. The record keeps only what an operator has set, so that a
// later release can have other defaults.
func (s *State) editClusterVerification(cluster string, change func(*ClusterVerification)) {
	v, _ := deref(s.clusterVerifications.Get(cluster))
	v.Cluster = cluster
	change(&v)
	s.putClusterVerification(&v)
}

// beginVerification starts the first period of a cluster, when its first member can verify.
func (s *State) beginVerification(cluster string, m Meta) {
	s.editClusterVerification(cluster, func(v *ClusterVerification) { v.Since = cmp.Or(v.Since, m.At) })
}

// SetVerification changes the [VerificationPolicy] of a cluster. A zero field keeps its value.
type SetVerification struct {
	Cluster string        `cbor:"1,keyasint"`
	Enabled *bool         `cbor:"2,keyasint,omitempty"`
	Period  time.Duration `cbor:"3,keyasint,omitempty"`
	Rate    int64         `cbor:"4,keyasint,omitempty"`
}

func (c SetVerification) apply(s *State, m Meta) error {
	if _, ok := s.clusters.Get(c.Cluster); !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}
	if c.Period != 0 && (c.Period < minVerificationPeriod || c.Period > maxVerificationPeriod) {
		return refuseField(ErrInvalid, RuleInvalid, "period", c.Period).allowing("10s to 366d")
	}
	if c.Rate != 0 && (c.Rate < minVerificationRate || c.Rate > maxVerificationRate) {
		return refuseField(ErrInvalid, RuleInvalid, "rate", c.Rate).allowing("1 MiB/s to 1 TiB/s")
	}

	s.editClusterVerification(c.Cluster, func(v *ClusterVerification) {
		v.Policy.Period = cmp.Or(c.Period, v.Policy.Period)
		v.Policy.Rate = cmp.Or(c.Rate, v.Policy.Rate)
		if c.Enabled == nil {
			return
		}
		if v.Policy.Off && *c.Enabled {
			v.Since = m.At
		}
		v.Policy.Off = !*c.Enabled
	})
	return nil
}
