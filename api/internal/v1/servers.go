package v1

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// How long a request waits for Nova.
const (
	novaPatience = 20 * time.Second
	novaGlance   = 3 * time.Second // if the request can do without the answer
)

func noNova() error {
	return web.NewFault(http.StatusConflict, "this node cannot ask Nova: set openstack.nova in its configuration, or ask another node")
}

// look asks Nova what would happen to the servers.
func (h *Handlers) look(x *web.Exchange, q instances.Question, limit time.Duration) (instances.Plan, error) {
	if h.Compute == nil {
		return instances.Plan{}, noNova()
	}
	ctx, cancel := context.WithTimeout(x.Context(), limit)
	defer cancel()
	p, err := instances.Look(ctx, h.Compute, x.State, q)
	if errors.Is(err, instances.ErrSlow) && limit < client.ServerListTime {
		return instances.Plan{}, fmt.Errorf("the run will check the instances; Nova did not answer in %s, because %w: to see them first, run `lockstep instances list %s %s`",
			limit, instances.ErrSlow, q.Cluster, q.Target)
	}
	if err != nil {
		return instances.Plan{}, novaFault("list the instances", err)
	}
	return p, nil
}

// following returns the question for recovering instances at the active site, without a failover.
func following(cluster string, o fsm.RunOptions) instances.Question {
	return instances.Question{
		Cluster: cluster, Forced: true, LostHosts: o.LostHosts, Leave: o.Leave, HostsOff: o.HostsOff, With: o.With,
		OldDisksRemoved: o.OldDisksRemoved,
	}
}

// questionOf returns what a failover means for instances. If no site switches, they are only recovered at the active
// site.
func questionOf(r preflight.Request, o fsm.RunOptions) instances.Question {
	q := following(r.Cluster, o)
	if !r.Idle {
		q.Target, q.Forced = r.To, r.Mode == fsm.Forced
	}
	return q
}

// planServers answers GET /v1/servers/plan.
func (h *Handlers) planServers(x *web.Exchange) error {
	var q instances.Question
	err := x.Within(h.Timeout, func() (err error) {
		q, err = question(x)
		return err
	})
	if err != nil {
		return err
	}

	known, isKnown := h.knownPlan(x.State, q)
	limit := client.ServerListTime
	if isKnown {
		limit = h.patienceBeforeKnown()
	}
	began := time.Now()
	p, err := h.look(x, q, limit)
	if isKnown && time.Since(began) >= limit {
		shown := serverPlan(x.State, q, known.Completed(x.State, h.Compute, q.Cluster))
		shown.Age = max(time.Since(known.AsOf).Round(time.Second), time.Second).String()
		return x.JSON(http.StatusOK, shown)
	}
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, serverPlan(x.State, q, p))
}

// knownPlan returns the plan of the periodic check, if that has asked the same question.
func (h *Handlers) knownPlan(state *fsm.State, q instances.Question) (instances.Plan, bool) {
	hasOptions := len(q.LostHosts)+len(q.Leave) > 0 || q.HostsOff || q.OldDisksRemoved
	if !q.Forced || !q.SiteLost || hasOptions || h.Compute == nil {
		return instances.Plan{}, false
	}
	cl, _ := state.Cluster(q.Cluster)
	plan := h.LastServerPlan(&cl, q.Target)
	return plan, !plan.AsOf.IsZero()
}

// patienceBeforeKnown is how long a report waits for Nova if it could show the periodic check. It needs several
// answers in a row, which a Nova that takes seconds for each would not give in time.
func (h *Handlers) patienceBeforeKnown() time.Duration {
	if instances.IsSlow(h.Compute) {
		return 0
	}
	return novaPatience
}

// question reads the query of planServers. The failover need not be possible now.
func question(x *web.Exchange) (instances.Question, error) {
	asked := failoverRequest{Cluster: x.Query.Get("cluster"), BackendID: x.Query.Get("backend_id"), Mode: x.Query.Get("mode")}
	off, errOff := x.Flag("hosts_off")
	removed, errRemoved := x.Flag("old_disks_removed")
	o := fsm.RunOptions{LostHosts: x.Query["lost_hosts"], Leave: x.Query["leave"], HostsOff: off, OldDisksRemoved: removed}
	q := following(asked.Cluster, o)
	if err := cmp.Or(errOff, errRemoved, knownCluster(x, q.Cluster)); err != nil || (asked.BackendID == "" && asked.Mode == "") {
		return q, err
	}

	cmd, err := asked.command(x)
	if err != nil {
		return q, err
	}

	// The failover may be refused for now. Only an unknown target or mode makes the query invalid.
	r := x.Preflight(cmd).Request()
	known := r.To == fsm.DefaultBackendID || slices.Contains(x.State.Targets(r.Cluster), r.To)
	if !known || r.Mode != fsm.Forced && r.Mode != fsm.Planned {
		return q, r.Refused
	}

	q = questionOf(r, o)
	q.SiteLost = !r.Idle
	return q, nil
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

// movesServers reports whether a request asks for instance recovery, and the log would accept it.
func movesServers(r preflight.Request) bool { return r.Refused == nil && r.Run != nil && r.Run.Servers }

// novaDecides reports whether Nova's answers can refuse a request. A forced failover never waits for Nova. If this
// node cannot ask Nova, the run stops a planned failover instead, when it lists the instances.
func (h *Handlers) novaDecides(r preflight.Request) bool {
	return movesServers(r) && r.Starts() && r.Mode == fsm.Planned && h.Compute != nil //mutant:forced-failover-asks-nova
}

// vetoServers refuses a request whose plan would fail the check of its servers.
func (h *Handlers) vetoServers(x *web.Exchange, r preflight.Request) error {
	if !h.novaDecides(r) {
		return nil
	}
	if c, _ := h.checkServers(x, r); c.Result == client.CheckFailed {
		return &web.Fault{
			Code: fsm.ErrConflict, Field: "servers", Value: "true",
			Message: fmt.Sprintf("planned failover of %q refused, nothing was stopped: %s", r.Cluster, c.Message),
		}
	}
	return nil
}

// checkServers returns the check of a request's servers, and their plan if Nova has answered.
func (h *Handlers) checkServers(x *web.Exchange, r preflight.Request) (client.Check, *client.ServerPlan) {
	// A problem is only a warning, unless Nova's answer can refuse the request.
	c := client.Check{Name: "servers", Result: client.CheckWarning, Value: "unknown", Threshold: "all can be recovered", MeasuredAt: time.Now()}
	q, limit := questionOf(r, *r.Run), novaGlance
	if h.novaDecides(r) {
		c.Result = client.CheckFailed
		limit = min(novaPatience, h.Timeout*2/3) // the commit needs the rest
	}

	p, err := h.look(x, q, limit)
	if errors.Is(err, instances.ErrSlow) { // a large cloud; the run stops no server before its own list
		c.Result = client.CheckWarning
	}
	if err != nil {
		c.Message = err.Error()
		return c, nil
	}

	c.Value = fmt.Sprintf("%d of %d recoverable", p.Count(instances.Follows), len(p.Servers)-p.Count(instances.Current))
	shown := serverPlan(x.State, q, p)
	withoutConsent := writersOf(x.State, r, shown).Refusal()
	switch err, caveats := p.Refusal(), caveatsOf(p, x.State.PlannedSteps(r.RequestFailover), shown.Naming); {
	case err != nil:
		c.Message = err.Error()
	case withoutConsent != nil && !r.Attached:
		c.Message = explain.Error(withoutConsent)
	case len(caveats) > 0:
		c.Result = client.CheckWarning
		c.Message = c.Value + "; " + strings.Join(caveats, "; ")
	default:
		c.Result = client.CheckOK
		c.Message = c.Value
	}
	return c, shown
}

// writersOf returns the clients that a planned failover would not stop. Only the plan of its servers, which
// may be nil, tells which instances Nova does not know, and which are left behind by name.
func writersOf(state *fsm.State, r preflight.Request, plan *client.ServerPlan) fsm.Writers {
	if plan == nil {
		return state.Writers(r.RequestFailover, r.MeansToStop)
	}
	stopped := map[string]bool{}
	for _, s := range plan.Servers {
		stopped[s.ID] = s.Outlook != client.ServerLeft || s.Way == string(fsm.WayDelete)
	}
	return state.Writers(r.RequestFailover, func(instance string) bool { return stopped[instance] })
}

// caveatsOf names what keeps a plan from passing, although no server is blocked.
func caveatsOf(p instances.Plan, steps []fsm.Step, naming client.Naming) (all []string) {
	if slices.ContainsFunc(p.Servers, instances.Verdict.Deletes) {
		all = append(all, "instances that are marked for it, or that their owners have deleted, are deleted to release their volumes")
	}
	if slices.ContainsFunc(p.Servers, func(v instances.Verdict) bool { return v.Outlook == instances.Left && !v.Deletes() }) {
		all = append(all, "an instance that is left behind may lose writes")
	}
	if n := p.Count(instances.Unknown); n > 0 {
		all = append(all, fmt.Sprintf("%d unknown", n))
	}
	if len(p.AssumedLost) > 0 && !slices.ContainsFunc(steps, func(st fsm.Step) bool { return st.Kind == fsm.StepFence }) {
		from := naming.SiteName(p.From)
		all = append(all, "if the hosts of "+from+" or their storage are lost, power the hosts off and use --hosts-off")
	}
	for _, w := range p.Warnings {
		all = append(all, w.Message)
	}
	return all
}

func serverPlan(state *fsm.State, q instances.Question, p instances.Plan) *client.ServerPlan {
	shown := &client.ServerPlan{
		Naming:  web.NamingOf(state, q.Cluster),
		Cluster: q.Cluster, Target: q.Target, Mode: client.Planned, Servers: []client.PlannedServer{},
		DownHosts: p.DownHosts, UnknownHosts: p.UnknownHosts, UnknownLeave: p.UnknownLeave, Others: p.Others,
		From: p.From, With: p.With, AssumedLost: p.AssumedLost, Warnings: notes(p.Warnings),
		RecoveryTime: estimateView(instances.EstimateRecovery(state, q, p)),
	}

	if age := p.NotableAge(); age > 0 {
		shown.Age = age.String()
	}
	if q.Forced {
		shown.Mode = client.Forced
	}

	for _, v := range p.Servers {
		shown.Servers = append(shown.Servers, client.PlannedServer{
			ID: v.ID, Name: v.Name, Project: v.Project, Host: v.Host, Status: v.Status, Priority: v.Priority, Running: v.Running,
			Volumes: v.Volumes, Disks: v.Disks, Way: v.Way, Outlook: v.Outlook, Obstacles: notes(v.Obstacles), Losses: notes(v.Losses),
			Doubts: notes(v.Doubts), NewHost: v.NewHost,
		})
	}
	return shown
}

func notes(all []instances.Note) (shown []client.ServerNote) {
	for _, n := range all {
		shown = append(shown, client.ServerNote{Code: n.Code, Message: n.Message, Remedy: n.Remedy()})
	}
	return shown
}
