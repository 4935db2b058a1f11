package fsm

import (
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// GuardMode says what the guard of a compute host does. See docs/design/guards.md.
type GuardMode string

// Values of GuardMode.
const (
	GuardObserve GuardMode = "observe" // it only logs a lost lease
	GuardEnforce GuardMode = "enforce" // it pauses guests without a lease
	GuardFenced  GuardMode = "fenced"  // it gets no lease, and destroys its guests
)

const (
	maxGuardsOfSite  = 1000 // as many as [EndStep] can name
	maxExemptVolumes = 4096 // as many as [ReportGuard] can name
)

// Guard is the record of one compute host's guard. Mode, Hold, Exempt, Disks and StartsCompute are its order.
type Guard struct {
	Host      string `cbor:"1,keyasint,omitempty"` // as Nova names it in connectors
	Site      string `cbor:"2,keyasint,omitempty"` // physical, as in [Node]
	TokenHash string `cbor:"3,keyasint,omitempty"` // SHA-256, in hex

	Mode    GuardMode `cbor:"4,keyasint,omitempty"`
	Hold    bool      `cbor:"5,keyasint,omitempty"` // it resumes no guest, because the log may have lost a fence
	Exempt  []string  `cbor:"6,keyasint,omitempty"` // volumes and [ExemptDisks] for which it stops no guest, sorted
	Version uint64    `cbor:"7,keyasint,omitempty"` // log index of the order

	// Confirmed says that the guard has carried out this order. Until then it may use FormerExempt.
	Confirmed    bool     `cbor:"8,keyasint,omitempty"`
	FormerExempt []string `cbor:"9,keyasint,omitempty"`
	// Enforcing says that the guard has a watchdog, and cannot have seen a release since it said so (G24).
	Enforcing bool   `cbor:"10,keyasint,omitempty"`
	Problem   string `cbor:"11,keyasint,omitempty"` // in the guard's own words

	// Running has the servers that ran on a fenced host before its fence, sorted. See [RecordRunningServers].
	Running []string `cbor:"12,keyasint,omitempty" json:",omitempty" since:"6"`

	// Disks orders the guard to stop the guests that have disks in Nova's pool, see [State.GuardsMustStopDisks].
	Disks bool `cbor:"13,keyasint,omitempty" json:",omitempty" since:"6"`
	// StopsDisks says that the guard has confirmed Disks. One of 0.5.0 confirms an order without that field.
	StopsDisks bool `cbor:"14,keyasint,omitempty" json:",omitempty" since:"6"`

	// StartsCompute orders a fenced guard to start nova-compute again. See [StartCompute].
	StartsCompute bool `cbor:"15,keyasint,omitempty" json:",omitempty" since:"7"`
	// Unselected has the host's instances whose disks no cluster selects, sorted. See [RecordUnselected].
	Unselected []string `cbor:"16,keyasint,omitempty" json:",omitempty" since:"7"`
}

type guardTable struct {
	hostGuards tree.Map[string, *Guard]
}

func (t *guardTable) copyFrom(s *State) { t.hostGuards = tree.Copy(s.hostGuards) }

func (t *guardTable) sections(*State) []section {
	return []section{sectionOf(60, t.hostGuards, t.putGuard)}
}

func (t *guardTable) putGuard(g *Guard) { t.hostGuards.Set(g.Host, g) }

// Guard returns the guard of a compute host.
func (s *State) Guard(host string) (Guard, bool) { return deref(s.hostGuards.Get(host)) }

// Guards yields all guards, by host.
func (s *State) Guards() iter.Seq[Guard] { return tree.Values(s.hostGuards) }

// putGuardOrder stores a guard whose order has changed.
func (s *State) putGuardOrder(g *Guard, m Meta) {
	g.Version = m.Index
	g.Confirmed = false
	s.putGuard(g)
}

func noGuard(host string) error { return refuseField(ErrNotFound, GuardNotFound, "host", host) }

// AddGuard registers a guard that only observes. For a known host it changes the site and the token,
// which needs a released guard: the old token's holder would lose its lease.
type AddGuard struct {
	Host      string `cbor:"1,keyasint,omitempty"`
	Site      string `cbor:"2,keyasint,omitempty"`
	TokenHash string `cbor:"3,keyasint,omitempty"`
}

func (c AddGuard) apply(s *State, m Meta) error {
	if err := checkName("host", c.Host); err != nil {
		return err
	}

	neighbours := 0
	for other := range s.Guards() {
		if other.Host == c.Host {
			continue
		}
		// With a shared token, a copied guard.yaml would let one host answer for another.
		if other.TokenHash == c.TokenHash {
			return refuseField(ErrConflict, GuardTokenInUse, "host", c.Host, other.Host)
		}
		if other.Site == c.Site {
			neighbours++
		}
	}

	old, known := s.Guard(c.Host)
	switch {
	case known && old.Site == c.Site && old.TokenHash == c.TokenHash:
		return nil
	case known && !old.isReleased():
		return refuseField(ErrConflict, GuardNotReleased, "host", c.Host)
	case !s.hasNodeAt(c.Site):
		return refuseField(ErrInvalid, GuardSiteUnknown, "site", c.Site).allowing(s.nodeSites()...)
	case neighbours >= maxGuardsOfSite:
		return refuseField(ErrOverQuota, TooManyGuards, "site", c.Site, maxGuardsOfSite)
	}

	// The host may have been removed while it was fenced.
	s.putGuardOrder(&Guard{Host: c.Host, Site: c.Site, TokenHash: c.TokenHash, Mode: GuardObserve, Hold: true}, m)
	return nil
}

func (g *Guard) isReleased() bool { return g.Mode == GuardObserve && g.Confirmed }

// SetGuardMode makes a guard enforce, or releases it. It cannot end a fence.
type SetGuardMode struct {
	Host    string `cbor:"1,keyasint,omitempty"`
	Enforce bool   `cbor:"2,keyasint,omitempty"`
}

func (c SetGuardMode) apply(s *State, m Meta) error {
	g, known := s.Guard(c.Host)
	mode := GuardObserve
	if c.Enforce {
		mode = GuardEnforce
	}
	switch {
	case !known:
		return noGuard(c.Host)
	case g.Mode == GuardFenced: //mutant:release-ends-a-fence
		return refuseField(ErrConflict, GuardIsFenced, "host", c.Host)
	case g.Mode == mode && !g.Hold:
		return nil
	}
	g.Mode = mode
	g.Hold = false
	g.Enforcing = g.Enforcing && c.Enforce //mutant:released-guard-counts
	s.putGuardOrder(&g, m)
	return nil
}

// ReadmitGuard lets a fenced host run guests again. It does nothing for any other host.
type ReadmitGuard struct {
	Host string `cbor:"1,keyasint,omitempty"`
}

func (c ReadmitGuard) apply(s *State, m Meta) error {
	g, known := s.Guard(c.Host)
	switch {
	case !known:
		return noGuard(c.Host)
	case g.Mode != GuardFenced:
		return nil
	case !g.Confirmed: // the guard would resume its guests //mutant:readmitted-with-paused-guests
		return refuseField(ErrConflict, GuardFenceUnconfirmed, "host", c.Host)
	}
	if err := s.refuseEndOfFence(&g); err != nil {
		return err
	}
	g.Mode = GuardEnforce
	g.Hold = false
	g.Running = nil
	g.StartsCompute = false
	s.putGuardOrder(&g, m)
	return nil
}

// StartCompute orders the guard of a fenced host to start nova-compute, which the fence has stopped. The host
// stays fenced, so the requests that have waited in its queue start no guest. It does nothing for any other host.
type StartCompute struct {
	Host string `cbor:"1,keyasint,omitempty"`
}

func (c StartCompute) apply(s *State, m Meta) error {
	g, known := s.Guard(c.Host)
	switch {
	case !known:
		return noGuard(c.Host)
	case g.Mode != GuardFenced || g.StartsCompute:
		return nil
	}
	if err := s.refuseEndOfFence(&g); err != nil { // Nova evacuates no host that sends heartbeats
		return err
	}
	g.StartsCompute = true
	s.putGuardOrder(&g, m)
	return nil
}

// RemoveGuard forgets a released guard. With Force it forgets any guard, which then loses its lease.
type RemoveGuard struct {
	Host  string `cbor:"1,keyasint,omitempty"`
	Force bool   `cbor:"2,keyasint,omitempty"`
}

func (c RemoveGuard) apply(s *State, _ Meta) error {
	g, known := s.Guard(c.Host)
	switch {
	case !known:
		return noGuard(c.Host)
	case !g.isReleased() && !c.Force:
		return refuseField(ErrConflict, GuardNotReleased, "host", c.Host)
	}
	if err := s.refuseEndOfFence(&g); err != nil {
		return err
	}
	s.hostGuards.Delete(c.Host)
	return nil
}

// ReportGuard records that a guard has carried out an order. If Exempt or Disks differs from that
// order's, it also gives the next one. So a guard uses one of at most two lists.
type ReportGuard struct {
	Host      string   `cbor:"1,keyasint,omitempty"`
	Version   uint64   `cbor:"2,keyasint,omitempty"`
	Enforcing bool     `cbor:"3,keyasint,omitempty"`
	Problem   string   `cbor:"4,keyasint,omitempty"`
	Exempt    []string `cbor:"5,keyasint,omitempty" items:"4096"` // from [State.ExemptVolumes]

	Disks      bool `cbor:"6,keyasint,omitempty" json:",omitempty" since:"6"` // from [State.GuardsMustStopDisks]
	StopsDisks bool `cbor:"7,keyasint,omitempty" json:",omitempty" since:"6"` // from the guard
}

// Changes reports whether the command would change the state. Steady renewals write no log entry.
func (c ReportGuard) Changes(s *State) bool {
	g, known := s.Guard(c.Host)
	countsAlike := g.Enforcing == c.enforces(&g) && g.StopsDisks == c.stopsDisks(&g)
	recorded := g.Confirmed && countsAlike && g.Problem == c.Problem && !c.changesOrder(&g)
	return known && g.Version == c.Version && !recorded
}

func (c ReportGuard) enforces(g *Guard) bool { return c.Enforcing && g.Mode != GuardObserve }

func (c ReportGuard) stopsDisks(g *Guard) bool {
	return c.StopsDisks && g.Disks //mutant:old-guard-counts-for-disks
}

// changesOrder spares a fenced host, which would destroy each guest that loses its exemption.
func (c ReportGuard) changesOrder(g *Guard) bool {
	return g.Mode != GuardFenced && (!slices.Equal(g.Exempt, c.Exempt) || g.Disks != c.Disks)
}

func (c ReportGuard) apply(s *State, m Meta) error {
	g, known := s.Guard(c.Host)
	if !known || g.Version != c.Version { //mutant:late-guard-report-counts
		return overtaken()
	}
	g.Confirmed = true
	g.Enforcing = c.enforces(&g)
	g.StopsDisks = c.stopsDisks(&g)
	g.Problem = c.Problem
	g.FormerExempt = nil
	if !c.changesOrder(&g) {
		s.putGuard(&g)
		return nil
	}
	g.FormerExempt = g.Exempt //mutant:exemption-ends-unconfirmed
	g.Exempt = slices.Clone(c.Exempt)
	g.Disks = c.Disks
	g.StopsDisks = g.StopsDisks && g.Disks //mutant:guard-counts-for-disks-after-the-order
	s.putGuardOrder(&g, m)
	return nil
}

// ReportGuardProblem records the problem of a guard that has not carried out its order, for example because
// its disk is full. It confirms nothing, so it can end [Guard.Enforcing] and [Guard.StopsDisks], but begins neither.
type ReportGuardProblem struct {
	Host      string `cbor:"1,keyasint,omitempty"`
	Version   uint64 `cbor:"2,keyasint,omitempty"` // of the order that the guard has not carried out
	Enforcing bool   `cbor:"3,keyasint,omitempty"`
	Problem   string `cbor:"4,keyasint,omitempty"`

	StopsDisks bool `cbor:"5,keyasint,omitempty" json:",omitempty"`
}

// Changes reports whether the command would change the state.
func (c ReportGuardProblem) Changes(s *State) bool {
	g, known := s.Guard(c.Host)
	stopsCounting := (g.Enforcing && !c.Enforcing) || (g.StopsDisks && !c.StopsDisks)
	return known && g.Version == c.Version && (g.Problem != c.Problem || stopsCounting)
}

func (c ReportGuardProblem) apply(s *State, _ Meta) error {
	g, known := s.Guard(c.Host)
	if !known || g.Version != c.Version {
		return overtaken()
	}
	g.Enforcing = g.Enforcing && c.Enforcing //mutant:guard-counts-by-an-old-order
	g.StopsDisks = g.StopsDisks && c.StopsDisks
	g.Problem = c.Problem
	s.putGuard(&g)
	return nil
}

// outdateGuards makes all guards confirm again after a quorum recovery, which may lose any order.
func (s *State) outdateGuards(m Meta) {
	for _, g := range slices.Collect(s.Guards()) {
		g.Enforcing = false //mutant:guard-counts-after-a-recovery
		g.Hold = true
		s.putGuardOrder(&g, m)
	}
}
