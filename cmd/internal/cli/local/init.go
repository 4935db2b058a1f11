package local

import (
	"cmp"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/setup"
)

func initCommand(a *term.App) *cobra.Command {
	var o setup.Options
	cmd := &cobra.Command{
		Use: "init DIR NAME=HOST[:PORT][@SITE]...", Short: "Write the files of a new deployment", Args: initArguments,
		Long: `Write a folder for each node, with its configuration, certificates and token file, and
operator.env with an administrator's token. DIR must be new or empty.

PORT is the API's, 9776 by default. Raft and gossip take the next two. SITE is where the
node stands; the site of the primary storage is called "default".

The nodes get the file driver. For other storage, edit "backends" before they start.
If all addresses are loopback, data and storage stay in DIR, and no node needs root.`,
		Example: `  lockstep init trial node1=127.0.0.1 node2=127.0.0.2 node3=127.0.0.3
  lockstep init prod a=192.0.2.1@default b=192.0.2.2@site-b c=192.0.2.3@site-c --witness c`,
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Dir, o.Nodes = args[0], args[1:]
			d, err := setup.Plan(cmd.Context(), o)
			if err != nil {
				return term.Usage("%w", err)
			}
			if err := d.Write(); err != nil {
				return err
			}
			if site := d.VitalSite(); site != "" {
				a.Err.Printf("warning: without %s, too few nodes are left for a failover: spread the nodes over three sites, as with --witness\n", site)
			}
			return a.Show(d, func(w *term.Screen) { printNewDeployment(w, d) })
		},
	}
	cmd.Flags().StringVar(&o.Name, "deployment", "", "name of the deployment (default: the name of DIR)")
	cmd.Flags().StringSliceVar(&o.Witnesses, "witness", nil, "comma-separated nodes that only vote, and never touch the storage")
	cmd.Flags().StringVar(&o.User, "user", "admin", "user of the administrator's token, recorded with each request")
	return cmd
}

func initArguments(cmd *cobra.Command, args []string) error {
	if len(args) > 0 && strings.Contains(filepath.Base(args[0]), "=") {
		return errors.New("DIR is missing before the nodes: " + cmd.UseLine())
	}
	return term.Arguments("DIR", "NAME=HOST")(cmd, args[:min(len(args), 2)])
}

func printNewDeployment(w *term.Screen, d *setup.Deployment) {
	t := term.Table{Header: []string{"NODE", "ADDRESS", "SITE", "WITNESS", "FOLDER"}}
	for _, n := range d.Nodes {
		t.Add(n.Name, n.Address, cmp.Or(n.Site, "-"), term.YesNo(n.Witness), filepath.Dir(n.Config))
	}
	w.Table(t)
	storage := strings.Join(slices.Sorted(maps.Values(d.Storage)), ", ")
	if d.Local {
		w.Printf("\nThe storage is in %s.\n\nnext: start the nodes:\n", storage)
		for _, n := range d.Nodes {
			w.Printf("  lockstep agent --config %s 2>%s &\n", setup.Quote(n.Config), setup.Quote(filepath.Dir(n.Config)+".log"))
		}
	} else {
		w.Printf(`
%s has the key that signs certificates. Keep it off the nodes.
All nodes but witnesses must share these directories, owned by the user lockstep:
  %s

next: copy each folder to its node, and type there:
  sudo install -o lockstep -m 600 NODE/* %s/
  sudo systemctl enable --now lockstep
`, d.Authority, storage, setup.ConfigDir)
	}
	w.Printf("then, here:\n  . %s && lockstep status\n", setup.Quote(d.Env))
}
