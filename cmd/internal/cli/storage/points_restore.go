package storage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

// rollbackNewsEvery is how often a restore says that it still waits.
const rollbackNewsEvery = 15 * time.Second

const pointHelp = `INSTANCE is the id or name of an instance, a consistent group or one of their volumes.
POINT is an id or a name from 'lockstep points list'. TIME selects the last point up to a time
in UTC, such as "2027-01-31 14:05", or up to a duration ago, such as 90m.`

func pointsRestoreCommand(a *term.App) *cobra.Command {
	var consent term.Consent
	var allowGap, allowPartial bool
	cmd := &cobra.Command{
		Use: "restore INSTANCE POINT|TIME", Short: "Return a stopped instance to a recovery point", Args: term.Arguments("INSTANCE", "POINT|TIME"),
		Long: `Return all disks of a stopped instance to a recovery point. Their present data is kept as a
point of its own, so a second restore undoes the first.

The instance is locked in Nova until its disks have returned. If the command is interrupted,
the disks still return, and the nodes unlock the instance.

A time in a gap of the history, and a point that lacks a disk, each need your consent: at
the prompt, or with their flag. --yes does not give it.

` + pointHelp,
		Example: "  openstack server stop db\n  lockstep points restore db 2h\n  openstack server start db",
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := findPoint(a, cmd, args, pointsUpTo)
			if err != nil {
				return err
			}
			if err := p.CheckVolume(); err != nil {
				return term.Exit(term.ExitRefused, err)
			}

			isAsked := a.CanAsk() && consent == (term.Consent{})
			if err := refuseGap(p); err != nil && !isAsked && !allowGap { //mutant:restore-into-a-gap
				return err
			}
			if err := refusePartial(p); err != nil && !isAsked && !allowPartial {
				return err
			}

			consent.Expand(p.History.Set, args[0])
			if err := a.Confirm(consent, args[0], "a restore", p.RestoreStakes(term.Clock(p.At)+" ("+ago(p.At)+")")...); err != nil {
				return err
			}

			c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
			if err != nil {
				return err
			}
			defer cancel()
			return restorePoint(ctx, a, c, p)
		},
	}

	registerAllowGap(cmd, &allowGap)
	cmd.Flags().BoolVar(&allowPartial, "allow-partial", false, "restore even if the point lacks a disk, which then stays as it is")
	consent.Register(cmd)
	return a.TakesReason(cmd)
}

func registerAllowGap(cmd *cobra.Command, allowed *bool) {
	cmd.Flags().BoolVar(allowed, "allow-gap", false, "accept a much older point if TIME is in a gap of the history")
}

// refusePartial returns an error if a restore would leave some disks as they are.
func refusePartial(p copies.Choice) error {
	if !p.IsPartial() {
		return nil
	}
	return term.Exit(term.ExitRefused, fmt.Errorf("these disks cannot return to the point %s, and would not match the others: %s; "+
		"to restore the others, pass --allow-partial", copies.ShortPointID(p.ID), p.DiskNames(p.Lacks)))
}

func restorePoint(ctx context.Context, a *term.App, c *client.Client, p copies.Choice) error {
	h := p.History
	begun, err := c.RestorePoint(ctx, h, p.Point)
	if client.Passing(err) {
		a.Caveat = "the restore may have begun, and then ends by itself; to find out, type: " + p.ListCommand()
	}
	if err != nil {
		return err
	}

	ended, err := awaitRollback(ctx, a, c, p, begun)
	if err != nil {
		return err
	}
	if err := p.Finish(ctx, c, ended); err != nil {
		return err
	}
	return a.Show(ended, func(w *term.Screen) {
		w.Printf("%s has returned to the recovery point %s, and can be started.\n", h.Set, term.WithReason(copies.ShortPointID(p.ID), term.Clock(p.At)))
		if len(p.Lacks) > 0 {
			w.Say("warning: these disks were left as they are: " + p.DiskNames(p.Lacks))
		}
		w.Blank()
		w.Line("The writes from before this restore are kept.")
		printKeptAdvice(w, h.Set, copies.ShortPointID(ended.KeptAs))
	})
}

// awaitRollback shows the progress of a rollback, and returns it once it has ended.
func awaitRollback(ctx context.Context, a *term.App, c *client.Client, p copies.Choice, r client.Rollback) (client.Rollback, error) {
	const open = "under way"
	begin := time.Now()
	var said string
	var saidAt time.Time

	err := term.AwaitStatus(ctx, "the restore of "+p.History.Set, open, p.ListCommand(), func() (string, error) {
		now, err := p.Progress(ctx, c, r)
		switch {
		case err != nil:
			return open, err
		case len(now.Remaining) == 0:
			r = now
			return "ended", nil
		}

		if news := advice.RollbackProgress(now); news != said || time.Since(saidAt) >= rollbackNewsEvery {
			a.Err.Printf("%5s  %s\n", time.Since(begin).Round(time.Second).String(), news)
			said = news
			saidAt = time.Now()
		}
		return open, nil
	})
	return r, err
}

func pointsCopyCommand(a *term.App) *cobra.Command {
	var only []string
	var wait, allowGap bool
	cmd := &cobra.Command{
		Use: "copy INSTANCE POINT|TIME", Short: "Create new volumes from a recovery point or from kept writes",
		Args: term.Arguments("INSTANCE", "POINT|TIME"),
		Long: `Create a volume from each disk of a recovery point. The instance is not modified, and may be
running or deleted. Each volume belongs to the project that had the disk at that time, and may
exceed its quota. The copy of one of Nova's disks gets a replicated type, if one fits.

` + pointHelp,
		Example: `  lockstep points copy db "2027-01-31 14:05" --wait`,
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := findPoint(a, cmd, args, pointsUpTo)
			if err != nil {
				return err
			}
			if err := refuseGap(p); err != nil && !allowGap {
				return err
			}
			missing := p.MissingDisks()
			hasData := len(p.Disks) > 0
			p.Disks, err = p.SelectDisks(only)
			if !hasData {
				return term.Exit(term.ExitRefused, err)
			}
			if err != nil {
				return term.Exit(term.ExitUsage, err)
			}

			c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
			if err != nil {
				return err
			}
			defer cancel()

			waitWhile := ""
			if wait {
				waitWhile = "creating"
			}
			if err := copyPoint(ctx, a, c, p, waitWhile); err != nil || len(missing) == 0 || len(only) > 0 {
				return err
			}
			return term.Exit(term.ExitPartly, fmt.Errorf("the point %s has no data of these disks: %s; for other points, type: lockstep points list %s",
				copies.ShortPointID(p.ID), p.DiskNames(missing), p.History.Set))
		},
	}

	cmd.Flags().StringSliceVar(&only, "volume", nil, "copy only the disks with these ids or names")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the new volumes are available")
	registerAllowGap(cmd, &allowGap)
	return a.TakesReason(cmd)
}

// copyPoint requests all copies before it waits for any. One that fails does not stop the others.
func copyPoint(ctx context.Context, a *term.App, c *client.Client, p copies.Choice, waitWhile string) error {
	var ids []string
	var failures []error
	for _, d := range p.Disks {
		id, err := c.CopyPoint(ctx, p.History, p.ID, d.VolumeID)
		if err != nil {
			failures = append(failures, fmt.Errorf("--volume %s: %w", d.VolumeID, err))
			continue
		}
		a.Err.Printf("copying %s, %d GiB as of %s, into volume %s\n", p.DiskNames([]string{d.VolumeID}), d.Size, term.Clock(p.At), id)
		ids = append(ids, id)
	}

	var volumes []client.Volume
	t := term.Table{Header: []string{"ID", "NAME", "STATUS", "TYPE"}}
	for _, id := range ids {
		v, err := awaitVolume(ctx, c, client.Volume{ID: id}, waitWhile)
		failures = append(failures, err)
		if v.ReplicationStatus == string(fsm.ReplicationNotCapable) {
			a.Err.Say("warning: " + advice.UnreplicatedRescue(v))
		}
		volumes = append(volumes, v)
		t.Add(v.ID, v.Name, v.Status, v.VolumeType)
	}
	if len(volumes) > 0 {
		failures = append(failures, a.Show(volumes, func(w *term.Screen) { w.Table(t) }))
	}
	return errors.Join(failures...)
}
