package local

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

func tlsCommand(a *term.App) *cobra.Command {
	return term.Parent("tls", "Create and renew the certificates of nodes",
		tlsRenewCommand(a),
		term.Parent("ca", "Create the certificate authority of a deployment", tlsCACreateCommand(a)),
		term.Parent("cert", "Create certificates of nodes", tlsCertCreateCommand(a)),
		term.Parent("gossip-key", "Create keys that encrypt gossip", tlsGossipKeyCreateCommand(a)),
	)
}

func dirFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "dir", "tls", "directory of the files, created if missing")
}

func tlsCACreateCommand(a *term.App) *cobra.Command {
	var dir, deployment string
	var days int
	cmd := &cobra.Command{
		Use: "create --deployment NAME", Short: "Create a deployment's CA: ca.pem and ca-key.pem", Args: cobra.NoArgs,
		Long: `Create the certificate authority (CA) of a deployment. Give ca.pem to every node and
every user. Keep ca-key.pem off the nodes: it signs their certificates, so its holder
can pose as any node. The command never overwrites a file.`,
		RunE: func(*cobra.Command, []string) error {
			made, err := tlsfiles.CreateAuthority(dir, deployment, days)
			if err != nil {
				return argumentError(err)
			}
			return showCreated(a, made)
		},
	}

	cmd.Flags().StringVar(&deployment, "deployment", "", "deployment name, as in the configuration (required)")
	cmd.Flags().IntVar(&days, "days", tlsfiles.AuthorityDays, "lifetime in days")
	dirFlag(cmd, &dir)
	term.MustHave(cmd, "deployment")
	return cmd
}

func tlsCertCreateCommand(a *term.App) *cobra.Command {
	var dir string
	var hosts []string
	var days int
	cmd := &cobra.Command{
		Use: "create NODE --host NAMES", Short: "Create a node's certificate: NODE.pem and NODE-key.pem", Args: term.Arguments("NODE"),
		Long: `Create the certificate of a node, NODE.pem, and its key, NODE-key.pem. The CA in the
same directory signs it. Nodes identify each other by node name, not by address. The
names in --host are for API clients, which check them against the address they use.`,
		RunE: func(_ *cobra.Command, args []string) error {
			made, err := tlsfiles.CreateCertificate(dir, args[0], hosts, days)
			if err != nil {
				return argumentError(err)
			}
			return showCreated(a, made)
		},
	}

	cmd.Flags().StringSliceVar(&hosts, "host", nil, "comma-separated host names and IP addresses of the API; localhost is always included")
	cmd.Flags().IntVar(&days, "days", tlsfiles.NodeDays, "lifetime in days")
	dirFlag(cmd, &dir)
	return cmd
}

func tlsGossipKeyCreateCommand(a *term.App) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use: "create", Short: "Create a key that encrypts gossip: gossip.key", Args: cobra.NoArgs,
		Long: `Create a key that encrypts gossip. All nodes need the same gossip.key.

To replace the key, create a new one in another directory. Then change gossip.key on
all nodes, one step at a time: add the new line below the old one, move it above, and
remove the old one. Nodes reload the file by themselves.`,
		RunE: func(*cobra.Command, []string) error {
			made, err := tlsfiles.CreateGossipKey(dir)
			if err != nil {
				return argumentError(err)
			}
			return showCreated(a, made)
		},
	}
	dirFlag(cmd, &dir)
	return cmd
}

// argumentError returns a usage error for an invalid argument, and other errors unchanged.
func argumentError(err error) error {
	if errors.Is(err, tlsfiles.ErrArgument) {
		return term.Usage("%w", err)
	}
	return err
}

// showCreated prints the paths of the new files, and never a key itself.
func showCreated(a *term.App, made tlsfiles.Created) error {
	return a.Show(made, func(w *term.Screen) {
		var t term.Table
		if made.Cert != "" {
			t.Add("certificate", made.Cert)
		}
		t.Add("key", made.Key)
		if made.Deployment != "" {
			t.Add("deployment", made.Deployment)
		}
		if made.Node != "" {
			t.Add("node", made.Node)
			t.Add("hosts", strings.Join(made.Hosts, ", "))
		}
		if made.Until != nil {
			t.Add("good until", made.Until.Format(time.DateOnly))
		}
		w.Table(t)
	})
}
