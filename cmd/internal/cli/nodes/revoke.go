package nodes

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

func nodeRevokeCommand(a *term.App) *cobra.Command {
	var consent term.Consent
	var file string
	cmd := &cobra.Command{
		Use: "revoke NODE", Short: "Revoke the certificates of a node", Args: term.Arguments("NODE"),
		Long: `Make all nodes refuse the certificates that NODE has used, within seconds and for good. The
node can return only with a new key. The command is refused if that would break the quorum.

With --cert, revoke only the key of that certificate, such as one that you have replaced.`,
		Example: "  lockstep node revoke node3\n  lockstep node revoke node3 --cert old/node3.pem",
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			node := args[0]
			key, err := keyToRevoke(node, file)
			if err != nil {
				return term.Exit(term.ExitUsage, err)
			}

			subject := "the certificates of " + node
			if file != "" {
				subject = "the key of " + file
			}
			if err := a.Confirm(consent, node, "revoking a certificate", "This revokes "+subject+" for good."); err != nil {
				return err
			}

			if err := c.RevokePeer(ctx, node, key); err != nil {
				return err
			}
			return a.Done("revoked %s", subject)
		}),
	}

	cmd.Flags().StringVar(&file, "cert", "", "revoke only the certificate in this `FILE`")
	consent.Register(cmd)
	return a.TakesReason(cmd)
}

// keyToRevoke returns the key of a node's certificate file, or "" without a file.
func keyToRevoke(node, file string) (string, error) {
	if file == "" {
		return "", nil
	}
	holder, key, err := tlsfiles.ReadKey(file)
	if err != nil {
		return "", fmt.Errorf("--cert: %w", err)
	}
	if holder != node {
		return "", fmt.Errorf("--cert: %s is a certificate of node %q, not of %q: name that node, or another file", file, holder, node)
	}
	return key, nil
}
