package move

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func cancelCommand(a *term.App) *cobra.Command {
	var consent term.Consent
	cmd := &cobra.Command{
		Use: "cancel", Short: "Cancel an export, and resume service", Args: term.Arguments(),
		Long: `Resume a deployment that 'lockstep export' has paused. Do this only if Cinder has not
started since, because Lockstep would not know about Cinder's changes.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withDeployment(a, cmd, func(ctx context.Context, d *deployment) error { return d.cancel(ctx, consent) })
		},
	}
	consent.Register(cmd)
	return a.TakesReason(cmd)
}

func (d *deployment) cancel(ctx context.Context, consent term.Consent) error {
	name := d.status.Deployment
	if d.found.Phase != client.MovePaused {
		return d.app.End(term.Outcome{Message: fmt.Sprintf("deployment %s is %s, not paused", name, d.found.Phase)})
	}

	err := d.app.Confirm(consent, name, "ending the pause of an export",
		fmt.Sprintf("Deployment %s works on the storage again.", name), "If Cinder has run since the export, that can destroy data.")
	if err != nil {
		return err
	}

	err = d.persist(ctx, func() error {
		m, err := d.Move(ctx)
		if err == nil && m.Phase == client.MovePaused {
			_, err = d.CancelExport(ctx)
		}
		return err
	})
	if err != nil {
		return err
	}
	return d.app.Done("deployment %s serves again once its drivers have started, which can take a minute; delete the SQL of the export, which is now out of date", name)
}
