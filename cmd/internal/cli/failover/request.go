package failover

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// failoverFlags are the flags that failover, switchover and failback share.
type failoverFlags struct {
	target, mode, reason, key string
	group                     string
	attached, wait            bool
	consent                   term.Consent
	run                       client.RunOptions

	recovery string
	point    time.Time

	allowGap, allowWorkingSite bool

	plan        bool
	planVersion string

	// situation identifies the state of the cluster that the user saw before confirming.
	situation string

	// alwaysAsk makes a person confirm even a planned failover that stops nothing.
	alwaysAsk bool
}

// request returns the request for a failover of what name identifies: a cluster, or a
// service outside clusters.
func (f *failoverFlags) request(cluster, host string) client.RunRequest {
	return client.RunRequest{
		RunOptions: f.run,
		Cluster:    cluster, Host: host, Group: f.group, AllowAttached: f.attached, BackendID: f.target, Mode: f.mode, Reason: f.reason,
		PlanVersion: f.planVersion, Recovery: f.recovery, Point: f.point, Situation: f.situation,
		AllowGap: f.allowGap, AllowWorkingSite: f.allowWorkingSite,
	}
}

// limit returns the usual time limit of the request.
func (f *failoverFlags) limit() time.Duration {
	if f.wait {
		return term.WaitTimeout
	}
	return f.callLimit()
}

// callLimit returns the usual time limit of a call that does not wait for a failover.
func (f *failoverFlags) callLimit() time.Duration {
	if f.run.Servers {
		return novaTimeout
	}
	return term.CallTimeout
}

// asks reports whether a person will confirm the request.
func (f *failoverFlags) asks(a *term.App) bool { return isAsked(a, f.consent) }

func (f *failoverFlags) registerMode(cmd *cobra.Command, mode string) {
	cmd.Flags().StringVar(&f.mode, "mode", mode, "forced: assume the active site is lost; planned: switchover without data loss")
	cmd.Flags().BoolVar(&f.allowWorkingSite, "allow-working-site", false, "force the failover even if the active site works, and lose its last writes")
}

// register adds the flags. The present value of wait is its default.
func (f *failoverFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.group, "group", "", "fail over only the replication group with this id")
	flags.BoolVar(&f.attached, "allow-attached", false, "switch even if clients that this command does not stop are attached")
	flags.StringVar(&f.reason, "reason", "", "reason to record")
	flags.StringVar(&f.key, "idempotency-key", "", "key that makes a repeated command safe: the same key requests only one failover")
	flags.BoolVar(&f.wait, "wait", f.wait, "wait until the failover and its run end, and show their progress")
	flags.BoolVar(&f.plan, "dry-run", false, "check what the failover would do, and start none")
	flags.StringVar(&f.planVersion, "plan-version", "", "refuse if the plan has another version by now")
	flags.BoolVar(&f.run.Servers, "instances", false, "also recover Nova instances; running instances reboot")
	flags.BoolVar(&f.run.Enable, "enable", false, "enable the cluster at the end, so that it takes new volumes")
	f.registerServers(cmd)
	f.consent.Register(cmd)
}

func (f *failoverFlags) validate() error {
	if modes := []string{client.Forced, client.Planned}; !slices.Contains(modes, f.mode) {
		return term.Usage("--mode %q: must be one of %s", f.mode, strings.Join(modes, ", "))
	}
	if err := term.CheckRecovery(f.recovery); err != nil {
		return err
	}
	if f.mode != client.Forced && (f.recovery != "" || !f.point.IsZero()) {
		return term.Usage("--recovery and --point need a forced failover, because a planned one loses no write")
	}
	if !f.run.Servers && f.run.HostsOff {
		return term.Usage("--hosts-off needs --instances")
	}
	if !f.run.Servers && f.run.OldDisksRemoved {
		return term.Usage("--old-disks-removed needs --instances")
	}
	if !f.run.Servers && len(f.run.LostHosts)+len(f.run.Leave) > 0 {
		return term.Usage("--lost-host and --leave need --instances")
	}
	return nil
}

// findGroup completes a shortened id in --group.
func (f *failoverFlags) findGroup(a *term.App, cmd *cobra.Command) error {
	if f.group == "" {
		return nil
	}
	return a.Within(cmd, term.CallTimeout, func(ctx context.Context, c *client.Client) error {
		id, err := term.FindID("group", f.group, term.ToChange, c.Groups(ctx), func(g client.Group) string { return g.ID })
		f.consent.Expand(f.group, id)
		f.group = id
		return err
	})
}

// requestFailover requests a failover and, with --wait, follows it to its end.
func requestFailover(a *term.App, cmd *cobra.Command, name string, f failoverFlags) error {
	if err := f.validate(); err != nil {
		return err
	}
	if err := f.findGroup(a, cmd); err != nil {
		return err
	}
	if f.plan {
		return planFailover(a, cmd, name, f)
	}
	if err := f.awaitHistory(a, cmd, func(cl client.Cluster) bool { return term.Names(name, cl) }); err != nil {
		return err
	}
	return untilCurrent(a, f.consent, func() error { return confirmAndRequest(a, cmd, name, f) })
}

// confirmAndRequest is one attempt of [requestFailover].
func confirmAndRequest(a *term.App, cmd *cobra.Command, name string, f failoverFlags) error {
	p, err := stakes(a, cmd, name, f)
	if err != nil {
		return err
	}
	f.situation = p.Situation
	isUnseen := false
	if f.situation == "" && f.asks(a) { // there is no plan without a leader
		known := knownCluster(a, cmd, name)
		f.situation = known.Situation
		isUnseen = p.Version == "" && known.Name == ""
	}

	if f.mode == client.Forced {
		err = confirmForced(a, cmd, name, f, p)
	} else {
		f.attached, err = confirmPlanned(a, cmd, name, f, p)
	}
	if err != nil {
		return err
	}

	// The outage that hid the cluster may have ended while the question was open.
	if isUnseen && f.mode == client.Forced {
		now := knownCluster(a, cmd, name)
		if why := advice.WhyUnseen(now); why != "" {
			return advice.Outdated(why)
		}
		f.situation = now.Situation
	}

	c, ctx, cancel, err := a.ClientFor(cmd, f.limit())
	if err != nil {
		return err
	}
	defer cancel()
	record, err := f.send(ctx, a, c, name)
	if err != nil {
		return f.explainRefusal(a, cmd, err, name)
	}
	if f.wait {
		a.Err.Printf("failover %s of %s to %s is accepted\n", record.ID, record.Subject(), record.SiteName(record.Target))
	}
	return f.report(ctx, a, c, record)
}

// explainRefusal is [withSiteChoices], except for a group, whose active site may differ from its cluster's.
func (f *failoverFlags) explainRefusal(a *term.App, cmd *cobra.Command, refusal error, name string) error {
	if f.group != "" {
		return refusal
	}
	return withSiteChoices(a, cmd, refusal, name, f.target)
}

// report shows a failover that was accepted, or its run.
func (f *failoverFlags) report(ctx context.Context, a *term.App, c *client.Client, record client.Failover) error {
	switch asked := record.Run != "" && (f.run.Servers || f.run.Enable); {
	case f.wait && asked:
		return watchRun(ctx, a, c, record.Run, asRun)
	case f.wait && record.Run != "":
		return watchRun(ctx, a, c, record.Run, asFailover)
	case f.wait:
		return watch(ctx, a, c, record)
	case asked:
		r, err := c.Run(ctx, record.Run)
		if err != nil {
			return stillRunningError(ctx, "run", "history runs watch", record.Run, err)
		}
		return showAccepted(a, r)
	}

	return a.Show(record, func(w *term.Screen) {
		if advice.Unneeded(record) {
			printEnd(w, record)
			return
		}
		w.Printf("failover %s of %s to %s: %s\nwatch it with: %s\n", record.ID, record.Subject(), record.SiteName(record.Target), record.Phase, watchCommand(record))
	})
}

func watchCommand(f client.Failover) string {
	if f.Run != "" {
		return "lockstep history runs watch " + f.Run
	}
	return "lockstep history failovers watch " + f.ID
}

// clusterOrHost calls with name as a cluster. If no cluster has that name, it calls again
// with name as a standalone member.
func clusterOrHost(name string, call func(cluster, host string) error) error {
	err := call(name, "")
	if !term.Missing(err) {
		return err
	}
	if second := call("", name); !term.Missing(second) {
		return second
	}
	return err
}
