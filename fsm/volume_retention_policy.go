package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// RetentionScope says which deleted volumes are retained.
type RetentionScope string

// Values of RetentionScope.
const (
	RetainNone        RetentionScope = "none"
	RetainZoneChanged RetentionScope = "zone-changed" // those that are not in the zone in which they were created
	RetainAll         RetentionScope = "all"
)

const (
	foundingPeriod   = 24 * time.Hour
	defaultRetention = 7 * 24 * time.Hour
	minRetention     = time.Second
	maxRetention     = 365 * 24 * time.Hour
)

// RetentionPolicy says which deleted volumes stay recoverable, and for how long.
type RetentionPolicy struct {
	Scope  RetentionScope `cbor:"1,keyasint,omitempty"`
	Period time.Duration  `cbor:"2,keyasint,omitempty"`

	// ZoneChangedPeriod is the longer period of a volume whose zone has changed. Only a new deployment has
	// one, until an operator changes Period.
	ZoneChangedPeriod time.Duration `cbor:"3,keyasint,omitempty" json:",omitempty" since:"6"`

	WithinQuota bool          `cbor:"4,keyasint,omitempty" json:",omitempty" since:"6"` // see volume_retention_limit.go
	Lock        time.Duration `cbor:"5,keyasint,omitempty" json:",omitempty" since:"6"` // the delay of a [DelayedChange]; 0: unlocked

	WithinPool bool `cbor:"6,keyasint,omitempty" json:",omitempty" since:"7"` // see volume_retention_space.go
}

// foundingRetention returns the policy of a new deployment with a log format.
func foundingRetention(format uint8) RetentionPolicy {
	byPool := format >= uint8(limitsByPool)
	return RetentionPolicy{
		Scope: RetainAll, Period: foundingPeriod, ZoneChangedPeriod: defaultRetention, WithinQuota: !byPool, WithinPool: byPool,
	}
}

// PeriodAfterZoneChange returns how long a volume is retained if its zone has changed.
func (p RetentionPolicy) PeriodAfterZoneChange() time.Duration {
	return max(p.Period, p.ZoneChangedPeriod)
}

// isWeakerThan reports whether the policy protects any data less than another.
func (p RetentionPolicy) isWeakerThan(other RetentionPolicy) bool {
	widening := []RetentionScope{RetainNone, RetainZoneChanged, RetainAll}
	isNarrower := slices.Index(widening, p.Scope) < slices.Index(widening, other.Scope)
	isShorter := p.Period < other.Period || p.PeriodAfterZoneChange() < other.PeriodAfterZoneChange()
	isNewlyLimited := (p.WithinQuota && !other.WithinQuota) || (p.WithinPool && !other.WithinPool)
	return isNarrower || isShorter || isNewlyLimited || p.Lock < other.Lock
}

// wholeDeployment is the key of the only retention policy.
const wholeDeployment = ""

type retentionTable struct {
	retentionPolicy tree.Map[string, *RetentionPolicy] // empty in an upgraded deployment, until an operator sets the policy
	retentionClock  tree.Map[string, *retentionClock]
	delayedChanges  tree.Map[string, *DelayedChange] // see changeKey
}

func (t *retentionTable) copyFrom(s *State) {
	t.retentionPolicy = tree.Copy(s.retentionPolicy)
	t.retentionClock = tree.Copy(s.retentionClock)
	t.delayedChanges = tree.Copy(s.delayedChanges)
}

func (t *retentionTable) sections(*State) []section {
	return []section{
		sectionOf(52, t.retentionPolicy, t.putRetentionPolicy),
		sectionOf(76, t.retentionClock, func(c *retentionClock) { t.retentionClock.Set(wholeDeployment, c) }),
		sectionOf(77, t.delayedChanges, t.putDelayedChange),
	}
}

func (t *retentionTable) putRetentionPolicy(p *RetentionPolicy) {
	t.retentionPolicy.Set(wholeDeployment, p)
}

// RetentionPolicy returns the policy in force. Nothing is retained before log format 5.
func (s *State) RetentionPolicy() RetentionPolicy {
	if p, ok := s.retentionPolicy.Get(wholeDeployment); ok {
		return *p
	}
	if !s.has(retainsVolumes) {
		return RetentionPolicy{Scope: RetainNone, Period: defaultRetention}
	}
	return RetentionPolicy{Scope: RetainZoneChanged, Period: defaultRetention}
}

// SetRetention changes the policy for later deletions. A zero field keeps its value. Volumes that
// are already retained keep their expiry, so that a mistyped policy destroys nothing. The retention lock
// delays a change that weakens the policy.
type SetRetention struct {
	Policy RetentionPolicy `cbor:"1,keyasint"` // only Scope and Period are used

	WithinQuota *bool          `cbor:"2,keyasint,omitempty" json:",omitempty" since:"6"`
	Lock        *time.Duration `cbor:"3,keyasint,omitempty" json:",omitempty" since:"6"`
	RequestedBy string         `cbor:"4,keyasint,omitempty" json:",omitempty" since:"6"` // for a [DelayedChange]

	WithinPool *bool `cbor:"5,keyasint,omitempty" json:",omitempty" since:"7"`
}

func (c SetRetention) apply(s *State, m Meta) error {
	old := s.RetentionPolicy()
	p := c.appliedTo(old)
	if err := p.check(); err != nil {
		return err
	}
	if s.isRetentionLocked() && p.isWeakerThan(old) { //mutant:locked-policy-weakened
		s.delayChange(DelayedChange{Kind: ChangeSetRetention, Policy: p, RequestedBy: c.RequestedBy}, m)
		return nil
	}
	s.cancelChange(ChangeSetRetention, "")
	s.putRetentionPolicy(&p)
	return nil
}

func (c SetRetention) appliedTo(p RetentionPolicy) RetentionPolicy {
	p.Scope = cmp.Or(c.Policy.Scope, p.Scope)
	if c.Policy.Period != 0 && c.Policy.Period != p.Period {
		p.Period = c.Policy.Period
		p.ZoneChangedPeriod = 0
	}
	if c.WithinQuota != nil {
		p.WithinQuota = *c.WithinQuota
	}
	if c.WithinPool != nil {
		p.WithinPool = *c.WithinPool
	}
	if c.Lock != nil {
		p.Lock = *c.Lock
	}
	return p
}

func (p RetentionPolicy) check() error {
	scopes := []string{string(RetainZoneChanged), string(RetainAll), string(RetainNone)}
	switch {
	case !slices.Contains(scopes, string(p.Scope)):
		return refuseField(ErrInvalid, RuleInvalid, "scope", p.Scope).allowing(scopes...)
	case p.Period < minRetention || p.Period > maxRetention:
		return refuseField(ErrInvalid, RetentionPeriodInvalid, "period", p.Period)
	case p.Lock != 0 && (p.Lock < minRetentionLock || p.Lock > maxRetentionLock):
		return refuseField(ErrInvalid, RetentionLockInvalid, "lock", p.Lock)
	}
	return nil
}

// retentionOf returns the times of a volume that is retained now.
func (s *State) retentionOf(id string, m Meta) VolumeRetention {
	if v, _ := s.stored(id); s.has(protectsPoints) && v.GroupID == "" && !s.policyRetains(id) { // only its points keep it
		return VolumeRetention{DeletedAt: m.At, ExpiresAt: m.At}
	}

	policy := s.RetentionPolicy()
	period := policy.Period
	if v, _ := s.Volume(id); s.zoneChanged(&v) {
		period = policy.PeriodAfterZoneChange()
	}
	times := VolumeRetention{DeletedAt: m.At, ExpiresAt: m.At.add(period)}
	if s.has(measuresRetention) {
		times.ExpiresOnClock = s.RetentionClock() + period - maxClockStep // so that the date decides while it is right
	}
	return times
}

// shouldRetain reports whether a volume that is deleted now stays: for the policy, or for its recovery points.
func (s *State) shouldRetain(id string) bool {
	return s.policyRetains(id) || s.HasProtectedPoints(id) //mutant:deletion-takes-the-history
}

func (s *State) policyRetains(id string) bool {
	scope := s.RetentionPolicy().Scope
	v, _ := s.Volume(id)
	if scope == RetainNone || v.unmade() {
		return false
	}
	return scope == RetainAll || s.zoneChanged(&v)
}

// zoneChanged reports whether a volume's zone may differ from one that its owner's tools have
// saved. Such tools replace the volume, which begins with its deletion.
func (s *State) zoneChanged(v *Volume) bool {
	zone := s.ZoneOf(v)
	return zone != s.creationZone(v) || (v.RequestedZone != "" && zone != v.RequestedZone)
}

// HomeZone returns the availability zone of a cluster's primary site.
func (s *State) HomeZone(cluster string) string { return s.Zone(cluster, DefaultBackendID) }

func (s *State) creationZone(v *Volume) string {
	return cmp.Or(v.CreatedZone, s.HomeZone(v.ClusterName()))
}

// setCreationZone stores the zone only if it is not the usual one, which keeps most records small.
func (s *State) setCreationZone(v *Volume, zone string) {
	v.CreatedZone = ""
	if s.has(retainsVolumes) && zone != s.HomeZone(v.ClusterName()) {
		v.CreatedZone = intern(zone)
	}
}

// recordZones sets the zone fields of a volume that is being created in a cluster.
func (s *State) recordZones(v *Volume, cl *Cluster) {
	v.CreatedZone = ""
	if site := cl.siteOf(s.replicaGroup(v)).backend; site != DefaultBackendID {
		s.setCreationZone(v, s.Zone(cl.Name, site))
	}
	if v.CreatedZone == "" || v.RequestedZone != s.HomeZone(cl.Name) {
		v.RequestedZone = ""
	}
}
