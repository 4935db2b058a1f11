package backup

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/setup"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// namedUnrecorded is how many volumes without a record the command names for each cluster.
const namedUnrecorded = 20

// nameUnrecordedVolumes names the volumes that the storage has and the state lacks, such as those that were created
// after a restored backup. What it cannot list is only a warning, because the confirmation has succeeded.
func nameUnrecordedVolumes(a *term.App, cmd *cobra.Command) error {
	c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		a.Err.Say(fmt.Sprintf("warning: the storage may have volumes without a record (%v): see 'lockstep volume manageable'", err))
		return nil
	}

	for _, cl := range clusters {
		done := a.IfSlow("looking for volumes without a record in " + cl.Name)
		found, err := unrecordedVolumes(ctx, c, cl.Name)
		done()
		if len(found) > 0 {
			printUnrecorded(a.Err, cl.Name, found)
		}
		if err != nil {
			a.Err.Say(fmt.Sprintf("warning: the storage of %s may have volumes without a record, and cannot list them (%v): "+
				"repeat this command, or compare 'lockstep volume list --all-projects' with the storage", cl.Name, err))
		}
	}
	return nil
}

// unrecordedVolumes returns one more volume than is named, if the cluster has that many.
func unrecordedVolumes(ctx context.Context, c *client.Client, cluster string) (found []client.ManageableVolume, _ error) {
	for v, err := range c.ManageableVolumes(ctx, cluster) {
		if err != nil {
			return found, err
		}
		if v.ID == "" {
			found = append(found, v)
		}
		if len(found) > namedUnrecorded {
			break
		}
	}
	return found, nil
}

// printUnrecorded prints no line that could be pasted as it is. The storage knows neither a volume's type nor its key.
func printUnrecorded(w *term.Screen, cluster string, found []client.ManageableVolume) {
	w.Blank()
	w.Say("The storage of " + cluster + " has volumes without a record, which no failover covers:")
	for _, v := range found[:min(len(found), namedUnrecorded)] {
		w.Line("  " + setup.Quote(v.Reference.Name))
		if !v.Safe {
			w.Printf("    not yet: %s\n", v.Reason)
		}
	}
	if len(found) > namedUnrecorded {
		w.Line("for the others, type: lockstep volume manageable " + cluster)
	}
	w.Say("Ask their owners which are still wanted, because some may have been deleted. Stop all use of each, because it gets a new ID. " +
		"An encrypted volume also needs its key: see \"Recover a volume's key\" in docs/encryption.md.")
	w.Line("next: as an administrator in the owner's project, type: lockstep volume manage " + cluster + " REFERENCE --type TYPE --wait")
}
