package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	mebibyte        = 1 << 20
	maxMebibyteRate = 1 << 20
)

// diskProtection is one run of 'instances protect'.
type diskProtection struct {
	*term.App

	asked              client.DiskSelection
	none, dryRun, wait bool
	consent            term.Consent
}

func instancesProtectCommand(a *term.App) *cobra.Command {
	p := &diskProtection{App: a}
	cmd := &cobra.Command{
		Use: "protect [CLUSTER]", Short: "Replicate the disks that Nova keeps itself, such as root disks from images",
		Long: `Select the instances whose root, ephemeral, swap and config disks are replicated, and fail over
with the cluster's volumes. This needs Lockstep's Ceph driver with the option nova_pool. Each
disk is first flattened, so that it no longer shares data with its image. --dry-run shows
how much space that takes.

A selection replaces the earlier one, and also applies to instances that are created later.
Without one, the command shows the present selection and its progress. With --wait, the exit
code is 1 if a problem keeps an instance from being replicated.`,
		Example: "  lockstep instances protect --all --dry-run\n  lockstep instances protect prod@ceph --property dr=yes --wait",
		Args:    term.Arguments("[CLUSTER]"),
		RunE:    func(cmd *cobra.Command, args []string) error { return p.run(cmd, args) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&p.asked.All, "all", false, "select all instances")
	flags.StringSliceVar(&p.asked.Projects, "project", nil, "select the instances of these projects, by `ID`")
	flags.StringVar(&p.asked.Property, "property", "", "select the instances with this property, as `KEY=VALUE`")
	flags.BoolVar(&p.none, "none", false, "select no instance, and delete the replicas of all such disks")
	flags.Int64Var(&p.asked.Rate, "rate", 0, "flatten at most this many MiB per second, on average (at first 64)")
	flags.BoolVar(&p.dryRun, "dry-run", false, "show the instances and the cost, and change nothing")
	flags.BoolVar(&p.wait, "wait", false, "wait until all selected instances are replicated, and show the progress")
	p.consent.Register(cmd)
	return a.TakesReason(cmd)
}

// selectsSome reports whether the flags name projects or a property.
func (p *diskProtection) selectsSome() bool {
	return len(p.asked.Projects) > 0 || p.asked.Property != ""
}

func (p *diskProtection) checkFlags(cmd *cobra.Command) error {
	key, value, _ := strings.Cut(p.asked.Property, "=")
	switch {
	case cmd.Flags().Changed("property") && (key == "" || value == ""):
		return term.Usage("--property %q must be KEY=VALUE", p.asked.Property)
	case cmd.Flags().Changed("project") && len(p.asked.Projects) == 0:
		return term.Usage("--project needs the ID of a project")
	case p.none && p.asked.SelectsAny():
		return term.Usage("--none excludes --all, --project and --property")
	case p.asked.All && p.selectsSome():
		return term.Usage("--all excludes --project and --property")
	case cmd.Flags().Changed("rate") && (p.asked.Rate < 1 || p.asked.Rate > maxMebibyteRate):
		return term.Usage("--rate %d must be 1 to %d MiB per second", p.asked.Rate, maxMebibyteRate)
	case p.dryRun && p.wait:
		return term.Usage("--dry-run changes nothing, so omit --wait")
	}
	return nil
}

func (p *diskProtection) run(cmd *cobra.Command, args []string) error {
	if err := p.checkFlags(cmd); err != nil {
		return err
	}
	args, err := p.WithCluster(cmd, args)
	if err != nil {
		return err
	}

	cluster := args[0]
	selects := p.none || p.asked.SelectsAny()
	changes := selects || p.asked.Rate != 0
	switch {
	case p.dryRun:
		return p.showDryRun(cmd, cluster)
	case !changes && !p.wait:
		return p.Reading(p.showPresent)(cmd, args)
	case selects && !p.consent.Yes:
		if err := p.askConsent(cmd, cluster); err != nil {
			return err
		}
	case p.selectsSome():
		if err := p.checkSelection(cmd, cluster); err != nil {
			return err
		}
	}

	c, ctx, cancel, err := p.ClientToWait(cmd, p.wait)
	if err != nil {
		return err
	}
	defer cancel()
	selection, err := p.selection(ctx, c, cluster)
	if err != nil {
		return err
	}

	if changes {
		changed, err := c.SelectDisks(ctx, cluster, selection)
		if err != nil {
			return err
		}
		if !p.wait {
			return p.Show(changed, func(w *term.Screen) {
				w.Say(cluster + " now replicates the disks of " + advice.DiskSelection(changed.Selection) + ".")
				w.Line("to see the progress, type: lockstep instances protect " + cluster + " --wait")
			})
		}
	}

	result, err := awaitDisks(ctx, c, cluster, p.Err)
	if result.Cluster == "" {
		return err
	}
	return cmp.Or(p.Show(result, func(w *term.Screen) { printDiskReplication(w, result) }), err)
}

// selection returns what the flags ask for. If they select nothing, the present selection stays.
func (p *diskProtection) selection(ctx context.Context, c *client.Client, cluster string) (client.DiskSelection, error) {
	selection := p.asked
	if !p.none && !p.asked.SelectsAny() {
		present, err := c.DiskReplication(ctx, cluster)
		if err != nil {
			return selection, err
		}
		selection = present.Selection
	}
	selection.Rate = p.asked.Rate * mebibyte
	return selection, nil
}

func (p *diskProtection) showPresent(ctx context.Context, c *client.Client, args []string) error {
	present, err := c.DiskReplication(ctx, args[0])
	if err != nil {
		return err
	}
	return p.Show(present, func(w *term.Screen) { printDiskReplication(w, present) })
}

func (p *diskProtection) plan(cmd *cobra.Command, cluster string) (client.DiskPlan, error) {
	c, ctx, cancel, err := p.ClientFor(cmd, listTimeout)
	if err != nil {
		return client.DiskPlan{}, err
	}
	defer cancel()
	selection, err := p.selection(ctx, c, cluster)
	if err != nil {
		return client.DiskPlan{}, err
	}
	defer p.IfSlow("waiting for Nova's list of all instances, and for the sizes of their disks")()
	return c.PlanDisksWithCost(ctx, cluster, selection)
}

func (p *diskProtection) showDryRun(cmd *cobra.Command, cluster string) error {
	plan, err := p.plan(cmd, cluster)
	if err != nil {
		return err
	}
	return p.Show(plan, func(w *term.Screen) { printDiskPlan(w, plan) })
}

// checkSelection prints the warnings of a dry run, and returns its refusal.
func (p *diskProtection) checkSelection(cmd *cobra.Command, cluster string) error {
	c, ctx, cancel, err := p.ClientFor(cmd, listTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	selection, err := p.selection(ctx, c, cluster)
	if err != nil {
		return err
	}
	defer p.IfSlow("waiting for Nova's list of all instances")()
	plan, err := c.PlanDisks(ctx, cluster, selection)
	printDiskWarnings(p.Err, plan)
	return err
}

// askConsent shows the dry run. Only the deletion of replicas needs consent from a script.
func (p *diskProtection) askConsent(cmd *cobra.Command, cluster string) error {
	plan, err := p.plan(cmd, cluster)
	if err != nil {
		return err
	}
	printDiskPlan(p.Err, plan)
	p.Err.Blank()
	if plan.Stop > 0 {
		return p.Confirm(p.consent, cluster, "stopping the replication of "+explain.Count(plan.Stop, "instance"),
			"A site loss would then lose the disks of "+explain.Count(plan.Stop, "instance")+".")
	}
	if plan.Start == 0 || !p.CanAsk() {
		return nil
	}
	accepted, err := p.Offer(p.consent, "Start the replication?")
	if err == nil && !accepted {
		return term.Exit(term.ExitUsage, errors.New("not confirmed: nothing was done"))
	}
	return err
}

func printDiskPlan(w *term.Screen, plan client.DiskPlan) {
	t := term.Table{Header: []string{"INSTANCE", "NAME", "HOST", "REPLICATION", "TO FLATTEN", "AT THE TARGET"}}
	var problems notes
	for _, in := range plan.Instances {
		var toFlatten, atTarget string
		if in.Cost != nil {
			toFlatten = advice.Bytes(in.Cost.FlattenBytes)
			atTarget = advice.Bytes(in.Cost.TargetBytes)
		}
		t.Add(in.ID, in.Name, in.Host, in.Change, toFlatten, atTarget)
		if in.Problem != "" && in.Problem != plan.Problem {
			problems.add(cmp.Or(in.Name, in.ID), in.Problem)
		}
	}

	printFirstInstances(w, t, len(plan.Instances), plan.Start+plan.Keep+plan.Stop)
	problems.print(w)

	for _, sentence := range advice.DiskPlan(plan) {
		w.Say(sentence)
	}
	printDiskWarnings(w, plan)
	if plan.Problem != "" {
		w.Line("no replication starts until this is fixed: " + plan.Problem)
	}
}

func printDiskWarnings(w *term.Screen, plan client.DiskPlan) {
	for _, warning := range plan.Warnings {
		w.Line("warning: " + warning)
	}
}

func printDiskReplication(w *term.Screen, r client.DiskReplication) {
	t := term.Table{Header: []string{"INSTANCE", "NAME", "HOST", "DISKS", "SIZE", "STAGE"}}
	var problems notes
	for _, in := range r.Instances {
		var size int64
		for _, d := range in.Disks {
			size += d.Size
		}
		t.Add(in.ID, in.Name, in.Host, fmt.Sprint(len(in.Disks)), fmt.Sprintf("%d GiB", size), in.Stage)
		if in.Problem != "" {
			problems.add(cmp.Or(in.Name, in.ID), in.Problem)
		}
	}

	printFirstInstances(w, t, len(r.Instances), r.Total())
	problems.print(w)

	if !r.Selection.SelectsAny() && len(r.Instances) == 0 {
		w.Say(r.Cluster + " replicates the disks of no instance.")
		w.Line("to see what that would cost, type: lockstep instances protect " + r.Cluster + " --all --dry-run")
		return
	}

	w.Say(fmt.Sprintf("%s replicates the disks of %s, and flattens at %s/s.", r.Cluster, advice.DiskSelection(r.Selection), advice.Bytes(r.Selection.Rate)))
	w.Say(advice.DiskProgress(r) + ".")
}

// printFirstInstances prints a table that may list only some of the instances.
func printFirstInstances(w *term.Screen, t term.Table, listed, total int) {
	if listed == 0 {
		return
	}
	w.Table(t)
	if total > listed {
		w.Printf("and %d more\n", total-listed)
	}
	w.Blank()
}
