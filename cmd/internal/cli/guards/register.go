package guards

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard"
)

// minTokenLength keeps a token from being guessed from its hash.
const minTokenLength = 26

func addCommand(a *term.App) *cobra.Command {
	var site, path string
	cmd := &cobra.Command{
		Use: "add HOST --site SITE --guard-token FILE", Short: "Register the guard of a compute host", Args: term.Arguments("HOST"),
		Long: `Register the guard of a compute host, under the name that Nova has for the host.

The command creates the token file unless it exists. Copy that file to the host. The token
only lets this guard renew its lease. A new guard observes, and pauses no guest.`,
		Example: "  lockstep guard add compute1 --site default --guard-token compute1.token",
	}
	cmd.RunE = a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
		token, err := readOrCreateToken(path)
		if err != nil {
			return err
		}
		if err := c.AddGuard(ctx, args[0], client.GuardRegistration{Site: site, TokenHash: guard.TokenHash(token)}); err != nil {
			return err
		}
		return a.Done("guard %s is registered; copy %s to /etc/lockstep-guard/token on that host", args[0], path)
	})
	cmd.Flags().StringVar(&site, "site", "", "the host's physical site, as the nodes there name it (required)")
	cmd.Flags().StringVar(&path, "guard-token", "", "file for the guard's token (required)")
	term.MustHave(cmd, "site")
	term.MustHave(cmd, "guard-token")
	return a.TakesReason(cmd)
}

func readOrCreateToken(path string) (string, error) {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		token := rand.Text()
		return token, secretfile.Create(path, []byte(token+"\n"), 0o600)
	}
	token, err := secretfile.ReadText(path)
	if err == nil && (len(token) < minTokenLength || len(token) > 255) {
		return "", term.Usage("--guard-token %s: a token has %d to 255 characters: name a new file", path, minTokenLength)
	}
	return token, err
}

func removeCommand(a *term.App) *cobra.Command {
	var force bool
	cmd := &cobra.Command{Use: "remove HOST", Short: "Remove a released guard", Args: term.Arguments("HOST")}
	cmd.RunE = a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
		remove := c.RemoveGuard
		if force {
			remove = c.ForgetGuard
		}
		if err := remove(ctx, args[0]); err != nil {
			return err
		}
		return a.Done("guard %s is removed", args[0])
	})
	cmd.Flags().BoolVar(&force, "force", false, "the host is gone; if its guard still enforces, it pauses its guests")
	return a.TakesReason(cmd)
}
