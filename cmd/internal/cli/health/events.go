package health

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

// eventFlags are the flags of events.
type eventFlags struct {
	run      string
	position string
}

func eventsCommand(a *term.App) *cobra.Command {
	var f eventFlags
	cmd := &cobra.Command{
		Use: "events", Short: "Stream changes to failovers, runs, clusters and members", Args: cobra.NoArgs,
		Long: `Print each change of a failover, run, cluster or member until interrupted. With -o json,
each line is an object with the index and type of the change, and the whole record.

With --exec, a shell command runs for each change instead, in the order of the changes,
with that object as its standard input. If it fails, it runs again until it succeeds.
With --position, the number of the last change is kept in a file, and the next start
continues there. It then gets the last state of each record that has changed meanwhile.`,
		Example: `  lockstep history events
  lockstep history events --position /var/lib/notify/position \
    --exec 'curl --fail --silent --data-binary @- https://alerts.example.org/lockstep'`,
		RunE: func(cmd *cobra.Command, _ []string) error { return followEvents(a, cmd, f) },
	}
	cmd.Flags().StringVar(&f.run, "exec", "", "shell command to run for each change")
	cmd.Flags().StringVar(&f.position, "position", "", "file that remembers the last change")
	return cmd
}

// changed is one change as the command prints it, and as it passes it to other programs.
type changed struct {
	Index  uint64          `json:"index"`
	Type   string          `json:"type"` // failover, run, server, cluster, service or removed
	Record json.RawMessage `json:"record"`
}

func followEvents(a *term.App, cmd *cobra.Command, f eventFlags) error {
	if a.Timeout > 0 {
		return term.Usage("--timeout: events runs until it is interrupted")
	}

	after, err := readPosition(f.position)
	if err != nil {
		return err
	}

	c, _, cancel, err := a.Client(cmd)
	if err != nil {
		return err
	}
	cancel() // of the usual time limit
	ctx := cmd.Context()

	var last string
	for e, err := range c.Events(ctx, after) {
		if err != nil {
			return err
		}
		if e.Type == "present" { // the names that exist, after a reconnection
			continue
		}

		err := handle(ctx, a, changed{Index: e.Index, Type: e.Type, Record: e.Data}, f.run, &last)
		if ctx.Err() != nil {
			return nil // an interruption is no error, and the next start handles this change again
		}
		if err != nil {
			return err
		}

		if err := writePosition(f.position, e.Index); err != nil {
			return err
		}
	}
	return nil
}

// handle prints a change, or passes it to a command until that succeeds. It skips a line that equals the previous
// one, which happens if the changed field is not part of the line.
func handle(ctx context.Context, a *term.App, e changed, run string, last *string) error {
	line, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("change %d: %w", e.Index, err)
	}

	if run == "" {
		if a.Output != term.FormatTable {
			a.Out.JSON(line)
		} else if text := e.String(); text != *last {
			*last = text
			a.Out.Line(text)
		}
		return a.Out.Failure()
	}

	line = append(line, '\n')
	for tries := 0; ; tries++ {
		hook := exec.CommandContext(ctx, "/bin/sh", "-c", run)
		hook.Stdin, hook.Stdout, hook.Stderr = bytes.NewReader(line), a.Out.Raw(), a.Err.Raw()
		err := hook.Run()
		if err == nil {
			return nil
		}
		wait := ticks.Backoff(time.Second, time.Minute, tries)
		a.Err.Printf("change %d: %v; trying again in %v\n", e.Index, err, wait)
		if ticks.Sleep(ctx, wait) != nil {
			return ctx.Err()
		}
	}
}

// String describes the change in a line.
func (e changed) String() string {
	switch e.Type {
	case "failover":
		var f client.Failover
		if json.Unmarshal(e.Record, &f) == nil {
			return strings.TrimSpace(fmt.Sprintf("failover %s  %s: %s -> %s, %s  %s", f.ID, f.Subject(), f.SiteLabel(f.From), f.SiteLabel(f.Target), f.Phase, f.Error))
		}
	case "run":
		var r client.Run
		if json.Unmarshal(e.Record, &r) == nil {
			return strings.TrimSpace(fmt.Sprintf("run %s  %s  %s", r.ID, term.WithReason(advice.Run(r).Text, advice.Servers(r)), r.Error))
		}
	case "server":
		var s client.ServerEvent
		if json.Unmarshal(e.Record, &s) == nil {
			return strings.TrimSpace(fmt.Sprintf("instance %s  %s  %s", term.WithReason(s.ID, s.Name), s.State, advice.Server(s.RunServer).More))
		}
	case "cluster":
		var cl client.Cluster
		if json.Unmarshal(e.Record, &cl) == nil {
			return clusterLine(cl)
		}
	case "service":
		var m client.ClusterMember
		if json.Unmarshal(e.Record, &m) == nil {
			return strings.TrimSpace(fmt.Sprintf("member %s  %s  %s", m.Host, m.State, m.Error))
		}
	}

	return e.Type + " " + string(e.Record)
}

func clusterLine(cl client.Cluster) string {
	text := fmt.Sprintf("cluster %s  at %s, epoch %d, %s", cl.Name, cl.SiteName(cl.ActiveBackendID), cl.Epoch, remarks(cl))
	if len(cl.NotReady) > 0 {
		text += ", not ready: " + strings.Join(cl.SiteLabels(cl.NotReady), ", ")
	}
	return text
}

// maxPosition bounds the file of --position, which holds one number, in bytes.
const maxPosition = 1 << 10

func readPosition(path string) (uint64, error) {
	if path == "" {
		return 0, nil
	}
	text, err := userfile.Read(path, maxPosition)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("--position: %w", err)
	}
	at, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("--position: %w", err)
	}
	return at, nil
}

// writePosition replaces the file. Some changes have no number.
func writePosition(path string, at uint64) error {
	if path == "" || at == 0 {
		return nil
	}
	if err := atomicfile.Write(path, fmt.Appendln(nil, at)); err != nil {
		return fmt.Errorf("--position: %w", err)
	}
	return nil
}
