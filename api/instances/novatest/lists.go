package novatest

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// lists has the faults of Nova's lists. Package openstack hides the pages, and has a stand-in for those.
type lists struct {
	downCell map[string]bool // its hosts
	skips    int             // so many lists of all servers, or of a host, are empty without a sign
	passes   int
}

// FailCell takes down the cell of some hosts. Without hosts, all cells work again.
func (n *Nova) FailCell(hosts ...string) {
	defer n.enter()()
	n.lists.downCell = map[string]bool{}
	for _, name := range hosts {
		n.lists.downCell[name] = true
	}
}

// FailQueries lets the cells fail in the next lists of all servers or of a host, and work again just after each.
func (n *Nova) FailQueries(count int) {
	defer n.enter()()
	n.lists.skips = count
}

// Passes returns how often all servers were listed.
func (n *Nova) Passes() int {
	defer n.enter()()
	return n.lists.passes
}

// Servers implements [instances.Compute]. A server without a time is in every list of changes.
func (n *Nova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	defer n.enter()()
	if !since.IsZero() {
		return n.list(func(g *Guest) bool { return g.UpdatedAt == "" || g.UpdatedAt >= since.UTC().Format(time.RFC3339) }), time.Now(), ctx.Err()
	}

	n.lists.passes++
	all := n.listExisting(func(*Guest) bool { return true })
	if len(n.lists.downCell) > 0 {
		return all, time.Now(), instances.ErrCellDown
	}
	return all, time.Now(), ctx.Err()
}

// ServersOn implements [instances.HostLister].
func (n *Nova) ServersOn(ctx context.Context, host string) ([]instances.Server, error) {
	defer n.enter()()
	return n.listExisting(func(g *Guest) bool { return g.Host == host }), ctx.Err()
}

// SoftDeletedServers implements [instances.SoftDeletedLister].
func (n *Nova) SoftDeletedServers(ctx context.Context) ([]instances.Server, error) {
	defer n.enter()()
	return n.list(func(g *Guest) bool { return g.State == instances.SoftDeleted }), ctx.Err()
}

func (n *Nova) listExisting(matches func(*Guest) bool) []instances.Server {
	if n.lists.skips > 0 {
		n.lists.skips--
		return nil
	}
	return n.list(func(g *Guest) bool {
		return g.State != instances.Deleted && g.State != instances.SoftDeleted && matches(g)
	})
}

func (n *Nova) list(matches func(*Guest) bool) (all []instances.Server) {
	for _, g := range n.guests {
		if matches(g) && !n.lists.downCell[g.Host] {
			all = append(all, g.shown())
		}
	}
	return all
}

// Server implements [instances.Compute].
func (n *Nova) Server(ctx context.Context, id string) (instances.Server, error) {
	defer n.enter()()
	switch g := n.guest(id); {
	case g.Unmapped:
		return instances.Server{ID: id, State: instances.Deleted}, ctx.Err()
	case n.lists.downCell[g.Host]:
		return instances.Server{}, instances.ErrUnavailable
	default:
		return g.shown(), ctx.Err()
	}
}
