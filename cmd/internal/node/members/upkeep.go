package members

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const (
	upkeepEvery  = 5 * time.Second // the interval between two polls of one node, and the timeout of a poll
	upkeepAtOnce = 4               // the most nodes that are polled in one second
)

// Upkeep caches each node's last report on its backups, certificates and policies. It polls in the
// background, so that an unreachable node does not delay a status request.
type Upkeep struct {
	question question[struct{}, client.Upkeep]
	own      func() client.Upkeep
	asked    map[string]time.Time // by node; only Run uses it

	mu      sync.Mutex
	reports map[string]client.Upkeep // by node
}

// NewUpkeep makes m answer the polls of other nodes with what own returns. Call it before m gets a question.
func NewUpkeep(m *Members, own func() client.Upkeep) *Upkeep {
	answer := func(context.Context, struct{}) (client.Upkeep, error) { return own(), nil }
	return &Upkeep{
		question: declare(m, "upkeep", anyNode, answer),
		own:      own,
		asked:    map[string]time.Time{},
		reports:  map[string]client.Upkeep{},
	}
}

// Of returns a node's last report, or nil.
func (u *Upkeep) Of(node string) *client.Upkeep {
	if node == u.question.members.node {
		return new(u.own())
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	cached, ok := u.reports[node]
	if !ok {
		return nil
	}

	// Evaluate the certificates again, because they may expire while the node is unreachable.
	report := cached
	report.Certificates = nil
	for _, c := range cached.Certificates {
		report.Certificates = append(report.Certificates, tlsfiles.Expiry{Use: c.Use, Until: c.Until}.Reported())
	}
	return &report
}

// Run asks the live nodes in turn, until ctx ends.
func (u *Upkeep) Run(ctx context.Context) error {
	m := u.question.members
	for now := range ticks.Every(ctx, time.Second) {
		peers, _ := m.process.Peers() // without them, there is no node to ask
		u.keepOnly(peers)

		// Poll the nodes that are due, beginning with those that have waited longest.
		due := slices.DeleteFunc(peers, func(p raftnode.PeerStatus) bool {
			return p.ID == m.node || !p.Alive || now.Sub(u.asked[p.ID]) < upkeepEvery
		})
		slices.SortFunc(due, func(a, b raftnode.PeerStatus) int { return u.asked[a.ID].Compare(u.asked[b.ID]) })
		var wg sync.WaitGroup
		for _, p := range due[:min(len(due), upkeepAtOnce)] {
			u.asked[p.ID] = now
			wg.Go(func() { u.ask(ctx, p) })
		}
		wg.Wait()
	}
	return nil
}

func (u *Upkeep) ask(ctx context.Context, p raftnode.PeerStatus) {
	ctx, cancel := context.WithTimeout(ctx, upkeepEvery)
	defer cancel()
	answer, err := u.question.ask(ctx, p, struct{}{})
	if err != nil {
		return // the last answer stays
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.reports[p.ID] = answer
}

// keepOnly forgets the nodes that were removed.
func (u *Upkeep) keepOnly(peers []raftnode.PeerStatus) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for node := range u.asked {
		if !slices.ContainsFunc(peers, func(p raftnode.PeerStatus) bool { return p.ID == node }) {
			delete(u.asked, node)
			delete(u.reports, node)
		}
	}
}
