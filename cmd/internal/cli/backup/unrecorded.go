package backup

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/setup"
	"github.com/lockstep-storage/lockstep/fsm"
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
			printUnrecorded(a.Err, cl.Name, typeToRegister(ctx, c, cl), found)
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

// typeToRegister returns the default volume type, unless the cluster cannot replicate as that demands.
func typeToRegister(ctx context.Context, c *client.Client, cl client.Cluster) string {
	t, err := c.DefaultType(ctx)
	if err != nil || (t.Replicated && len(cl.Targets) == 0) {
		return fsm.DefaultTypeName
	}
	return t.Name
}

func printUnrecorded(w *term.Screen, cluster, volumeType string, found []client.ManageableVolume) {
	w.Blank()
	w.Say("The storage of " + cluster + " has volumes without a record, which no failover covers. " +
		"Register each as an administrator of its project, with its former type if that was another:")
	for _, v := range found[:min(len(found), namedUnrecorded)] {
		w.Printf("  lockstep volume manage %s %s --type %s --wait\n", cluster, setup.Quote(v.Reference.Name), setup.Quote(volumeType))
		if !v.Safe {
			w.Printf("    not yet: %s\n", v.Reason)
		}
	}
	if len(found) > namedUnrecorded {
		w.Line("for the others, type: lockstep volume manageable " + cluster)
	}
}
