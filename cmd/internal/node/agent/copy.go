package agent

import (
	"context"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// OpenCopy opens the data directory of a stopped node. The caller must close the result.
func OpenCopy(ctx context.Context, cfg config.Config, logger hclog.Logger) (*raftnode.Copy, error) {
	secure, err := openSecurity(cfg, logger)
	if err != nil {
		return nil, err
	}
	at, err := openNetwork(ctx, cfg, secure, logger)
	if err != nil {
		return nil, err
	}
	return raftnode.OpenCopy(
		raftnode.Place{Dir: cfg.DataDir, LogStore: cfg.Raft.LogStore, Raft: at.own.Raft, RaftAddr: cfg.Raft.Advertise},
		raftnode.Config{ID: cfg.Node, Deployment: cfg.Deployment, Logger: logger, Asker: at.peers})
}
