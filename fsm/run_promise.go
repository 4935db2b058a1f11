package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Promise is the RPO target and the drill schedule of a cluster. The zero value has neither.
type Promise struct {
	MaxLoss time.Duration `cbor:"1,keyasint,omitempty"` // the longest span of writes that a forced failover may lose; 0: any
	Every   time.Duration `cbor:"2,keyasint,omitempty"` // how often a drill of each target must pass; 0: never
	Sample  int           `cbor:"3,keyasint,omitempty"` // of those drills; 0: all volumes
	SetBy   string        `cbor:"4,keyasint,omitempty"`
	SetAt   Time          `cbor:"5,keyasint,omitempty"` // the log sets it
}

// maxPromiseDuration bounds [Promise.MaxLoss] and [Promise.Every].
const maxPromiseDuration = 366 * 24 * time.Hour

// SetPromise replaces the promise of a cluster.
type SetPromise struct {
	Cluster string  `cbor:"1,keyasint,omitempty"`
	Promise Promise `cbor:"2,keyasint,omitempty"`
}

func (c SetPromise) apply(s *State, m Meta) error {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}
	next := new(*cl)
	next.Promise = Promise{}
	if p := c.Promise; p.MaxLoss != 0 || p.Every != 0 || p.Sample != 0 {
		if err := p.check(s, cl); err != nil {
			return err
		}
		next.Promise = p
		next.Promise.SetAt = m.At
	}
	s.putCluster(next, m)
	return nil
}

func (p Promise) check(s *State, cl *Cluster) error {
	err := cmp.Or(
		checkSpan("max_loss", p.MaxLoss, time.Second, maxPromiseDuration),
		checkSpan("drill_every", p.Every, time.Minute, maxPromiseDuration),
		checkSample(p.Sample),
	)
	if err != nil {
		return err
	}
	standbys := s.Standbys(cl)
	switch {
	case len(standbys) == 0:
		return refuseField(ErrInvalid, DrillWithoutTarget, "cluster", cl.Name)
	case p.Every != 0:
		return s.refuseUnsupportedDrill(cl.Name, standbys[0])
	case p.Sample != 0:
		return refuse(ErrInvalid, SampleWithoutDrills)
	}
	return nil
}

func checkSample(n int) error {
	if n < 0 || n > MaxDrilled {
		return refuseField(ErrInvalid, RuleInvalid, "sample", n).allowing(fmt.Sprint("1 to ", MaxDrilled))
	}
	return nil
}

// Standing sums up the drills of one target site, and says when the next one is due.
type Standing struct {
	Target   string
	Passed   string // id of the last drill that has passed with as many volumes as the promise asks
	PassedAt Time   // when that was requested
	Failed   string // id of the last drill that has failed, unless later ones have passed what failed in it

	Suspects []string // volumes that have failed and not passed since; a sample begins with them

	DueAt     Time // when the next drill starts by itself; 0: never
	OverdueAt Time // from when the promise is broken unless another drill has passed; 0: never
	RecheckAt Time // when a drill of only the suspects starts by itself; 0: never
}

// drillRetryInterval is how soon a drill that has not passed is repeated, unless drills are more frequent.
const drillRetryInterval = time.Hour

// Standings returns the standing of each of [State.Standbys].
func (s *State) Standings(cl *Cluster) (all []Standing) {
	for _, target := range s.Standbys(cl) {
		all = append(all, s.Standing(cl, target))
	}
	return all
}

// Standing returns the standing of one target site.
func (s *State) Standing(cl *Cluster, target string) Standing {
	standing := Standing{Target: target}
	promise := cl.Promise

	// A faulty replica counts until a drill clears it.
	for f := range s.Suspects(cl.Name, "", target) {
		if f.Drill != "" && s.Drillable(f.VolumeID) {
			standing.Failed = f.Drill
			standing.Suspects = append(standing.Suspects, f.VolumeID)
		}
	}

	// Go through the drills since the last switch, oldest first, so that the newest result remains.
	drills, switchedAt := s.drillsThatCount(cl, target)
	var lastTriedAt Time
	for i, r := range slices.Backward(drills) {
		if r.Outcome == RunFailed {
			if suspects, cleared := s.failureCleared(&r, drills[:i], promise); !cleared {
				standing.Failed = r.ID
				standing.Suspects = append(standing.Suspects, suspects...)
			}
		}
		if !promise.isMetBy(r.Drill.Asked) {
			continue
		}
		lastTriedAt = r.RequestedAt
		if r.Passed() {
			standing.Passed = r.ID
			standing.PassedAt = r.RequestedAt
		}
	}
	standing.Suspects = union(standing.Suspects, nil) // sorts, and removes duplicates

	// Schedule the next drills.
	if len(standing.Suspects) > 0 && len(drills) > 0 {
		standing.RecheckAt = s.recheckTime(cl.Name, target, drills[0].RequestedAt)
	}
	if promise.Every != 0 {
		due := max(standing.PassedAt.add(promise.Every), promise.SetAt, cl.SwitchedAt, switchedAt)
		earliestRetry := lastTriedAt.add(min(promise.Every, drillRetryInterval))
		standing.DueAt = max(due, earliestRetry)
		standing.OverdueAt = due.add(min(promise.Every, DrillLasts))
	}
	return standing
}

// drillsThatCount returns the drills of a site since the last switch of the cluster or of a group,
// newest first, and the time of that switch. Earlier drills have tested other replicas, and so have drills of the past.
func (s *State) drillsThatCount(cl *Cluster, target string) (drills []Run, since Time) {
	if s.has(drillsEachVolume) {
		since = cl.SwitchedAt //mutant:drill-outlives-two-failovers
		for at := range s.Moves(cl.Name, "") {
			if g, _ := s.groups.Get(at.ID); at.From != target {
				since = max(since, g.Switch.At)
			}
		}
	}
	drills = slices.DeleteFunc(slices.Collect(s.Drills(cl.Name)), func(r Run) bool {
		beforeSwitch := since != 0 && r.RequestedAt < since
		return r.Target != target || r.From != cl.ActiveBackendID || beforeSwitch || r.Drill.Asked.Before != 0
	})
	return drills, since
}

// failureCleared reports whether later drills have made up for one that has failed. It also returns the
// failed volumes that have yet to pass.
func (s *State) failureCleared(failed *Run, later []Run, p Promise) (suspects []string, cleared bool) {
	// Each volume that failed must pass a later drill.
	faulty := failed.Drill.Failed()
	for _, v := range faulty {
		passes := func(r Run) bool {
			found, tested := r.Drill.Finding(v.ID)
			return tested && found.Problem == ""
		}
		if s.Drillable(v.ID) && !slices.ContainsFunc(later, passes) { //mutant:sample-hides-a-failed-volume
			suspects = append(suspects, v.ID)
		}
	}
	if len(faulty) > 0 {
		return suspects, len(suspects) == 0
	}

	// No volume was at fault. A drill must pass that has the same scope, or the scope of the promise.
	return nil, slices.ContainsFunc(later, func(r Run) bool {
		scope := r.Drill.Asked
		scope.Keep = failed.Drill.Asked.Keep // the comparison ignores it
		return r.Passed() && (scope == failed.Drill.Asked || p.isMetBy(scope))
	})
}

// isMetBy reports whether a drill tests as many volumes as the promise asks.
func (p Promise) isMetBy(o DrillOptions) bool {
	return o.Project == "" && o.Group == "" && (o.Sample == 0 || o.Sample >= cmp.Or(p.Sample, MaxDrilled))
}

// ScheduleDrill opens the drill that a promise asks for, or else one that rechecks faulty replicas. It is
// [ErrStale] unless one of them is due.
type ScheduleDrill struct {
	Host   string `cbor:"1,keyasint,omitempty"` // the member that has noticed
	ID     string `cbor:"2,keyasint,omitempty"`
	Target string `cbor:"3,keyasint,omitempty"`
}

func (c ScheduleDrill) service() string { return c.Host }

func (c ScheduleDrill) apply(s *State, m Meta) error {
	cl, err := s.clusterOfMember(c.Host)
	if err != nil {
		return err
	}
	standing := s.Standing(cl, c.Target)
	drillDue := standing.DueAt != 0 && m.At >= standing.DueAt
	recheckDue := standing.RecheckAt != 0 && m.At >= standing.RecheckAt
	if !drillDue && !recheckDue { //mutant:member-drills-at-will
		return overtaken()
	}

	request := RequestDrill{ID: c.ID, Cluster: cl.Name, Target: c.Target}
	request.Options.Sample = cl.Promise.Sample
	if s.VolumesIn(cl.Name) > MaxDrilled {
		request.Options.Sample = cmp.Or(cl.Promise.Sample, MaxDrilled)
	}
	if !drillDue {
		request.Options.Sample = min(len(standing.Suspects), MaxDrilled) // a sample begins with the suspects
	}
	return request.openRun(s, Drill{Scheduled: true}, m)
}

// ReportPromise says whether a site keeps the promise of its cluster. Repeating it is harmless. Only
// a change is an event, so webhooks get each change once.
type ReportPromise struct {
	Host      string `cbor:"1,keyasint,omitempty"` // the member that reports
	BackendID string `cbor:"2,keyasint,omitempty"`
	Breach    Breach `cbor:"3,keyasint,omitempty"`
	Broken    bool   `cbor:"4,keyasint,omitempty"`
	Reason    string `cbor:"5,keyasint,omitempty"`
}

// Breach is a way in which a site can fail its cluster.
type Breach string

// The breaches.
const (
	BreachLoss    Breach = "loss"          // a forced failover would lose more than promised
	BreachFailed  Breach = "drill_failed"  // also without a promise
	BreachOverdue Breach = "drill_overdue" // no drill has passed in time
)

// Breaches returns all of them.
func Breaches() []Breach { return []Breach{BreachLoss, BreachFailed, BreachOverdue} }

// Breached reports whether a member has last reported a breach at a site.
func (c *Cluster) Breached(site string, b Breach) bool {
	return slices.Contains(strings.Split(c.Breaches, "\n"), tree.ChildKey(string(b), site))
}

func (c ReportPromise) service() string { return c.Host }

func (c ReportPromise) apply(s *State, m Meta) error {
	cl, err := s.clusterOfMember(c.Host)
	if err != nil {
		return err
	}
	if cl.Breached(c.BackendID, c.Breach) == c.Broken {
		return nil
	}

	// [Cluster.Breaches] has a line for each breach at each site. Remove this one, and add it if it applies.
	line := tree.ChildKey(string(c.Breach), c.BackendID)
	lines := slices.DeleteFunc(strings.Split(cl.Breaches, "\n"), func(l string) bool { return l == line || l == "" })
	what := EventKept
	if c.Broken {
		if !slices.Contains(s.Standbys(cl), c.BackendID) || !slices.Contains(Breaches(), c.Breach) {
			return overtaken()
		}
		lines = append(lines, line)
		what = EventBroken
	}
	next := new(*cl)
	next.Breaches = strings.Join(lines, "\n")
	s.putCluster(next, m)
	s.addEvent(Event{
		Kind: KindPromise, What: what, Cluster: cl.Name, BackendID: c.BackendID, Reason: c.Reason, Breach: c.Breach,
	}, m)
	return nil
}

func (s *State) clusterOfMember(host string) (*Cluster, error) {
	svc, ok := s.services.Get(host)
	if !ok {
		return nil, serviceNotFound(host)
	}
	cl, _ := s.clusters.Get(svc.ClusterName())
	return cl, nil
}
