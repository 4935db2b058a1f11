package fsm

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// AutoMode says what a policy does when its site is lost.
type AutoMode string

// The modes.
const (
	AutoOff    AutoMode = "off"
	AutoAdvise AutoMode = "advise" // it only says what it would do
	AutoOn     AutoMode = "on"
)

// DefaultDetectionTimeout is [AutoTerms.After] unless an operator sets it.
const DefaultDetectionTimeout = time.Minute

const (
	maxDetectionTimeout = 24 * time.Hour
	minDetectionTimeout = 30 * time.Second // longer than an election and a lease
	maxPause            = 30 * 24 * time.Hour
	maxPolicies         = 64
)

// AutoTerms holds the settings of a policy. Each cluster's RPO target is in its [Promise].
type AutoTerms struct {
	Clusters []string      `cbor:"1,keyasint,omitempty" items:"256"` // in the order in which they fail over
	Target   string        `cbor:"2,keyasint,omitempty"`
	Mode     AutoMode      `cbor:"3,keyasint,omitempty"`
	After    time.Duration `cbor:"4,keyasint,omitempty"` // the detection timeout
	Servers  bool          `cbor:"5,keyasint,omitempty"` // as in [RunOptions]
	Enable   bool          `cbor:"6,keyasint,omitempty"`

	// Site is the physical site of the storage SiteBackendID. See [State.SiteToFence].
	Site          string `cbor:"7,keyasint,omitempty" since:"5"`
	SiteBackendID string `cbor:"8,keyasint,omitempty" since:"5"`

	// AcceptedClusters are outside the policy, and an operator accepts that the fence stops their instances.
	AcceptedClusters []string `cbor:"9,keyasint,omitempty" since:"5" items:"256"`

	// The tolerance is how many replicas of each cluster may be faulty or beyond the RPO target: a
	// number, or a share of the replicated volumes. The greater one counts.
	TolerateVolumes int `cbor:"10,keyasint,omitempty" since:"5"`
	ToleratePercent int `cbor:"11,keyasint,omitempty" since:"5"`

	// UndrilledClusters may fail over without a passed drill, with an operator's consent. The consent
	// counts only while the cluster's driver cannot run drills.
	UndrilledClusters []string `cbor:"15,keyasint,omitempty" json:",omitempty" since:"5" items:"256"`
}

// Bounds of a policy's tolerance.
const (
	MaxToleratedVolumes = MaxRecoveryExceptions // as many as the record of a failover names
	MaxToleratedPercent = 50
)

func (t *AutoTerms) checkTolerance() error {
	allowed := []string{fmt.Sprintf("0 to %d", MaxToleratedVolumes), fmt.Sprintf("0%% to %d%%", MaxToleratedPercent)}
	switch {
	case t.TolerateVolumes < 0, t.TolerateVolumes > MaxToleratedVolumes:
		return refuseField(ErrInvalid, RuleInvalid, "tolerate", t.TolerateVolumes).allowing(allowed...)
	case t.ToleratePercent < 0, t.ToleratePercent > MaxToleratedPercent:
		return refuseField(ErrInvalid, RuleInvalid, "tolerate", fmt.Sprintf("%d%%", t.ToleratePercent)).allowing(allowed...)
	}
	return nil
}

// AutoPolicy lets the leader fail over some clusters together when their site is lost (G22).
type AutoPolicy struct {
	Name        string    `cbor:"1,keyasint,omitempty"`
	Terms       AutoTerms `cbor:"2,keyasint,omitzero"`
	Version     uint64    `cbor:"3,keyasint,omitempty"` // log index of its last change; an evaluation is about one version
	ChangedBy   string    `cbor:"4,keyasint,omitempty"`
	PausedUntil Time      `cbor:"5,keyasint,omitempty"`
	Disarmed    bool      `cbor:"6,keyasint,omitempty"` // it has acted, or a restore may have forgotten that

	Run     string   `cbor:"7,keyasint,omitempty"` // the last one that it has opened, which has the fence
	Pending []string `cbor:"8,keyasint,omitempty"` // the clusters that this run has not released yet

	Verdict AutoVerdict   `cbor:"9,keyasint,omitzero"`
	History []AutoVerdict `cbor:"10,keyasint,omitempty"` // the last decisions about an outage, the newest first

	// ArmedIn is the log index at which it was created or last armed. If that is 0, Version counts.
	ArmedIn uint64 `cbor:"11,keyasint,omitempty" since:"5"`
}

// Request returns the failover of one of the policy's clusters.
func (p *AutoPolicy) Request(cluster string) RequestFailover {
	o := RunOptions{Servers: p.Terms.Servers, Enable: p.Terms.Enable}
	if o.Servers {
		o.With = allBut(p.Terms.Clusters, cluster)
	}
	return RequestFailover{
		Cluster:     cluster,
		Target:      p.Terms.Target,
		Mode:        Forced,
		Reason:      "the site is silent", // enters the replicated state, so it must not change
		RequestedBy: "policy " + p.Name,
		Run:         &o,
	}
}

// Completion returns the request that promotes the pending volumes of the policy's failover.
func (p *AutoPolicy) Completion(cluster string) RequestFailover {
	request := p.Request(cluster)
	request.Reason = "pending volumes may be readable again"
	request.Run.Enable = false
	request.OnlyCompletes = true
	return request
}

func allBut(names []string, name string) (rest []string) {
	for _, other := range names {
		if other != name {
			rest = append(rest, other)
		}
	}
	return rest
}

type autoTable struct {
	policies tree.Map[string, *AutoPolicy]
}

func (t *autoTable) copyFrom(s *State) { t.policies = tree.Copy(s.policies) }

func (t *autoTable) sections(*State) []section {
	return []section{sectionOf(47, t.policies, t.putPolicy)}
}

func (t *autoTable) putPolicy(p *AutoPolicy) { t.policies.Set(p.Name, p) }

// AutoPolicy returns the policy with a name.
func (s *State) AutoPolicy(name string) (AutoPolicy, bool) { return deref(s.policies.Get(name)) }

// AutoPolicies yields all policies, by name.
func (s *State) AutoPolicies() iter.Seq[AutoPolicy] { return tree.Values(s.policies) }

// AutoPolicyOf returns the policy that has a cluster.
func (s *State) AutoPolicyOf(cluster string) (AutoPolicy, bool) {
	for p := range s.AutoPolicies() {
		if slices.Contains(p.Terms.Clusters, cluster) {
			return p, true
		}
	}
	return AutoPolicy{}, false
}

// SetAuto creates a policy, or replaces its terms. Without clusters it removes the policy. It ends no pause,
// and does not arm a policy that has acted.
type SetAuto struct {
	Name  string    `cbor:"1,keyasint,omitempty"`
	Terms AutoTerms `cbor:"2,keyasint,omitzero"`
	By    string    `cbor:"3,keyasint,omitempty"`
}

func (c SetAuto) apply(s *State, m Meta) error {
	p, exists := s.AutoPolicy(c.Name)
	if err := cmp.Or(s.CheckAuto(c), s.refuseWhileFencing(&p)); err != nil {
		return err
	}
	if !exists && len(c.Terms.Clusters) == 0 {
		return noPolicy(c.Name)
	}
	p.Name = c.Name
	p.Terms = c.Terms
	s.changePolicy(&p, c.By, m)
	return nil
}

func noPolicy(name string) error { return refuseField(ErrNotFound, AutoNotFound, "name", name) }

// CheckAuto returns what is wrong with the terms of a command.
func (s *State) CheckAuto(c SetAuto) error {
	_, exists := s.policies.Get(c.Name)
	switch {
	case len(c.Terms.Clusters) == 0:
		return nil
	case !exists && s.policies.Len() >= maxPolicies:
		return refuse(ErrConflict, TooManyPolicies, maxPolicies)
	case c.Terms.Mode != AutoOff && c.Terms.Mode != AutoAdvise && c.Terms.Mode != AutoOn:
		return refuseField(ErrInvalid, RuleInvalid, "mode", c.Terms.Mode).
			allowing(string(AutoOff), string(AutoAdvise), string(AutoOn))
	}

	for i, name := range c.Terms.Clusters {
		_, known := s.clusters.Get(name)
		other, taken := s.AutoPolicyOf(name)
		listedTwice := slices.Index(c.Terms.Clusters, name) < i
		switch {
		case !known:
			return refuseField(ErrNotFound, ClusterOrHostNotFound, "clusters", name)
		case taken && other.Name != c.Name, listedTwice:
			return refuseField(ErrConflict, ClusterHasPolicy, "clusters", name, cmp.Or(other.Name, c.Name))
		case len(s.Targets(name)) == 0:
			return refuseField(ErrInvalid, AutoWithoutTarget, "target", c.Terms.Target, name)
		case !slices.Contains(s.BackendIDs(name), c.Terms.Target):
			return refuseField(ErrInvalid, AutoWithoutTarget, "target", c.Terms.Target, name).allowing(s.BackendIDs(name)...)
		}
	}

	timeout := cmp.Or(c.Terms.After, 1) // checkSpan accepts zero, but a policy needs a timeout
	return cmp.Or(
		checkName("name", c.Name),
		checkSpan("after", timeout, minDetectionTimeout, maxDetectionTimeout),
		c.checkSite(s),
		c.Terms.checkTolerance(),
	)
}

// ArmAuto lets a policy act again, or else pauses it.
type ArmAuto struct {
	Name  string        `cbor:"1,keyasint,omitempty"`
	Pause time.Duration `cbor:"2,keyasint,omitempty"`
	By    string        `cbor:"3,keyasint,omitempty"`
}

func (c ArmAuto) apply(s *State, m Meta) error {
	p, ok := s.AutoPolicy(c.Name)
	if !ok {
		return noPolicy(c.Name)
	}
	if err := cmp.Or(checkSpan("duration", c.Pause, time.Second, maxPause), s.refuseWhileFencing(&p)); err != nil {
		return err
	}
	if c.Pause == 0 {
		p.PausedUntil = 0
		p.Disarmed = false
		if s.has(fencesOneSite) {
			p.ArmedIn = m.Index
		}
	} else {
		p.PausedUntil = m.At.add(c.Pause)
	}
	s.changePolicy(&p, c.By, m)
	return nil
}

// refuseWhileFencing returns an error if it is too late to change a policy, because its fence has begun.
func (s *State) refuseWhileFencing(p *AutoPolicy) error {
	if s.isFencing(p) {
		return refuseField(ErrConflict, AutoAtWork, "name", p.Name, p.Run)
	}
	return nil
}

// isFencing reports whether a policy's run has begun its fence, and waits for its release.
func (s *State) isFencing(p *AutoPolicy) bool {
	r, _ := s.Run(p.Run)
	stage := s.AutoStage(p.Name)
	return stage == AutoFencing || (stage == AutoFenced && r.awaitsRelease())
}

// changePolicy stores a new version of a policy, which voids every evaluation of the old one.
func (s *State) changePolicy(p *AutoPolicy, by string, m Meta) {
	if s.AutoStage(p.Name) == AutoOpened { //mutant:pause-does-not-stop-the-fence
		s.cancelFenceRun(p, "an operator has changed it", m)
	}
	if s.has(fencesOneSite) {
		p.ArmedIn = cmp.Or(p.ArmedIn, p.Version, m.Index)
	}
	p.Version = m.Index
	p.ChangedBy = by
	p.Pending = nil
	s.putOrDeletePolicy(p)
}

// putOrDeletePolicy stores a policy, or deletes it if it has no clusters.
func (s *State) putOrDeletePolicy(p *AutoPolicy) {
	if len(p.Terms.Clusters) == 0 {
		s.policies.Delete(p.Name)
		return
	}
	s.putPolicy(p)
}

// disarm disarms a cluster's policy after a restore or an adoption, because the state may have
// forgotten that the policy has acted.
func (s *State) disarm(cluster string, m Meta) {
	p, ok := s.AutoPolicyOf(cluster)
	if !ok || p.Terms.Mode != AutoOn {
		return
	}
	if s.isFencing(&p) {
		r, _ := s.Run(p.Run)
		s.abandonRun(r, RunCancelled, refuse(ErrConflict, RunRestored, cluster), m)
	}
	s.changePolicy(&p, p.ChangedBy, m)
	p.Disarmed = true //mutant:restored-policy-acts-again
	s.putPolicy(&p)
}

// leavePolicy takes a removed cluster out of its policy.
func (s *State) leavePolicy(cluster string) {
	p, ok := s.AutoPolicyOf(cluster)
	if !ok {
		return
	}
	p.Terms.Clusters = allBut(p.Terms.Clusters, cluster)
	p.Terms.UndrilledClusters = allBut(p.Terms.UndrilledClusters, cluster)
	p.Pending = allBut(p.Pending, cluster)
	s.putOrDeletePolicy(&p)
}
