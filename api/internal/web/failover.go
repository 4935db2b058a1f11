package web

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Preflight gathers the evidence for one request to fail over. It asks the members at most
// once, and only if their answers matter.
type Preflight struct {
	x        *Exchange
	state    *fsm.State
	request  preflight.Request
	evidence preflight.Evidence
	asked    bool
}

// Preflight begins the preflight of a command. The local state must be fresh.
func (x *Exchange) Preflight(cmd fsm.RequestFailover) *Preflight {
	state := x.Private()
	return &Preflight{x: x, state: state, request: preflight.Try(state, cmd), evidence: x.Evidence(cmd.Cluster, nil)}
}

// Evidence returns what this node knows about a cluster without asking. Live is nil if no
// leader has answered.
func (x *Exchange) Evidence(cluster string, live map[string]bool) preflight.Evidence {
	e := preflight.Evidence{Now: time.Now(), Live: live, Measured: x.mw.Measured(cluster)}
	if live != nil { // without a leader, nothing depends on the nodes
		e.Nodes = x.mw.KnownNodes(x.Context())
	}
	return e
}

// RequestFailover commits a request to fail over what on names, unless the preflight vetoes it.
func (x *Exchange) RequestFailover(on string, cmd fsm.RequestFailover) error {
	return x.Preflight(cmd).Commit(on)
}

// Request returns the request, with the answer that the log would give.
func (p *Preflight) Request() preflight.Request { return p.request }

func (p *Preflight) askMembers() {
	if closes, target, ok := p.request.Question(); ok && !p.asked && p.x.mw.Reaches != nil {
		p.asked, p.evidence.Unreached = true, p.x.mw.Reaches(p.x.Context(), p.request.Cluster, closes, target)
	}
}

// sourceWithin is how long a forced failover waits for a sign of life from the site that it leaves.
const sourceWithin = 2 * time.Second

// SourceAnswers reports whether a member reaches the site that the failover would leave, right now.
func (p *Preflight) SourceAnswers() bool {
	if p.x.mw.Reaches == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(p.x.Context(), sourceWithin)
	defer cancel()
	err := p.x.mw.Reaches(ctx, p.request.Cluster, "", p.request.From)
	partly, isExplained := errors.AsType[*preflight.ReachError](err)
	return err == nil || (isExplained && partly.Gap == preflight.Strands)
}

// keysWithin is how long a plan waits for Barbican, which may be lost with the site.
const keysWithin = 1500 * time.Millisecond

// Plan returns what the failover would do.
func (p *Preflight) Plan(nodes []preflight.Node, live map[string]bool) preflight.Plan {
	p.askMembers()
	p.evidence.Nodes, p.evidence.Live = nodes, live
	if r := p.request; p.x.mw.VolumeKeys != nil && preflight.NeedKeys(p.state, r.Cluster, r.Group) != nil {
		p.evidence.Keys = p.x.mw.VolumeKeys(p.x.Context(), r.Cluster, r.Group, r.To, keysWithin)
	}
	return preflight.NewPlan(p.state, p.request, p.evidence)
}

func (p *Preflight) vetoes() []error {
	if p.request.NeedsAnswers() {
		p.askMembers()
	}
	return preflight.Vetoes(p.state, p.request, p.evidence)
}

// Commit is [Exchange.RequestFailover] with the evidence gathered so far. The log itself
// answers a request that starts nothing, because it must remember that answer for a repeat.
func (p *Preflight) Commit(on string) error {
	if r := p.request; r.Starts() {
		if vetoes := p.vetoes(); len(vetoes) > 0 {
			why := explain.NamedError(vetoes[0], p.x.Naming())
			return &Fault{
				Code: fsm.ErrConflict, Field: "backend_id", Value: r.To,
				Message: fmt.Sprintf("%s failover of %q refused, nothing was drained: %s", r.Mode, r.Cluster, why),
			}
		}
		p.prepare()
	}
	return p.x.Commit(on, p.request.Command(p.evidence))
}

// prepareWithin bounds the preflight of a planned failover with its preparation. A Go client of an
// earlier release tries another node after 5 seconds.
const prepareWithin = 2500 * time.Millisecond

// prepare gives a driver the rest of that time for what need not wait until the gates are closed.
func (p *Preflight) prepare() {
	cmd := p.request.RequestFailover
	if cmd.Mode != fsm.Planned || p.x.mw.Prepare == nil {
		return
	}
	if cmd.Target = p.request.To; p.request.OpensRun() {
		cmd.ID = uuid.NewString() // what a driver finds out now is too old for a failover that begins later
	}
	ctx, cancel := context.WithDeadline(p.x.Context(), p.evidence.Now.Add(prepareWithin))
	defer cancel()
	p.x.mw.Prepare(ctx, cmd, p.request.From)
}

// WithOtherVetoes adds the other checks that fail to the log's refusal. The operator would
// otherwise fix one thing, only to be refused for the next.
func (p *Preflight) WithOtherVetoes(refused error) error {
	if p.request.Refused == nil {
		return refused
	}
	fault := namedFault(refused, p.x.Naming())
	for _, veto := range p.vetoes()[1:] {
		fault.Message += "; also, " + explain.NamedError(veto, p.x.Naming())
	}
	return &fault
}

// Stray returns how a volume was switched at the storage, if a member has seen that.
func (x *Exchange) Stray(v *fsm.Volume) (preflight.Stray, bool) {
	all, _ := x.Evidence(v.ClusterName(), nil).Strays(x.State)
	if i := slices.IndexFunc(all, func(s preflight.Stray) bool { return s.VolumeID == v.ID }); i >= 0 {
		return all[i], true
	}
	return preflight.Stray{}, false
}
