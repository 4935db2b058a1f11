package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

func lostWritesCommand(a *term.App) *cobra.Command {
	return term.Parent("lost-writes", "Recover unreplicated writes from the former primary",
		a.DefaultToOnlyCluster(&cobra.Command{
			Use: "list [CLUSTER] [SITE]", Short: "List the copies that may contain unreplicated writes", Args: term.Arguments("[CLUSTER]", "[SITE]"),
			RunE: a.ReadingLong(func(ctx context.Context, c *client.Client, args []string) error {
				site := strings.Join(args[1:], "") // empty without the argument
				return listLostCopies(ctx, a, c, args[0], site)
			}),
		}),
		rescueCommand(a),
	)
}

// listLostCopies prints the copies at the sites that answer, and returns an error for the other sites.
func listLostCopies(ctx context.Context, a *term.App, c *client.Client, cluster, site string) error {
	all, errList := lostCopies(ctx, c, cluster, site)
	cl, _ := c.Cluster(ctx, cluster) // only for advice
	errList = explainUnreachable(errList, cl, site)
	if errList != nil && len(all) == 0 {
		return errList
	}

	cl.Name = cluster
	if cl.OutOfReach > 0 {
		a.Err.Say(advice.StayedWhole(cl))
	}
	errShow := a.Show(term.NotNil(all), func(w *term.Screen) { printLost(w, cl, all) })
	return errors.Join(errShow, errList)
}

// lostCopies lists one site, or all of them.
func lostCopies(ctx context.Context, c *client.Client, cluster, site string) ([]client.LostCopy, error) {
	sites := []string{site}
	if site == "" {
		cl, err := c.Cluster(ctx, cluster)
		if err != nil {
			return nil, err
		}
		sites = advice.SiteLabels(cl)
	}
	return c.LostWritesAt(ctx, cluster, sites)
}

func printLost(w *term.Screen, cl client.Cluster, all []client.LostCopy) {
	if len(all) == 0 {
		w.Say("no copy has unreplicated writes")
		return
	}
	PrintLostCopies(w, cl, all)
	printStepAfterRescue(w, cl, sitesOf(all)...)
}

// PrintLostCopies prints a table for each site, with the latest write first, and says how to rescue a copy.
func PrintLostCopies(w *term.Screen, cl client.Cluster, all []client.LostCopy) {
	latestFirst := slices.Clone(all)
	slices.SortStableFunc(latestFirst, func(a, b client.LostCopy) int { return b.WrittenAt.Compare(a.WrittenAt) })

	for _, site := range sitesOf(all) {
		t := term.Table{Header: []string{"ID", "NAME", "KIND", "GIB", "LAST WRITE", "RESCUED AS", "PROJECT"}}
		for _, c := range latestFirst {
			if c.BackendID == site {
				t.Add(shortID(c), c.Name, cmp.Or(c.Kind, "no record"), strconv.FormatInt(c.Size, 10), term.Clock(c.WrittenAt),
					rescuedAs(c), cmp.Or(c.ProjectID, "unknown"))
			}
		}

		w.Printf("%s has these copies, which may contain writes that no other site has:\n", advice.Capitalize(cl.SitePhrase(site)))
		w.Table(t)
		if hasWriteAfterFailover(cl, site, all) {
			w.Say("A last write after the failover need not mean split brain: it may be when Ceph replayed the image's journal, once the site was back.")
		}
		if warning := advice.DamageWarning(cl, site); warning != "" {
			w.Say(warning)
		}
		w.Blank()
	}

	if advice.Unrescued(all) > 0 {
		w.Line("A rescue saves a copy as a new volume, and leaves the volume in use unchanged.")
		w.Printf("next: lockstep lost-writes rescue %s NAME --wait\n", cl.Name)
		if len(all) > 1 {
			w.Line("To rescue every copy, type --all in place of NAME.")
		}
	} else {
		w.Line("Each of these copies is rescued.")
	}
}

func rescuedAs(c client.LostCopy) string {
	if c.RescuingID != "" {
		return "(copying)"
	}
	if c.EarlierRescueID != "" {
		return c.EarlierRescueID + " (the copy may have changed since)"
	}
	return cmp.Or(c.RescuedName, c.RescuedID)
}

// hasWriteAfterFailover reports whether a copy at a former primary was written after the cluster had left that site.
func hasWriteAfterFailover(cl client.Cluster, site string, all []client.LostCopy) bool {
	i := slices.IndexFunc(cl.OldSites, func(old client.OldSite) bool { return old.BackendID == site && !old.LeftAt.IsZero() })
	return i >= 0 && slices.ContainsFunc(all, func(c client.LostCopy) bool {
		return c.BackendID == site && c.WrittenAt.After(cl.OldSites[i].LeftAt)
	})
}

// shortID keeps a row within a terminal. A copy without a record has only its id, so that stays whole.
func shortID(c client.LostCopy) string {
	if c.Kind == "" {
		return c.ID
	}
	return c.ID[:min(len(c.ID), term.ToChange)]
}

// sitesOf returns the sites of copies, which are listed site by site.
func sitesOf(all []client.LostCopy) (sites []string) {
	for _, c := range all {
		sites = append(sites, c.BackendID)
	}
	return slices.Compact(sites)
}

// explainUnreachable puts an explanation before the driver's error for a site that is known to be unreachable,
// as it is after most forced failovers.
func explainUnreachable(err error, cl client.Cluster, only string) error {
	for _, site := range advice.Sites(cl) {
		if err != nil && site.State == client.SiteAway && (only == "" || cl.SiteID(only) == site.Name) {
			return errors.Join(
				fmt.Errorf("%s is unreachable, and only that site knows its unreplicated writes: repeat this command when it is back", site.Phrase()),
				errors.New("until then, see the time span that was lost with: lockstep history failovers show "+cmp.Or(cl.LastFailover, "latest")),
				err,
			)
		}
	}
	return err
}

// printStepAfterRescue prints the next step after the rescues at the given sites.
func printStepAfterRescue(w *term.Screen, cl client.Cluster, sites ...string) {
	if !advice.MayDiscard(cl) {
		w.Line("when you have what you need, type: lockstep status")
		return
	}
	w.Line("when you have what you need, discard the copies; rescued volumes stay:")
	for _, site := range sites {
		w.Printf("  lockstep reprotect %s %s --wait\n", cl.Name, cl.SiteLabel(site))
	}
}

func rescueCommand(a *term.App) *cobra.Command {
	var r client.RescueRequest
	var site string
	var wait, all bool
	cmd := &cobra.Command{
		Use: "rescue [CLUSTER] VOLUME", Short: "Recover unreplicated writes into a new volume",
		Args: func(cmd *cobra.Command, args []string) error {
			if all {
				return term.Arguments("[CLUSTER]")(cmd, args)
			}
			return term.Arguments("[CLUSTER]", "VOLUME")(cmd, args)
		},
		Long: `Copy the former primary's version of a volume into a new volume of the same project and type.
VOLUME is a name, an id or a reference from 'lockstep lost-writes list'. The original volume
is not modified. The new volume counts toward the project's quota, and may exceed it.
It is replicated, so that it follows the failback. With a vendor's driver, the type decides.

A copy that is rescued already gets a further volume only with another --name.
With --all, the exit code is 4 if some copies were not rescued.`,
		Example: "  lockstep lost-writes rescue prod@ceph db --wait\n  lockstep lost-writes rescue prod@ceph --all --wait",
		RunE: func(cmd *cobra.Command, args []string) error {
			if all && r != (client.RescueRequest{}) {
				return term.Usage("--name and --project are for one copy: leave them out, or name a VOLUME in place of --all")
			}
			if all {
				return (&bulkRescue{App: a, site: site, wait: wait}).run(cmd, args)
			}

			if len(args) == 1 {
				cluster, err := a.OnlyCluster(cmd)
				if err != nil {
					return err
				}
				args = []string{cluster, args[0]}
			}

			c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout) // finding the copy may take minutes
			if err != nil {
				return err
			}
			defer cancel()
			lost, err := findLost(ctx, c, args[0], site, args[1])
			if err != nil {
				return err
			}

			r.Reference = lost.Reference
			outcome, err := c.RescueCopy(ctx, args[0], lost.BackendID, r)
			if err != nil {
				return err
			}
			sayRescue(a.Err, lost, outcome)

			waitWhile := ""
			if wait {
				waitWhile = "creating"
			}
			v, err := awaitVolume(ctx, c, client.Volume{ID: outcome.VolumeID}, waitWhile)
			if err != nil {
				return err
			}

			if v.ReplicationStatus == string(fsm.ReplicationNotCapable) {
				a.Err.Say("warning: " + advice.UnreplicatedRescue(v))
			}

			cl, _ := c.Cluster(ctx, args[0]) // only for advice
			return a.Show(v, func(w *term.Screen) {
				printVolume(w, v, "")
				w.Line("", "to see what is rescued, type: lockstep lost-writes list "+args[0])
				printStepAfterRescue(w, cl, lost.BackendID)
			})
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&site, "site", "", "the site of the copy, if several have one")
	flags.StringVar(&r.Name, "name", "", "name of the new volume; default: NAME-rescued")
	flags.StringVar(&r.ProjectID, "project", "", "id of the project that gets it, if the list knows none; for administrators")
	flags.BoolVar(&all, "all", false, "rescue every copy that is not rescued yet, in place of VOLUME")
	flags.BoolVar(&wait, "wait", false, "wait until the new volume is available")
	return a.TakesReason(cmd)
}

// sayRescue says whether a rescue makes a volume, and whether the copy has one already.
func sayRescue(w *term.Screen, lost client.LostCopy, outcome client.RescueOutcome) {
	if outcome.Existing {
		w.Say(advice.AlreadyRescued(outcome) + "; for a further volume, add --name with another name")
		return
	}
	if earlier := cmp.Or(lost.RescuedName, lost.RescuedID, lost.RescuingID); earlier != "" {
		w.Say("this copy is already rescued as " + earlier + ", and gets a further volume")
	}
	w.Printf("copying %d GiB from %s into volume %s\n", lost.Size, lost.SitePhrase(lost.BackendID), outcome.VolumeID)
}

// findLost returns the one copy that a user means.
func findLost(ctx context.Context, c *client.Client, cluster, site, name string) (client.LostCopy, error) {
	all, err := lostCopies(ctx, c, cluster, site)
	all = slices.DeleteFunc(all, func(c client.LostCopy) bool {
		matches := c.Reference == name || c.ID == name || shortID(c) == name || c.Name == name
		return name == "" || !matches
	})

	switch len(all) {
	case 0:
		if err != nil {
			return client.LostCopy{}, err // the copy may be at a site that has not answered
		}
		notFound := fmt.Errorf("%q is not among the unreplicated writes of %s; type: lockstep lost-writes list %s",
			name, cmp.Or(site, "any site"), cluster)
		return client.LostCopy{}, term.Exit(term.ExitRefused, notFound)
	case 1:
		return all[0], nil
	}
	var choices []string
	for _, c := range all {
		choices = append(choices, c.Reference+" --site "+c.SiteLabel(c.BackendID))
	}
	return client.LostCopy{}, term.Usage("%d copies match %q: name one of %s", len(all), name, strings.Join(choices, ", "))
}
