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
		c.Hosts[h.name] = room.Stock{Free: room.Amounts{plenty, 0, s.free(h), plenty}, Largest: room.Amounts{plenty, 0, plenty, plenty}}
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

func (s *Sites) free(h *host) int64 {
	free := s.MemoryMB[h.name]
	for _, g := range s.guests {
		if g.claims(h) && g.State != instances.Deleted {
			free -= g.Flavor.MemoryMB
		}
	}
	return free
}

func (g *Guest) claims(h *host) bool { return g.Host == h.name || g.action != "" && g.worker == h }

// Place implements [instances.Placer]. A migration or an unshelve without a valid host changes nothing.
func (s *Sites) Place(ctx context.Context, id string, action instances.Action, to instances.Destination) error {
	defer s.enter()()
	g, h := s.guest(id), s.host(to.Host)
	fits := to.Host != "" && h.up() && s.free(h) >= g.Flavor.MemoryMB && s.groupAllows(g, h)
	if err := s.begin(ctx, g, action); err != nil {
		return err
	}
	if to.Stopped && g.State == instances.Active && (g.Pin == "" || !to.Force) { // microversion 2.95, which cannot force
		g.State = instances.Stopped
	}
	if to.Host == "" {
		return nil
	}
	if action == instances.Unshelve && g.Pin != "" {
		g.Pin = to.Zone
	}
	switch {
	case fits && (g.Pin == "" || g.Pin == s.Zones[h.name] || (action == instances.Evacuate && to.Force)):
		g.worker = h
	case action == instances.Evacuate:
		g.worker = &host{}
	default:
		g.action, g.Task = "", ""
	}
	return nil
}

func (s *Sites) groupAllows(g *Guest, h *host) bool {
	i := slices.IndexFunc(s.ServerGroups, func(group room.Group) bool { return slices.Contains(group.Members, g.ID) })
	if i < 0 {
		return true
	}
	group := s.ServerGroups[i]
	there := slices.ContainsFunc(group.Members, func(id string) bool { return id != g.ID && s.guest(id).claims(h) })
	placed := slices.ContainsFunc(group.Members, func(id string) bool { return id != g.ID && s.guest(id).Host != "" })
	return (group.Policy != room.AntiAffinity || !there) && (group.Policy != room.Affinity || there || !placed)
}
