package storage

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func pointsSaveCommand(a *term.App) *cobra.Command {
	var save client.OwnSave
	cmd := &cobra.Command{
		Use: "save INSTANCE NAME", Short: "Save all disks of an instance at one moment, under a name", Args: term.Arguments("INSTANCE", "NAME"),
		Long: `Take a recovery point that stays until it is discarded. It needs no history, and the instance
may be running. The command ends when the active site has the point, which then replicates.

INSTANCE is the id or name of an instance, a consistent group or one of their volumes.`,
		Example: "  lockstep points save db before-upgrade\n  lockstep points restore db before-upgrade",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
			if err != nil {
				return err
			}
			defer cancel()
			found, err := findHistories(ctx, c, args[0])
			if err != nil {
				return err
			}

			save.Name = args[1]
			begun, err := c.SavePoint(ctx, found.Subject, save)
			if err != nil {
				return err
			}
			task := begun.Tasks[0]
			err = term.AwaitStatus(ctx, "the saved point", string(client.TaskRunning), "lockstep points list "+found.Subject, func() (string, error) {
				now, err := c.OwnTask(ctx, found.Subject, task.ID)
				if err == nil {
					task = now
				}
				return string(task.State), err
			})
			if err != nil {
				return err
			}
			if task.State == client.TaskFailed {
				return errors.New(task.Message)
			}
			return a.Show(task, func(w *term.Screen) { w.Line(task.Message) })
		},
	}

	cmd.Flags().BoolVar(&save.AllowPartial, "allow-partial", false, "save even if some disk can have no point")
	return a.TakesReason(cmd)
}
