package term

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// DefaultToOnlyCluster lets the user omit the first argument of a command, which names a cluster,
// if the deployment has only one.
func (a *App) DefaultToOnlyCluster(cmd *cobra.Command) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		args, err := a.WithCluster(cmd, args)
		if err != nil {
			return err
		}
		return run(cmd, args)
	}
	return cmd
}

// WithCluster returns the arguments of a command with a cluster as the first. The user has omitted the
// cluster if there is no argument, or if the only argument is a site.
func (a *App) WithCluster(cmd *cobra.Command, args []string) ([]string, error) {
	if len(args) == 0 {
		name, err := a.OnlyCluster(cmd)
		return []string{name}, err
	}
	if len(args) > 1 || strings.Contains(args[0], "@") {
		return args, nil
	}

	clusters, err := a.knownClusters(cmd)
	if err != nil || !isOnlyASite(args[0], clusters) {
		return args, nil //nolint:nilerr // the command's own request reports the error
	}
	if len(clusters) > 1 || !strings.HasSuffix(cmd.Use, " [SITE]") {
		return nil, siteForCluster(cmd, args[0], clusters)
	}
	return []string{clusters[0].Name, args[0]}, nil
}

// siteForCluster returns the error for the name of a site where that of a cluster is needed.
func siteForCluster(cmd *cobra.Command, site string, clusters []client.Cluster) error {
	usage := cmd.CommandPath() + " CLUSTER"
	if strings.HasSuffix(cmd.Use, " [SITE]") {
		usage += " " + site
	}
	text := fmt.Sprintf("%q is a site, not a cluster: type '%s', with one of %s", site, usage, strings.Join(NamesOf(clusters), ", "))
	if cmd.Flags().Lookup("except") != nil { // the command can move a whole site
		text += "; for all clusters, name the site that they leave with --site"
	}
	return Exit(ExitRefused, errors.New(text))
}

// NamesOf returns the names of clusters.
func NamesOf(clusters []client.Cluster) (names []string) {
	for _, cl := range clusters {
		names = append(names, cl.Name)
	}
	return names
}

// OnlyCluster returns the name of the deployment's cluster. It is an error if there are several.
func (a *App) OnlyCluster(cmd *cobra.Command) (string, error) {
	clusters, err := a.knownClusters(cmd)
	if err != nil {
		return "", err
	}
	return onlyClusterOf(clusters)
}

// knownClusters also works without a leader, as the commands that only read do.
func (a *App) knownClusters(cmd *cobra.Command) ([]client.Cluster, error) {
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return nil, err
	}
	defer cancel()
	if s, err := c.Status(ctx); a.Stale || (err == nil && s.Leader == "") {
		return c.AllClusters(ctx, client.Stale)
	}
	return c.AllClusters(ctx, client.Linearizable)
}

func onlyClusterOf(clusters []client.Cluster) (string, error) {
	names := NamesOf(clusters)
	switch len(names) {
	case 0:
		return "", Exit(ExitRefused, errors.New("there is no cluster yet: start a node with a backend in its configuration"))
	case 1:
		return names[0], nil
	}
	return "", Usage("CLUSTER is missing, and there are %d: name one of %s", len(names), strings.Join(names, ", "))
}

// isOnlyASite reports whether a name is that of a site, and not also of a cluster, a member or its node.
func isOnlyASite(name string, clusters []client.Cluster) bool {
	isSite := false
	for _, cl := range clusters {
		if Names(name, cl) {
			return false
		}
		isSite = isSite || advice.HasSite(cl, name)
	}
	return isSite
}

// Names reports whether a name is that of a cluster, of one of its members, or of a member's node.
func Names(name string, cl client.Cluster) bool {
	isMember := func(m client.ClusterMember) bool { return m.Host == name || m.Node == name }
	return cl.Name == name || slices.ContainsFunc(cl.Members, isMember)
}
