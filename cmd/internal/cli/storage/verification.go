package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	mebibyte        = 1 << 20
	maxMebibyteRate = 1 << 20
)

func verificationCommand(a *term.App) *cobra.Command {
	show := a.MayBeStale(&cobra.Command{
		Use: "show [CLUSTER]", Short: "Show which replicas are verified, and which differ", Args: term.Arguments("[CLUSTER]"),
		RunE: a.Reading(func(ctx context.Context, c *client.Client, args []string) error {
			v, err := c.Verification(ctx, args[0], "")
			if err != nil {
				return err
			}
			return showVerification(a, v)
		}),
	})
	return term.Parent("verification", "Show, set and start the comparison of replicas with their volumes",
		a.DefaultToOnlyCluster(show), a.DefaultToOnlyCluster(verificationSetCommand(a)), a.DefaultToOnlyCluster(verificationStartCommand(a)))
}

func verificationSetCommand(a *term.App) *cobra.Command {
	var change client.VerificationSettings
	var on, off bool
	var rate int64
	cmd := &cobra.Command{
		Use: "set [CLUSTER]", Short: "Change the period or the rate of replica verification, or turn it off", Args: term.Arguments("[CLUSTER]"),
		Example: "  lockstep cluster verification set prod@ceph --period 14d --rate 64",
	}
	cmd.RunE = a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
		if cmd.Flags().Changed("rate") && (rate < 1 || rate > maxMebibyteRate) {
			return term.Usage("--rate %d must be 1 to %d MiB per second; to stop verifying, pass --off", rate, maxMebibyteRate)
		}
		if isZeroPeriod(change.Period) {
			return term.Usage("--period must not be zero; to stop verifying, pass --off")
		}
		if on && off {
			return term.Usage("pass either --on or --off")
		}

		change.Rate = rate * mebibyte
		if on || off {
			change.Enabled = &on
		}
		if change == (client.VerificationSettings{}) {
			return term.Usage("nothing to change: pass --period, --rate, --on or --off")
		}

		v, err := c.SetVerification(ctx, args[0], change)
		if err != nil {
			return err
		}
		return showVerification(a, v)
	})

	cmd.Flags().StringVar(&change.Period, "period", "", "compare every allocated byte within this time, such as 7d or 36h")
	cmd.Flags().Int64Var(&rate, "rate", 0, "read at most this many MiB per second at each site")
	cmd.Flags().BoolVar(&on, "on", false, "turn verification on again")
	cmd.Flags().BoolVar(&off, "off", false, "turn verification off")
	return a.TakesReason(cmd)
}

func isZeroPeriod(period string) bool {
	d, err := time.ParseDuration(period)
	return period == "0d" || (err == nil && d == 0)
}

func verificationStartCommand(a *term.App) *cobra.Command {
	s := &verificationStart{App: a}
	cmd := &cobra.Command{
		Use: "start [CLUSTER] [VOLUME]", Short: "Verify the replicas of a volume or of a cluster now", Args: term.Arguments("[CLUSTER]", "[VOLUME]"),
		Long: `Compare every allocated byte of the replicas with their volumes, at the cluster's rate, and
repair what differs. With --wait, the exit code is 10 if the replica of a volume or of a
snapshot still differs, else 11 if one could not be compared completely.`,
		Example: "  lockstep cluster verification start prod@ceph db --wait",
		RunE: func(cmd *cobra.Command, args []string) error {
			if s.trust && len(args) < 2 {
				return term.Usage("--trust-volume needs a VOLUME")
			}

			c, ctx, cancel, err := a.ClientToWait(cmd, s.wait)
			if err != nil {
				return err
			}
			defer cancel()
			return s.run(ctx, c, args)
		},
	}

	cmd.Flags().BoolVar(&s.wait, "wait", false, "wait for the result, and show the progress")
	cmd.Flags().BoolVar(&s.trust, "trust-volume", false, "overwrite its replicas, although a failover has promoted the volume from a faulty or unverified one")
	return a.TakesReason(cmd)
}

// verificationStart is one run of 'verification start'.
type verificationStart struct {
	*term.App

	wait, trust bool
}

func (s *verificationStart) run(ctx context.Context, c *client.Client, args []string) error {
	cluster := args[0]
	request := client.VerificationRequest{TrustVolumes: s.trust}
	var volume string
	if len(args) > 1 {
		volume = args[1]
		if uuid.Validate(volume) != nil { // an id may be that of an instance's disk, which Cinder's API does not show
			v, err := findVolume(ctx, c, volume, term.ToChange)
			if err != nil {
				return err
			}
			volume = v.ID
		}
		request.Volumes = []string{volume}
	}

	if err := c.StartVerification(ctx, cluster, request); err != nil {
		return err
	}
	if !s.wait {
		return s.Done("verification requested; to see its progress, type: lockstep cluster verification show %s", cluster)
	}

	result, err := s.await(ctx, c, cluster, volume)
	if err != nil {
		return err
	}
	err = s.Show(result, func(w *term.Screen) {
		printVerification(w, result)
		printRepaired(w, result)
	})

	switch {
	case err != nil:
		return err
	case result.Differing > 0:
		return term.Exit(term.ExitUnprotected, errors.New("a replica differs from its volume"))
	case advice.HasDamagedSnapshotReplica(result):
		return term.Exit(term.ExitUnprotected, errors.New("the replica of a snapshot differs, and cannot be repaired"))
	case len(result.Problems) > 0, result.State != string(preflight.VerificationOn):
		return term.Exit(term.ExitUnchecked, errors.New("not every replica could be compared"))
	}
	return nil
}

func (s *verificationStart) await(ctx context.Context, c *client.Client, cluster, volume string) (v client.Verification, err error) {
	const running = "being verified"
	var shown string
	err = term.AwaitStatus(ctx, cmp.Or(volume, cluster), running, "lockstep cluster verification show "+cluster, func() (string, error) {
		if v, err = c.Verification(ctx, cluster, volume); err != nil || v.Requested == 0 {
			return "", err
		}
		progress := fmt.Sprint("volumes left: ", v.Requested)
		if len(v.Problems) > 0 && v.Problems[0].Detail != "" {
			progress += fmt.Sprintf(" (volume %s: %s)", cmp.Or(v.Problems[0].Disk, v.Problems[0].VolumeID), v.Problems[0].Detail)
		}
		if progress != shown {
			s.Err.Say(progress)
		}
		shown = progress
		return running, nil
	})
	return v, err
}

func showVerification(a *term.App, v client.Verification) error {
	return a.Show(v, func(w *term.Screen) { printVerification(w, v) })
}

func printRepaired(w *term.Screen, v client.Verification) {
	w.Blank()
	if len(v.Repaired) == 0 {
		w.Line("this verification has repaired nothing")
	}
	for _, r := range v.Repaired {
		w.Printf("repaired the replica of volume %s at %s: %d bytes\n", term.WithReason(r.VolumeID, r.Disk), v.SiteName(r.Site), r.Bytes)
	}
}

func printVerification(w *term.Screen, v client.Verification) {
	w.Say(advice.Verification(v).Text)
	w.Blank()
	var t term.Table
	t.Add("period", advice.LongSpan(v.Period))
	if v.Changes != nil {
		t.Add("changes", changeIntervals(*v.Changes))
	}
	t.Add("rate", fmt.Sprintf("%d MiB/s", v.Rate/mebibyte))
	t.Add("allocated", fmt.Sprintf("%.1f GiB, which take %s", float64(v.AllocatedBytes)/(1<<30), advice.LongSpan(v.PassTime)))
	t.Add("requested", explain.Count(v.Requested, "volume"))
	t.Add("repairs", fmt.Sprintf("%d, of %d bytes", v.Repairs, v.RepairedBytes))
	w.Table(t)
	if v.TooLarge {
		w.Blank()
		w.Say(advice.TooLargeToVerify(v))
	}
	printVerificationProblems(w, v)
}

func changeIntervals(c client.ComparedChanges) string {
	switch c.AtRisk {
	case 0:
		return "every " + advice.LongSpan(c.Interval)
	case c.Compared + c.Pending + c.Late:
		return "every " + advice.LongSpan(c.AtRiskInterval)
	}
	return fmt.Sprintf("every %s, and with snapshot mirroring every %s", advice.LongSpan(c.Interval), advice.LongSpan(c.AtRiskInterval))
}

func printLateChanges(w *term.Screen, v client.Verification) {
	c := v.Changes
	if c == nil || len(c.LateReplicas) == 0 {
		return
	}
	t := term.Table{Header: []string{"LATE VOLUME", "SITE", "CHANGES COMPARED"}}
	for _, r := range c.LateReplicas {
		t.Add(term.WithReason(r.VolumeID, r.Disk), v.SiteLabel(r.Site), term.Clock(r.ComparedAt))
	}
	w.Blank()
	w.Table(t)
	w.Say("Check that both sites are reachable, and that replication works. Otherwise raise the rate: lockstep cluster verification set --rate MIB")
}

func printVerificationProblems(w *term.Screen, v client.Verification) {
	printLateChanges(w, v)
	if len(v.Problems) > 0 {
		t := term.Table{Header: []string{"VOLUME", "SITE", "RESULT", "VERIFIED", "DETAIL"}}
		for _, r := range v.Problems {
			t.Add(term.WithReason(r.VolumeID, r.Disk), v.SiteLabel(r.Site), r.Result, term.Clock(r.VerifiedAt), r.Detail)
		}
		w.Blank()
		w.Table(t)
	}
	if remedy := advice.ReplicaRemedy(v); remedy != "" {
		w.Say(remedy)
	}

	if len(v.ChangedSnapshots) > 0 {
		t := term.Table{Header: []string{"SNAPSHOT", "VOLUME", "DAMAGED"}}
		for _, c := range v.ChangedSnapshots {
			damaged := "its replica at " + v.SiteName(c.Site)
			if c.Promoted {
				damaged = "the snapshot, since a failover"
			}
			t.Add(c.ID, c.VolumeID, damaged)
		}
		w.Blank()
		w.Table(t)
	}
	for _, remedy := range advice.SnapshotRemedies(v) {
		w.Say(remedy)
	}
}
