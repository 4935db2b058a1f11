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
	upkeepEvery  = 5 * time.Second // between two questions to one node, and for an answer
	upkeepAtOnce = 4               // nodes asked in a second, however many there are
)

// Upkeep keeps what each node last said of its backups, certificates and policies. It asks ahead
// of time, so that a silent node delays no status.
type Upkeep struct {
	question question[struct{}, client.Upkeep]
	own      func() client.Upkeep
	asked    map[string]time.Time // by node; only Run uses it

	mu   sync.Mutex
	told map[string]client.Upkeep // by node
}

// NewUpkeep makes m answer with what own returns. Call it before m gets a question.
func NewUpkeep(m *Members, own func() client.Upkeep) *Upkeep {
	here := func(context.Context, struct{}) (client.Upkeep, error) { return own(), nil }
	return &Upkeep{question: declare(m, "upkeep", anyNode, here), own: own, asked: map[string]time.Time{}, told: map[string]client.Upkeep{}}
}

// Of returns what a node last said, or nil. Its certificates age while it is silent.
func (u *Upkeep) Of(node string) *client.Upkeep {
	if node == u.question.members.node {
		return new(u.own())
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	told, ok := u.told[node]
	if !ok {
		return nil
	}
	now := new(told)
	now.Certificates = nil
	for _, c := range told.Certificates {
		now.Certificates = append(now.Certificates, tlsfiles.Expiry{Use: c.Use, Until: c.Until}.Reported())
	}
	return now
}

// Run asks the live nodes in turn, until ctx ends.
func (u *Upkeep) Run(ctx context.Context) error {
	m := u.question.members
	for now := range ticks.Every(ctx, time.Second) {
		peers, _ := m.process.Peers() // without them, there is no node to ask
		u.keepOnly(peers)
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
	u.told[p.ID] = answer
}

// keepOnly forgets the nodes that were removed.
func (u *Upkeep) keepOnly(peers []raftnode.PeerStatus) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for node := range u.asked {
		if !slices.ContainsFunc(peers, func(p raftnode.PeerStatus) bool { return p.ID == node }) {
			delete(u.asked, node)
			delete(u.told, node)
		}
	}
}
