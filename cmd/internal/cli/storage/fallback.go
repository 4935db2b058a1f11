package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// rescuesAtOnce is how many volumes are checked and started concurrently.
const rescuesAtOnce = 8

// afterFailedRestore is the next step after a restore into a new volume has failed.
const afterFailedRestore = "delete any failed volumes, and repeat this command: it passes over a damaged backup"

// backupRescue is one run of 'volume backup rescue'.
type backupRescue struct {
	*jobWatch

	cluster         string
	request         client.BackupRescue
	volume, project string // filters
	plan, all       bool
	consent         term.Consent
}

func backupRescueCommand(a *term.App) *cobra.Command {
	r := &backupRescue{}
	cmd := jobCommand(a, &cobra.Command{
		Use: "rescue CLUSTER", Short: "Restore lost volumes from their backups, for their owners", Args: term.Arguments("CLUSTER"),
		Long: `Restore the newest restorable backup of each volume that a failover has left behind, or
may have torn in a restore. Each becomes a new volume of the same project and type, at the
active site. No volume is overwritten, and repeating the command restores no backup twice.

The new volume is replicated, so that it follows the failback. With --type or a vendor's
driver, the type decides. The original returns blocked, until you delete or accept it.
A rescue into another cluster blocks the original at once. That needs your consent if its cluster works.

The exit code is 4 if a volume has no restorable backup, or if a newer backup was skipped.`,
		Example: "  lockstep volume backup rescue prod@ceph --dry-run\n  lockstep volume backup rescue prod@ceph --wait\n" +
			"  lockstep volume backup rescue lost@lvm --all --into prod@ceph --wait",
		PreRunE: func(*cobra.Command, []string) error {
			a.Timeout = a.TimeoutOr(jobTimeout) // the checks take long even without --wait
			return r.checkFlags()
		},
	}, func(ctx context.Context, w *jobWatch, args []string) error {
		r.jobWatch = w
		r.cluster = args[0]
		return r.run(ctx)
	})

	flags := cmd.Flags()
	flags.BoolVar(&r.plan, "dry-run", false, "only check and list the volumes and their backups")
	flags.BoolVar(&r.all, "all", false, "take every volume of the cluster, as when it is lost and cannot fail over")
	flags.StringVar(&r.request.Into, "into", "", "create the volumes in this cluster")
	flags.StringVar(&r.request.Type, "type", "", "type of the new volumes (default: that of each original)")
	flags.StringVar(&r.project, "project", "", "take only the volumes of the project with this id")
	flags.StringVar(&r.volume, "volume", "", "take only this volume, by id or name")
	flags.StringVar(&r.request.BackupID, "backup", "", "with --volume: restore the backup with this id")
	r.consent.Register(cmd)
	return cmd
}

func (r *backupRescue) checkFlags() error {
	switch {
	case r.request.BackupID != "" && r.volume == "":
		return term.Usage("--backup names the backup of one volume: add --volume")
	case r.all && !r.plan && r.request.Into == "" && r.volume == "":
		return term.Usage("--all would duplicate every volume within its cluster: add --into or --volume")
	}
	return nil
}

func (r *backupRescue) scope() string {
	if r.all {
		return client.RescueAll
	}
	return client.RescueStranded
}

func (r *backupRescue) run(ctx context.Context) error {
	list, err := r.selectVolumes(ctx)
	if err != nil {
		return err
	}

	if err := r.confirmBlocking(list); err != nil {
		return err
	}

	// A volume that fails does not stop the others.
	failures := make([]error, len(list))
	var group errgroup.Group
	group.SetLimit(rescuesAtOnce)
	done := r.app.IfSlow("checking the backups of " + explain.Count(len(list), "volume"))
	for i := range list {
		group.Go(func() error {
			failures[i] = r.checkAndStart(ctx, &list[i])
			return nil
		})
	}
	_ = group.Wait() // the errors are in failures
	done()

	for i, f := range list {
		if failures[i] == nil && r.wait && !r.plan && f.RescuedID != "" {
			_, failures[i] = r.restored(ctx, f.RescuedID)
		}
		if failures[i] != nil {
			failures[i] = fmt.Errorf("%s: %w", cmp.Or(f.VolumeName, f.VolumeID), failures[i])
		}
	}
	if err := r.app.Show(list, func(s *term.Screen) { printFallbacks(s, list) }); err != nil {
		return err
	}
	if err := errors.Join(failures...); err != nil {
		return errors.Join(err, errors.New(afterFailedRestore))
	}
	if r.plan {
		return nil
	}
	return checkRescueComplete(list)
}

// selectVolumes returns the volumes to rescue. An empty selection is an error if that would hide a loss.
func (r *backupRescue) selectVolumes(ctx context.Context) ([]client.Fallback, error) {
	list, err := r.PlanBackupRescue(ctx, r.cluster, client.BackupRescue{Scope: r.scope(), Into: r.request.Into})
	if err != nil {
		return nil, err
	}

	list = slices.DeleteFunc(list, func(f client.Fallback) bool {
		volumeMatches := r.volume == "" || r.volume == f.VolumeID || r.volume == f.VolumeName
		projectMatches := r.project == "" || r.project == f.ProjectID
		return !volumeMatches || !projectMatches
	})

	switch {
	case len(list) > 1 && r.volume != "":
		return nil, term.Usage("%d volumes have the name %q: give an id", len(list), r.volume)
	case len(list) > 0:
		return list, nil
	case r.all:
		if r.volume != "" {
			noteRetained(ctx, r.app, r.Client, r.project, r.volume)
			r.app.Err.Line("hint: to restore a backup of a deleted volume for its owner, type: " +
				"lockstep volume backup store restore STORE " + r.cluster + " --backup " + cmp.Or(r.request.BackupID, "ID"))
		}
		return nil, fmt.Errorf("no volume matches; to see the volumes, type: lockstep protection %s --all", r.cluster)
	case r.volume != "", r.project != "", r.request.Into != "":
		return nil, errors.New("no matching volume was left behind by a failover: to take other volumes, add --all")
	}

	// No volume was left behind. That must not look like success if the cluster is down and has yet to fail over.
	cl, err := r.Cluster(ctx, r.cluster)
	if err != nil {
		return nil, err
	}
	if cl.Down() || hasLostSite(cl) {
		return nil, fmt.Errorf("%s is down, and nothing was rescued: fail over first, or add --all --into CLUSTER", r.cluster)
	}
	return list, nil
}

func hasLostSite(cl client.Cluster) bool {
	return slices.ContainsFunc(advice.Sites(cl), func(s advice.Site) bool { return s.Lost })
}

// confirmBlocking says that a rescue into another cluster blocks the originals. It gets the consent that the node asks for.
func (r *backupRescue) confirmBlocking(list []client.Fallback) error {
	if r.request.Into == "" || r.request.Into == r.cluster {
		return nil
	}
	r.app.Err.Say("Each new rescue blocks its original. To use one again, type: lockstep volume accept VOLUME")
	count := 0
	for _, f := range list {
		if f.NeedsConsent {
			count++
		}
	}
	if r.plan || count == 0 {
		return nil
	}
	r.request.BlockOriginal = true // a refusal ends the command
	warning := fmt.Sprintf("%s still works. This blocks up to %s there.", r.cluster, explain.Count(count, "volume"))
	return r.app.Confirm(r.consent, r.cluster, "blocking the volumes of a working cluster", warning)
}

// checkAndStart updates a fallback with the backup that passes the check, and with its new volume.
func (r *backupRescue) checkAndStart(ctx context.Context, f *client.Fallback) (err error) {
	request := r.request
	request.VolumeID = f.VolumeID
	if r.all {
		request.Scope = r.scope()
	}

	checked, err := r.PlanBackupRescue(ctx, r.cluster, request)
	if err != nil {
		return err
	}
	if len(checked) != 1 {
		return fmt.Errorf("the node has answered with %d volumes instead of one: repeat the command", len(checked))
	}
	*f = checked[0]
	request.BackupID = f.BackupID

	if !r.plan && advice.AwaitsRestore(*f) {
		f.RescuedID, err = r.StartBackupRescue(ctx, r.cluster, request)
	}
	return err
}

// checkRescueComplete returns an error unless every volume has got its newest backup.
func checkRescueComplete(list []client.Fallback) error {
	var leftOut, outdated int
	for _, f := range list {
		if f.BackupID == "" {
			leftOut++
		} else if f.Skipped.Count > 0 {
			outdated++
		}
	}
	if leftOut+outdated == 0 {
		return nil
	}
	return term.Exit(term.ExitPartly, fmt.Errorf("the rescue is incomplete: %s without a restorable backup, %d from an older backup",
		explain.Count(leftOut, "volume"), outdated))
}

func printFallbacks(w *term.Screen, list []client.Fallback) {
	if len(list) == 0 {
		w.Say("No volume was left behind.")
		w.Say("If the active site is lost, fail over first. If the cluster cannot fail over, add --all --into CLUSTER.")
		return
	}
	t := term.Table{Header: []string{"VOLUME", "WAS", "BACKUP", "DATA OF", "NEW VOLUME"}}
	for _, f := range list {
		t.Add(cmp.Or(f.VolumeName, f.VolumeID), lossOf(f), cmp.Or(f.BackupID, "none within reach"), term.Clock(f.DataAt), f.RescuedID)
	}
	w.Table(t)

	skipping := slices.DeleteFunc(slices.Clone(list), func(f client.Fallback) bool { return f.Skipped.Count == 0 })
	if len(skipping) == 0 {
		return
	}
	w.Blank()
	for _, f := range skipping {
		w.Say(describeSkipped(cmp.Or(f.VolumeName, f.VolumeID), f.Skipped))
	}
	w.Say("After you fix the cause, restore a skipped backup by adding --volume VOLUME --backup ID.")
}

func describeSkipped(volume string, skipped client.SkippedBackups) string {
	return fmt.Sprintf("%s: skipped %s, up to %s of %s: %s",
		volume, explain.Count(skipped.Count, "backup"), skipped.ID, term.Clock(skipped.DataAt), skipped.Reason)
}

func lossOf(f client.Fallback) string {
	switch {
	case f.Torn:
		return "perhaps torn"
	case f.Scope == client.RescueAll:
		return "in the cluster"
	default:
		return "left behind"
	}
}
