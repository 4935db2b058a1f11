package agent

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/members"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/webhook"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// observeEvery is how often a node looks for changes that only nodes can see. A change
// counts once two looks in a row agree, so that a short disturbance causes no events.
const observeEvery = 5 * time.Second

// observer reports to the Raft log whether clusters could fail over, whether they meet their RPO targets and drill
// schedules, and whether the quorum has changed. It also starts the drills that are due. The state machine turns
// these reports into events, which the webhooks send.
type observer struct {
	process  *raftnode.Process
	targets  func(cluster string) []api.Replication
	borrow   func(context.Context) // fetches what other nodes have measured
	webhooks *webhook.Webhooks
	logger   hclog.Logger
	node     string
	before   map[string]string // what the last look found
}

func newObserver(process *raftnode.Process, ask *members.Members, webhooks *webhook.Webhooks, logger hclog.Logger) *observer {
	return &observer{
		process: process, targets: ask.Measured, borrow: ask.Borrow, webhooks: webhooks,
		logger: logger.Named("observer"), node: process.Status().Node,
	}
}

// Run observes, and runs the webhooks, until ctx ends.
func (o *observer) Run(ctx context.Context) error {
	var telling sync.WaitGroup
	telling.Go(func() { o.webhooks.Run(ctx) })
	defer telling.Wait()
	for range ticks.Every(ctx, observeEvery) {
		o.look(ctx)
		o.borrow(ctx)
	}
	return nil
}

// look reports every change that the previous check has also found.
func (o *observer) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, observeEvery)
	defer cancel()

	found := map[string]string{}
	for _, cmd := range append(o.lookAtTargets(ctx), o.lookAtQuorum()...) {
		about, what := describeReport(cmd)
		found[about] = what
		if o.before[about] != what {
			continue
		}
		if _, err := o.process.Propose(ctx, "", cmd); err != nil {
			o.logger.Debug("change not reported yet", "about", about, "error", err)
		}
	}
	o.before = found
}

// describeReport returns the subject of a report, and what it says.
func describeReport(cmd fsm.Command) (about, what string) {
	switch c := cmd.(type) {
	case fsm.ReportTarget:
		return c.Host + " " + c.BackendID, fmt.Sprint(c.Ready) // the reason may contain a time
	case fsm.ReportPromise:
		return c.Host + " " + c.BackendID + " " + string(c.Breach), fmt.Sprint(c.Broken)
	case fsm.ScheduleDrill:
		return "drill by " + c.Host, c.Target
	}
	return "quorum", fmt.Sprint(cmd)
}

// lookAtTargets returns a report for each target whose readiness differs from the state, and the commands that are
// due for RPO targets and drill schedules. Only the first live member of each cluster reports, because members may
// disagree.
func (o *observer) lookAtTargets(ctx context.Context) (reports []fsm.Command) {
	state := o.process.Applied()
	seen, err := o.process.Presence(ctx)
	if err != nil {
		return nil // without a leader, nothing can be reported
	}

	live := make(map[string]bool, len(seen))
	for host, p := range seen {
		live[host] = p.Up
	}

	nodes := o.nodes()
	for cl := range state.Clusters() {
		svc := reporter(state, cl.Name, live)
		if _, busy := state.Unfinished(cl.Name); busy || svc.Node != o.node {
			continue
		}

		evidence := preflight.Evidence{Now: time.Now(), Nodes: nodes, Live: live, Measured: api.Measurements(o.targets(cl.Name))}
		for _, change := range api.ReadinessChanges(o.process.Clone(), &svc, evidence) {
			reports = append(reports, change)
		}
		reports = append(reports, drills.Due(state, svc.Host, &cl, evidence)...)
	}
	return reports
}

// reporter returns the first live member of a cluster, or nothing.
func reporter(state *fsm.State, cluster string, live map[string]bool) fsm.Service {
	for svc := range state.Members(cluster) {
		if live[svc.Host] {
			return svc
		}
	}
	return fsm.Service{}
}

// nodes returns the nodes as this one sees them, or nil if it is stopping.
func (o *observer) nodes() (nodes []preflight.Node) {
	peers, _ := o.process.Peers()
	for _, p := range peers {
		nodes = append(nodes, preflight.Node{
			ID: p.ID, Site: p.Site, Voter: p.Voter, Alive: p.Alive, LastIndex: p.End.Index,
			Incompatible: p.Incompatible,
		})
	}
	return nodes
}

// lookAtQuorum returns a report if this node leads and the quorum differs from the state.
func (o *observer) lookAtQuorum() []fsm.Command {
	state := o.process.Applied()
	nodes := o.nodes()
	if nodes == nil || !o.process.Leads() {
		return nil
	}
	votes := preflight.CountVotes(nodes)
	is := fsm.Quorum{Leader: o.node, Voters: uint8(len(votes)), Up: uint8(votes.Able())}
	if is == state.Quorum() {
		return nil
	}
	return []fsm.Command{fsm.ReportQuorum{Quorum: is}}
}
