package novatest

import (
	"context"
	"errors"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// Port is the only port of a [Guest]. It has the id of its server.
type Port struct {
	Host     string
	Failed   bool     // it is unbound, or its binding has failed
	Inactive []string // the hosts of its inactive bindings
}

// GuestRuns implements [instances.Repairer].
func (n *Nova) GuestRuns(ctx context.Context, id string) (bool, error) {
	defer n.enter()()
	if n.Diagnostics != nil {
		if err := n.Diagnostics(); err != nil {
			return false, err
		}
	}
	return n.guest(id).PoweredOn, ctx.Err()
}

// MarkActive implements [instances.Repairer].
func (n *Nova) MarkActive(ctx context.Context, id string) error {
	defer n.enter()()
	if ctx.Err() == nil {
		g := n.guest(id)
		g.State = instances.Active
		g.Task = ""
	}
	return ctx.Err()
}

// LastMove implements [instances.Repairer].
func (n *Nova) LastMove(ctx context.Context, id string) (instances.MoveResult, error) {
	defer n.enter()()
	return n.guest(id).lastMove, ctx.Err()
}

// Bindings implements [instances.PortBinder].
func (n *Nova) Bindings(ctx context.Context, id string) ([]instances.Binding, error) {
	defer n.enter()()
	port := n.guest(id).Port
	all := []instances.Binding{{Port: id, Host: port.Host, Failed: port.Failed}}
	for _, host := range port.Inactive {
		all = append(all, instances.Binding{Port: id, Host: host, Inactive: true})
	}
	return all, ctx.Err()
}

// Bind implements [instances.PortBinder].
func (n *Nova) Bind(ctx context.Context, port, host string) error {
	defer n.enter()()
	if err := ctx.Err(); err != nil {
		return err
	}
	return n.bind(n.guest(port), host)
}

// DeleteBinding implements [instances.PortBinder].
func (n *Nova) DeleteBinding(ctx context.Context, port, host string) error {
	defer n.enter()()
	g := n.guest(port)
	g.Port.Inactive = slices.DeleteFunc(g.Port.Inactive, func(name string) bool { return name == host })
	return ctx.Err()
}

// bindPort is a host's request during a move. Nova notices a failed binding only when it creates the guest.
func (n *Nova) bindPort(g *Guest, action instances.Action, host string) error {
	if err := n.failsAt(g, action, Networking); err != nil {
		return err
	}
	if action == instances.Migrate { // it activates a binding that it finds
		g.Port.Inactive = slices.DeleteFunc(g.Port.Inactive, func(name string) bool { return name == host })
	}
	return n.bind(g, host)
}

func (n *Nova) bind(g *Guest, host string) error {
	if slices.Contains(g.Port.Inactive, host) {
		return errors.New("duplicate entry for the port and the host")
	}
	g.Port.Host = host
	g.Port.Failed = n.CannotBind != nil && n.CannotBind(host)
	return nil
}

// Refresh is `nova-manage volume_attachment refresh`.
func (n *Nova) Refresh(id, volume string) error {
	defer n.enter()()
	g := n.guest(id)
	one := Guest{ID: id, Volumes: []string{volume}, Uses: g.Uses, Stored: g.Stored}
	return n.reattach(&one, g.Host)
}
