package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// RecoveryChoice says which data the disks of an instance have after a forced failover.
type RecoveryChoice string

// The choices. The empty one leaves the decision to the next level: see [PointSet].Choice.
const (
	// RecoverConsistent returns the disks to their newest usable point.
	RecoverConsistent RecoveryChoice = "consistent"
	// RecoverPoint means the same.
	RecoverPoint RecoveryChoice = "point"
	// RecoverNewest leaves each disk with its newest replicated writes.
	RecoverNewest RecoveryChoice = "newest"
)

// RecoveryKey is the key by which an owner makes a [RecoveryChoice]: in the metadata of one of the instance's
// volumes, or in the properties of an instance whose own disks are replicated.
const RecoveryKey = "lockstep:recovery"

// RecoveryChoices returns all choices, from the most consistent one to the least.
func RecoveryChoices() []RecoveryChoice {
	return []RecoveryChoice{RecoverPoint, RecoverConsistent, RecoverNewest}
}

func (c RecoveryChoice) check() error {
	if c == "" || slices.Contains(RecoveryChoices(), c) {
		return nil
	}
	return refuseField(ErrInvalid, RuleInvalid, "recovery", c).allowing("consistent, point or newest")
}

// The defaults and bounds of a [PointPolicy].
const (
	DefaultPointInterval = 5 * time.Minute
	DefaultPointRate     = 20
	defaultSavedPoints   = 4

	MinPointInterval = 5 * time.Second
	maxPointInterval = time.Hour
	maxPointHistory  = 30 * 24 * time.Hour
	MaxPointRate     = 10_000
	maxSavedPoints   = 32
)

// NoSavedPoints is the [PointPolicy].Saved that allows no new saved point.
const NoSavedPoints = -1

// PointPolicy has the settings of a cluster's recovery points. The zero value has the defaults.
type PointPolicy struct {
	Recovery RecoveryChoice `cbor:"1,keyasint,omitempty"` // for instances whose owners have not chosen
	Interval time.Duration  `cbor:"2,keyasint,omitempty"` // 0: see [State.PointInterval]
	History  time.Duration  `cbor:"3,keyasint,omitempty"` // how long older points stay; with any, every instance has points
	Rate     int            `cbor:"4,keyasint,omitempty"` // the most snapshots per second; 0: [DefaultPointRate]
	Hold     bool           `cbor:"5,keyasint,omitempty"` // the points that existed when it began do not expire

	Saved int `cbor:"6,keyasint,omitempty" json:",omitempty" since:"8"` // see [PointPolicy.SavedLimit]
}

// SavedLimit returns how many saved points a disk may have.
func (p PointPolicy) SavedLimit() int { return max(cmp.Or(p.Saved, defaultSavedPoints), 0) }

// SnapshotRate returns the most snapshots that the cluster takes per second.
func (p PointPolicy) SnapshotRate() int { return cmp.Or(p.Rate, DefaultPointRate) }

// ShortestInterval returns how long a number of snapshots takes at the rate, in whole seconds.
func (p PointPolicy) ShortestInterval(snapshots int) time.Duration {
	rate := p.SnapshotRate()
	return time.Duration((snapshots+rate-1)/rate) * time.Second
}

func (p PointPolicy) check() error {
	if p.Rate < 0 || p.Rate > MaxPointRate {
		return refuseField(ErrInvalid, RuleInvalid, "rate", p.Rate).allowing(fmt.Sprint("1 to ", MaxPointRate))
	}
	if p.Saved < NoSavedPoints || p.Saved > maxSavedPoints {
		return refuseField(ErrInvalid, RuleInvalid, "saved", p.Saved).allowing(fmt.Sprint("0 to ", maxSavedPoints))
	}
	return cmp.Or(
		p.Recovery.check(),
		checkSpan("interval", p.Interval, MinPointInterval, maxPointInterval),
		checkSpan("history", p.History, time.Minute, maxPointHistory),
	)
}

// ClusterPoints is what the state has about the recovery points of a whole cluster.
type ClusterPoints struct {
	Cluster      string      `cbor:"1,keyasint"`
	Policy       PointPolicy `cbor:"2,keyasint,omitzero"`
	Used         bool        `cbor:"3,keyasint,omitempty"` // its storage may have points
	ShortOfSpace bool        `cbor:"4,keyasint,omitempty"` // at the last point, so the history does not grow

	Pace *PointPace `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"` // nil until a member has reported it

	// WantedAt is when an upgrade, the driver or the policy last made many sets wait for their first point.
	WantedAt Time `cbor:"21,keyasint,omitempty" json:",omitempty" since:"8"`

	// Requested says that it has had a saved point, or an owner's kept writes. A planned failover asks for their age.
	Requested bool `cbor:"22,keyasint,omitempty" json:",omitempty" since:"8"`
}

// noteRequestedPoint makes a member look after the points of a cluster, and the retention clock run.
func (s *State) noteRequestedPoint(cluster string) {
	record := s.ClusterPoints(cluster)
	record.Used = true
	record.Requested = true
	s.clusterPoints.Set(cluster, &record)
}

// ClusterPoints returns the record of a cluster, which has the defaults if nothing was set.
func (s *State) ClusterPoints(cluster string) ClusterPoints {
	c, _ := deref(s.clusterPoints.Get(cluster))
	c.Cluster = cluster
	return c
}

// PointInterval returns the time between two points of a set. Unless the policy has one, it is half of the RPO
// target, which leaves the other half for the replication of a point.
func (s *State) PointInterval(cluster string) time.Duration {
	if interval := s.ClusterPoints(cluster).Policy.Interval; interval != 0 {
		return interval
	}
	target := s.rpoTarget(cluster)
	if target == 0 {
		return DefaultPointInterval
	}
	return min(max(target/2, MinPointInterval), maxPointInterval)
}

// TakesPoints reports whether the members of a cluster can take recovery points.
func (s *State) TakesPoints(cluster string) bool {
	can, _ := s.Abilities(cluster)
	return can.takesPoints()
}

func (a *Abilities) takesPoints() bool { return a.Points && a.NoPoints == "" }

// hasAgeingPoints reports whether the age of the points of any cluster matters.
func (s *State) hasAgeingPoints() bool {
	for c := range tree.Values(s.clusterPoints) {
		if c.Policy.History > 0 || c.Requested {
			return true
		}
	}
	return false
}

// SetPointPolicy replaces the policy of a cluster. While retention is locked, a change that lets points
// of the history expire earlier waits for the lock's delay.
type SetPointPolicy struct {
	Cluster     string      `cbor:"1,keyasint"`
	Policy      PointPolicy `cbor:"2,keyasint,omitzero"`
	RequestedBy string      `cbor:"3,keyasint,omitempty"`

	// Pins extends a hold that has begun earlier to the points that have joined since.
	Pins bool `cbor:"4,keyasint,omitempty" json:",omitempty" since:"8"`
}

func (c SetPointPolicy) apply(s *State, m Meta) error {
	if _, ok := s.clusters.Get(c.Cluster); !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}
	if err := c.Policy.check(); err != nil {
		return err
	}
	if c.Policy.History > 0 && !s.TakesPoints(c.Cluster) {
		return refuseField(ErrConflict, CannotTakePoints, "cluster", c.Cluster)
	}

	present := s.ClusterPoints(c.Cluster).Policy
	shortens := c.Policy.History < present.History || (present.Hold && !c.Policy.Hold)
	if shortens && s.isRetentionLocked() { //mutant:locked-history-shortened
		s.delayChange(DelayedChange{Kind: ChangeSetPoints, Subject: c.Cluster, Points: c.Policy, RequestedBy: c.RequestedBy}, m)
		return nil
	}
	s.cancelChange(ChangeSetPoints, c.Cluster)
	s.putPointPolicy(c.Cluster, c.Policy)
	if c.Pins && c.Policy.Hold {
		s.pinPoints(c.Cluster)
	}
	wantsMore := (present.Recovery == RecoverNewest && c.Policy.Recovery != RecoverNewest) || (present.History == 0 && c.Policy.History > 0)
	if wantsMore && s.TakesPoints(c.Cluster) {
		s.notePointsWanted(c.Cluster, m)
	}
	return nil
}

func (s *State) putPointPolicy(cluster string, policy PointPolicy) {
	record := s.ClusterPoints(cluster)
	if policy.Hold && !record.Policy.Hold && s.has(protectsPoints) {
		s.pinPoints(cluster)
	}
	record.Policy = policy
	s.clusterPoints.Set(cluster, &record)
}
