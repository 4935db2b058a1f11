package v1

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// plan gathers the rest of the evidence, and returns what the failover would do.
func (h *Handlers) plan(x *web.Exchange, before *web.Preflight) (client.Plan, error) {
	t, err := h.fresh(x)
	if err != nil {
		return client.Plan{}, err
	}
	peers, err := h.Node.Peers(x.Context())
	if err != nil {
		return client.Plan{}, err
	}

	p := before.Plan(Nodes(peers), t.live)
	v := client.Plan{
		Naming:  web.NamingOf(t.State, p.Cluster),
		Version: p.Version, Cluster: p.Cluster, Group: p.Group, From: p.From, Target: p.To, Mode: string(p.Mode),
		Possible: p.Possible, Completes: p.Completes, MadeAt: t.now, Expected: t.expected(p.RequestFailover),
	}

	for _, c := range p.Checks {
		w := explain.Finding(c.Finding, p.Mode, v.Naming)
		shown := client.Check{Name: c.Name, Result: string(c.Result), Value: w.Value, Threshold: w.Threshold, Message: w.Message, MeasuredAt: w.MeasuredAt}
		if found, ok := c.Finding.(preflight.Volumes); ok && found.Unreplicated > 0 {
			shown.Message += "; " + describeUnreplicated(t.State, &v, found.Unreplicated)
		}
		v.Checks = append(v.Checks, shown)
	}
	return v, nil
}

// describeUnreplicated names the first of the volumes that a plan leaves behind. Only a site that works can retype them.
func describeUnreplicated(state *fsm.State, p *client.Plan, count int) string {
	const maxNamed = 3
	var names []string
	for left := range state.LeftBehind(p.Cluster, p.Target) {
		v, _ := state.Volume(left.ID)
		names = append(names, cmp.Or(explain.VolumeName(&v), left.ID))
		if len(names) == maxNamed {
			break
		}
	}
	text := "not replicated: " + explain.Names(names, count)
	if p.Mode == client.Planned {
		text += "; to take a volume along, first give it a replicated type: lockstep volume retype VOLUME TYPE --migrate --wait"
	}
	return text
}

// likeIt is the number of earlier failovers from which the expected duration is calculated.
const likeIt = 5

// expected returns the median duration of the last failovers of a cluster in the same mode.
func (t viewContext) expected(cmd fsm.RequestFailover) string {
	var took []time.Duration
	for f := range t.Failovers(0) {
		if f.Cluster == cmd.Cluster && f.Mode == cmd.Mode && f.Phase == fsm.Done && f.Attempt > 0 {
			took = append(took, f.FinishedAt.Time().Sub(f.RequestedAt.Time()))
		}
		if len(took) == likeIt {
			break
		}
	}
	if len(took) == 0 {
		return ""
	}
	slices.Sort(took)
	return took[len(took)/2].Round(100 * time.Millisecond).String()
}

// planFailover answers POST /v1/failovers?dry_run=true, which changes nothing.
func (h *Handlers) planFailover(x *web.Exchange, asked failoverRequest) error {
	cmd, err := asked.command(x)
	if err != nil {
		return err
	}

	situation, err := h.currentSituation(x, cmd.Cluster) // first, so that it covers nothing that the plan lacks
	if err != nil {
		return err
	}

	// The capacity is measured beside the other checks, and is outside the version too.
	before := x.Preflight(cmd)
	state := x.Known()
	var capacity []client.Check
	var measuring sync.WaitGroup
	defer measuring.Wait()
	measuring.Go(func() { capacity = h.checkCapacity(x.Context(), state, before.Request()) })

	p, err := h.plan(x, before)
	if err != nil {
		return err
	}
	p.Situation = situation
	if r := before.Request(); movesServers(r) { // outside the version, or a forced request would have to ask Nova
		c, plan := h.checkServers(x, r)
		p.Checks = append(p.Checks, c)
		p.Servers = plan
		p.Possible = p.Possible && c.Result != client.CheckFailed
	}

	measuring.Wait()
	p.Checks = append(p.Checks, capacity...)
	p.AttachedClients = writersOf(x.State, before.Request(), p.Servers).Count
	return x.JSON(http.StatusOK, p)
}

// samePlan rejects a request that was made for another plan than the present one.
func (h *Handlers) samePlan(x *web.Exchange, before *web.Preflight, version string) error {
	if version == "" {
		return nil
	}
	p, err := h.plan(x, before)
	if err != nil || p.Version == version {
		return err
	}
	return &web.Fault{
		Code: fsm.ErrStale, Field: "plan_version", Value: version, Allowed: []string{p.Version},
		Message: fmt.Sprintf("something has changed since plan %q: look at the new plan first", version),
	}
}
