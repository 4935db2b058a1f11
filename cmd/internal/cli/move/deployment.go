package move

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// retryEvery is the pause before a step begins again because no node answered.
const retryEvery = 500 * time.Millisecond

// deployment is the nodes that a command talks to.
type deployment struct {
	*client.Client

	app    *term.App
	status client.Status // when the command began
	found  client.Move   // likewise
}

// withDeployment calls do within the command's time limit. It fails at once if no node answers,
// because the addresses may be wrong.
func withDeployment(a *term.App, cmd *cobra.Command, do func(context.Context, *deployment) error) error {
	c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	d := &deployment{Client: c, app: a}
	if d.status, err = c.Status(ctx); err != nil {
		return err
	}
	if d.status.Leader == "" {
		a.Err.Say("Waiting for a leader. 'lockstep status' says which voters are missing.")
	}
	if err := d.persist(ctx, func() (err error) { d.found, err = c.Move(ctx); return err }); err != nil {
		return err
	}
	return do(ctx, d)
}

// persist repeats a step while no node answers.
func (d *deployment) persist(ctx context.Context, step func() error) error {
	for told := false; ; told = true {
		err := step()
		switch {
		case err != nil && ctx.Err() != nil:
			return fmt.Errorf("unfinished (%w): repeat the command, which continues from here", context.Cause(ctx))
		case !client.Passing(err):
			return err
		case !told:
			d.app.Err.Say(fmt.Sprintf("Waiting for the nodes: %v", err))
		}
		_ = ticks.Sleep(ctx, retryEvery)
	}
}

func (d *deployment) readRecords(ctx context.Context) (records []fsm.Record, _ error) {
	shown, read := newProgress(d.app.Err), bar{label: "Reading records"}
	for encoded, err := range d.ExportRecords(ctx) {
		if err != nil {
			return nil, err
		}
		batch, err := fsm.DecodeRecords(encoded)
		if err != nil {
			return nil, fmt.Errorf("%w: use the command of the nodes' release, %s", err, d.status.Version)
		}
		records = append(records, batch...)
		read.done = uint64(len(records))
		shown.update(read)
	}
	shown.end(read)
	return records, nil
}

func refused(format string, args ...any) error {
	return term.Exit(term.ExitRefused, fmt.Errorf(format, args...))
}
