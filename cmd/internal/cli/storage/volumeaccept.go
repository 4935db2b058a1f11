package storage

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func volumeAcceptCommand(a *term.App) *cobra.Command {
	var ok term.Consent
	cmd := &cobra.Command{
		Use: "accept VOLUME...", Short: "Use a volume that a failover has blocked", Args: cobra.MinimumNArgs(1),
		Long: `A failover blocks a volume whose replica was found damaged, or may lack a transfer, restore,
reimage or revert. A volume that a rescue has replaced is blocked too. This shows the cause,
and makes the volume usable as it is. A transferred volume returns to its former owner, with
its snapshots.

Given its ID, the command also opens a volume that the storage has failed to transfer.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			var failures []error
			for _, name := range args {
				failures = append(failures, acceptVolume(cmd, a, ok, name))
			}
			return errors.Join(failures...)
		},
	}
	ok.Register(cmd)
	return a.TakesReason(cmd)
}

// acceptVolume makes two requests, so that the time for the answer counts against no timeout.
func acceptVolume(cmd *cobra.Command, a *term.App, ok term.Consent, name string) error {
	var block client.VolumeBlock
	err := a.Asking(func(ctx context.Context, c *client.Client, _ []string) (err error) {
		block, err = findBlock(ctx, c, name)
		if refused, ok := errors.AsType[*client.Error](err); ok && refused.Field == "volume_id" {
			return notBlocked(ctx, a, c, refused.Value)
		}
		return err
	})(cmd, nil)
	if err != nil {
		return err
	}

	// Without a recipient there is nothing to consent to, and the node says why.
	if block.Acceptable {
		for _, line := range advice.Acceptance(block) {
			a.Err.Say(line)
		}
		if err := a.Confirm(ok, name, "accepting a blocked volume"); err != nil {
			return err
		}
	}
	return a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
		if err := c.AcceptVolume(ctx, block); err != nil {
			return err
		}
		return a.Done("volume %s is usable, and belongs to project %s", block.ID, block.Recipient)
	})(cmd, nil)
}

// findBlock looks a name up in all projects. An id may also be that of a disk of Nova.
func findBlock(ctx context.Context, c *client.Client, name string) (client.VolumeBlock, error) {
	if uuid.Validate(name) == nil {
		return c.VolumeBlock(ctx, name)
	}
	inError := c.VolumesOfAllProjects(ctx, client.VolumeFilter{Status: "error"})
	v, err := find(ctx, "volume", name, term.ToChange, c.Volume, inError, volumeIDAndName)
	if errors.Is(err, errNotInProject) {
		const unknown = "no blocked volume has the id or name %q; to list them, type: lockstep protection --cause blocked"
		return client.VolumeBlock{}, term.Exit(term.ExitRefused, fmt.Errorf(unknown, name))
	}
	if err != nil {
		return client.VolumeBlock{}, err
	}
	return c.VolumeBlock(ctx, v.ID)
}

// notBlocked returns the error for a volume that has no block, after it has printed the conditions that it does have.
func notBlocked(ctx context.Context, a *term.App, c *client.Client, id string) error {
	p, _ := c.VolumeProblem(ctx, id) // this fails for a disk of Nova
	health.PrintSteps(a.Err, advice.ConditionSteps(id, p.Conditions))
	return term.Exit(term.ExitRefused, fmt.Errorf("volume %[1]s is not blocked; to see its status, type: lockstep volume show %[1]s", id))
}
