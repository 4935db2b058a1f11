package term

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

// AddressVariable is the environment variable that lists the nodes to ask.
const AddressVariable = "LOCKSTEP_ADDR"

// caVariable is the environment variable that names the CA certificate of the nodes.
const caVariable = "LOCKSTEP_CACERT"

// The time limits of commands without --timeout. A call outlasts a stall and a commit on slow disks.
const (
	CallTimeout = 30 * time.Second
	WaitTimeout = 15 * time.Minute
)

// TimeoutOr returns the value of --timeout, or else usual.
func (a *App) TimeoutOr(usual time.Duration) time.Duration {
	if a.Timeout > 0 {
		return a.Timeout
	}
	return usual
}

// Client returns a client for the deployment, and a context that ends with the command's
// timeout.
func (a *App) Client(cmd *cobra.Command) (*client.Client, context.Context, context.CancelFunc, error) {
	return a.ClientFor(cmd, CallTimeout)
}

// Reader returns a client for a command that only reads. If the node that answers knows no
// leader, the client reads what this node last knew, and the command ends with
// ExitNoLeader. With --stale, it always reads that.
func (a *App) Reader(cmd *cobra.Command) (*client.Client, context.Context, context.CancelFunc, error) {
	return a.readerFor(cmd, CallTimeout)
}

// readerFor is like [App.Reader] for a command with another usual time limit.
func (a *App) readerFor(cmd *cobra.Command, usual time.Duration) (*client.Client, context.Context, context.CancelFunc, error) {
	c, ctx, cancel, err := a.ClientFor(cmd, usual)
	if err != nil {
		return nil, nil, nil, err
	}
	if s, err := c.Status(ctx); err == nil && (s.Leader == "" || s.Expelled) { // the command itself reports an error
		a.Outdated = WithoutLeader(s, nil)
		return c.Stale(), ctx, cancel, nil
	} else if err == nil && a.Stale {
		a.SayAge(s)
		return c.Stale(), ctx, cancel, nil
	}
	return c, ctx, cancel, nil
}

// MayBeStale adds the flag --stale to a command that only reads.
func (a *App) MayBeStale(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&a.Stale, "stale", false, "show what the node that answers knows, without asking the leader")
	return cmd
}

// SayAge marks output that was read with --stale.
func (a *App) SayAge(s client.Status) {
	a.Err.Say(fmt.Sprintf("This is what %s knows. %s", s.Node, heard(s)))
}

// ClientToWait returns a client for a command that follows what it has requested to the end,
// if the user wants that.
func (a *App) ClientToWait(cmd *cobra.Command, wait bool) (*client.Client, context.Context, context.CancelFunc, error) { //nolint:revive // the flag is --wait
	if wait {
		return a.ClientFor(cmd, WaitTimeout)
	}
	return a.Client(cmd)
}

// ClientFor is like [App.Client] for a command with another usual time limit.
func (a *App) ClientFor(cmd *cobra.Command, usual time.Duration) (*client.Client, context.Context, context.CancelFunc, error) {
	limit := a.TimeoutOr(usual)
	if err := a.Credentials(cmd.Context()); err != nil {
		return nil, nil, nil, err
	}
	c, err := client.New(a.Addrs, a.options(limit))
	if err != nil {
		return nil, nil, nil, err
	}
	ctx, cancel := a.withTimeout(cmd.Context(), usual)
	if len(a.Addrs) > 1 {
		a.Addrs = c.PreferAwake(ctx)
	}
	return c, ctx, cancel, nil
}

// Locate finds the addresses of the nodes, and loads the CA certificate that they are
// verified against.
func (a *App) Locate() error {
	if len(a.Addrs) == 0 {
		for addr := range strings.SplitSeq(os.Getenv(AddressVariable), ",") {
			if addr = strings.TrimSpace(addr); addr != "" {
				a.Addrs = append(a.Addrs, addr)
			}
		}
	}
	if a.caCert != "" {
		return a.trust("--cacert", a.caCert)
	}
	if path := os.Getenv(caVariable); path != "" {
		a.untrusting = a.trust(caVariable, path)
	}
	return nil
}

func (a *App) trust(source, path string) error {
	pool, err := tlsfiles.Pool(path)
	if err != nil {
		return Usage("%s: %v", source, err)
	}
	a.TLS = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	return nil
}

// options returns the options that every client of this command shares.
func (a *App) options(patience time.Duration) client.Options {
	return client.Options{Patience: patience, TLS: a.TLS, HTTP: a.HTTP, Token: a.Token, Reason: a.reason}
}

// ErrDeadline is the cause of a context that ended because the command's timeout expired.
var ErrDeadline = errors.New("the time is up")
