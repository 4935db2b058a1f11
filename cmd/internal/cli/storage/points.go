package storage

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// fewSets is how many instances a list of the status names on a screen.
const fewSets = 10

func pointsCommand(a *term.App) *cobra.Command {
	return term.Parent("points", "Return all disks of an instance to one moment",
		pointsStatusCommand(a), pointsSetCommand(a), pointsListCommand(a),
		pointsSaveCommand(a), pointsRestoreCommand(a), pointsCopyCommand(a), pointsDiscardCommand(a))
}

func pointsStatusCommand(a *term.App) *cobra.Command {
	return a.MayBeStale(&cobra.Command{
		Use: "status [CLUSTER]", Short: "Show which instances recovery points cover", Args: term.Arguments("[CLUSTER]"),
		RunE: a.Reading(func(ctx context.Context, c *client.Client, names []string) error {
			if len(names) == 0 {
				clusters, err := c.AllClusters(ctx, client.Linearizable)
				if err != nil {
					return err
				}
				names = term.NamesOf(clusters)
			}

			all := []client.PointStatus{}
			for _, name := range names {
				status, err := c.PointStatus(ctx, name)
				if err != nil {
					return err
				}
				all = append(all, status)
			}

			return a.Show(all, func(w *term.Screen) {
				for i, status := range all {
					if i > 0 {
						w.Blank()
					}
					printPointStatus(w, status)
				}
			})
		}),
	})
}

func printPointStatus(w *term.Screen, s client.PointStatus) {
	named := func(set string) string { return withName(set, s.NameOf(set)) }
	printPointPolicy(w, s)
	if len(s.Sites) > 0 {
		t := term.Table{Header: []string{"TARGET", "COVERED", "WAITING", "NOT COVERED", "NEWEST WRITES", "NEED NO POINT", "OLDEST POINT"}}
		for _, site := range s.Sites {
			t.Add(s.SiteLabel(site.BackendID), strconv.Itoa(site.Covered), strconv.Itoa(site.Waiting), strconv.Itoa(site.Uncovered),
				strconv.Itoa(site.Newest), strconv.Itoa(site.Needless), ago(site.OldestAt))
		}
		w.Blank()
		w.Table(t)
	}
	for _, site := range s.Sites {
		if site.Awaited > 0 {
			w.Printf("%s has yet to receive %s, for which a planned failover waits\n", s.SiteName(site.BackendID), explain.Count(site.Awaited, "older point"))
			w.Printf("  such as %s of %s; if it never arrives, give it up with 'lockstep points discard'\n", copies.ShortPointID(site.AwaitedPoint), named(site.AwaitedSet))
		}
	}

	for _, site := range s.Sites {
		for _, gap := range site.Gaps {
			step := advice.PointGapStep(s.Cluster, gap)
			w.Blank()
			w.Say(step.Problem())
			var lines []string
			for _, set := range gap.Sets {
				lines = append(lines, named(set))
			}
			printSome(w, lines, gap.Count)
			w.Line("next: " + step.String())
		}
	}

	for _, r := range s.Open {
		r.Set = named(r.Set)
		w.Blank()
		w.Say(advice.RollbackProgress(r))
	}

	if s.Kept.Count > 0 {
		var lines []string
		for _, p := range s.Kept.Points[:min(len(s.Kept.Points), fewSets)] {
			lines = append(lines, fmt.Sprintf("%s  %s  %s", named(p.Set), copies.ShortPointID(p.ID), term.Clock(p.At)))
		}
		w.Blank()
		w.Say("The writes from before " + explain.Count(s.Kept.Count, "rollback") + " are kept, and take space:")
		printSome(w, lines, s.Kept.Count)
		printKeptAdvice(w, "INSTANCE", "POINT")
		if s.Kept.Count > fewSets {
			w.Printf("to list all:                    lockstep points status %s -o json\n", s.Cluster)
			w.Printf("to give all up:                 lockstep points discard --all-in %s\n", s.Cluster)
		}
	}
}

func printPointPolicy(w *term.Screen, s client.PointStatus) {
	meanings := map[string]string{
		client.RecoverConsistent: "disks return to their point",
		client.RecoverPoint:      "disks return to their point",
		client.RecoverNewest:     "each disk keeps its newest writes, so disks may not match",
	}
	interval := s.Interval
	if s.Policy.Interval == client.PointIntervalAuto {
		interval += " (auto: half of the RPO target, or 5m without one)"
	}
	if s.Slowed != "" {
		interval = s.Slowed + " at present; should be " + interval
	}
	history := s.Policy.History
	if span, err := time.ParseDuration(history); err == nil && span%(24*time.Hour) == 0 {
		history = explain.RetentionPeriod(span)
	}
	if isOnHold(s.Policy) {
		history += ", on hold: the points from before the hold do not expire"
	}

	var t term.Table
	t.Add("cluster", s.Cluster)
	t.Add("recovery", s.Policy.Recovery+": "+meanings[s.Policy.Recovery])
	t.Add("interval", interval)
	t.Add("history", history)
	t.Add("rate", "at most "+explain.Count(s.Policy.Rate, "snapshot")+" per second")
	if limit := s.Policy.Saved; limit != nil {
		t.Add("saved", fmt.Sprintf("%s, at most %d of each disk", explain.Count(s.Saved, "point"), *limit))
	}
	if s.Kept.Owners > 0 {
		t.Add("owners", "keep the writes from before "+explain.Count(s.Kept.Owners, "restore"))
	}
	w.Table(t)
	if s.NoPoints != "" {
		w.Say("This cluster takes no points: " + s.NoPoints)
	}
	for _, step := range advice.PointLimitSteps(s) {
		w.Say("warning: " + step.Problem() + "; " + step.String())
	}
}

func isOnHold(p client.PointPolicy) bool { return p.Hold != nil && *p.Hold }

// printSome prints the first lines of a list that has count items.
func printSome(w *term.Screen, lines []string, count int) {
	lines = lines[:min(len(lines), fewSets)]
	for _, line := range lines {
		w.Line("  " + line)
	}
	if more := count - len(lines); more > 0 {
		w.Printf("  and %d more\n", more)
	}
}

func printKeptAdvice(w *term.Screen, set, point string) {
	w.Printf("to rescue them as new volumes:  lockstep points copy %s %s\n", set, point)
	w.Printf("to return to them:              lockstep points restore %s %s\n", set, point)
	w.Printf("to give them up:                lockstep points discard %s %s\n", set, point)
}

// ago says how long ago a time was, or nothing for the zero time.
func ago(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return ageOf(at) + " ago"
}

// ageOf formats the time since a moment, in whole seconds.
func ageOf(at time.Time) string { return max(time.Since(at), 0).Round(time.Second).String() }

func pointsSetCommand(a *term.App) *cobra.Command {
	var change client.PointPolicy
	var hold bool
	var saved int
	var consent term.Consent
	cmd := &cobra.Command{
		Use: "set [CLUSTER]", Short: "Change how often points are taken, and how long they stay", Args: term.Arguments("[CLUSTER]"),
		Long: `Change the given settings of a cluster's recovery points, and leave the others.

An instance whose disks have not changed keeps its point, and costs no snapshot. If the rate
is too low for the interval, 'lockstep points status' names the rate that is needed.

Without a history, only instances with several disks get points, and only the newest stay.
With one, every instance gets points, which are thinned with age. During an incident, --hold
pins the present points. A shorter history and the end of a hold wait for the retention lock.`,
		Example: "  lockstep points set prod@ceph --history 7d\n  lockstep points set prod@ceph --recovery newest",
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("hold") {
				change.Hold = &hold
			}
			if cmd.Flags().Changed("saved") {
				change.Saved = &saved
			}

			switch {
			case cmd.Flags().Changed("rate") && change.Rate < 1:
				return term.Usage("--rate %d: must be at least 1", change.Rate)
			case change == (client.PointPolicy{}):
				return term.Usage("nothing to change: pass --recovery, --interval, --history, --rate, --hold or --saved")
			}
			if err := term.CheckRecovery(change.Recovery); err != nil {
				return err
			}
			return setPointPolicy(a, cmd, args[0], change, consent)
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&change.Recovery, "recovery", "", "what a forced failover gives an instance: consistent, point or newest")
	flags.StringVar(&change.Interval, "interval", "", "time between two points, from 5s to 1h, or auto")
	flags.StringVar(&change.History, "history", "", "how long older points stay, from 1m to 30d, or off")
	flags.IntVar(&change.Rate, "rate", 0, "the most snapshots per second; a disk takes three with Ceph snapshot mirroring")
	flags.BoolVar(&hold, "hold", false, "let none of the present points expire; --hold=false ends that")
	flags.IntVar(&saved, "saved", 0, "how many saved points a disk may have, up to 32; 0 allows no new ones")
	consent.Register(cmd)
	return a.DefaultToOnlyCluster(a.TakesReason(cmd))
}

func readPointStatus(a *term.App, cmd *cobra.Command, cluster string) (status client.PointStatus, err error) {
	read := a.Asking(func(ctx context.Context, c *client.Client, _ []string) (err error) {
		status, err = c.PointStatus(ctx, cluster)
		return err
	})
	err = read(cmd, nil)
	return status, err
}

func setPointPolicy(a *term.App, cmd *cobra.Command, cluster string, change client.PointPolicy, consent term.Consent) error {
	status, err := readPointStatus(a, cmd, cluster)
	if err != nil {
		return err
	}
	if shortensHistory(status.Policy, change) {
		warning := fmt.Sprintf("This destroys the recovery points of %s that a history of %s does not keep.",
			cluster, cmp.Or(change.History, status.Policy.History))
		if change.History == client.PointHistoryOff {
			warning = "This destroys the older recovery points of " + cluster + "."
		}
		if err := a.Confirm(consent, cluster, "shortening the history", warning); err != nil {
			return err
		}
	}

	return a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
		err := changeSettings(ctx, a, c, fsm.ChangeSetPoints, cluster, func() (err error) {
			status, err = c.SetPointPolicy(ctx, cluster, change)
			return err
		})
		if err != nil {
			return err
		}
		return a.Show(status, func(w *term.Screen) { printPointPolicy(w, status) })
	})(cmd, nil)
}

// shortensHistory reports whether a change lets points expire earlier. The node refuses an invalid duration.
func shortensHistory(present, change client.PointPolicy) bool {
	if isOnHold(present) && change.Hold != nil && !*change.Hold {
		return true
	}
	before, _ := client.ParseSpan(present.History) // 0 without a history
	after, err := client.ParseSpan(strings.Replace(change.History, client.PointHistoryOff, "0", 1))
	return err == nil && after < before
}
