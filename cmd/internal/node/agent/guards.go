package agent

import (
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// newGuardVoter returns the part of a node that answers the guards of compute hosts.
func newGuardVoter(node string, process *raftnode.Process, logger hclog.Logger) *guard.Voter {
	return &guard.Voter{
		Node:   node,
		Log:    process,
		Logged: process.Logged,
		Leads:  func() bool { return process.Status().Leader == node },
		Clock:  raftnode.BootTime,
		Logger: logger.Named("guards"),
	}
}
