package fsm

import (
	"cmp"
	"slices"
	"time"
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
	defaultRetention = 7 * 24 * time.Hour
	minRetention     = time.Second
	maxRetention     = 365 * 24 * time.Hour
)

// RetentionPolicy says which deleted volumes stay recoverable, and for how long.
type RetentionPolicy struct {
	Scope  RetentionScope `cbor:"1,keyasint,omitempty"`
	Period time.Duration  `cbor:"2,keyasint,omitempty"`
}

// wholeDeployment is the key of the only retention policy.
const wholeDeployment = ""

type retentionTable struct {
	retentionPolicy tree[string, *RetentionPolicy] // empty until an operator sets the policy
}

func (t *retentionTable) copyFrom(s *State) { t.retentionPolicy = copyOf(s.retentionPolicy) }

func (t *retentionTable) sections(*State) []section {
	put := func(p *RetentionPolicy) { t.retentionPolicy.Set(wholeDeployment, p) }
	return []section{sectionOf(52, t.retentionPolicy, put)}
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
// are already retained keep their expiry, so that a mistyped policy destroys nothing.
type SetRetention struct {
	Policy RetentionPolicy `cbor:"1,keyasint"`
}

func (c SetRetention) apply(s *State, _ Meta) error {
	p := s.RetentionPolicy()
	p.Scope = cmp.Or(c.Policy.Scope, p.Scope)
	p.Period = cmp.Or(c.Policy.Period, p.Period)
	scopes := []string{string(RetainZoneChanged), string(RetainAll), string(RetainNone)}
	if !slices.Contains(scopes, string(p.Scope)) {
		return refuseField(ErrInvalid, RuleInvalid, "scope", p.Scope).allowing(scopes...)
	}
	if p.Period < minRetention || p.Period > maxRetention {
		return refuseField(ErrInvalid, RetentionPeriodInvalid, "period", p.Period)
	}
	s.retentionPolicy.Set(wholeDeployment, &p)
	return nil
}

// shouldRetain reports whether the policy keeps a volume that is deleted now.
func (s *State) shouldRetain(id string) bool {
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
	return cmp.Or(v.CreatedZone, s.HomeZone(v.clusterName()))
}

// setCreationZone stores the zone only if it is not the usual one, which keeps most records small.
func (s *State) setCreationZone(v *Volume, zone string) {
	v.CreatedZone = ""
	if s.has(retainsVolumes) && zone != s.HomeZone(v.clusterName()) {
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
