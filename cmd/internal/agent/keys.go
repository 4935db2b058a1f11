package agent

import (
	"context"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/seal"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// methodKeys exchanges the keys for the secrets of drivers with a node.
const methodKeys = "keys"

func newKeys(cfg config.Config, process *raftnode.Process, client *api.PeerClient, logger hclog.Logger) *seal.Ring {
	return seal.New(cfg.DataDir, func() (peers []seal.Peer) {
		known, _ := process.Peers() // without peers there is no majority
		for _, p := range known {
			peer := seal.Peer{ID: p.ID, Voter: p.Voter, Alive: p.Alive}
			if p.ID != cfg.Node {
				peer.Ask = func(ctx context.Context, question []byte) ([]byte, error) {
					return client.Ask(ctx, p.ID, p.API, methodKeys, question)
				}
			}
			peers = append(peers, peer)
		}
		return peers
	}, logger.Named("keys"))
}
