package failover

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// checkTargetSite refuses an unknown site, or an omitted one if there is a choice. It spares the user
// the confirmation of a request that the nodes would refuse. If they do not answer, it refuses nothing.
func checkTargetSite(a *term.App, cmd *cobra.Command, cluster, site string) error {
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	ctx, stop := context.WithTimeout(ctx, term.Probe)
	defer stop()
	cl, err := c.Cluster(ctx, cluster)
	if err != nil {
		return nil // the command's own request reports the error
	}

	sites := advice.SiteNames(cl)
	inactive := slices.DeleteFunc(slices.Clone(sites), func(name string) bool { return name == cl.ActiveBackendID })
	choices := strings.Join(inactive, " or ")
	switch {
	case site == "" && len(inactive) > 1:
		return term.Exit(term.ExitRefused, fmt.Errorf("%s has several standby sites: add %s to the command", cluster, choices))
	case site != "" && len(inactive) > 0 && !slices.Contains(sites, site):
		return term.Exit(term.ExitRefused, fmt.Errorf("%s has no site %q: name %s", cluster, site, choices))
	}
	return nil
}
