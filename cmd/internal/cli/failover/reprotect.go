package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// reprotectFlags are the flags of reprotect.
type reprotectFlags struct {
	wait, force bool
	consent     term.Consent
}

func reprotectCommand(a *term.App) *cobra.Command {
	var f reprotectFlags
	cmd := &cobra.Command{
		Use:   "reprotect [CLUSTER] [SITE]",
		Short: "Resume replication to the former primary after a failover",
		Long: `Resume replication to the former primary after a failover. You can omit SITE if only one
site needs reprotection.

This discards the site's unreplicated writes. To recover them first, see 'lockstep
lost-writes'. The site is demoted automatically beforehand. Volumes that did not fail
over are kept.

The file driver resumes replication automatically, and quarantines unreplicated writes.
This command deletes the quarantined copies.

It is refused while the cluster does not serve at its active site, because these data
may then be the best that is left.

'lockstep failback --guided' includes this step.`,
		Example: "  lockstep reprotect prod@files default --wait",
		Args:    term.Arguments("[CLUSTER]", "[SITE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.wait {
				if follows, err := awaitReturn(a, cmd, args[0], strings.Join(args[1:], "")); follows || err != nil {
					return err
				}
			}
			return untilCurrent(a, f.consent, func() error { return confirmAndReprotect(a, cmd, args, f) })
		},
	}
	cmd.Flags().BoolVar(&f.wait, "wait", false, "wait until the site is reachable, demoted and fully synced, and show the progress")
	cmd.Flags().BoolVar(&f.force, "force", false, "discard even if the cluster does not serve at its active site")
	f.consent.Register(cmd)
	return a.DefaultToOnlyCluster(a.TakesReason(cmd))
}

// confirmAndReprotect shows what a site would lose, and discards it with the user's consent.
func confirmAndReprotect(a *term.App, cmd *cobra.Command, args []string, f reprotectFlags) error {
	cl, site, err := oldSiteOf(a, cmd, args)
	if err != nil {
		return err
	}
	asks := isAsked(a, f.consent)
	whyKeep := advice.WhyKeep(cl)
	if whyKeep != "" && asks && !f.force { // the node would refuse it after the question
		return term.Exit(term.ExitRefused, errors.New(whyKeep))
	}

	discard := advice.DiscardAt(cl, site)
	warning := slices.Concat(discard.Stakes, rescuesAt(a, cmd, cl.Name, site))
	if whyKeep != "" {
		warning = append(warning, "Warning: "+whyKeep+".")
	}
	if damage := advice.DamageWarning(cl, site); damage != "" && !asks { // otherwise the question has it
		a.Err.Say("warning: " + damage)
	}
	if err := a.Confirm(f.consent, args[0], "discarding unreplicated writes", warning...); err != nil {
		return err
	}

	r := client.DiscardRequest{Cluster: args[0], Site: site, Mark: discard.AsideMark(), Force: f.force, Situation: advice.SituationOf(cl)}
	if discard.Aside != nil {
		return discardAside(a, cmd, cl, r, f.wait)
	}
	return requestResync(a, cmd, cl, r, f.wait)
}

// rescuesAt returns lines that say how to rescue the site's unreplicated writes. If the node answers within 3
// seconds, they also say how many copies have been rescued.
func rescuesAt(a *term.App, cmd *cobra.Command, cluster, site string) []string {
	lines := []string{"To save the copies first, see 'lockstep lost-writes list " + cluster + "'."}
	if yes, _ := cmd.Flags().GetBool("yes"); yes || !a.CanAsk() { // no question shows them
		return lines
	}
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return lines
	}
	defer cancel()
	ctx, stop := context.WithTimeout(ctx, 3*time.Second) // whatever --timeout allows
	defer stop()
	if copies, err := c.LostWrites(ctx, cluster, site); err == nil && len(copies) > 0 {
		lines = append(lines, advice.Rescued(copies))
	}
	return lines
}

// oldSiteOf returns the cluster, and the site in the arguments or else the only site that needs reprotection. The
// user must confirm a specific site, so the choice is not left to the node.
func oldSiteOf(a *term.App, cmd *cobra.Command, args []string) (cl client.Cluster, site string, err error) {
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return cl, "", err
	}
	defer cancel()
	if cl, err = c.Cluster(ctx, args[0]); err != nil {
		return cl, "", err
	}

	sites := advice.DueSites(cl)
	switch {
	case len(args) == 2 && !advice.HasSite(cl, args[1]) && !slices.Contains(sites, args[1]):
		return cl, "", term.Exit(term.ExitRefused, fmt.Errorf("%s has no site %q: name one of %s", args[0], args[1], strings.Join(advice.SiteLabels(cl), ", ")))
	case len(args) == 2:
		return cl, cl.SiteID(args[1]), nil
	case len(sites) == 0:
		const next = "--wait waits for one that is unreachable, and 'lockstep cluster site list' shows whether each one is replicating"
		return cl, "", term.Exit(term.ExitRefused, fmt.Errorf("no site of %s is known to have data of its own: %s", args[0], next))
	case len(sites) == 1:
		return cl, sites[0], nil
	}
	return cl, "", term.Usage("%d sites of %s have unreplicated writes or quarantined copies: name one of %s",
		len(sites), args[0], strings.Join(cl.SiteLabels(sites), ", "))
}

// checkAndDiscard sends a request unless the cluster has changed for the worse, as it may during a question or a wait.
func checkAndDiscard(ctx context.Context, c *client.Client, r client.DiscardRequest) error {
	now, err := c.Cluster(ctx, r.Cluster)
	if err != nil {
		return err
	}
	if err := advice.CheckDiscard(r, now); err != nil {
		return err
	}
	_, err = c.Discard(ctx, r, "")
	return err
}

// discardAside makes a site delete its quarantined copies.
//
//nolint:revive // wait is the flag
func discardAside(a *term.App, cmd *cobra.Command, of client.Cluster, r client.DiscardRequest, wait bool) error {
	cluster := r.Cluster
	site := r.Site
	c, ctx, cancel, err := a.ClientToWait(cmd, wait)
	if err != nil {
		return err
	}
	defer cancel()

	if err := checkAndDiscard(ctx, c, r); err != nil {
		return err
	}
	if !wait {
		return a.Done("%s of %s discards its quarantined data; to see when that is done, type: lockstep cluster show %s", of.SitePhrase(site), cluster, cluster)
	}

	const discarding = "discarding"
	var aside client.Aside
	err = term.AwaitStatus(ctx, of.SitePhrase(site)+" of "+cluster, discarding, "lockstep cluster show "+cluster, func() (string, error) {
		cl, err := c.Cluster(ctx, cluster)
		aside = advice.AsideAt(cl, site)
		if aside.Discarding {
			return discarding, err
		}
		return "", err
	})

	switch {
	case err != nil:
		return err
	case aside.Copies > 0:
		return fmt.Errorf("the copies have changed meanwhile: %s", aside.Message)
	}
	return a.Done("%s of %s has discarded its quarantined data", of.SitePhrase(site), cluster)
}

// requestResync requests the resync of a former primary and, with wait, follows it to its end.
//
//nolint:revive // wait is the flag
func requestResync(a *term.App, cmd *cobra.Command, of client.Cluster, r client.DiscardRequest, wait bool) error {
	cluster := r.Cluster
	site := r.Site
	c, ctx, cancel, err := a.ClientToWait(cmd, wait)
	if err != nil {
		return err
	}
	defer cancel()

	if wait {
		if err := awaitSite(ctx, a, c, cluster, func(cl client.Cluster) string { return advice.Unclosed(cl, site) }); err != nil {
			return err
		}
	}

	if err := checkAndDiscard(ctx, c, r); err != nil {
		return err
	}
	if !wait {
		return a.Done("%s of %s is resyncing; to see its progress, type: lockstep cluster show %s", of.SitePhrase(site), cluster, cluster)
	}

	active, err := awaitResync(ctx, a, c, of.Naming, cluster, site)
	if err != nil {
		return err
	}
	return a.Done("%s of %s replicates from %s again", of.SitePhrase(site), cluster, of.SiteName(active))
}

// awaitResync prints the progress of a resync until its end, and returns the active site, from which the former
// primary now replicates.
func awaitResync(ctx context.Context, a *term.App, c *client.Client, of client.Naming, cluster, site string) (active string, err error) {
	begin := time.Now()
	var old client.OldSite
	err = term.AwaitStatus(ctx, of.SitePhrase(site)+" of "+cluster, client.OldSiteResyncing, "lockstep cluster show "+cluster, func() (string, error) {
		cl, err := c.Cluster(ctx, cluster)
		if err != nil {
			return "", err
		}

		last := old
		old = client.OldSite{}
		active = cl.ActiveBackendID
		if i := slices.IndexFunc(cl.OldSites, func(o client.OldSite) bool { return o.BackendID == site }); i >= 0 {
			old = cl.OldSites[i]
		}

		if old.Remaining < last.Remaining {
			term.NoteProgress(ctx)
		}
		if old.Message != "" && old.Message != last.Message {
			a.Err.Printf("%7.3fs  %s  %s\n", time.Since(begin).Seconds(), cluster, old.Message)
		}
		return old.State, nil
	})

	switch {
	case err != nil:
		return "", err
	case old.State != "":
		return "", fmt.Errorf("the resync ended early: %s of %s is %s", of.SitePhrase(site), cluster, old.State)
	case active == site:
		return "", fmt.Errorf("the resync ended early: a failover has made %s the active site of %s", of.SiteName(site), cluster)
	}
	return active, nil
}
