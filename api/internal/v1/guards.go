package v1

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const guardDown = "not responding: check 'systemctl status lockstep-guard' on that host, and its network"

func (h *Handlers) guardRoutes() []web.Route {
	const one = "/v1/guards/:host"
	register := web.Needs("lockstep:guards:register")
	set := web.Needs("lockstep:guards:set")
	change := func(method, path string, access web.Access, command func(host string) fsm.Command) web.Route {
		handle := func(x *web.Exchange) error { return commitOnGuard(x, command(x.Param("host"))) }
		return web.Route{Method: method, Path: path, Access: access, Done: http.StatusNoContent, Handle: handle}
	}

	return []web.Route{
		{Method: http.MethodGet, Path: "/v1/guards", Access: web.Needs("lockstep:guards:get"), Handle: shown(h.listGuards)},
		{Method: http.MethodPut, Path: one, Access: register, Done: http.StatusNoContent, Handle: h.addGuard},
		change(http.MethodDelete, one, register, func(host string) fsm.Command { return fsm.RemoveGuard{Host: host} }),
		change(http.MethodPost, one+"/forget", register, func(host string) fsm.Command {
			return fsm.RemoveGuard{Host: host, Force: true}
		}),
		change(http.MethodPost, one+"/enforce", set, func(host string) fsm.Command {
			return fsm.SetGuardMode{Host: host, Enforce: true}
		}),
		change(http.MethodPost, one+"/release", set, func(host string) fsm.Command { return fsm.SetGuardMode{Host: host} }),
		change(http.MethodPost, one+"/start-compute", set, func(host string) fsm.Command { return fsm.StartCompute{Host: host} }),
		{Method: http.MethodPost, Path: one + "/readmit", Access: set, Done: http.StatusNoContent, Handle: readmitGuard},
	}
}

// listGuards answers GET /v1/guards.
func (h *Handlers) listGuards(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	list := client.Guards{Guards: h.describeGuards(x.State), Covered: []string{}, Unguarded: []client.UnguardedHost{}}
	list.HarmfulQueues = hostsWithHarmfulQueues(x.State)
	for cl := range x.State.Clusters() {
		coverage := x.State.GuardCoverage([]string{cl.Name}, cl.ActiveBackendID)
		if coverage.Complete() && len(x.State.Targets(cl.Name)) > 0 {
			list.Covered = append(list.Covered, cl.Name)
		}
		for _, w := range coverage.Writers {
			if w.Gap != "" {
				list.Unguarded = append(list.Unguarded, client.UnguardedHost{Cluster: cl.Name, Host: w.Host, Reason: string(w.Gap)})
			}
		}
	}
	return list, nil
}

func (h *Handlers) describeGuards(state *fsm.State) []client.Guard {
	guards := []client.Guard{}
	naming := nodeNaming(state)
	for g := range state.Guards() {
		if h.isGuardDown(g.Host) {
			g.Problem = guardDown
		}
		guards = append(guards, client.Guard{
			Naming: naming,
			Host:   g.Host, Site: g.Site, Mode: string(g.Mode), Confirmed: g.Confirmed, Enforcing: g.Enforcing, Problem: g.Problem,
			StartsCompute: g.StartsCompute, Down: h.isGuardDown(g.Host),
		})
	}
	return guards
}

func (h *Handlers) isGuardDown(host string) bool { return h.GuardIsDown != nil && h.GuardIsDown(host) }

// GuardCounts sums up the guards, as this node sees them.
func (h *Handlers) GuardCounts(state *fsm.State) client.GuardCounts {
	var counts client.GuardCounts
	for g := range state.Guards() {
		isDown := h.isGuardDown(g.Host)
		if g.Mode == fsm.GuardFenced {
			counts.Fenced++
			if g.Problem != "" && !isDown { // a fenced host may well be off
				counts.Faulty++
			}
			continue
		}
		if g.Enforcing {
			counts.Enforcing++
		}
		if g.Problem != "" || isDown {
			counts.Faulty++
		}
	}
	return counts
}

// addGuard answers PUT /v1/guards/{host}.
func (h *Handlers) addGuard(x *web.Exchange) error {
	var asked client.GuardRegistration
	if err := x.Decode(h.schemas, "guard_add", &asked); err != nil {
		return err
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	site := nodeNaming(x.State).SiteID(asked.Site)
	return commitOnGuard(x, fsm.AddGuard{Host: x.Param("host"), Site: site, TokenHash: asked.TokenHash})
}

// readmitGuard answers POST /v1/guards/{host}/readmit. A node cannot see Nova's queues, so only the caller can
// say that a harmful request has left one.
func readmitGuard(x *web.Exchange) error {
	isQueueEmpty, err := x.Flag("queue_empty")
	if err != nil {
		return err
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	host := x.Param("host")
	g, _ := x.State.Guard(host)
	if g.Mode == fsm.GuardFenced && !isQueueEmpty && slices.Contains(hostsWithHarmfulQueues(x.State), host) {
		return &fsm.Refusal{Code: fsm.ErrConflict, Field: "host", Value: host, Message: fmt.Sprintf(
			"a request in the queue of %s may harm a recovered instance: run '%s', and repeat this request with queue_empty=true",
			host, explain.PurgeQueues(host))}
	}
	return commitOnGuard(x, fsm.ReadmitGuard{Host: host})
}

// hostsWithHarmfulQueues returns the compute hosts, sorted, in whose queues the recovery from a cluster's last
// loss of its primary site has seen a harmful request. A host has one queue for the instances of all clusters.
func hostsWithHarmfulQueues(state *fsm.State) (hosts []string) {
	departures := map[string]string{} // by cluster
	for f := range state.Failovers(0) {
		hasLeft := f.Group == "" && f.From == fsm.DefaultBackendID && f.Target != f.From && f.SwitchedAt != 0
		if hasLeft && departures[f.Cluster] == "" {
			departures[f.Cluster] = f.ID
		}
	}
	for r := range state.Runs(0) {
		if r.Failover == "" || r.Failover != departures[r.Cluster] {
			continue
		}
		for i := range r.Servers {
			if host := serverView(&r.Servers[i]).QueuedOn; host != "" {
				hosts = append(hosts, host)
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

func commitOnGuard(x *web.Exchange, cmd fsm.Command) error {
	return commitChange(x, x.Param("host"), cmd)
}
