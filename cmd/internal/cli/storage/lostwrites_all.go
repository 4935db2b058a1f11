package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// bulkRescue is one run of 'lost-writes rescue --all'.
type bulkRescue struct {
	*term.App

	site string // empty for all sites
	wait bool
}

// rescuedCopy is the result for one copy.
type rescuedCopy struct {
	client.RescueOutcome

	Copy client.LostCopy `json:"copy"`
}

func (r *bulkRescue) run(cmd *cobra.Command, args []string) (err error) {
	var cluster string
	if len(args) > 0 {
		cluster = args[0]
	} else if cluster, err = r.OnlyCluster(cmd); err != nil {
		return err
	}
	c, ctx, cancel, err := r.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return err
	}
	defer cancel()

	// A site that does not answer must not keep the copies of the others from being saved.
	copies, unlisted := lostCopies(ctx, c, cluster, r.site)
	if unlisted != nil && len(copies) == 0 {
		return unlisted
	}
	results, err := r.start(ctx, c, cluster, copies)
	if err != nil {
		return errors.Join(err, errors.New("the rescues that have begun continue; for the rest, repeat this command"))
	}
	if r.wait {
		if err := r.await(ctx, c, results); err != nil {
			return err
		}
	}

	if err := r.Show(term.NotNil(results), func(w *term.Screen) { r.print(w, cluster, results) }); err != nil {
		return err
	}
	if err := errors.Join(unlisted, refusedRescues(results)); err != nil {
		return term.Exit(term.ExitPartly, err)
	}
	return nil
}

func (r *bulkRescue) start(ctx context.Context, c *client.Client, cluster string, copies []client.LostCopy) (results []rescuedCopy, _ error) {
	for _, site := range sitesOf(copies) {
		var references []string
		byReference := map[string]client.LostCopy{}
		for _, lost := range copies {
			switch {
			case lost.BackendID != site:
			case advice.IsRescued(lost): // it may have no known project, which the node would refuse
				earlier := client.RescueOutcome{Reference: lost.Reference, VolumeID: cmp.Or(lost.RescuedID, lost.RescuingID), Name: lost.RescuedName, Existing: true}
				results = append(results, rescuedCopy{RescueOutcome: earlier, Copy: lost})
			default:
				references = append(references, lost.Reference)
				byReference[lost.Reference] = lost
			}
		}

		if len(references) > 0 {
			r.Err.Printf("starting %s from %s\n", explain.Count(len(references), "rescue"), copies[0].SitePhrase(site))
		}
		outcomes, err := c.RescueCopies(ctx, cluster, site, references)
		if err != nil {
			return nil, err
		}

		for _, outcome := range outcomes {
			results = append(results, rescuedCopy{RescueOutcome: outcome, Copy: byReference[outcome.Reference]})
		}
	}
	return results, nil
}

// await waits for each volume, and records its failure. It returns an error only if the command must end.
func (r *bulkRescue) await(ctx context.Context, c *client.Client, results []rescuedCopy) error {
	for i, result := range results {
		if result.VolumeID == "" || result.Copy.RescuedID != "" || result.mayBeOutdated() {
			continue
		}
		r.Err.Printf("[%d/%d] waiting for %d GiB of %s\n", i+1, len(results), result.Copy.Size, cmp.Or(result.Copy.Name, result.Copy.ID))
		v, err := awaitVolume(ctx, c, client.Volume{ID: result.VolumeID}, "creating")
		switch {
		case err != nil && ctx.Err() != nil:
			return err
		case err != nil:
			results[i].Error = err.Error()
		case v.ReplicationStatus == string(fsm.ReplicationNotCapable):
			r.Err.Say("warning: " + advice.UnreplicatedRescue(v))
		}
	}
	return nil
}

func (r *bulkRescue) print(w *term.Screen, cluster string, results []rescuedCopy) {
	if len(results) == 0 {
		w.Say("no copy has unreplicated writes")
		return
	}
	t := term.Table{Header: []string{"ID", "NAME", "SITE", "RESULT", "VOLUME"}}
	for _, result := range results {
		t.Add(shortID(result.Copy), result.Copy.Name, result.Copy.SiteLabel(result.Copy.BackendID), r.wordFor(result), cmp.Or(result.Name, result.VolumeID))
	}
	w.Table(t)
	if slices.ContainsFunc(results, rescuedCopy.mayBeOutdated) {
		w.Say("A skipped copy was rescued earlier, but its driver cannot tell whether it has changed since.")
		w.Line("to rescue it again, type: lockstep lost-writes rescue " + cluster + " NAME --wait")
	}
	w.Line("", "to see what is rescued, type: lockstep lost-writes list "+cluster)
}

// mayBeOutdated reports whether the result is an earlier volume, which may lack the copy's newest writes.
func (c rescuedCopy) mayBeOutdated() bool { return c.Existing && c.Copy.EarlierRescueID != "" }

func (r *bulkRescue) wordFor(result rescuedCopy) string {
	switch {
	case result.Error != "":
		return "not rescued"
	case result.Copy.RescuedID != "":
		return "already rescued"
	case result.mayBeOutdated():
		return "skipped"
	case r.wait:
		return "rescued"
	}
	return "copying"
}

// refusedRescues returns why some copies were not rescued, or nil.
func refusedRescues(results []rescuedCopy) error {
	var causes []error
	for _, result := range results {
		if result.Error != "" {
			causes = append(causes, fmt.Errorf("%s: %s", cmp.Or(result.Copy.Name, result.Copy.ID), result.Error))
		}
	}
	if len(causes) == 0 {
		return nil
	}
	summary := fmt.Errorf("copies that were not rescued: %d of %d; rescue each by its name before you reprotect", len(causes), len(results))
	return errors.Join(append(causes, summary)...)
}
