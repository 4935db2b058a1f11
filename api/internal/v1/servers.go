package v1

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// How long a request waits for Nova.
const (
	novaPatience = 20 * time.Second
	novaGlance   = 3 * time.Second // if the request can do without the answer
)

// look asks Nova what would happen to the servers.
func (h *Handlers) look(x *web.Exchange, q servers.Question, limit time.Duration) (servers.Plan, error) {
	if h.Compute == nil {
		return servers.Plan{}, web.NewFault(http.StatusConflict, "this node cannot ask Nova: set openstack.nova in its configuration, or ask another node")
	}
	ctx, cancel := context.WithTimeout(x.Context(), limit)
	defer cancel()
	p, err := servers.Look(ctx, h.Compute, x.State, q)
	if err != nil {
		return servers.Plan{}, &web.Fault{
			Status: http.StatusServiceUnavailable, Code: client.CodeNova,
			Message: fmt.Sprintf("Nova did not tell about the servers (%s): check Nova and openstack.nova", web.Cut(err.Error())),
		}
	}
	return p, nil
}

// questionOf returns what a failover means for servers. Without a switch they only follow.
func questionOf(r preflight.Request, lost, leave []string) servers.Question {
	q := servers.Question{Cluster: r.Cluster, Target: r.To, Forced: r.Mode == fsm.Forced, LostHosts: lost, Leave: leave}
	if r.Idle {
		q.Target, q.Forced = "", true
	}
	return q
}

// planServers answers GET /v1/servers/plan.
func (h *Handlers) planServers(x *web.Exchange) error {
	q, err := question(x)
	if err != nil {
		return err
	}
	p, err := h.look(x, q, novaPatience)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, serverPlan(q, p))
}

// question reads the query of planServers. The failover need not be possible now.
func question(x *web.Exchange) (servers.Question, error) {
	asked := failoverRequest{Cluster: x.Query.Get("cluster"), Target: x.Query.Get("backend_id"), Mode: fsm.Mode(x.Query.Get("mode"))}
	q := servers.Question{Cluster: asked.Cluster, Forced: true, LostHosts: x.Query["lost_hosts"], Leave: x.Query["leave"]}
	if err := knownCluster(x, q.Cluster); err != nil || asked.Target == "" && asked.Mode == "" {
		return q, err
	}
	cmd, err := asked.command(x)
	if err != nil {
		return q, err
	}
	r := x.Preflight(cmd).Request()
	known := r.To == fsm.DefaultBackendID || slices.Contains(x.State.Targets(r.Cluster), r.To)
	if !known || r.Mode != fsm.Forced && r.Mode != fsm.Planned {
		return q, r.Refused
	}
	return questionOf(r, q.LostHosts, q.Leave), nil
}

// knownCluster returns an error unless fresh state has a cluster.
func knownCluster(x *web.Exchange, name string) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	if _, ok := x.State.Cluster(name); !ok {
		return noCluster(x.State, "cluster", web.Cut(name))
	}
	return nil
}

// movesServers reports whether the log would accept a request in which servers follow.
func movesServers(r preflight.Request) bool { return r.Refused == nil && r.Run != nil && r.Run.Servers }

// novaDecides reports whether Nova's answers can refuse a request. A forced failover never waits
// for them. If this node has no Nova, the run's list stops a planned one instead.
func (h *Handlers) novaDecides(r preflight.Request) bool {
	return movesServers(r) && r.Starts() && r.Mode == fsm.Planned && h.Compute != nil //mutant:forced-failover-asks-nova
}

// vetoServers refuses a request whose plan would fail the check of its servers.
func (h *Handlers) vetoServers(x *web.Exchange, r preflight.Request) error {
	if !h.novaDecides(r) {
		return nil
	}
	if c, _ := h.checkServers(x, r); c.Result == preflight.Failed {
		return &web.Fault{
			Code: fsm.ErrConflict, Field: "servers", Value: "true",
			Message: fmt.Sprintf("planned failover of %q refused, nothing was stopped: %s", r.Cluster, c.Message),
		}
	}
	return nil
}

// checkServers returns the check of a request's servers, and their plan if Nova has answered.
func (h *Handlers) checkServers(x *web.Exchange, r preflight.Request) (checkView, *client.ServerPlan) {
	c := checkView{Name: "servers", Result: preflight.Warning, Value: "unknown", Threshold: "all can follow", MeasuredAt: new(time.Now())}
	q, limit := questionOf(r, r.Run.LostHosts, r.Run.Leave), novaGlance
	if h.novaDecides(r) {
		c.Result, limit = preflight.Failed, novaPatience
	}
	p, err := h.look(x, q, limit)
	if err != nil {
		c.Message = err.Error()
		return c, nil
	}
	count := map[string]int{}
	for _, v := range p.Servers {
		count[v.Outlook]++
	}
	c.Value = fmt.Sprintf("%d of %d follow", count[servers.Follows], len(p.Servers)-count[servers.Current])
	switch err := p.Refusal(); {
	case err != nil:
		c.Message = err.Error()
	case count[servers.Left] > 0:
		c.Result, c.Message = preflight.Warning, c.Value+"; a server that is left behind may lose writes"
	default:
		c.Result, c.Message = preflight.Passed, c.Value
	}
	return c, serverPlan(q, p)
}

func serverPlan(q servers.Question, p servers.Plan) *client.ServerPlan {
	shown := &client.ServerPlan{
		Cluster: q.Cluster, Target: q.Target, Mode: client.Planned, Servers: []client.PlannedServer{},
		DownHosts: p.DownHosts, UnknownHosts: p.UnknownHosts, UnknownLeave: p.UnknownLeave, Others: p.Others,
	}
	if q.Forced {
		shown.Mode = client.Forced
	}
	for _, v := range p.Servers {
		shown.Servers = append(shown.Servers, client.PlannedServer{
			ID: v.ID, Name: v.Name, Project: v.Project, Host: v.Host, Status: v.Status, Priority: v.Priority, Running: v.Running,
			Volumes: v.Volumes, Way: v.Way, Outlook: v.Outlook, Obstacles: notes(v.Obstacles), Losses: notes(v.Losses),
		})
	}
	return shown
}

func notes(all []servers.Note) (shown []client.ServerNote) {
	for _, n := range all {
		shown = append(shown, client.ServerNote(n))
	}
	return shown
}
