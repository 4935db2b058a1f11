package members

import (
	"context"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/seal"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// methodKeys exchanges the keys for the secrets of drivers with a node. The ring encodes and
// decodes them itself, so that no error shows a part of a key.
const methodKeys = "keys"

// KeyHolders returns the function that lists all nodes for a [seal.Ring]. It is no method of
// [Members], because the drivers need the ring first.
func KeyHolders(process *raftnode.Process, client raftnode.Asker) func() []seal.Peer {
	node := process.Status().Node
	return func() (peers []seal.Peer) {
		known, _ := process.Peers() // without peers there is no majority
		for _, p := range known {
			peer := seal.Peer{ID: p.ID, Voter: p.Voter, Alive: p.Alive}
			if p.ID != node {
				peer.Ask = func(ctx context.Context, question []byte) ([]byte, error) {
					return client.Ask(ctx, p.ID, p.API, methodKeys, question)
				}
			}
			peers = append(peers, peer)
		}
		return peers
	}
}
