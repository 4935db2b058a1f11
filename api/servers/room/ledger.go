package room

import (
	"slices"
	"sync"
)

// Wish asks for a host.
type Wish struct {
	Server, Project string
	Flavor          Flavor
	Along           Amounts // what the servers need that must share its host
	From            string  // the host on which it is, or last was
	Holds           string  // a host on which Placement counts it already
	Frees           bool    // later wishes may have the room that it holds
	// Rank orders the hosts: the lowest wins, and a negative one is out of the question.
	Rank func(host string) int
}

// Lack says why a wish gets no host. A greater one has come nearer.
type Lack int

// The lacks.
const (
	NoHost  Lack = iota // Rank allows none
	NoRoom              // all are too full
	NoMatch             // those with room lack a trait or an aggregate
	NoPlace             // those that match have a member of its anti-affinity group
	Nothing             // it has a host
)

// Ledger gives hosts out in the order of the wishes. It is safe for concurrent use.
type Ledger struct {
	mu      sync.Mutex
	hosts   []*host // by name
	byName  map[string]*host
	groups  map[string]*Group         // by member
	members map[*Group]map[string]int // by host
	grants  map[string]*grant         // by server
	hostOf  func(server string) string
	pins    bool // some host has PCPU; otherwise Nova pins its VCPU
}

// grant is the host of one server.
type grant struct {
	host    *host // nil: none at present
	took    Amounts
	joined  bool            // it was added to the members on the host
	shunned map[*host]int64 // how often
}

// New returns a ledger in which nothing is given out.
func New(c Cloud) *Ledger {
	l := &Ledger{
		byName: map[string]*host{}, groups: map[string]*Group{}, members: map[*Group]map[string]int{}, grants: map[string]*grant{},
		hostOf: c.HostOf,
	}
	for _, name := range slices.Sorted(slices.Values(c.Hosts)) {
		h := &host{name: name, measured: c.Capacity != nil, metadata: map[string][]string{}}
		if h.measured {
			h.Stock = c.Capacity.Hosts[name]
		}
		l.hosts, l.byName[name], l.pins = append(l.hosts, h), h, l.pins || h.Largest[PCPU] > 0
	}
	for _, a := range c.Aggregates {
		for _, name := range a.Hosts {
			if h, ok := l.byName[name]; ok {
				h.join(a)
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

// Give returns the host of a server. That stays the same for as long as Rank allows it, and it is not shunned.
func (l *Ledger) Give(w Wish) (string, Lack) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g, again := l.grants[w.Server]
	if !again {
		g = &grant{shunned: map[*host]int64{}}
		l.grants[w.Server] = g
	}
	if g.host != nil && w.Rank(g.host.name) >= 0 {
		return g.host.name, Nothing
	}
	l.takeBack(w.Server, g)
	best, lack := l.choose(&w, g.shunned)
	if best == nil {
		return "", lack
	}
	w.Frees = w.Frees && !again
	l.book(&w, g, best)
	return best.name, Nothing
}

// Shun takes a server's host back after a failure there. It gets that one again only if no other fits.
func (l *Ledger) Shun(server string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if g, ok := l.grants[server]; ok && g.host != nil {
		g.shunned[g.host]++
		l.takeBack(server, g)
	}
}

func (l *Ledger) book(w *Wish, g *grant, h *host) {
	g.host, g.took, g.joined = h, Amounts{}, h.name != l.hostOf(w.Server)
	if h.name != w.Holds {
		g.took = l.counted(w.Flavor.Need().Plus(w.Along))
	}
	h.Free = h.Free.Minus(g.took)
	if g.joined {
		l.count(w.Server, h, 1)
	}
	if old, ok := l.byName[w.Holds]; ok && w.Frees && old != h {
		old.Free = old.Free.Plus(g.took)
		l.count(w.Server, old, -1)
	}
}

func (l *Ledger) takeBack(server string, g *grant) {
	if g.host == nil {
		return
	}
	if g.joined {
		l.count(server, g.host, -1)
	}
	g.host.Free, g.host = g.host.Free.Plus(g.took), nil
}

func (l *Ledger) count(server string, h *host, n int) {
	if g, ok := l.groups[server]; ok {
		l.members[g][h.name] += n
	}
}

func (l *Ledger) counted(need Amounts) Amounts {
	if !l.pins {
		need[VCPU], need[PCPU] = need[VCPU]+need[PCPU], 0
	}
	return need
}
