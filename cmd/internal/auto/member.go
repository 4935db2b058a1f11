package auto

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// novaEvery is how often a member asks Nova for its hosts, and how long it waits.
const novaEvery = 15 * time.Second

// watch reads the sites of one of this node's members whenever its cluster has a policy, until ctx ends. It has
// its own loop, because a measurement of a lost site may hang.
func (n *Node) watch(ctx context.Context, svc fsm.Service) {
	var w Watch
	cluster := svc.ClusterName()
	for range ticks.Every(ctx, pace) {
		state := n.Raft.Applied()
		p, ok := state.AutoPolicyOf(cluster)
		if !ok || p.Terms.Mode == fsm.AutoOff {
			w = Watch{}
			continue
		}
		if r, err := n.read(ctx, state, cluster, p.Terms.Target); err == nil {
			now := time.Now()
			n.minutes.Add(state, svc.Node, now, []preflight.Testimony{w.Note(now, state, svc.Host, p.Terms.Target, r)})
		}
	}
}

func (n *Node) read(ctx context.Context, state *fsm.State, cluster, target string) (r Reading, err error) {
	r.Sites, err = n.Hosts.Sites(ctx, cluster)
	for _, measured := range append(n.Hosts.Recalled(cluster), n.Hosts.Replication(cluster)...) {
		if measured.BackendID == target {
			r.Contact = measured.Contact
		}
	}
	nova := n.nova.Load()
	r.HostsLeft = nova != nil && nova.HasHostAt(state, cluster, target)
	return r, err
}

func (n *Node) watchNova(ctx context.Context) {
	var asked time.Time
	for range ticks.Every(ctx, pace) {
		wanted := slices.ContainsFunc(policiesInUse(n.Raft.Applied()), func(p fsm.AutoPolicy) bool { return p.Terms.Servers })
		if !wanted || time.Since(asked) < novaEvery {
			continue
		}
		asked = time.Now()
		patient, cancel := context.WithTimeout(ctx, novaEvery)
		survey, err := servers.AskHosts(patient, n.Compute)
		cancel()
		if n.nova.Swap(survey) != nil && err != nil {
			n.Logger.Warn("compute hosts not listed", "error", err)
		}
	}
}
