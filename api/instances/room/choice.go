package room

import "slices"

// choice weighs the hosts for one wish.
type choice struct {
	*Wish

	all, one Amounts
	rules    []rule
	group    Group
	members  map[string]int // of the group, by host
	counted  string         // the host on which members has the server itself
}

// ArrivalsAtOnce is how many servers a host should start at once. It is the default of Nova's max_concurrent_builds.
const ArrivalsAtOnce = 10

// chooseHost returns the best host that fits. Among equals that is the one with the most free memory, as in Nova,
// unless the server would have to wait longer there for those before it.
func (l *Ledger) chooseHost(w *Wish, failures map[*host]int64) (best *host, lack Lack) {
	need := w.Flavor.Need()
	c := choice{
		Wish: w, all: l.normalizeCPUs(need.Plus(w.Along)), one: l.normalizeCPUs(need),
		rules: rules(w, l.byName[w.From]),
		group: l.Group(w.Server), members: l.members[l.groups[w.Server]], counted: l.hostOf(w.Server),
	}

	// Costs compare element by element, so an earlier criterion outweighs all later ones.
	var least [7]int64
	for _, h := range l.hosts {
		rank := w.Rank(h.name)
		if rank < 0 {
			continue
		}
		kept := min(len(h.metadata[tenantKey]), 1) // if such a host suits, it is for this project
		turn := h.arrivals / ArrivalsAtOnce
		cost := [7]int64{l.avoided[h.name], failures[h], int64(rank), int64(-kept), int64(c.crowding(h)), int64(turn), -h.Free[MemoryMB]}
		if best != nil && slices.Compare(cost[:], least[:]) >= 0 {
			continue
		}

		lacks := c.checkHost(h)
		lack = max(lack, lacks)
		if lacks == Nothing {
			best = h
			least = cost
		}
	}
	return best, lack
}

func (c *choice) checkHost(h *host) Lack {
	switch {
	case h.name == c.Holds:
	case !h.hasCapacity(c.all, c.one):
		return NoRoom
	case slices.ContainsFunc(c.rules, func(suits rule) bool { return !suits(h) }):
		return NoMatch
	case c.group.Policy == AntiAffinity && c.crowding(h) >= max(c.group.PerHost, 1): //mutant:anti-affinity-ignored
		return NoPlace
	}
	return Nothing
}

// crowding counts the other members of the server's group on a host. It is negative if they attract.
func (c *choice) crowding(h *host) int {
	n := c.members[h.name]
	if n > 0 && h.name == c.counted {
		n--
	}
	if c.group.Policy == SoftAffinity {
		return -n
	}
	return n
}
