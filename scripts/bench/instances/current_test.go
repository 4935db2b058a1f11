package instances_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// portTime is what Neutron needs to list a port.
const portTime = 10 * time.Millisecond

// currentNova adds what an earlier release cannot be given.
type currentNova struct {
	*nova

	inventory *instances.Inventory
}

// extend gives the mover a Neutron, and the inventory that a node keeps.
func (s *site) extend() (stop func()) {
	n := &currentNova{nova: s.nova}
	n.inventory = instances.NewInventory(n, s.Applied)
	s.mover.Compute = n

	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.inventory.Run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

func (n *currentNova) Inventory() *instances.Inventory { return n.inventory }

func (n *currentNova) ServersOn(ctx context.Context, host string) ([]instances.Server, error) {
	return n.list(func(g *guest) bool { return g.Host == host }), ctx.Err()
}

func (n *currentNova) CheckPlacement(ctx context.Context) error {
	time.Sleep(readTime)
	return ctx.Err()
}

func (n *currentNova) CheckKeystone(ctx context.Context) error { return n.CheckPlacement(ctx) }

func (n *currentNova) Agents(ctx context.Context) (all []instances.Agent, err error) {
	time.Sleep(readTime)
	for name := range n.hosts {
		all = append(all, instances.Agent{ID: name, Host: name, Alive: true})
	}
	return all, ctx.Err()
}

func (n *currentNova) Ports(ctx context.Context, ids []string) (all []instances.Port, err error) {
	time.Sleep(time.Duration(len(ids)) * portTime)
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, id := range ids {
		all = append(all, instances.Port{ID: id, Server: id, Host: n.guests[id].Host, Status: "ACTIVE", Enabled: true})
	}
	return all, ctx.Err()
}

func (n *currentNova) Segments(context.Context, []string) (map[string]string, error) {
	return map[string]string{}, nil
}

func (n *currentNova) PhysicalNetworks(context.Context, []string) (map[string]string, error) {
	return map[string]string{}, nil
}

func (n *currentNova) Gateways(context.Context, []string) ([]instances.Gateway, error) {
	return nil, nil
}

func (n *currentNova) RouterHosts(context.Context, string) ([]string, error) {
	return nil, fmt.Errorf("the stand-in has no routers: %w", errors.ErrUnsupported)
}
