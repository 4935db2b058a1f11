// Package auto is a node's part in automatic failovers. Members watch their sites, voters collect what they
// say, and the leader decides by [preflight.Decide]. [Watch], [Minutes] and [Judge] have no clock and no I/O, so a
// simulation can run them. Without a policy, nothing is read or sent.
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

	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const (
	pace = time.Second
	// askWithin bounds one question. A new connection takes three round trips.
	askWithin = 2 * time.Second
	// commitWithin outlasts a slow disk.
	commitWithin = 30 * time.Second
)

// Node runs that part.
type Node struct {
	Raft    *raftnode.Process
	Hosts   *driverhost.Host
	Compute servers.Compute // nil without Nova
	Logger  hclog.Logger
	// Ask returns [Node.Said] of a node, which may be this one.
	Ask func(context.Context, raftnode.PeerStatus) ([]preflight.Testimony, error)

	minutes Minutes
	nova    atomic.Pointer[servers.Survey] // nil unless Nova has answered the last question
	judges  map[string]*Judge              // by policy
}

// Said returns what this node has seen and heard.
func (n *Node) Said() []preflight.Testimony { return n.minutes.Said(time.Now()) }

// Run works until ctx ends.
func (n *Node) Run(ctx context.Context) error {
	var watchers sync.WaitGroup
	defer watchers.Wait()
	self, watched := n.Raft.Status().Node, map[string]bool{}
	for range ticks.Every(ctx, pace) {
		speakers := membersOfPolicies(n.Raft.Applied())
		for _, svc := range speakers {
			if svc.Node != self || watched[svc.Host] {
				continue
			}
			if watched[svc.Host] = true; len(watched) == 1 && n.Compute != nil {
				watchers.Go(func() { n.watchNova(ctx) })
			}
			watchers.Go(func() { n.watch(ctx, svc) })
		}
		if len(speakers) == 0 {
			continue
		}
		if peers := n.collect(ctx, self, speakers); n.Raft.Leads() {
			n.judge(ctx, peers)
		}
	}
	return nil
}

func policiesInUse(state *fsm.State) []fsm.AutoPolicy {
	return slices.DeleteFunc(slices.Collect(state.AutoPolicies()), func(p fsm.AutoPolicy) bool { return p.Terms.Mode == fsm.AutoOff })
}

func membersOfPolicies(state *fsm.State) (all []fsm.Service) {
	for _, p := range policiesInUse(state) {
		for _, cluster := range p.Terms.Clusters {
			all = slices.AppendSeq(all, state.Members(cluster))
		}
	}
	return all
}

// collect asks all voters and members at once, if this node votes. It returns the nodes of the deployment.
func (n *Node) collect(ctx context.Context, self string, speakers []fsm.Service) []raftnode.PeerStatus {
	peers, _ := n.Raft.Peers() // without them, no majority is heard
	if !slices.ContainsFunc(peers, func(p raftnode.PeerStatus) bool { return p.ID == self && p.Voter }) {
		return peers
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	var questions sync.WaitGroup
	for _, p := range peers {
		if !p.Voter && !slices.ContainsFunc(speakers, func(svc fsm.Service) bool { return svc.Node == p.ID }) {
			continue
		}
		questions.Go(func() {
			asked := time.Now()
			if answer, err := n.Ask(ctx, p); err == nil {
				n.minutes.Add(n.Raft.Applied(), p.ID, asked, answer)
			}
		})
	}
	questions.Wait()
	return peers
}

func (n *Node) judge(ctx context.Context, peers []raftnode.PeerStatus) {
	judges := map[string]*Judge{}
	for _, p := range policiesInUse(n.Raft.Applied()) {
		judges[p.Name] = cmp.Or(n.judges[p.Name], &Judge{})
		for range p.Terms.Clusters {
			released, err := n.decide(ctx, judges[p.Name], p.Name, peers)
			if err != nil {
				n.Logger.Warn("verdict not committed", "policy", p.Name, "error", err)
			}
			if !released {
				break
			}
		}
	}
	n.judges = judges
}

// decide commits what is due for a policy, and reports whether that has released a cluster.
func (n *Node) decide(ctx context.Context, j *Judge, name string, peers []raftnode.PeerStatus) (released bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, commitWithin)
	defer cancel()
	term, state := n.Raft.Status().Term, n.Raft.Clone()
	p, _ := state.AutoPolicy(name)
	h, err := n.hearing(ctx, peers)
	if err != nil || p.Name == "" || p.Terms.Mode == fsm.AutoOff {
		return false, err
	}
	switch cmd, better := j.Next(state, &p, h, term, uuid.NewString()); {
	case better != "":
		n.Logger.Warn("handing over to a voter that hears the target", "policy", name, "peer", better)
		return false, n.Raft.TransferLeadership(ctx, better)
	case cmd != nil:
		n.Logger.Info("judged a policy", "policy", name, "state", cmd.Verdict.State)
		_, err := n.Raft.Propose(ctx, "", *cmd)
		return err == nil && cmd.Release != "", err
	}
	return false, nil
}

func (n *Node) hearing(ctx context.Context, peers []raftnode.PeerStatus) (*preflight.Hearing, error) {
	seen, err := n.Raft.Presence(ctx)
	h := &preflight.Hearing{Now: time.Now(), Live: map[string]bool{}, Said: n.Said()}
	for host, p := range seen {
		h.Live[host] = p.Up
	}
	for _, p := range peers {
		h.Nodes = append(h.Nodes, preflight.Node{ID: p.ID, Site: p.Site, Voter: p.Voter, Alive: n.minutes.Heard(p.ID, h.Now), LastIndex: p.End.Index})
	}
	return h, err
}
