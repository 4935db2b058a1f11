package storage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func backupScheduleCommand(a *term.App) *cobra.Command {
	return term.Parent("schedule", "Back up volumes regularly, and expire old backups",
		scheduleSetCommand(a),
		scheduleUnfollowCommand(a),
		a.MayBeStale(&cobra.Command{
			Use: "list", Short: "List the schedules, with overdue and failed backups", Args: cobra.NoArgs,
			RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
				list, err := c.BackupSchedules(ctx)
				if err != nil {
					return err
				}
				return a.Show(list, func(w *term.Screen) { printSchedules(w, list) })
			}),
		}),
		delayableRemoval{
			kind: fsm.ChangeDeleteSchedule, action: "removing a backup schedule",
			warning: "This stops the backups of the schedule %s. Its existing backups stay, and no longer expire.",
			remove: func(ctx context.Context, c *client.Client, name string) (subject, done string, err error) {
				return name, "removed " + name, c.DeleteBackupSchedule(ctx, name)
			},
		}.complete(a, &cobra.Command{Use: "delete NAME", Short: "Remove a schedule, and keep its backups", Args: term.Arguments("NAME")}),
	)
}

func scheduleUnfollowCommand(a *term.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "unfollow VOLUME", Short: "End the backups of a transferred, retyped or rescued volume", Args: term.Arguments("VOLUME"),
		Long: `A schedule keeps backing up a volume that a transfer or a retype has taken out of its selection,
and backs up a volume that a rescue has created in place of a selected one. This command ends that.`,
		Example: "  lockstep volume backup schedule unfollow db --schedule nightly",
	}
	schedule := cmd.Flags().String("schedule", "", "the schedule that follows the volume")
	_ = cmd.MarkFlagRequired("schedule") // the flag exists

	return delayableRemoval{
		kind: fsm.ChangeUnfollowVolume, action: "ending the backups of a volume",
		warning: "This stops the schedule's backups of the volume %s. Its existing backups stay, and no longer expire.",
		remove: func(ctx context.Context, c *client.Client, typed string) (subject, done string, err error) {
			v, err := findVolume(ctx, c, typed, term.ToChange)
			if err != nil {
				return "", "", err
			}
			done = fmt.Sprintf("%s no longer follows volume %s", *schedule, v.ID)
			return fsm.FollowedSubject(*schedule, v.ID), done, c.UnfollowVolume(ctx, *schedule, v.ID)
		},
	}.complete(a, cmd)
}

func scheduleSetCommand(a *term.App) *cobra.Command {
	var settings client.BackupScheduleSettings
	var consent term.Consent
	var expireOrphaned bool
	cmd := &cobra.Command{
		Use: "set NAME", Short: "Create or change a backup schedule", Args: term.Arguments("NAME"),
		Long: `Back up every volume once in each period, or those that match --type, --project and --volume.
The first backups start at once. When you change a schedule, omitted settings stay as they are.

Retention deletes only the schedule's own backups, and only after newer ones have succeeded.
A change that shortens the history asks for confirmation.`,
		Example: "  lockstep volume backup schedule set nightly --at 02:00 --keep 14",
	}

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var old client.BackupSchedule
		err := a.Asking(func(ctx context.Context, c *client.Client, _ []string) (err error) {
			old, err = findSchedule(ctx, c, args[0])
			return err
		})(cmd, args)
		if err != nil {
			return err
		}

		if old.Name != "" {
			keepOmittedSettings(cmd, &settings, old.BackupScheduleSettings)
		}
		if cmd.Flags().Changed("expire-orphaned") {
			settings.ExpireOrphaned = &expireOrphaned
		}

		if warning := shorteningWarning(old, settings); warning != "" {
			if err := a.Confirm(consent, old.Name, "shortening the retention", warning); err != nil {
				return err
			}
		}

		return a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
			return setSchedule(ctx, a, c, args[0], settings)
		})(cmd, args)
	}

	flags := cmd.Flags()
	flags.StringVar(&settings.VolumeType, "type", "", "back up the volumes of this type")
	flags.StringVar(&settings.ProjectID, "project", "", "back up the volumes of the project with this id")
	flags.StringVar(&settings.VolumeID, "volume", "", "back up this volume, by id or name")
	flags.StringVar(&settings.Every, "every", "24h", "length of a period")
	flags.StringVar(&settings.At, "at", "00:00", "time in UTC at which a period begins")
	flags.IntVar(&settings.Keep, "keep", 7, "restorable backups to keep of each volume")
	flags.IntVar(&settings.FullEvery, "full-every", 7, "make every Nth backup a full one")
	flags.BoolVar(&expireOrphaned, "expire-orphaned", true, "expire the backups of deleted and transferred volumes after --keep periods")
	consent.Register(cmd)
	return a.TakesReason(cmd)
}

// shorteningWarning says which backups the new settings would delete, or returns "". It leaves invalid settings for
// the node to refuse.
func shorteningWarning(old client.BackupSchedule, settings client.BackupScheduleSettings) string {
	before := retentionRules(old.BackupScheduleSettings)
	after := retentionRules(settings)
	switch {
	case old.Name == "" || after.Keep <= 0 || after.Every <= 0 || !after.Shortens(&before):
		return ""
	case after.Keep < before.Keep:
		return fmt.Sprintf("This deletes backups: %s will keep %d of each volume instead of %d.", old.Name, after.Keep, before.Keep)
	case after.History() < before.History():
		return fmt.Sprintf("This deletes backups: those of %s will reach back %s instead of %s.",
			old.Name, explain.RetentionPeriod(after.History()), explain.RetentionPeriod(before.History()))
	default:
		return fmt.Sprintf("This deletes backups: those of deleted and transferred volumes will expire after %s. %s has %d of them now.",
			explain.RetentionPeriod(after.History()), old.Name, old.Orphaned)
	}
}

func retentionRules(settings client.BackupScheduleSettings) fsm.BackupSchedule {
	every, _ := time.ParseDuration(settings.Every) // zero if it is invalid
	return fsm.BackupSchedule{Every: every, Keep: settings.Keep, ExpireOrphaned: expiresOrphans(settings)}
}

func expiresOrphans(settings client.BackupScheduleSettings) bool {
	return settings.ExpireOrphaned != nil && *settings.ExpireOrphaned
}

// findSchedule returns the zero value if no schedule has the name.
func findSchedule(ctx context.Context, c *client.Client, name string) (client.BackupSchedule, error) {
	list, err := c.BackupSchedules(ctx)
	if i := slices.IndexFunc(list, func(s client.BackupSchedule) bool { return s.Name == name }); i >= 0 {
		return list[i], nil
	}
	return client.BackupSchedule{}, err
}

func keepOmittedSettings(cmd *cobra.Command, settings *client.BackupScheduleSettings, old client.BackupScheduleSettings) {
	keepIfOmitted(cmd, "type", &settings.VolumeType, old.VolumeType)
	keepIfOmitted(cmd, "project", &settings.ProjectID, old.ProjectID)
	keepIfOmitted(cmd, "volume", &settings.VolumeID, old.VolumeID)
	keepIfOmitted(cmd, "every", &settings.Every, old.Every)
	keepIfOmitted(cmd, "at", &settings.At, old.At)
	keepIfOmitted(cmd, "keep", &settings.Keep, old.Keep)
	keepIfOmitted(cmd, "full-every", &settings.FullEvery, old.FullEvery)
}

func keepIfOmitted[T any](cmd *cobra.Command, flag string, setting *T, old T) {
	if !cmd.Flags().Changed(flag) {
		*setting = old
	}
}

func setSchedule(ctx context.Context, a *term.App, c *client.Client, name string, settings client.BackupScheduleSettings) error {
	if settings.VolumeID != "" {
		v, err := findVolume(ctx, c, settings.VolumeID, term.ToChange)
		if err != nil {
			return err
		}
		settings.VolumeID = v.ID
	}

	request := func() error { return c.SetBackupSchedule(ctx, name, settings) }
	if err := changeSettings(ctx, a, c, fsm.ChangeSetSchedule, name, request); err != nil {
		return err
	}

	schedule, err := findSchedule(ctx, c, name)
	if err != nil || schedule.Name == "" { // the retention lock can delay a new schedule
		return err
	}

	if schedule.Volumes == 0 && settings.ProjectID != "" {
		a.Err.Line("warning: no volume matches yet; --project takes the id of a project, not its name")
	}
	if stores, err := c.BackupStores(ctx); err == nil && len(stores) == 0 {
		a.Err.Say("warning: no member has a backup store, so the schedule makes no backups yet: " +
			"set volume_backups.stores on each node, as the files of 'lockstep init' or 'lockstep config example' show, and restart the nodes")
	}

	return a.Show(schedule, func(w *term.Screen) { printSchedules(w, []client.BackupSchedule{schedule}) })
}

func printSchedules(w *term.Screen, list []client.BackupSchedule) {
	t := term.Table{Header: []string{"NAME", "SELECTS", "EVERY", "AT", "KEEP", "FULL EVERY", "VOLUMES", "OVERDUE", "FAILED", "MAX AGE"}}
	for _, s := range list {
		t.Add(s.Name, selectionOf(s), s.Every, s.At, strconv.Itoa(s.Keep), strconv.Itoa(s.FullEvery),
			strconv.Itoa(s.Volumes), strconv.Itoa(s.Overdue), strconv.Itoa(s.Failed), s.MaxAge)
	}
	term.PrintWithErrors(w, t, list, func(s client.BackupSchedule) (string, string) { return s.Name, s.Problem })
	for _, s := range list {
		for _, note := range scheduleNotes(s) {
			w.Say(s.Name + ": " + note)
		}
	}
}

// scheduleNotes returns what the columns do not say about a schedule.
func scheduleNotes(s client.BackupSchedule) (notes []string) {
	if s.OnSiteOnly > 0 {
		notes = append(notes, fmt.Sprintf("no recent off-site backup of %s, such as %s; to see the stores, type: lockstep volume backup store list",
			explain.Count(s.OnSiteOnly, "volume"), s.OnSiteExample))
	}

	if s.Unscheduled > 0 {
		notes = append(notes, fmt.Sprintf("no longer selects %s, such as %s; add a schedule, or delete the old backups",
			explain.Count(s.Unscheduled, "volume"), s.UnscheduledExample))
	}
	if s.Followed > 0 {
		notes = append(notes, fmt.Sprintf("follows %s since a transfer, retype or rescue; to end that for one, type: "+
			"lockstep volume backup schedule unfollow %s --schedule %s", explain.Count(s.Followed, "volume"), s.FollowedExample, s.Name))
	}

	if s.Orphaned > 0 {
		fate := "; to let them expire, type: lockstep volume backup schedule set " + s.Name + " --expire-orphaned"
		if expiresOrphans(s.BackupScheduleSettings) {
			fate = ""
		}
		notes = append(notes, "keeps "+explain.Count(s.Orphaned, "backup")+" of deleted or transferred volumes"+fate)
	}

	if s.Undeletable > 0 {
		notes = append(notes, "the store has refused to delete "+explain.Count(s.Undeletable, "backup"))
	}
	return notes
}

func selectionOf(s client.BackupSchedule) string {
	var parts []string
	for _, part := range [][2]string{{"type", s.VolumeType}, {"project", s.ProjectID}, {"volume", s.VolumeID}} {
		if part[1] != "" {
			parts = append(parts, part[0]+" "+part[1])
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "all volumes")
}
