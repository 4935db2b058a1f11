package departure

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
)

const (
	requestsAtOnce = 8  // a few milliseconds each
	looksAtOnce    = 32 // a plan takes seconds if the nodes at the site are lost
	watchesAtOnce  = 64 // a node answers at most 128 blocking reads of one address
)

// Request requests the first move of each cluster. Each move keeps its own error. Request returns
// one that leaves an outcome unknown, if there is any.
func (moves Moves) Request(ctx context.Context, c *client.Client) error {
	var first Moves
	for i, m := range moves {
		if moves.before(i) == nil {
			first = append(first, m)
		}
	}
	first.inParallel(requestsAtOnce, func(m *Move) { m.request(ctx, c) })
	if i := slices.IndexFunc(first, func(m *Move) bool { return client.Passing(m.Err) }); i >= 0 {
		return first[i].Err
	}
	return nil
}

// RequestRest requests the further groups of each cluster. A cluster has one failover at a time,
// so await must block until the failover of a move has ended.
func (moves Moves) RequestRest(ctx context.Context, c *client.Client, await func(*Move)) {
	for i, m := range moves {
		if earlier := moves.before(i); earlier != nil {
			Moves{earlier}.Watch(await)
			m.request(ctx, c)
		}
	}
}

// before returns the move that must end before move i, or nil. Those of one cluster are adjacent.
func (moves Moves) before(i int) *Move {
	if i == 0 || moves[i-1].Cluster != moves[i].Cluster {
		return nil
	}
	return moves[i-1]
}

// Watch calls await concurrently for the moves that have begun.
func (moves Moves) Watch(await func(*Move)) {
	moves.inParallel(watchesAtOnce, func(m *Move) {
		if m.Begun.ID != "" {
			await(m)
		}
	})
}

// request starts the failover unless the cluster has changed its site since the user
// decided.
func (m *Move) request(ctx context.Context, c *client.Client) {
	if !m.Due() {
		return
	}
	now, err := c.Cluster(ctx, m.Cluster)
	switch {
	case err != nil:
		m.Err = err
	case m.Group != "" && !slices.ContainsFunc(now.Groups, func(g client.GroupSite) bool { return g.ID == m.Group && g.Site == m.From }):
		m.Err = RefusedError(fmt.Sprintf("it has left %s in the meantime", m.From))
	case m.Group == "" && now.Epoch != m.Before.Epoch: //mutant:site-failover-of-a-cluster-that-left
		m.Err = RefusedError(fmt.Sprintf("it has switched to %s in the meantime", now.ActiveBackendID))
	default:
		m.Begun, m.Err = c.RequestRun(ctx, m.asked(), m.key(now.Index)) //mutant:site-failover-repeated-as-new
	}
}

// key returns the idempotency key of the request. Without [Order.Key], it is the same until the
// cluster changes, which it does when a failover begins and when it ends. So a request that still travels
// when the user repeats the command has no second effect, but a failover that has failed
// can be repeated.
func (m *Move) key(index uint64) string {
	if m.order.Key != "" {
		return uuid.NewSHA1(uuid.NameSpaceURL, fmt.Appendf(nil, "%q", []string{m.order.Key, m.Cluster, m.Group})).String()
	}
	if m.resumes && m.Before.Run != nil { // the cluster does not change
		index = m.Before.Run.Index
	}
	return uuid.NewSHA1(uuid.NameSpaceURL, fmt.Appendf(nil, "lockstep site failover %q %d", []string{m.Cluster + m.Group, m.To, m.Mode, m.order.Reason}, index)).String()
}

// inParallel calls do for each move, for at most limit of them at once and in their order.
func (moves Moves) inParallel(limit int, do func(*Move)) {
	queue := make(chan *Move)
	var wg sync.WaitGroup
	for range min(limit, len(moves)) {
		wg.Go(func() {
			for m := range queue {
				do(m)
			}
		})
	}
	for _, m := range moves {
		queue <- m
	}
	close(queue)
	wg.Wait()
}
