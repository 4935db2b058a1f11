package agent

import (
	"context"
	"net"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/network/hostnames"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// network is where a node listens, and how it reaches the others.
type network struct {
	own   hostnames.Own
	names *hostnames.Book
	peers *api.PeerClient
}

func openNetwork(ctx context.Context, cfg config.Config, secure *security, logger hclog.Logger) (n network, err error) {
	n.names = hostnames.Open(cfg.DataDir, net.DefaultResolver.LookupHost, logger.Named("names"))
	n.peers = api.NewPeerClient(cfg.Deployment, cfg.Node, secure.forAPI())
	n.peers.Dial = n.names.DialContext
	n.own, err = n.names.Own(ctx, cfg)
	return n, err
}

// remember returns the part that keeps the addresses of all nodes' names.
func (n network) remember(cfg config.Config, process *raftnode.Process) func(context.Context) error {
	return func(ctx context.Context) error {
		return n.names.Run(ctx, func() []string {
			all := slices.Concat(cfg.Gossip.Join, []string{cfg.API.Listen, cfg.Raft.Listen, cfg.Gossip.Listen, cfg.Gossip.Advertise})
			process.View(func(s *fsm.State) {
				for node := range s.Nodes() {
					all = append(all, strings.TrimPrefix(node.API, "http://"), node.Raft)
				}
			})
			return all
		})
	}
}
