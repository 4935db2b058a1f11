package novatest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// Actions implements [instances.ActionLister].
func (n *Nova) Actions(ctx context.Context, id string) ([]instances.ActionRecord, error) {
	defer n.enter()()
	g := n.guest(id)
	if g.State != instances.Deleted {
		return slices.Clone(g.requests), ctx.Err()
	}
	if slices.Contains(n.guests, g) { // Nova keeps the actions of a deleted server
		return []instances.ActionRecord{{Name: "delete", Request: "req-delete"}}, ctx.Err()
	}
	return nil, ctx.Err()
}

// Request begins a tenant's request, and reports whether the server was idle. Like the real Nova, it sets the
// task first, and lists the request a moment later. Then the server's host does one step in each [Nova.Takes].
// The task ends with the last step, or with one that sets the state to error. Call it within [Nova.Edit].
func (g *Guest) Request(name, task string, steps ...func()) bool {
	if g.Task != "" || g.action != "" {
		return false
	}
	g.Task = task
	g.stepsHaveTask = task != ""
	g.unlisted = name
	g.steps = steps
	g.due = time.Now()
	return true
}

// Reboot is [Nova.Revive], but the host's guests are off afterwards, and its interrupted tasks have failed.
func (n *Nova) Reboot(name string) {
	defer n.enter()()
	h := n.host(name)
	for _, g := range n.guests {
		if (g.action != "" && g.worker == h) || (g.Host == name && len(g.steps) > 0) {
			g.reset()
		}
		if g.Host != name {
			continue
		}
		g.PoweredOn = false
		if g.State == instances.Active {
			g.State = instances.Stopped
		}
	}
	*h = host{name: name}
}

func (g *Guest) listRequest(name string) {
	record := instances.ActionRecord{Name: name, Request: fmt.Sprint("req-", len(g.requests)+1)}
	g.requests = slices.Insert(g.requests, 0, record)
}

func (g *Guest) abandonRequest() {
	g.unlisted = ""
	g.steps = nil
}

// advanceRequest takes the next step of a tenant's request, if that is due.
func (n *Nova) advanceRequest(g *Guest) {
	if len(g.steps) == 0 || time.Since(g.due) < n.Takes {
		return
	}
	g.due = time.Now()
	if g.unlisted != "" {
		g.listRequest(g.unlisted)
		g.unlisted = ""
		return
	}
	if !n.host(g.Host).died.IsZero() {
		return
	}
	wasBroken := g.State == instances.Broken
	step := g.steps[0]
	g.steps = g.steps[1:]
	step()
	if len(g.steps) == 0 || (g.State == instances.Broken && !wasBroken) {
		g.abandonRequest()
		if g.stepsHaveTask { // otherwise the task is that of a later request
			g.Task = ""
		}
	}
}

// failsOnHost lets the hypervisor do its part of an action, and reports whether that has failed.
func (n *Nova) failsOnHost(g *Guest, action instances.Action) bool {
	if n.Hypervisor == nil || g.worker.name == "" {
		return false
	}
	err := n.Hypervisor(g, action, g.worker.name)
	if err == nil {
		return false
	}
	g.State = instances.Broken
	g.Fault = err.Error()
	g.PoweredOn = false
	g.evacuation.Failed = action == instances.Evacuate
	return true
}
