package auto

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const (
	// probeInterval is how often a node probes its storage, collects reports and evaluates policies.
	probeInterval = time.Second

	// fetchTimeout bounds one request for reports. A new connection takes three round trips.
	fetchTimeout = 2 * time.Second

	// commitTimeout outlasts a slow disk.
	commitTimeout = 30 * time.Second
)

// Monitor probes this node's storage and collects the probe reports of other nodes. While the node
// leads, it also evaluates the policies, and commits what they decide.
type Monitor struct {
	Raft    *raftnode.Process
	Hosts   *worker.Host
	Compute instances.Compute // nil without Nova
	Logger  hclog.Logger

	// FetchReports returns [Monitor.Reports] of a node, which may be this one.
	FetchReports func(context.Context, raftnode.PeerStatus) ([]preflight.ProbeReport, error)

	reports    ReportCache
	lastPoll   atomic.Pointer[novaPoll] // nil before the first
	evaluators map[string]*Evaluator    // by policy; only the goroutine of Run uses them
}

// Reports returns the newest probe report of each member that this node knows of.
func (m *Monitor) Reports() []preflight.ProbeReport { return m.reports.All(time.Now()) }

// Run monitors until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	self := m.Raft.Status().Node
	probing := map[string]bool{} // by host

	for range ticks.Every(ctx, probeInterval) {
		members := monitoredMembers(m.Raft.Applied())
		if len(members) == 0 {
			continue
		}

		// Start to probe for each local member whose cluster has got a policy.
		for _, svc := range members {
			if svc.Node != self || probing[svc.Host] {
				continue
			}
			// Only nodes with a monitored member poll Nova, and one poller serves them all.
			isFirstMember := len(probing) == 0
			if isFirstMember && m.Compute != nil {
				workers.Go(func() { m.pollNova(ctx) })
			}
			probing[svc.Host] = true
			workers.Go(func() { m.probeLoop(ctx, svc) })
		}

		peers, _ := m.Raft.Peers() // an error leaves the list empty, so the quorum check fails
		isVoter := slices.ContainsFunc(peers, func(p raftnode.PeerStatus) bool { return p.ID == self && p.Voter })
		if isVoter {
			m.collectReports(ctx, peers)
		}
		if m.Raft.Leads() {
			m.evaluatePolicies(ctx, peers)
		}
	}
	return nil
}

func enabledPolicies(state *fsm.State) []fsm.AutoPolicy {
	all := slices.Collect(state.AutoPolicies())
	return slices.DeleteFunc(all, func(p fsm.AutoPolicy) bool { return p.Terms.Mode == fsm.AutoOff })
}

// monitoredMembers returns the members of all clusters that have an enabled policy.
func monitoredMembers(state *fsm.State) []fsm.Service {
	var members []fsm.Service
	for _, p := range enabledPolicies(state) {
		for _, cluster := range p.Terms.Clusters {
			members = slices.AppendSeq(members, state.Members(cluster))
		}
	}
	return members
}

// collectReports fetches the reports of all nodes, in parallel. Even an empty answer shows that a site is alive.
func (m *Monitor) collectReports(ctx context.Context, peers []raftnode.PeerStatus) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	var requests sync.WaitGroup
	for _, peer := range peers {
		requests.Go(func() {
			requestedAt := time.Now()
			reports, err := m.FetchReports(ctx, peer)
			if err != nil {
				return // the node's earlier reports age, and it stops counting toward the quorum
			}
			m.reports.Add(m.Raft.Applied(), peer.ID, requestedAt, reports)
		})
	}
	requests.Wait()
}

// evaluatePolicies evaluates each enabled policy, and drops the evaluators of the others.
func (m *Monitor) evaluatePolicies(ctx context.Context, peers []raftnode.PeerStatus) {
	evaluators := map[string]*Evaluator{}
	for _, p := range enabledPolicies(m.Raft.Applied()) {
		evaluator := cmp.Or(m.evaluators[p.Name], &Evaluator{})
		evaluators[p.Name] = evaluator

		// One command releases one cluster. Repeat at once, because the instances of the others are off.
		for range p.Terms.Clusters {
			released, err := m.evaluatePolicy(ctx, evaluator, p.Name, peers)
			if err != nil {
				m.Logger.Warn("policy evaluation not committed", "policy", p.Name, "error", err)
			}
			if !released {
				break
			}
		}
		for _, cluster := range p.Terms.Clusters {
			if err := m.completeFailover(ctx, p.Name, cluster, peers); err != nil {
				m.Logger.Warn("completion not requested", "policy", p.Name, "backend", cluster, "error", err)
			}
		}
	}
	m.evaluators = evaluators
}

// completeFailover requests the promotion of the volumes that a policy's failover has left pending, if that is due.
func (m *Monitor) completeFailover(ctx context.Context, name, cluster string, peers []raftnode.PeerStatus) error {
	if len(m.Raft.Applied().PendingVolumes(cluster)) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	inputs, err := m.gatherInputs(ctx, peers)
	if err != nil {
		return err
	}
	private := m.Raft.Clone()
	policy, _ := private.AutoPolicy(name)
	request, due := preflight.DueCompletion(private, &policy, cluster, inputs)
	if !due {
		return nil
	}
	request.ID = uuid.NewString()
	m.Logger.Info("completing a failover", "policy", name, "backend", cluster, "failover", request.ID)
	_, err = m.Raft.Propose(ctx, request.ID, request)
	return err
}

// evaluatePolicy commits what is due for a policy, and reports whether that has released a cluster.
func (m *Monitor) evaluatePolicy(
	ctx context.Context, evaluator *Evaluator, name string, peers []raftnode.PeerStatus,
) (released bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()

	// Read the term first: the state machine refuses the command if there is an election after this.
	term := m.Raft.Status().Term
	private := m.Raft.Clone()
	policy, exists := private.AutoPolicy(name)
	if !exists || policy.Terms.Mode == fsm.AutoOff {
		return false, nil
	}
	inputs, err := m.gatherInputs(ctx, peers)
	if err != nil {
		return false, err
	}

	cmd, newLeader := evaluator.Next(private, &policy, inputs, term, uuid.NewString())
	if newLeader != "" {
		m.Logger.Warn("transferring leadership to a voter that reaches the target", "policy", name, "peer", newLeader)
		return false, m.Raft.TransferLeadership(ctx, newLeader)
	}
	if cmd == nil {
		return false, nil
	}
	m.Logger.Info("evaluated a policy", "policy", name, "state", cmd.Verdict.State)
	if _, err := m.Raft.Propose(ctx, "", *cmd); err != nil {
		return false, err
	}
	return cmd.Release != "", nil
}

func (m *Monitor) gatherInputs(ctx context.Context, peers []raftnode.PeerStatus) (*preflight.PolicyInputs, error) {
	presence, err := m.Raft.Presence(ctx)
	if err != nil {
		return nil, err
	}
	in := &preflight.PolicyInputs{Now: time.Now(), Live: map[string]bool{}, Reports: m.Reports()}
	in.JustReturned = m.reports.JustReturned(in.Now)
	for host, p := range presence {
		in.Live[host] = p.Up
	}
	for _, p := range peers {
		in.Nodes = append(in.Nodes, preflight.Node{
			ID:        p.ID,
			Site:      p.Site,
			Voter:     p.Voter,
			Alive:     m.reports.RespondedRecently(p.ID, in.Now),
			LastIndex: p.End.Index,
		})
	}
	return in, nil
}
