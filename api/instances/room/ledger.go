package room

import (
	"slices"
	"sync"
)

// Wish is a placement request for one server.
type Wish struct {
	Server, Project string
	Flavor          Flavor
	Along           Amounts // what the servers need that must share its host
	From            string  // the host on which it is, or last was
	Holds           string  // a host on which Placement counts it already
	Frees           bool    // later requests may use the capacity that it frees
	// Rank orders the hosts: the lowest wins, and a negative one excludes the host.
	Rank func(host string) int
}

// Lack says why a request gets no host. A greater value means that some host passed more checks.
type Lack int

// The lacks.
const (
	NoHost  Lack = iota // Rank allows none
	NoRoom              // all are too full
	NoMatch             // those with capacity lack a trait or an aggregate
	NoPlace             // those that match have a member of its anti-affinity group
	Nothing             // it has a host
)

// Ledger reserves host capacity in the order of the requests. It is safe for concurrent use.
type Ledger struct {
	mu           sync.Mutex
	hosts        []*host // by name
	byName       map[string]*host
	groups       map[string]*Group         // by member
	members      map[*Group]map[string]int // by host
	reservations map[string]*reservation   // by server
	avoided      map[string]int64          // 1 for each such host, as a cost
	hostOf       func(server string) string
	hasPCPU      bool // some host has PCPU; otherwise Nova pins its VCPU
}

// reservation is the host of one server.
type reservation struct {
	host     *host // nil: none at present
	amounts  Amounts
	joined   bool            // it was added to the members on the host
	failures map[*host]int64 // how often the server has failed on each host
}

// New returns a ledger without reservations.
func New(c Cloud) *Ledger {
	l := &Ledger{
		byName:       map[string]*host{},
		groups:       map[string]*Group{},
		members:      map[*Group]map[string]int{},
		reservations: map[string]*reservation{},
		avoided:      map[string]int64{},
		hostOf:       c.HostOf,
	}

	for _, name := range slices.Sorted(slices.Values(c.Hosts)) {
		h := &host{name: name, measured: c.Capacity != nil, metadata: map[string][]string{}}
		if h.measured {
			h.Stock = c.Capacity.Hosts[name]
		}
		l.hosts = append(l.hosts, h)
		l.byName[name] = h
		l.hasPCPU = l.hasPCPU || h.Largest[PCPU] > 0
	}

	for _, a := range c.Aggregates {
		for _, name := range a.Hosts {
			if h, ok := l.byName[name]; ok {
				h.addAggregate(a)
			}
		}
	}

	for _, g := range c.Groups {
		l.members[&g] = map[string]int{}
		for _, server := range g.Members {
			l.groups[server] = &g
			l.members[&g][c.HostOf(server)]++
		}
	}
	return l
}

// Group returns the group of a server, or the zero value.
func (l *Ledger) Group(server string) Group {
	if g, ok := l.groups[server]; ok {
		return *g
	}
	return Group{}
}

// Kept reports whether a host is only for some projects.
func (l *Ledger) Kept(name string) bool {
	h, ok := l.byName[name]
	return ok && h.metadata[tenantKey] != nil
}

// Give reserves a host for a server. Later calls return the same host while Rank allows it, until [Ledger.Shun].
func (l *Ledger) Give(w Wish) (string, Lack) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g, again := l.reservations[w.Server]
	if !again {
		g = &reservation{failures: map[*host]int64{}}
		l.reservations[w.Server] = g
	}
	if g.host != nil && w.Rank(g.host.name) >= 0 {
		return g.host.name, Nothing
	}
	l.release(w.Server, g)
	best, lack := l.chooseHost(&w, g.failures)
	if best == nil {
		return "", lack
	}
	w.Frees = w.Frees && !again
	l.reserve(&w, g, best)
	return best.name, Nothing
}

// Shun releases a server's host after a failure there. The server gets that host again only if no other fits.
func (l *Ledger) Shun(server string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if g, ok := l.reservations[server]; ok && g.host != nil {
		g.failures[g.host]++
		l.release(server, g)
	}
}

// SetAvoided says whether a host gets new reservations only if no other fits. It keeps those that it has.
func (l *Ledger) SetAvoided(name string, isAvoided bool) { //nolint:revive // the flag is the datum
	l.mu.Lock()
	defer l.mu.Unlock()
	if isAvoided {
		l.avoided[name] = 1
	} else {
		delete(l.avoided, name)
	}
}

// Avoids reports whether a host is avoided.
func (l *Ledger) Avoids(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.avoided[name] > 0
}

// AvoidsAny reports whether any host is avoided.
func (l *Ledger) AvoidsAny() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.avoided) > 0
}

// Occupy counts a server that has come to a host without the ledger. It reports whether the reservations still hold.
func (l *Ledger) Occupy(server, name string, f Flavor) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	h, known := l.byName[name]
	if !known || l.groups[server] != nil {
		return false
	}
	need := l.normalizeCPUs(f.Need())
	fits := h.hasCapacity(need, Amounts{})
	h.Free = h.Free.Minus(need)
	return fits || h.arrivals == 0
}

func (l *Ledger) reserve(w *Wish, g *reservation, h *host) {
	g.host = h
	g.amounts = Amounts{}
	g.joined = h.name != l.hostOf(w.Server)
	if h.name != w.Holds {
		g.amounts = l.normalizeCPUs(w.Flavor.Need().Plus(w.Along))
	}
	h.Free = h.Free.Minus(g.amounts)
	if g.joined {
		h.arrivals++
		l.countGroupMember(w.Server, h, 1)
	}
	if old, ok := l.byName[w.Holds]; ok && w.Frees && old != h {
		old.Free = old.Free.Plus(g.amounts)
		l.countGroupMember(w.Server, old, -1)
	}
}

func (l *Ledger) release(server string, g *reservation) {
	if g.host == nil {
		return
	}
	if g.joined {
		g.host.arrivals--
		l.countGroupMember(server, g.host, -1)
	}
	g.host.Free = g.host.Free.Plus(g.amounts)
	g.host = nil
}

func (l *Ledger) countGroupMember(server string, h *host, n int) {
	if g, ok := l.groups[server]; ok {
		l.members[g][h.name] += n
	}
}

func (l *Ledger) normalizeCPUs(need Amounts) Amounts {
	if !l.hasPCPU {
		need[VCPU] = need[VCPU] + need[PCPU]
		need[PCPU] = 0
	}
	return need
}
