package cli

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

func (a *app) attachment() *cobra.Command {
	var stale bool
	list := &cobra.Command{
		Use: "list", Short: "List which servers use which volumes, and at which site", Args: cobra.NoArgs,
		Long: "List which servers use which volumes, and at which site.\n" +
			"After a failover, servers keep their old connections. --stale lists those that must connect again,\n" +
			"and -o json adds the new connection of each, or the reason why it is unknown.",
		RunE: func(cmd *cobra.Command, _ []string) error { return a.attachmentList(cmd, stale) },
	}
	list.Flags().BoolVar(&stale, "stale", false, "only servers whose volume has moved since they connected")
	return parent("attachment", "List the connections between servers and volumes", list)
}

//nolint:revive // the flag is what the user asked for
func (a *app) attachmentList(cmd *cobra.Command, stale bool) error {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	wanted := c.Attachments(ctx)
	if stale {
		wanted = c.StaleAttachments(ctx)
	}
	list := []client.Attachment{}
	for at, err := range wanted {
		if err != nil {
			return err
		}
		list = append(list, at)
	}
	if stale && a.output == formatJSON {
		for i := range list {
			a.connect(cmd.Context(), c, &list[i])
		}
	}
	return a.show(list, func(w io.Writer) error {
		t := table{header: []string{"ATTACHMENT", "VOLUME", "SERVER", "HOST", "CONNECTED TO", "VOLUME IS AT"}}
		for _, at := range list {
			connected := at.Site
			if at.Stale && at.Site == at.VolumeSite {
				connected += ", before a failover"
			}
			t.add(at.ID, at.VolumeID, at.Server, at.Host, connected, at.VolumeSite)
		}
		return t.print(w)
	})
}

// connect adds the connection of an attachment, or the reason why it is unknown. Each call has
// a time limit of its own: there may be hundreds, and a lost volume must not hide the others.
func (a *app) connect(ctx context.Context, c *client.Client, at *client.Attachment) {
	ctx, cancel := context.WithTimeoutCause(ctx, a.timeoutOr(callTimeout), errDeadline)
	defer cancel()
	var err error
	if at.Connection, err = c.Connection(ctx, at.ID); err != nil {
		at.Error = err.Error()
	}
}
