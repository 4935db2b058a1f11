package openstack

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances/room"
)

const (
	// placementVersion is the first whose candidates show all providers of a host.
	placementVersion = "1.29"
	// maxCandidates bounds their answer in bytes. It has no pages, and some KiB for each host.
	maxCandidates = 64 << 20
	// capacityTimeout keeps a silent Placement from delaying servers for long.
	capacityTimeout = time.Minute
)

// provider is the summary of a resource provider in Placement's JSON.
type provider struct {
	Resources map[string]struct{ Capacity, Used int64 }
	Traits    []string
	Parent    string `json:"parent_provider_uuid"`
}

// Capacity implements [instances.Placer]. One request for the smallest server shows all hosts that are not full.
func (n *Nova) Capacity(ctx context.Context) (*room.Capacity, error) {
	ctx, cancel := context.WithTimeout(ctx, capacityTimeout)
	defer cancel()

	var found struct {
		Providers map[string]provider `json:"provider_summaries"`
	}
	if err := n.askPlacement(ctx, "/allocation_candidates?resources=MEMORY_MB:1", &found); err != nil {
		return nil, err
	}
	if found.Providers == nil { // it must not pass for a cloud that is full
		return nil, errors.New("the answer of Placement names no providers: check openstack.placement")
	}

	nodes, err := n.hypervisors(ctx)
	if err != nil {
		return nil, fmt.Errorf("list hypervisors: %w", err)
	}

	c := &room.Capacity{Hosts: map[string]room.Stock{}}
	for _, node := range nodes {
		if p, ok := found.Providers[node.ID]; ok {
			c.Hosts[node.Service.Host] = p.stock(node)
		}
	}

	if c.Nested, err = n.usersOfDevices(ctx, found.Providers); err != nil {
		return nil, err
	}
	if c.Evacuated, err = n.evacuated(ctx); err != nil {
		return nil, fmt.Errorf("list evacuations: %w", err)
	}

	c.Providers = providersOf(nodes)
	c.Members, c.MembersErr = n.aggregateMembers(ctx, c.Providers)
	return c, nil
}

func (p *provider) stock(node hypervisor) room.Stock {
	_, ownDisk := p.Resources[room.DiskGB.String()]
	s := room.Stock{Traits: p.Traits, SharedDisk: !ownDisk}
	for class := range s.Free {
		r := p.Resources[room.Class(class).String()]
		s.Free[class], s.Largest[class] = r.Capacity-r.Used, r.Capacity
	}
	s.Largest[room.VCPU], s.Largest[room.MemoryMB] = node.VCPUs, node.MemoryMB // no server is overcommitted against itself
	return s
}

func (p *provider) used() bool {
	for _, r := range p.Resources {
		if r.Used > 0 {
			return true
		}
	}
	return false
}

// usersOfDevices returns the servers that have something of a provider below a host.
func (n *Nova) usersOfDevices(ctx context.Context, providers map[string]provider) (map[string]bool, error) {
	users := map[string]bool{}
	for id, p := range providers {
		if p.Parent == "" || !p.used() {
			continue
		}
		var found struct{ Allocations map[string]struct{} }
		if err := n.askPlacement(ctx, "/resource_providers/"+url.PathEscape(id)+"/allocations", &found); err != nil {
			return nil, err
		}
		for server := range found.Allocations {
			users[server] = true
		}
	}
	return users, nil
}

// evacuated returns the servers whose old host has not cleaned up yet. At this microversion the list has no pages.
func (n *Nova) evacuated(ctx context.Context) (map[string]bool, error) {
	var found struct {
		Migrations []struct {
			Server string `json:"instance_uuid"`
		}
	}
	r := request{method: http.MethodGet, path: "/os-migrations?migration_type=evacuation&status=done", microversion: "2.58", limit: maxCandidates}
	err := n.service.ask(ctx, r, &found)
	all := map[string]bool{}
	for _, m := range found.Migrations {
		all[m.Server] = true
	}
	return all, classify(err)
}

// CheckPlacement implements [instances.ServiceChecker]. The request needs Placement's database and its login.
func (n *Nova) CheckPlacement(ctx context.Context) error {
	return n.askPlacement(ctx, "/resource_providers?name=lockstep-health-check", nil)
}

func (n *Nova) askPlacement(ctx context.Context, path string, into any) error {
	return classify(n.placement.ask(ctx, request{method: http.MethodGet, path: path, microversion: placementVersion, limit: maxCandidates}, into))
}
