package lease

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// A voter records up to maxHosts services by name. Further ones count for all services, which
// only makes the next leader wait longer.
const (
	maxHosts    = 4096
	maxHostName = 512 // bytes
)

// Confirmations records when a voter last confirmed a term, and for whose leases. A leader grants
// a lease only after a majority has confirmed its term. So the records of any majority tell the
// next leader when the last lease of each service can have been granted.
type Confirmations struct {
	timing Timing

	mu       sync.Mutex
	term     uint64                   // of the last confirmation
	last     time.Duration            // time of the last confirmation
	earlier  time.Duration            // time of the last confirmation of a term before term
	unscoped time.Duration            // time of the last confirmation that counts for all services
	hosts    map[string]time.Duration // time of the last confirmation, by service
}

// NewConfirmations begins the record with the start of a node, because an earlier run may have
// confirmed a term until then.
func NewConfirmations(timing Timing, began time.Duration) *Confirmations {
	return &Confirmations{timing: timing, last: began, earlier: began, unscoped: began, hosts: map[string]time.Duration{}} //mutant:restart-forgets-confirmations
}

// Scope says whose leases a leader may grant with a confirmation. The zero value, which earlier
// releases send, stands for those of any service.
type Scope struct {
	Named bool     `cbor:"1,keyasint,omitempty"` // only those of Hosts
	Hosts []string `cbor:"2,keyasint,omitempty"`
}

// Confirm records that this voter tells a leader its term. It calls readTerm under its lock, so
// that no confirmation of an earlier term is recorded later. It also returns the time since it last
// confirmed an earlier term, for leaders that do not ask for [Confirmations.Ages].
func (c *Confirmations) Confirm(
	scope Scope, readTerm func() (term uint64, now time.Duration),
) (term uint64, earlierTermAge time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()

	term, now := readTerm()
	if term != c.term {
		c.term = term
		c.earlier = c.last
	}
	c.last = now
	earlierTermAge = c.timing.Shortened(now - c.earlier)

	// A scope that is missing or too large counts for all services.
	tooLong := func(host string) bool { return len(host) > maxHostName }
	if !scope.Named || len(scope.Hosts) > maxHosts || slices.ContainsFunc(scope.Hosts, tooLong) {
		c.unscoped = now //mutant:earlier-leader-confirmed-for-no-service
		return term, earlierTermAge
	}

	for _, host := range scope.Hosts {
		c.hosts[host] = now //mutant:confirmation-not-recorded
	}
	if len(c.hosts) > maxHosts {
		c.unscoped = now
		clear(c.hosts)
	}
	return term, earlierTermAge
}

// Ages returns the time since this voter last confirmed a term for the lease of each service.
func (c *Confirmations) Ages(now time.Duration) ConfirmationAges {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := func(at time.Duration) time.Duration { return c.timing.Shortened(now - at) } //mutant:quiet-by-a-fast-clock
	q := ConfirmationAges{All: since(c.unscoped), Hosts: map[string]time.Duration{}}
	for host, at := range c.hosts {
		q.Hosts[host] = since(at)
	}
	return q
}

// ConfirmationAges holds lower bounds of the time since a voter last confirmed a term for leases.
type ConfirmationAges struct {
	All   time.Duration            `cbor:"1,keyasint,omitempty"`
	Hosts map[string]time.Duration `cbor:"2,keyasint,omitempty"` // where that is shorter
}

// Inherited says after which time no earlier leader has granted a service a lease.
type Inherited struct {
	all   time.Duration
	hosts map[string]time.Duration // where that is later
}

// InheritedAt returns the same time for all services.
func InheritedAt(at time.Duration) Inherited { return Inherited{all: at} }

// Inherit computes the latest times at which earlier leaders can have granted leases. It takes the
// responses of a majority, which have arrived by now. No result is before reconfigured, because
// former voters may have confirmed a term until then. No result is after elected, this leader's
// election.
func Inherit(majority []ConfirmationAges, now, reconfigured, elected time.Duration) Inherited {
	i := Inherited{all: min(reconfigured, elected), hosts: map[string]time.Duration{}}       //mutant:earlier-voters-forgotten
	at := func(quiet time.Duration) time.Duration { return min(now-max(quiet, 0), elected) } //mutant:voters-not-asked-for-the-last-lease
	for _, q := range majority {
		i.all = max(i.all, at(q.All))
		for host, quiet := range q.Hosts {
			i.hosts[host] = max(i.hosts[host], at(quiet)) //mutant:longest-quiet-counts
		}
	}
	return i
}

func (i Inherited) last(host string) time.Duration { return max(i.all, i.hosts[host]) }

// Requests holds the services whose requests wait for a proof of the leader's term. The zero
// value is empty.
type Requests struct {
	mu      sync.Mutex
	waiting map[string]int
}

// Add adds a request until the caller calls done.
func (r *Requests) Add(host string) (done func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waiting == nil {
		r.waiting = map[string]int{}
	}
	r.waiting[host]++
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.waiting[host]--
		if r.waiting[host] == 0 {
			delete(r.waiting, host)
		}
	}
}

// Scope returns the scope for a proof of the term that begins now: the services that are waiting.
func (r *Requests) Scope() Scope {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waiting) > maxHosts {
		return Scope{}
	}
	return Scope{Named: true, Hosts: slices.Collect(maps.Keys(r.waiting))}
}
