package agent

import (
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// lostEntriesAlarm keeps the state with committed entries that the deployment has lost. The file is
// the alarm, so that outlasts a restart, and ends when an operator moves the file away.
type lostEntriesAlarm struct {
	path    string
	about   fsm.Backup
	logger  hclog.Logger
	unsaved atomic.Bool // the file could not be written
}

func newLostEntriesAlarm(cfg config.Config, release string, logger hclog.Logger) *lostEntriesAlarm {
	return &lostEntriesAlarm{
		path:   filepath.Join(cfg.DataDir, "lost-entries.backup"),
		about:  fsm.Backup{Deployment: cfg.Deployment, Node: cfg.Node, Release: release},
		logger: logger,
	}
}

// raise implements [raftnode.Config].OnLostEntries.
func (a *lostEntriesAlarm) raise(lost raftnode.LostEntries) {
	about := a.about
	about.At = fsm.TimeOf(time.Now())

	// The state gets a lineage of its own. A restore would otherwise take its newest records for deleted ones.
	branch, _ := fsm.Recover(lost.State, fsm.Recovery{Node: about.Node, Index: lost.State.Index() + 1, At: about.At}, fsm.Directory{})
	write := func(w io.Writer) error { return fsm.WriteBackup(w, about, branch) }
	if _, _, err := snapshotfile.Replace(a.path, write); err != nil {
		a.unsaved.Store(true)
		a.logger.Error("state with the lost entries not saved", "error", err)
	}
}

// file returns the path of the saved state while the alarm lasts, and otherwise "".
func (a *lostEntriesAlarm) file() string {
	if _, err := os.Stat(a.path); err != nil && !a.unsaved.Load() {
		return ""
	}
	return a.path
}

func (a *lostEntriesAlarm) metric() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "lockstep_raft_entries_lost", Help: "1 after this node has found that the leader lacks committed entries, until an operator ends the alarm.",
	}, func() float64 {
		if a.file() == "" {
			return 0
		}
		return 1
	})
}
