package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/raftnode"
)

func recoverCommand(a *term.App) *cobra.Command {
	var f recoverFlags
	cmd := &cobra.Command{
		Use: "recover CONFIG", Short: "Recover a deployment that has permanently lost its quorum", Args: term.Arguments("CONFIG"),
		Long: `Recover the deployment from the data directory of one node, after a majority of the voters
is permanently lost. CONFIG is that node's configuration file. Stop its agent first.

The command shows the contents of the directory and the last contact with each other node,
and queries those nodes. Recovery is refused if there is a leader, if enough voters respond,
or if another node has newer data. Changes stored only on the lost nodes are lost. All other
nodes must rejoin with empty data directories. The user, time and reason are recorded.`,
		Example: "  lockstep state recover /etc/lockstep/lockstep.yaml --reason 'fire at site A'",
		RunE: func(cmd *cobra.Command, args []string) error {
			return recoverFrom(cmd.Context(), a, args[0], f)
		},
	}
	f.register(cmd)
	return cmd
}

// recoverFlags are the flags that 'state recover' and 'state restore' share.
type recoverFlags struct {
	reason  string
	consent term.Consent
}

func (f *recoverFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.reason, "reason", "", "reason to record")
	f.consent.Register(cmd)
}

// recovery returns the record of what this command is about to do.
func (f *recoverFlags) recovery() fsm.Recovery {
	by := os.Getenv("SUDO_USER") // the command runs as the agent's user, whose name does not identify the operator
	if who, err := user.Current(); err == nil && by == "" {
		by = who.Username
	}
	return fsm.Recovery{At: fsm.TimeOf(time.Now()), By: by, Reason: f.reason}
}

// loadStopped reads the configuration of a stopped node, whose data directory the command
// is about to change.
func loadStopped(path string) (config.Config, error) {
	cfg, err := config.Load(path)
	if err != nil {
		return cfg, err
	}
	return cfg, checkUser(cfg.DataDir)
}

// openCopy opens the data directory of a stopped node.
func openCopy(ctx context.Context, a *term.App, cfg config.Config) (*raftnode.Copy, error) {
	_ = unix.Umask(0o077) // the Raft library creates files readable by everyone
	return agent.OpenCopy(ctx, cfg, a.Err.Logger(hclog.LoggerOptions{Level: hclog.Warn}))
}

// checkUser rejects a data directory of another user. Its agent could not open the files
// that this command creates, and root could open the keys only with modes that shut out
// the agent.
func checkUser(dir string) error {
	for _, path := range []string{filepath.Join(dir, "identity.json"), dir} { // the first one exists if an agent has run
		info, err := os.Stat(path)
		if err != nil {
			continue // opening the directory reports what matters
		}
		stat, ok := info.Sys().(*syscall.Stat_t)
		if !ok || int(stat.Uid) == os.Geteuid() {
			return nil
		}
		return term.Exit(term.ExitRefused, fmt.Errorf("data directory %s belongs to user %s: run this command as that user, "+
			"so that the agent can open what it writes", dir, userName(stat.Uid)))
	}
	return nil
}

// userName returns the name of a user, or the number of one without a name.
func userName(id uint32) string {
	number := strconv.FormatUint(uint64(id), 10)
	if known, err := user.LookupId(number); err == nil {
		return known.Username
	}
	return number
}

func recoverFrom(ctx context.Context, a *term.App, path string, f recoverFlags) error {
	cfg, err := loadStopped(path)
	if err != nil {
		return err
	}

	empty := fmt.Errorf("%s holds no deployment: name the configuration of a node that belonged to it", cfg.DataDir)
	if _, err := os.Stat(filepath.Join(cfg.DataDir, "identity.json")); errors.Is(err, fs.ErrNotExist) {
		return empty // opening the directory would create it
	}

	c, err := openCopy(ctx, a, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // a failure to close changes nothing that was written
	if len(c.Voters) == 0 {
		return empty
	}

	others := c.Survivors(ctx)
	printCopy(a, cfg, c, others)
	if err := recoverable(cfg.Node, c, others); err != nil {
		return term.Exit(term.ExitRefused, err)
	}

	warning := append(silentVoters(others),
		fmt.Sprintf("This continues the deployment with the copy of %s. Changes that only other nodes have are lost.", cfg.Node),
		"The others can return only with emptied data directories.")
	if err := a.Confirm(f.consent, cfg.Deployment, "recovering a deployment", warning...); err != nil {
		return err
	}

	did, err := c.Recover(f.recovery())
	if err != nil {
		return err
	}
	return showRecovery(a, did, "recovered "+cfg.Deployment)
}

// recovered is the output of a recovery.
type recovered struct {
	Incarnation uint64    `json:"incarnation"`
	Node        string    `json:"node"`
	At          time.Time `json:"at"`
	By          string    `json:"by"`
	Reason      string    `json:"reason"`
}

func showRecovery(a *term.App, r fsm.Recovery, done string) error {
	out := recovered{Incarnation: r.Incarnation, Node: r.Node, At: r.At.Time(), By: r.By, Reason: r.Reason}
	return a.Show(out, func(w *term.Screen) {
		w.Printf("%s: it continues with node %s alone\nnext: start the agent of %s, empty the data directories of the other nodes, and start these\n",
			done, r.Node, r.Node)
		if r.Backup {
			w.Line("then, to see the closed volumes and those that the backup lacks, type: lockstep state confirm")
		} else {
			w.Line("a failover can follow at once; afterwards, to see the volumes that are still closed, type: lockstep state confirm")
		}
	})
}

// printCopy shows what this node and the others hold.
func printCopy(a *term.App, cfg config.Config, c *raftnode.Copy, others []raftnode.Survivor) {
	unfinished := 0
	for cl := range c.State.Clusters() {
		if _, ok := c.State.Unfinished(cl.Name); ok {
			unfinished++
		}
	}
	a.Err.Printf("%s holds %s and %s.\n\n", cfg.Node, contents(c.State), explain.Count(unfinished, "unfinished failover"))
	t := term.Table{Header: []string{"NODE", "VOTES", "TERM", "LAST ENTRY", "LAST HEARD", "ANSWER"}}
	t.Add(cfg.Node, term.YesNo(slices.Contains(c.Voters, cfg.Node)), fmt.Sprint(c.End.Term), fmt.Sprint(c.End.Index), "", "this node, stopped")
	for _, o := range others {
		lastTerm, index := "", ""
		if o.Failure == "" {
			lastTerm, index = fmt.Sprint(o.End.Term), fmt.Sprint(o.End.Index)
		}
		t.Add(o.Node, term.YesNo(o.Voter), lastTerm, index, heardAt(o), cmp.Or(o.Failure, "up"))
	}
	a.Err.Table(t)
	a.Err.Blank()
}

// heardAt says when a node last answered, as exactly as this node knows. An operator judges by
// it which changes may be lost.
func heardAt(o raftnode.Survivor) string {
	if o.HeardBefore.After(o.Heard) {
		return "between " + term.Clock(o.Heard) + " and " + o.HeardBefore.UTC().Format("15:04:05Z")
	}
	return term.Clock(o.Heard)
}

// silentVoters warns of voters whose copy could not be compared with this one.
func silentVoters(others []raftnode.Survivor) []string {
	var silent []string
	for _, o := range others {
		if o.Voter && o.Failure != "" {
			silent = append(silent, o.Node)
		}
	}
	if len(silent) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("These voters do not answer, and may have newer data: %s. If a disk of theirs is intact, start its agent first.", strings.Join(silent, ", "))}
}

// recoverable returns why the deployment must not be recovered from a node's copy.
func recoverable(node string, c *raftnode.Copy, others []raftnode.Survivor) error {
	up := 0
	if slices.Contains(c.Voters, node) {
		up = 1 // once its agent runs
	}

	for _, o := range others {
		switch {
		case o.Failure != "":
			continue
		case o.Leads:
			return fmt.Errorf("node %s leads: the deployment works, start the agent of %s", o.Node, node)
		case o.End.Newer(c.End):
			return fmt.Errorf("node %s has newer data: run this command there", o.Node)
		case o.Voter && o.End.Index > 0: // the others do not count a voter that has lost its data
			up++
		}
	}

	if 2*up > len(c.Voters) {
		return fmt.Errorf("a majority of the %s is there: start the agent of %s, and they elect a leader", explain.Count(len(c.Voters), "voter"), node)
	}
	return nil
}
