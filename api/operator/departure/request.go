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
	plansAtOnce    = 32 // a plan takes seconds if the nodes at the site are lost
	watchesAtOnce  = 64 // a node answers at most 128 blocking reads of one address
)

// Request requests the first move of each cluster. Each move keeps its own error. If one of those
// errors leaves the outcome of a request unknown, Request also returns it.
func (moves Moves) Request(ctx context.Context, c *client.Client) error {
	var first Moves
	for i, m := range moves {
		if moves.predecessor(i) == nil {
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
		if earlier := moves.predecessor(i); earlier != nil {
			Moves{earlier}.Watch(await)
			m.request(ctx, c)
		}
	}
}

// predecessor returns the move that must end before move i, or nil. The moves of one cluster are adjacent.
func (moves Moves) predecessor(i int) *Move {
	if i == 0 || moves[i-1].Cluster != moves[i].Cluster {
		return nil
	}
	return moves[i-1]
}

// Watch calls await concurrently for the moves that have begun.
func (moves Moves) Watch(await func(*Move)) {
	moves.inParallel(watchesAtOnce, func(m *Move) {
		if m.hasBegun() {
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
	case m.Group != "" && !isGroupAt(now, m.Group, m.From):
		m.Err = RefusedError(fmt.Sprintf("it has left %s in the meantime", m.SiteName(m.From)))
	case m.Group == "" && now.Epoch != m.Before.Epoch: //mutant:site-failover-of-a-cluster-that-left
		m.Err = RefusedError(fmt.Sprintf("it has switched to %s in the meantime", now.SiteName(now.ActiveBackendID)))
	default:
		m.Begun, m.Err = c.RequestRun(ctx, m.runRequest(), m.idempotencyKey(now.Index)) //mutant:site-failover-repeated-as-new
	}
}

func isGroupAt(cl client.Cluster, group, site string) bool {
	return slices.ContainsFunc(cl.Groups, func(g client.GroupSite) bool { return g.ID == group && g.Site == site })
}

// idempotencyKey returns the idempotency key of the request, given the index of the cluster's last change.
//
// Without [Order.Key], the key stays the same until the cluster changes, which it does when a failover begins
// and when it ends. So a request that is still in flight when the user repeats the command has no second
// effect, but a failover that has failed can be repeated.
func (m *Move) idempotencyKey(index uint64) string {
	if m.order.Key != "" {
		name := fmt.Appendf(nil, "%q", []string{m.order.Key, m.Cluster, m.Group})
		return uuid.NewSHA1(uuid.NameSpaceURL, name).String()
	}
	if m.serversOnly && m.Before.Run != nil { // recovering instances changes only the run, and not the cluster
		index = m.Before.Run.Index
	}
	request := []string{m.Cluster + m.Group, m.To, m.Mode, m.order.Reason}
	if m.order.Recovery != "" || !m.order.Point.IsZero() {
		request = append(request, m.order.Recovery, m.order.Point.String())
	}
	name := fmt.Appendf(nil, "lockstep site failover %q %d", request, index)
	return uuid.NewSHA1(uuid.NameSpaceURL, name).String()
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
