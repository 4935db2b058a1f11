package storage

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func attachmentCommand(a *term.App) *cobra.Command {
	var stale bool
	list := &cobra.Command{
		Use: "list", Short: "List which instances use which volumes, and at which site", Args: cobra.NoArgs,
		Long: "List which instances use which volumes, and at which site.\n" +
			"After a failover, instances keep their old connections. --stale lists these,\n" +
			"and -o json adds the new connection of each, or the reason why it is unknown.\n" +
			"Nova instances get a new connection from 'lockstep instances recover', and not from a reboot.",
		RunE: func(cmd *cobra.Command, _ []string) error { return attachmentList(a, cmd, stale) },
	}
	list.Flags().BoolVar(&stale, "stale", false, "only instances whose volume has moved since they connected")
	return term.Parent("attachment", "List the connections between instances and volumes", list)
}

//nolint:revive // the flag is what the user asked for
func attachmentList(a *term.App, cmd *cobra.Command, stale bool) error {
	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()

	wanted := c.Attachments(ctx)
	if stale {
		wanted = c.StaleAttachments(ctx)
	}
	list, err := term.Collect(wanted)
	if err != nil {
		return err
	}

	if stale && a.Output == term.FormatJSON {
		for i := range list {
			addConnection(cmd.Context(), a, c, &list[i])
		}
	}

	return a.Show(list, func(w *term.Screen) {
		t := term.Table{Header: []string{"ATTACHMENT", "VOLUME", "INSTANCE", "HOST", "CONNECTED TO", "VOLUME IS AT"}}
		for _, at := range list {
			connected := at.SiteLabel(at.Site)
			if at.Stale && at.Site == at.VolumeSite {
				connected += ", before a failover"
			}
			t.Add(at.ID, at.VolumeID, at.Server, at.Host, connected, at.SiteLabel(at.VolumeSite))
		}
		w.Table(t)
	})
}

// addConnection adds the connection of an attachment, or the reason why it is unknown. Each call has
// a time limit of its own: there may be hundreds, and a lost volume must not hide the others.
func addConnection(ctx context.Context, a *term.App, c *client.Client, at *client.Attachment) {
	ctx, cancel := context.WithTimeoutCause(ctx, a.TimeoutOr(term.CallTimeout), term.ErrDeadline)
	defer cancel()
	var err error
	if at.Connection, err = c.Connection(ctx, at.ID); err != nil {
		at.Error = err.Error()
	}
}
