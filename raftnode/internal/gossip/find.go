package gossip

import (
	"context"
	"fmt"
	"slices"
	"time"
)

const (
	// findTimeout is how long Find takes to say that an address does not answer. It is the same
	// for a closed port, a silent one and another service. So a user who may add nodes
	// cannot use a node to scan a network.
	findTimeout = 8 * time.Second
	// maxJoinDuration is how long one attempt can take: to connect, and to exchange the lists.
	maxJoinDuration = 2 * dialTimeout
	findEvery       = 500 * time.Millisecond
)

// Find contacts the node that gossips at a host:port, and returns its name. Both nodes then
// know all nodes that either of them knew. The errors never repeat what a service at the
// address said.
func (g *List) Find(ctx context.Context, address string) (node string, err error) {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()

	started := time.Now()
	for attempt := 0; time.Since(started) < findTimeout-maxJoinDuration && ctx.Err() == nil; attempt++ {
		addrs := g.resolve(ctx, address)
		if node := g.liveNodeAt(addrs); node != "" {
			return node, nil
		}

		next := addrs[attempt%len(addrs)] // a name can have many, and Join does not end with ctx
		rejected := g.delegate.lastForeign.Load()
		_, err := g.list.Join([]string{next})
		node := g.liveNodeAt(addrs)
		switch {
		case node != "":
			return node, nil
		case err == nil:
			return "", fmt.Errorf("a node answers at %s, but the others cannot list it there: "+
				"give it a name that no other node has, "+
				"and give the address that is gossip.advertise in its configuration",
				address)
		case g.delegate.hasRejected(addrs, rejected):
			return "", fmt.Errorf("the node at %s belongs to another deployment: "+
				"correct the key deployment in its configuration",
				address)
		}

		select {
		case <-time.After(findEvery):
		case <-ctx.Done():
		}
	}

	// Wait for the whole timeout, so that the duration does not reveal what is at the address.
	<-ctx.Done() //mutant:search-scans-ports
	return "", fmt.Errorf("no node of this deployment answers at %s: "+
		"check that it runs, that this is its gossip address, "+
		"that TCP and UDP get through, and that it has the same gossip key", address)
}

// liveNodeAt returns the name of the live node that is listed at one of the addresses, or "".
func (g *List) liveNodeAt(addrs []string) string {
	for _, peer := range g.Peers() {
		if peer.Alive && slices.Contains(addrs, peer.Addr) {
			return peer.ID
		}
	}
	return ""
}
