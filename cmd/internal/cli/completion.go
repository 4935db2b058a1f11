package cli

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/text/visible"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/failover"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/nodes"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// completionTimeout bounds how long a shell waits for the names that a node knows.
const completionTimeout = time.Second

// names are what can stand at one place of a command line: words, or what a node knows.
type names struct {
	words []string

	// ask returns nothing if no node answers. args are the arguments before this place. A
	// description may follow each name, after a tab.
	ask func(ctx context.Context, c *client.Client, args []string) []string
}

// asksForCompletion reports whether a command line may be a shell's request for completions.
func asksForCompletion(args []string) bool {
	return slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd)
}

// complete lets the shell complete the arguments and flags of a command and its subcommands.
// It recognises an argument by its name in the usage line.
func complete(a *term.App, cmd *cobra.Command) {
	for _, child := range cmd.Commands() {
		complete(a, child)
	}
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
		return completeArgument(a, cmd, args, begun)
	}
	if cmd.GroupID != term.GroupSetUp { // the names in its flags are new
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { completeFlag(a, cmd, f.Name) })
	}
}

// completeArgument completes the arguments of all commands.
func completeArgument(a *term.App, cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	places := strings.Fields(cmd.Use)[1:]
	if len(args) >= len(places) {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	place := strings.Trim(places[len(args)], "[]")
	for _, file := range []string{"FILE", "DIR", "CONF"} {
		if strings.Contains(place, file) {
			return nil, cobra.ShellCompDirectiveDefault
		}
	}
	if place == "ID" {
		place = cmd.Name() + " ID"
	}
	return completions(a, cmd, argumentNames()[place], args, begun)
}

func completeFlag(a *term.App, cmd *cobra.Command, flag string) {
	find, ok := flagNames()[flag]
	if _, registered := cmd.GetFlagCompletionFunc(flag); !ok || registered { // former commands share their flags
		return
	}
	err := cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
		return completions(a, cmd, find, args, begun)
	})
	if err != nil {
		panic(err) // the flag has been registered before
	}
}

// completions returns the names that continue what the user has begun.
func completions(a *term.App, cmd *cobra.Command, n names, args []string, begun string) (found []string, _ cobra.ShellCompDirective) {
	all := n.words
	if n.ask != nil {
		all = askFor(a, cmd, n, args)
	}
	list := begun[:strings.LastIndexByte(begun, ',')+1] // what a list of names has already
	for _, name := range all {
		if word, description, described := strings.Cut(name, "\t"); described {
			name = visible.Text(word) + "\t" + visible.Text(description)
		} else {
			name = visible.Text(name)
		}
		if strings.HasPrefix(list+name, begun) {
			found = append(found, list+name)
		}
	}
	return found, cobra.ShellCompDirectiveNoFileComp
}

// askFor returns the names that a node knows, with or without a leader. It cannot report an
// error, because the shell shows only names.
func askFor(a *term.App, cmd *cobra.Command, n names, args []string) []string {
	ctx, stop := context.WithTimeout(cmd.Context(), completionTimeout)
	defer stop()
	cmd.SetContext(ctx) // a login at Keystone may take longer, too
	if a.Locate() != nil {
		return nil
	}
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return nil
	}
	defer cancel()
	return n.ask(ctx, c.Stale(), args)
}

// argumentNames returns what completes each argument.
func argumentNames() map[string]names {
	return map[string]names{
		"CLUSTER": {ask: clusterNames}, "CLUSTER|MEMBER": {ask: subjectNames}, "MEMBER": {ask: serviceNames}, "NODE": {ask: nodeNames},
		"SITE": {ask: storageNames}, "VOLUME": {ask: volumeNames}, "LEVEL": {words: config.LogLevels()},
		"DELETED": {ask: deletedVolumeIDs},
		"show ID": {ask: failoverNames}, "watch ID": {ask: failoverNames}, "export ID": {ask: failoverNames},
		"abort ID": {ask: openFailovers}, "delete ID": {ask: snapshotNames}, "RUN": {ask: runNames((*client.Client).Runs)},
		"DRILL": {ask: runNames((*client.Client).Drills)},
	}
}

// flagNames returns what completes the value of each flag.
func flagNames() map[string]names {
	return map[string]names{
		"cluster": {ask: clusterNames}, "except": {ask: clusterNames}, "priority": {ask: clusterNames}, "node": {ask: nodeNames}, "server": {ask: serviceNames},
		"site": {ask: storageNames}, "to": {ask: storageNames}, "lose": {ask: nodeSites}, "type": {ask: typeNames},
		"voters": {words: []string{"1", "3", "5", "7", nodes.ByDefault}}, "replace-voter-after": {words: []string{nodes.ByDefault}}, "remove-node-after": {words: []string{"0s", nodes.ByDefault}},
		"mode": {words: []string{client.Forced, client.Planned}}, "output": {words: term.Formats()},
	}
}

func clusterNames(ctx context.Context, c *client.Client, _ []string) []string {
	clusters, err := c.AllClusters(ctx, client.Stale)
	return each(clusters, err, func(cl client.Cluster) string { return cl.Name })
}

// subjectNames returns the clusters, and the services outside them.
func subjectNames(ctx context.Context, c *client.Client, args []string) []string {
	services, err := c.Services(ctx)
	alone := slices.DeleteFunc(services, func(s client.Service) bool { return s.Cluster != "" })
	return append(clusterNames(ctx, c, args), each(alone, err, func(s client.Service) string { return s.Host })...)
}

func serviceNames(ctx context.Context, c *client.Client, _ []string) []string {
	services, err := c.Services(ctx)
	return each(services, err, func(s client.Service) string { return s.Host })
}

func nodeNames(ctx context.Context, c *client.Client, _ []string) []string {
	peers, err := c.Peers(ctx)
	return each(peers, err, func(p client.Peer) string { return p.ID })
}

func nodeSites(ctx context.Context, c *client.Client, _ []string) []string {
	peers, err := c.Peers(ctx)
	all := each(peers, err, func(p client.Peer) string { return p.SiteLabel(advice.SiteOf(p)) })
	slices.Sort(all)
	return slices.Compact(all)
}

// storageNames returns the storage of the cluster in the arguments, or of all clusters.
func storageNames(ctx context.Context, c *client.Client, args []string) (all []string) {
	clusters, err := c.AllClusters(ctx, client.Stale)
	if err != nil {
		return nil
	}
	for _, cl := range clusters {
		if len(args) == 0 || args[0] == cl.Name || !strings.Contains(args[0], "@") {
			all = append(all, advice.SiteLabels(cl)...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func deletedVolumeIDs(ctx context.Context, c *client.Client, _ []string) (ids []string) {
	all, _ := c.DeletedVolumes(ctx, "") // a completion shows no errors
	for _, v := range all.Volumes {
		ids = append(ids, v.ID+"\t"+visible.Text(v.Name))
	}
	return ids
}

func volumeNames(ctx context.Context, c *client.Client, _ []string) []string {
	return eachOf(c.Volumes(ctx), func(v client.Volume) string {
		if visible.Text(v.Name) != v.Name { // it cannot be typed
			v.Name = ""
		}
		return fmt.Sprintf("%s\t%d GiB, %s", cmp.Or(v.Name, v.ID), v.Size, v.Status)
	})
}

func typeNames(ctx context.Context, c *client.Client, _ []string) []string {
	return eachOf(c.VolumeTypes(ctx), func(t client.VolumeType) string { return t.Name })
}

func snapshotNames(ctx context.Context, c *client.Client, _ []string) []string {
	return eachOf(c.Snapshots(ctx), func(s client.Snapshot) string { return s.ID + "\t" + cmp.Or(s.Name, "of "+s.VolumeID) })
}

func failoverNames(ctx context.Context, c *client.Client, _ []string) []string {
	all := eachOf(c.Failovers(ctx, ""), failoverName)
	if len(all) > 0 {
		all = append(all, failover.Latest)
	}
	return all
}

func runNames(list func(*client.Client, context.Context, string) iter.Seq2[client.Run, error]) func(context.Context, *client.Client, []string) []string {
	return func(ctx context.Context, c *client.Client, _ []string) []string {
		return eachOf(list(c, ctx, ""), func(r client.Run) string {
			return fmt.Sprintf("%s\t%s to %s, %s %s", r.ID, r.Cluster, r.SiteLabel(r.Target), r.State, term.Clock(r.RequestedAt))
		})
	}
}

// openFailovers returns the failovers that can be aborted.
func openFailovers(ctx context.Context, c *client.Client, _ []string) (all []string) {
	status, err := c.Status(ctx)
	if err != nil {
		return nil
	}
	for _, id := range status.UnfinishedFailovers {
		if f, err := c.Failover(ctx, id); err == nil {
			all = append(all, failoverName(f))
		}
	}
	return all
}

func failoverName(f client.Failover) string {
	return fmt.Sprintf("%s\t%s to %s, %s %s", f.ID, f.Subject(), f.SiteLabel(f.Target), f.Phase, term.Clock(f.RequestedAt))
}

func each[T any](items []T, err error, name func(T) string) (all []string) {
	if err != nil {
		return nil
	}
	for _, item := range items {
		all = append(all, name(item))
	}
	return all
}

// eachOf is like each for a list of many pages, and returns what it gets in time.
func eachOf[T any](items iter.Seq2[T, error], name func(T) string) (all []string) {
	for item, err := range items {
		if err != nil {
			break
		}
		all = append(all, name(item))
	}
	return all
}
