package failover

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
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

	inactive := advice.InactiveSites(cl)
	choices := strings.Join(cl.SiteLabels(inactive), " or ")
	switch {
	case site == "" && len(inactive) > 1:
		return term.Exit(term.ExitRefused, fmt.Errorf("%s has several standby sites: add %s to the command", cluster, choices))
	case site != "" && len(inactive) > 0 && !advice.HasSite(cl, site):
		return term.Exit(term.ExitRefused, fmt.Errorf("%s has no site %q: name %s", cluster, site, choices))
	}
	return nil
}

// withSiteChoices adds the valid sites to a refusal, if the user has omitted or mistyped the site.
func withSiteChoices(a *term.App, cmd *cobra.Command, refusal error, name, site string) error {
	if term.ExitCode(refusal) != term.ExitRefused {
		return refusal
	}
	var choices error
	if term.Missing(refusal) && site == "" && !strings.Contains(name, "@") {
		choices = checkLoneName(a, cmd, name)
	} else {
		choices = checkTargetSite(a, cmd, name, site)
	}
	if choices == nil {
		return refusal
	}
	return term.Exit(term.ExitRefused, errors.Join(refusal, choices))
}

// checkLoneName treats an unknown name as a mistyped site if the command needs no cluster.
func checkLoneName(a *term.App, cmd *cobra.Command, name string) error {
	clusters, err := readClusters(a, cmd, func(client.Cluster) bool { return true })
	if err != nil || len(clusters) != 1 || term.Names(name, clusters[0]) {
		return nil //nolint:nilerr // the refusal is reported without the choices
	}
	return checkTargetSite(a, cmd, clusters[0].Name, name)
}
