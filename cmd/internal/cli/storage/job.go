package storage

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func jobsCommand(a *term.App) *cobra.Command {
	return term.Parent("job", "Watch, throttle and cancel long copies", jobListCommand(a), jobCancelCommand(a), jobThrottleCommand(a))
}

func jobListCommand(a *term.App) *cobra.Command {
	return a.MayBeStale(&cobra.Command{
		Use: "list", Short: "List running backup, image and migration jobs", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			jobs, err := c.Jobs(ctx)
			if err != nil {
				return err
			}
			return a.Show(jobs, func(w *term.Screen) {
				t := term.Table{Header: []string{"JOB", "KIND", "PROGRESS", "MEMBER", "STORE OR CLUSTER", "BACKUP OR IMAGE", "VOLUME"}}
				for _, j := range jobs {
					t.Add(j.ID, j.Kind, progressOf(j), j.Member, cmp.Or(j.Store, j.Cluster), cmp.Or(j.BackupID, j.ImageID), j.VolumeID)
				}
				term.PrintWithErrors(w, t, jobs, func(j client.Job) (string, string) { return j.Kind + " " + cmp.Or(j.ID, j.VolumeID), j.Waits })
			})
		}),
	})
}

func progressOf(j client.Job) string {
	text := cmp.Or(j.Phase, j.State)
	if j.Total > 0 {
		text += fmt.Sprintf(", %d%%", int(100*float64(j.Done)/float64(j.Total)))
	}
	if j.Bandwidth > 0 {
		text += fmt.Sprintf(", up to %d MiB/s", j.Bandwidth)
	}
	return text
}

func jobCancelCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "cancel JOB", Short: "Cancel a job", Args: term.Arguments("JOB"),
		Long: "Cancel a job that 'lockstep volume job list' lists. A cancelled backup ends in error.\n" +
			"So does the volume of a cancelled restore or download, which may have a mixture of old and new data.\n" +
			"A cancelled migration leaves its volume as it was.",
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			if err := c.SteerJob(ctx, args[0], client.JobChange{Cancel: true}); err != nil {
				return err
			}
			return a.Done("cancelling job %s", args[0])
		}),
	})
}

func jobThrottleCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "throttle JOB MIB", Short: "Limit a job to MIB a second; 0 for the node's limit", Args: term.Arguments("JOB", "MIB"),
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			mib, err := strconv.ParseInt(args[1], 10, 64)
			if err != nil || mib < 0 {
				return term.Usage("bandwidth %q: must be a whole number of MiB a second", args[1])
			}
			if err := c.SteerJob(ctx, args[0], client.JobChange{Bandwidth: &mib}); err != nil {
				return err
			}
			if mib == 0 {
				return a.Done("job %s has its node's bandwidth", args[0])
			}
			return a.Done("job %s moves up to %d MiB a second", args[0], mib)
		}),
	})
}

const (
	jobTimeout    = 24 * time.Hour
	progressEvery = 2 * time.Second
)

// jobWatch follows the jobs that a command begins.
type jobWatch struct {
	*client.Client

	app     *term.App
	wait    bool // without it, the methods look only once
	askedAt time.Time
	said    string
}

// jobCommand completes a command that begins jobs, and waits for them with --wait.
func jobCommand(a *term.App, cmd *cobra.Command, run func(context.Context, *jobWatch, []string) error) *cobra.Command {
	w := &jobWatch{app: a}
	cmd.Flags().BoolVar(&w.wait, "wait", false, "wait for the end, and show the progress")
	cmd.RunE = w.commandRunner(run)
	return a.TakesReason(cmd)
}

// commandRunner returns a command's RunE, which connects the watch and calls run.
func (w *jobWatch) commandRunner(run func(context.Context, *jobWatch, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		limit := term.CallTimeout
		if w.wait {
			limit = jobTimeout
		}
		c, ctx, cancel, err := w.app.ClientFor(cmd, limit)
		if err != nil {
			return err
		}
		defer cancel()
		w.Client = c
		w.askedAt = time.Now()
		return run(ctx, w, args)
	}
}

// backup returns a backup once it has left a status.
func (w *jobWatch) backup(ctx context.Context, id, passing string) (b client.VolumeBackup, err error) {
	err = w.await(ctx, "backup", id, passing, func() (_ string, err error) {
		b, err = w.VolumeBackup(ctx, id)
		return b.Status, err
	})
	if err == nil && inError(b.Status) {
		err = fmt.Errorf("backup %s ended in status %s: %s", id, b.Status, b.FailReason)
	}
	return b, err
}

// restored returns a volume once its restore has ended.
func (w *jobWatch) restored(ctx context.Context, id string) (v client.Volume, err error) {
	for _, passing := range []string{"creating", "restoring-backup"} {
		if err := w.await(ctx, "volume", id, passing, func() (_ string, err error) {
			v, err = w.Volume(ctx, id)
			return v.Status, err
		}); err != nil {
			return v, err
		}
	}
	return v, checkEnd(ctx, w.Client, id, "", v.Status)
}

func (w *jobWatch) await(ctx context.Context, noun, id, passing string, look func() (string, error)) error {
	if !w.wait {
		_, err := look()
		return err
	}
	return term.AwaitStatus(ctx, noun+" "+id, passing, "lockstep volume job list", func() (string, error) {
		w.sayProgress(ctx, id)
		return look()
	})
}

// sayProgress prints news of the job of a backup or a volume.
func (w *jobWatch) sayProgress(ctx context.Context, id string) {
	if time.Since(w.askedAt) < progressEvery {
		return
	}
	jobs, err := w.Jobs(ctx)
	w.askedAt = time.Now()
	if hidesClusters(err) { // only operators see jobs, so do not ask again
		w.askedAt = w.askedAt.Add(jobTimeout)
	}
	for _, line := range jobLines(jobs, id) {
		if line != w.said {
			w.app.Err.Line(line)
			w.said = line
		}
	}
}

// printJobs says what runs for a backup or a volume, if the user may see jobs.
func printJobs(ctx context.Context, w *term.Screen, c *client.Client, id string) {
	jobs, _ := c.Jobs(ctx) // the record is shown without them
	for _, line := range jobLines(jobs, id) {
		w.Say(line)
	}
}

func jobLines(jobs []client.Job, id string) (lines []string) {
	for _, j := range jobs {
		if j.BackupID != id && j.VolumeID != id {
			continue
		}
		place := "on " + j.Member
		if j.Cluster != "" {
			place = "to " + j.Cluster
		} else if j.Store != "" {
			place += ", store " + j.Store
		}
		what := "job " + j.ID + " " + place
		if j.ID == "" {
			what = j.Kind + " in " + j.Cluster
		}
		lines = append(lines, what+": "+term.WithReason(progressOf(j), j.Waits))
	}
	return lines
}
