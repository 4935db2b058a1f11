package local

import (
	"cmp"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/setup"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func initCommand(a *term.App) *cobra.Command {
	var o setup.Options
	var add bool
	cmd := &cobra.Command{
		Use: "init DIR NAME=HOST[:PORT][@SITE]...", Short: "Write the files of a new deployment", Args: initArguments,
		Long: `Write a directory for each node, with its configuration, certificates and token file, and
operator.env with an administrator's token. DIR must be new or empty.

HOST is an IP address, or a name that all nodes resolve. PORT is the API port, 9776 by
default; Raft and gossip use the next two ports. SITE is the node's location. The site of
the primary storage is called "default".

The nodes use the Ceph driver with --ceph, and otherwise the file driver. For other storage,
edit "backends" before the first start. Each node saves scheduled state backups. If all
addresses are loopback, data, storage and backup stores stay in DIR, and no node needs root.

Keep DIR: certificate renewals and restores need its keys. With --add, the command adds nodes
to an existing DIR, and copies the settings and tokens of a similar node.`,
		Example: `  lockstep init trial node1=127.0.0.1 node2=127.0.0.2 node3=127.0.0.3
  lockstep init prod a=192.0.2.1@default b=192.0.2.2@site-b c=192.0.2.3@site-c --witness c --ceph volumes
  lockstep init prod --add d=d.example.org@site-b`,
		RunE: func(_ *cobra.Command, args []string) error {
			o.Dir, o.Nodes = args[0], args[1:]
			if add {
				return addNodes(a, o)
			}

			d, err := setup.Plan(o)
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
	cmd.Flags().StringVar(&o.CephPool, "ceph", "", "keep the volumes in this `pool` of each site's Ceph cluster")
	cmd.Flags().BoolVar(&add, "add", false, "add the nodes to the deployment in DIR")
	for _, ofAll := range []string{"deployment", "user", "ceph"} {
		cmd.MarkFlagsMutuallyExclusive("add", ofAll)
	}
	return cmd
}

func addNodes(a *term.App, o setup.Options) error {
	more, err := setup.PlanAddition(o)
	if err != nil {
		return term.Usage("%w", err)
	}
	if err := more.Write(); err != nil {
		return err
	}
	return a.Show(more, func(w *term.Screen) {
		printFolders(w, more.Nodes)
		for _, n := range more.Nodes {
			w.Printf("%s has the settings and tokens of %s.\n", n.Name, filepath.Join(o.Dir, n.Model))
		}
		w.Line("Repeat what you have changed only on the nodes, such as a revoked token.")
		printStart(w, more.Deployment)
	})
}

func initArguments(cmd *cobra.Command, args []string) error {
	if len(args) > 0 && strings.Contains(filepath.Base(args[0]), "=") {
		return errors.New("DIR is missing before the nodes: " + cmd.UseLine())
	}
	return term.Arguments("DIR", "NAME=HOST")(cmd, args[:min(len(args), 2)])
}

func printFolders(w *term.Screen, nodes []setup.Node) {
	t := term.Table{Header: []string{"NODE", "ADDRESS", "SITE", "WITNESS", "FOLDER"}}
	for _, n := range nodes {
		t.Add(n.Name, n.Address, cmp.Or(n.Site, "-"), term.YesNo(n.Witness), filepath.Dir(n.Config))
	}
	w.Table(t)
	w.Blank()
}

func printNewDeployment(w *term.Screen, d *setup.Deployment) {
	printFolders(w, d.Nodes)
	if !d.Local {
		w.Printf("Keep %s safe, and off the nodes: it has the keys for renewals and restores.\n", filepath.Dir(d.Authority))
		w.Printf("Each node saves state backups in %s.\n", setup.BackupDir)
	}

	switch storage := strings.Join(slices.Sorted(maps.Values(d.Storage)), ", "); {
	case d.CephPool != "":
		w.Line("All nodes but witnesses need lockstep-driver-rbd, and must be able to read:")
		for _, site := range slices.Sorted(maps.Keys(d.Storage)) {
			w.Printf("  %s, %s\n", d.Storage[site], setup.CephKeyring(site))
		}
	case d.Local:
		w.Printf("The storage is in %s.\n", storage)
	default:
		w.Printf("All nodes but witnesses must share these directories, owned by the user lockstep:\n  %s\n", storage)
	}

	if len(d.Stores) == 0 {
		w.Line("No volume is backed up until you enable the stores that each lockstep.yaml suggests.")
	}
	printStart(w, d)
}

func printStart(w *term.Screen, d *setup.Deployment) {
	if d.Local {
		w.Printf("\nnext: start the nodes:\n")
		for _, n := range d.Nodes {
			w.Printf("  lockstep agent --config %s 2>%s &\n", setup.Quote(n.Config), setup.Quote(filepath.Dir(n.Config)+".log"))
		}
	} else {
		w.Printf(`
next: copy each folder to its node, and type there:
  sudo install -o lockstep -m 600 NODE/* %s/
  sudo systemctl enable --now lockstep
`, setup.ConfigDir)
	}
	w.Printf("then, here:\n  . %s && lockstep status\n", setup.Quote(d.Env))
}
