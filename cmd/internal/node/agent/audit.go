package agent

import (
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// newAudit returns the files for the decisions of this node. On the disk of the data
// directory, they leave the space alone that the node keeps for failovers.
func newAudit(cfg config.Config, process *raftnode.Process, logger hclog.Logger) *audit.Log {
	c := audit.Config{
		Node: cfg.Node, Dir: cfg.AuditDir(), FileSize: int64(cfg.Audit.FileSize) << 20, Files: cfg.Audit.Files, Logger: logger.Named("audit"),
		State: process.Applied,
	}
	if cfg.Audit.Directory == "" {
		c.Room = func() error {
			if disk := process.Status().Disk; disk.Free < disk.Reserve {
				return fmt.Errorf("%d MiB are free in %s, which keeps %d MiB for failovers", disk.Free>>20, disk.Dir, disk.Reserve>>20)
			}
			return nil
		}
	}
	return audit.New(c)
}
