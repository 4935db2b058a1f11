package v1

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// planView is what a failover would do, as /v1 shows it.
type planView struct {
	Version  string     `json:"version"` // changes with the request, the cluster's site, any result, and what stays behind
	Cluster  string     `json:"cluster"`
	Group    string     `json:"group"`
	From     string     `json:"from"`
	Target   string     `json:"target"`
	Mode     fsm.Mode   `json:"mode"`
	Possible bool       `json:"possible"` // no check has failed
	Expected string     `json:"expected"` // median duration of the last failovers like it; empty without one
	Checks   []check    `json:"checks"`
	MadeAt   *time.Time `json:"made_at"`
}

// observations are what a plan depends on besides the replicated state.
type observations struct {
	refused     error // why the state refuses the request
	unreachable error // why a member that should reach the target does not
	peers       []Peer
}

// plan returns what the command would do. It depends on nothing but its arguments.
func (t viewContext) plan(cmd fsm.RequestFailover, f fsm.Failover, seen observations) planView {
	cl, _ := t.Cluster(cmd.Cluster)
	p := planView{
		Cluster: cmd.Cluster, Group: cmd.Group, From: cmp.Or(f.From, cl.ActiveBackendID), Target: cmp.Or(f.Target, cmd.Target),
		Mode: cmd.Mode, Possible: true, MadeAt: &t.now, Expected: t.expected(cmd),
	}
	if seen.refused == nil && f.Phase.Terminal() {
		p.Checks = []check{found("request", accepted, accepted, fmt.Sprintf("it works on %s already: nothing would change", p.Target))}
		return p.versioned(cl.Epoch)
	}
	p.Checks = []check{checkRequest(seen.refused), checkQuorum(p, seen.peers)}
	if !t.hasSite(cmd.Cluster, p.Target) {
		p.Checks = append(p.Checks, t.checkMembers(cmd.Cluster, p.Target))
		return p.versioned(cl.Epoch)
	}
	volumes, attachments := t.checkVolumes(cmd, p.Target)
	p.Checks = append(p.Checks, t.checkReach(p, seen.unreachable), t.checkReplication(p), t.checkMembers(cmd.Cluster, p.Target), volumes, attachments)
	return p.versioned(cl.Epoch)
}

func (t viewContext) hasSite(cluster, id string) bool {
	return id == fsm.DefaultBackendID || slices.Contains(t.Targets(cluster), id)
}

// versioned sets what follows from the results of the checks.
func (p planView) versioned(epoch uint64) planView {
	var facts strings.Builder
	fmt.Fprintln(&facts, p.Cluster, p.Group, p.From, p.Target, p.Mode, epoch)
	for _, c := range p.Checks {
		fmt.Fprintln(&facts, c.Name, c.Result, c.stake) //mutant:plan-outlives-its-results
		p.Possible = p.Possible && c.Result != failed
	}
	version := sha256.Sum256([]byte(facts.String()))
	p.Version = hex.EncodeToString(version[:6])
	return p
}

// likeIt is how many earlier failovers the expected duration counts.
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
	p, err := h.planned(x, asked)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, p)
}

func (h *Handlers) planned(x *web.Exchange, asked failoverRequest) (planView, error) {
	t, err := h.fresh(x)
	if err != nil {
		return planView{}, err
	}
	cmd, err := asked.command(t.State)
	if err != nil {
		return planView{}, err
	}
	var seen observations
	f, refused := x.TryFailover(cmd)
	seen.refused = refused
	if cl, _ := t.Cluster(cmd.Cluster); refused != nil && t.hasSite(cl.Name, cmd.Target) {
		seen.unreachable = x.Reaches(fsm.Failover{Cluster: cl.Name, From: cl.ActiveBackendID, Target: cmd.Target, Mode: cmd.Mode})
	} else if refused == nil && !f.Phase.Terminal() {
		seen.unreachable = x.Reaches(f)
	}
	if seen.peers, err = h.Node.Peers(x.Context()); err != nil {
		return planView{}, err
	}
	return t.plan(cmd, f, seen), nil
}

// samePlan rejects a request that was made for another plan than the present one.
func (h *Handlers) samePlan(x *web.Exchange, asked failoverRequest) error {
	if asked.Plan == "" {
		return nil
	}
	p, err := h.planned(x, asked)
	if err != nil || p.Version == asked.Plan {
		return err
	}
	return &web.Fault{
		Code: fsm.ErrStale, Field: "plan_version", Value: asked.Plan, Allowed: []string{p.Version},
		Message: fmt.Sprintf("something has changed since plan %q: look at the new plan first", asked.Plan),
	}
}

// withOtherFailures adds the other checks that fail to the log's refusal of a planned failover.
// The operator would otherwise fix one thing, only to be refused for the next.
func (h *Handlers) withOtherFailures(x *web.Exchange, asked failoverRequest, refused error) error {
	p, err := h.planned(x, asked)
	if err != nil {
		return refused
	}
	fault := web.FaultOf(refused)
	for _, c := range p.Checks {
		if c.Result == failed && c.Name != "request" {
			fault.Message += "; also, " + c.Message
		}
	}
	return &fault
}
