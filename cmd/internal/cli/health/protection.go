package health

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func protectionCommand(a *term.App) *cobra.Command {
	var q client.ProtectionQuery
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "protection [CLUSTER]", Short: "Show which volumes and instances are not protected, and why",
		Long: `Show the volumes and instances that a forced failover would not bring back within
the RPO target, with each cause and its remedy. Those that could not be checked are
"unknown". The exit code is 10 if any is not protected, else 11 if any is unknown.`,
		Example: "  lockstep protection\n  lockstep protection prod@ceph --cause unreplicated -o json",
		Args:    term.Arguments("[CLUSTER]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case q.Limit < 0:
				return term.Usage("--limit %d is negative: give a number of rows, or 0 for all", q.Limit)
			case wait <= 0 || wait > client.ServerListTime:
				return term.Usage("--nova-wait %s must be above 0, and at most %s", wait, client.ServerListTime)
			case a.Output != term.FormatTable && !cmd.Flags().Changed("limit"):
				q.Limit = 0
			}

			q.Cluster = strings.Join(args, "") // empty without the argument
			a.Timeout = a.TimeoutOr(wait + time.Minute)
			run := a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
				return protection(ctx, a, c, q, wait)
			})
			return run(cmd, args)
		},
	}

	cmd.Flags().StringVar(&q.Project, "project", "", "count and list only the project with this id")
	cmd.Flags().StringVar(&q.Cause, "cause", "", "list only those with this cause or condition, such as unreplicated")
	cmd.Flags().StringVar(&q.Search, "search", "", "list only those with this text in their name, host or disks, or whose id begins with it (6 characters or more)")
	cmd.Flags().BoolVar(&q.All, "all", false, "list the protected ones, too")
	cmd.Flags().IntVar(&q.Limit, "limit", 20, "rows of each list, up to 1000; 0 lists all, as JSON and YAML do")
	cmd.Flags().DurationVar(&wait, "nova-wait", 20*time.Second, "how long to wait for Nova before the last periodic check is shown")
	return a.MayBeStale(cmd)
}

func protection(ctx context.Context, a *term.App, c *client.Client, q client.ProtectionQuery, wait time.Duration) error {
	read := c.Protection
	if q.Limit == 0 {
		read = c.WholeProtection
	}

	done := a.IfSlow("still checking; Nova has up to " + wait.String() + " to list its instances")
	p, err := read(ctx, q, wait)
	done()
	if err != nil {
		return err
	}
	if q.Cause != "" && !advice.KnownCause(p, q.Cause) {
		return term.Usage("--cause %q: must be a cause such as unreplicated; leave the flag out to see those that apply", q.Cause)
	}

	if err := a.Show(p, func(w *term.Screen) { printProtection(w, p, q) }); err != nil {
		return err
	}

	// The exit code tells the result, unless the answer is outdated.
	if a.Outdated != nil {
		return nil //nolint:nilerr // Outdated is not this function's error
	}
	return term.ExitForVerdict(p.Verdict)
}

// printProtection prints the summary, each cause with its remedy, and the tables of volumes and instances.
func printProtection(w *term.Screen, p client.Protection, q client.ProtectionQuery) {
	summary := advice.Protection(p)
	w.Say(summary.Text)
	if summary.More != "" {
		w.Say(summary.More)
	}
	for _, v := range p.Verification {
		w.Say(advice.Verification(v).Text + ".")
	}

	for _, c := range p.Causes {
		step := advice.Protect(c)
		w.Printf("\n%s (%s)\n", c.Code, advice.Verdict(c.Verdict).Text)
		w.Say(step.Problem())
		if c.Detail != "" {
			w.Say(c.Detail)
		}
		step.Finding = advice.Finding{} // already printed
		PrintSteps(w, []advice.Step{step})
	}

	for _, step := range advice.OtherConditions(p) {
		w.Printf("\n%s (condition)\n", step.Code)
		if q.Cause == string(step.Code) { // they are listed below
			step.Action = "see the remedy for each"
			step.Task = advice.Task{Kind: advice.TaskShowVolume}
		}
		PrintSteps(w, []advice.Step{step})
	}

	for _, warning := range p.Warnings {
		w.Blank()
		w.Say(warning)
	}

	volumeHeader := []string{"VOLUME", "ID", "PROJECT", "CAUSE", "LAG", "BACKUP", "VERIFIED"}
	printProtectionPage(w, volumeHeader, p.Volumes, p.NextVolumes, volumeProtectionRow)
	if len(p.Volumes)+len(p.Servers) == 0 {
		explainEmptyList(w, p, q)
	}
	if p.OwnOnly {
		w.Say(advice.OwnOnly)
	}

	instanceHeader := []string{"INSTANCE", "ID", "PROJECT", "CAUSE"}
	printProtectionPage(w, instanceHeader, p.Servers, p.NextServers, instanceProtectionRow)
}

// explainEmptyList says that nothing matches, if the user could have expected rows.
func explainEmptyList(w *term.Screen, p client.Protection, q client.ProtectionQuery) {
	switch {
	case q.Search != "" && q.Cause == "" && !q.All:
		w.Line("", "Nothing at risk matches. To search the protected ones too, add --all.")
	case q.Search != "", q.Cause != "", p.VolumeCounts.Unprotected+p.ServerCounts.Unprotected > 0:
		w.Line("", "No volume or instance matches.")
	}
}

func volumeProtectionRow(v client.VolumeProtection) []string {
	causes := []string{cmp.Or(v.Cause.Code, v.Verdict)}
	for _, c := range v.Conditions {
		if c.Code != v.Cause.Code {
			causes = append(causes, c.Code)
		}
	}
	return []string{cmp.Or(v.Name, v.ID), shortID(v.ID), v.Project, strings.Join(causes, ", "), v.Lag, backupAge(v), verifiedAge(v)}
}

func instanceProtectionRow(s client.ServerProtection) []string {
	var codes []string
	for _, c := range s.Causes {
		codes = append(codes, c.Code)
	}
	causes := cmp.Or(strings.Join(codes, ", "), s.Verdict)
	return []string{cmp.Or(s.Name, s.ID), shortID(s.ID), s.Project, causes}
}

// ageInMinutes formats the time since t in whole minutes, and as at least one.
func ageInMinutes(t time.Time) string {
	return explain.Span(max(time.Since(t).Round(time.Minute), time.Minute))
}

func backupAge(v client.VolumeProtection) string {
	var parts []string
	if !v.BackupAt.IsZero() {
		parts = append(parts, ageInMinutes(v.BackupAt)+" old")
	}
	switch {
	case v.OffSiteBackupAt.Equal(v.BackupAt): // the newest backup is off-site, or no backup exists
	case v.OffSiteBackupAt.IsZero():
		parts = append(parts, "on-site only")
	default:
		parts = append(parts, "off-site "+ageInMinutes(v.OffSiteBackupAt)+" old")
	}
	if v.BackupUnscheduled {
		parts = append(parts, "left its schedule")
	}
	if v.BackupFailed {
		parts = append(parts, "last failed")
	}
	return strings.Join(parts, ", ")
}

func verifiedAge(v client.VolumeProtection) string {
	if v.Verification != string(preflight.Verified) {
		return v.Verification
	}
	return ageInMinutes(v.VerifiedAt) + " ago"
}

func shortID(id string) string { return id[:min(len(id), 8)] }

// printProtectionPage prints one page of a list as a table. Next is the marker of the next page, if there is one.
func printProtectionPage[T any](w *term.Screen, header []string, page []T, next string, row func(T) []string) {
	if len(page) == 0 {
		return
	}
	t := term.Table{Header: header}
	for _, one := range page {
		t.Add(row(one)...)
	}

	w.Blank()
	w.Table(t)
	if next != "" {
		w.Say("There are more: add --limit 0 to list all, or --cause to choose.")
	}
}
