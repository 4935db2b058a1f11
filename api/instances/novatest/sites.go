package novatest

import (
	"cmp"
	"context"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
)

// Sites is a [Nova] that also implements [instances.Placer]. It checks each destination as the real one does.
type Sites struct {
	*Nova

	Zones          map[string]string // by host
	MemoryMB       map[string]int64  // by host
	HostAggregates []room.Aggregate
	ServerGroups   []room.Group
	NoGroups       error
	NoPlacement    error
	NoKeystone     error
	Disks          instances.NovaDisks // as the operator has stated it
}

// NovaDisks implements [instances.DiskLocator].
func (s *Sites) NovaDisks() instances.NovaDisks { return s.Disks }

// Hosts implements [instances.Compute].
func (s *Sites) Hosts(ctx context.Context) ([]instances.Host, error) {
	all, err := s.Nova.Hosts(ctx)
	for i := range all {
		all[i].Zone = s.Zones[all[i].Name]
	}
	return all, err
}

// Aggregates implements [instances.Placer].
func (s *Sites) Aggregates(ctx context.Context) ([]room.Aggregate, error) {
	return s.HostAggregates, ctx.Err()
}

// Groups implements [instances.Placer].
func (s *Sites) Groups(ctx context.Context) ([]room.Group, error) {
	return s.ServerGroups, cmp.Or(s.NoGroups, ctx.Err())
}

// Capacity implements [instances.Placer]. Only memory is scarce.
func (s *Sites) Capacity(context.Context) (*room.Capacity, error) {
	defer s.enter()()
	if s.NoPlacement != nil {
		return nil, s.NoPlacement
	}
	const plenty = 1 << 20
	c := &room.Capacity{Hosts: map[string]room.Stock{}}
	for _, h := range s.hosts {
		c.Hosts[h.name] = room.Stock{
			Free:    room.Amounts{plenty, 0, s.free(h), plenty},
			Largest: room.Amounts{plenty, 0, plenty, plenty},
		}
	}
	return c, nil
}

// CheckPlacement implements [instances.ServiceChecker].
func (s *Sites) CheckPlacement(context.Context) error {
	defer s.enter()()
	return s.NoPlacement
}

// CheckKeystone implements [instances.ServiceChecker].
func (s *Sites) CheckKeystone(context.Context) error {
	defer s.enter()()
	return s.NoKeystone
}

// free returns the unclaimed memory of a host, in MB.
func (s *Sites) free(h *host) int64 {
	free := s.MemoryMB[h.name]
	for _, g := range s.guests {
		if g.claims(h) && g.State != instances.Deleted {
			free -= g.Flavor.MemoryMB
		}
	}
	return free
}

// claims reports whether the guest is on a host, or an action is taking it there.
func (g *Guest) claims(h *host) bool {
	isArriving := g.action != "" && g.worker == h
	return g.Host == h.name || isArriving
}

// Place implements [instances.Placer]. A migration or an unshelve without a valid host changes nothing.
func (s *Sites) Place(ctx context.Context, id string, action instances.Action, to instances.Destination) error {
	defer s.enter()()
	g := s.guest(id)
	h := s.host(to.Host)
	fits := to.Host != "" && s.isUp(h) && s.free(h) >= g.Flavor.MemoryMB && s.groupAllows(g, h)

	// Microversion 2.95 leaves an evacuated server stopped, but cannot force it out of a pinned zone. Nova ignores
	// that target for a server in error.
	forcesOutOfZone := g.Pin != "" && to.Force
	if to.OnlyStopped && forcesOutOfZone {
		return instances.ErrWouldBoot
	}
	if err := s.begin(ctx, g, action); err != nil {
		return err
	}
	if to.Stopped && g.State == instances.Active && !forcesOutOfZone {
		g.State = instances.Stopped
	}

	// Without a named host, the choice of [Nova.schedule] stands.
	if to.Host == "" {
		return nil
	}

	if action == instances.Unshelve && g.Pin != "" {
		g.Pin = to.Zone
	}
	isForcedEvacuation := action == instances.Evacuate && to.Force
	switch {
	case fits && (g.Pin == "" || g.Pin == s.Zones[h.name] || isForcedEvacuation):
		g.worker = h
	case action == instances.Evacuate: // it continues, and fails for lack of a host
		g.worker = &host{}
	default:
		g.action = ""
		g.Task = ""
	}
	return nil
}

// groupAllows reports whether the policy of the guest's server group, if it has one, allows a host.
func (s *Sites) groupAllows(g *Guest, h *host) bool {
	i := slices.IndexFunc(s.ServerGroups, func(group room.Group) bool { return slices.Contains(group.Members, g.ID) })
	if i < 0 {
		return true
	}

	group := s.ServerGroups[i]
	otherIsOnHost := slices.ContainsFunc(group.Members, func(id string) bool { return id != g.ID && s.guest(id).claims(h) })
	otherIsPlaced := slices.ContainsFunc(group.Members, func(id string) bool { return id != g.ID && s.guest(id).Host != "" })
	if group.Policy == room.AntiAffinity {
		return !otherIsOnHost
	}
	if group.Policy == room.Affinity {
		return otherIsOnHost || !otherIsPlaced
	}
	return true
}
