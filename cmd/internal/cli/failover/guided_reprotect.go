package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/storage"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// awaitPrimary waits until the primary site is back and demoted. Only then are its unreplicated writes final.
func (g *guidedFailback) awaitPrimary(cl client.Cluster) error {
	if err := g.watchUnfinished(cl); err != nil {
		return err
	}
	cl, err := g.await(cl.Name, advice.AwaitedReturn)
	if err != nil {
		return err
	}
	if err := refuseUnlessServing(cl); err != nil {
		return err
	}
	g.Err.Printf("%s of %s is reachable\n", cl.SitePhrase(primary), cl.Name)
	return nil
}

// refuseUnlessServing returns an error while the primary site's data may be the best copy that is left.
func refuseUnlessServing(cl client.Cluster) error {
	if advice.MayDiscard(cl) {
		return nil
	}
	return term.Exit(term.ExitRefused, fmt.Errorf("%s does not serve volumes at %s, so a failback without loss is impossible: "+
		"type 'lockstep status' for the next step", cl.Name, cl.ActiveBackendID))
}

// reprotect makes the primary site replicate from the active site, and waits until it has caught up.
func (g *guidedFailback) reprotect(cl client.Cluster) error {
	if isAtPrimary(cl) {
		g.Err.Printf("nothing to do for %s\n", cl.Name)
		return nil
	}
	if err := g.discardUnreplicated(cl); err != nil {
		return err
	}
	cl, err := g.await(cl.Name, func(cl client.Cluster) string { return advice.AwaitedSync(cl, primary) })
	if err != nil {
		return err
	}
	g.Err.Printf("%s of %s needs no further reprotection\n", cl.SitePhrase(primary), cl.Name)
	return nil
}

// discardUnreplicated shows the writes that only the primary site has, and discards them with the user's consent.
func (g *guidedFailback) discardUnreplicated(cl client.Cluster) error {
	if advice.IsDiscarding(cl, primary) { // the user has confirmed that in an earlier command
		return g.watchResync(cl)
	}

	isDue := func(cl client.Cluster) bool { return slices.Contains(advice.DueSites(cl), primary) }
	copies, err := g.lostCopies(cl.Name)
	switch {
	case g.cmd.Context().Err() != nil:
		return term.Exit(term.ExitRefused, errInterruptedBeforeDiscard)
	case err != nil:
		g.Err.Say("warning: the unreplicated writes are unknown: " + err.Error())
	case len(copies) == 0:
		g.Err.Printf("%s of %s has no unreplicated writes\n", cl.SitePhrase(primary), cl.Name)
	case !isDue(cl): // a member reports quarantined copies a moment after the driver lists them
		if cl, err = g.await(cl.Name, func(cl client.Cluster) string {
			if isDue(cl) {
				return ""
			}
			return "no member has reported the quarantined copies yet"
		}); err != nil {
			return err
		}
		return g.discardUnreplicated(cl)
	default:
		storage.PrintLostCopies(g.Err, cl, copies)
	}

	if !isDue(cl) {
		return nil
	}

	discard := advice.DiscardAt(cl, primary)
	if err := g.confirmDiscard(cl.Name, discard, copies); err != nil {
		return err
	}
	r := client.DiscardRequest{Cluster: cl.Name, Site: primary, Mark: discard.AsideMark(), Situation: advice.SituationOf(cl)}
	if discard.Aside != nil {
		return discardAside(g.App, g.cmd, cl, r, true)
	}
	return requestResync(g.App, g.cmd, cl, r, true)
}

// discardOldDisks deletes, with the user's consent, the disks that the failback has quarantined in Nova's pool.
// Lockstep has no records of such disks. If anything else is quarantined too, it deletes nothing: the operator must
// review those copies, as the status advises.
func (g *guidedFailback) discardOldDisks(before client.Cluster) error {
	if !before.Nova || !g.flags.run.Servers {
		return nil
	}
	cl, err := g.cluster(before.Name)
	if err != nil || !isAtPrimary(cl) {
		return err
	}
	copies, _ := g.lostCopies(cl.Name) // a driver that cannot list them has quarantined no disks
	if len(copies) == 0 || slices.ContainsFunc(copies, func(c client.LostCopy) bool { return c.Kind != "" }) {
		return nil
	}

	g.Err.Say("the primary site has quarantined the old disks of instances that have returned with newer ones")
	if !g.discard && !g.CanAsk() {
		g.Err.Printf("to free their space, type: lockstep reprotect %s %s\n", cl.Name, cl.SiteLabel(primary))
		return nil
	}
	if !g.discard {
		if accepted, err := g.Offer(term.Consent{}, "Review and delete them now?"); err != nil || !accepted {
			return err
		}
	}
	return g.discardUnreplicated(cl)
}

// watchResync shows the progress of a resync, if there is one.
func (g *guidedFailback) watchResync(cl client.Cluster) error {
	return g.Within(g.cmd, term.WaitTimeout, func(ctx context.Context, c *client.Client) error {
		_, err := awaitResync(ctx, g.App, c, cl.Naming, cl.Name, primary)
		return err
	})
}

var errInterruptedBeforeDiscard = errors.New("interrupted, and nothing was discarded")

func (g *guidedFailback) lostCopies(cluster string) ([]client.LostCopy, error) {
	c, ctx, cancel, err := g.ClientFor(g.cmd, term.WaitTimeout)
	if err != nil {
		return nil, err
	}
	defer cancel()
	defer g.IfSlow("waiting: the driver is looking for unreplicated writes")()
	return c.LostWrites(ctx, cluster, primary)
}

// confirmDiscard asks before unreplicated writes are discarded. It ignores --yes, so that this flag alone never
// lets a failback destroy data.
func (g *guidedFailback) confirmDiscard(cluster string, discard advice.Discard, copies []client.LostCopy) error {
	if g.discard {
		return nil
	}
	if !g.CanAsk() {
		return term.Usage("reprotecting %s discards the unreplicated writes of its primary site: rescue what you need, then add --discard-unreplicated",
			cluster)
	}
	warning := discard.Stakes
	if len(copies) > 0 {
		warning = append(warning, advice.Rescued(copies), "To rescue more first, press Ctrl-C.")
	}
	g.Err.Blank()
	if err := g.Confirm(term.Consent{}, cluster, "discarding unreplicated writes", warning...); err != nil || len(copies) == 0 {
		return err
	}

	// A volume that rescued a copy may have been deleted while the question was open.
	now, _ := g.lostCopies(cluster) // without a list, the consent stands
	if advice.Unrescued(now) > advice.Unrescued(copies) {
		return advice.Outdated("more copies than were shown are not rescued")
	}
	return nil
}
