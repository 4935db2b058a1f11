// Package term is what all commands share: the global flags, the connection to the nodes,
// screens and tables, prompts, and exit codes.
package term

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

// App is one run of the program, with the values of its global flags.
type App struct {
	In       io.Reader
	Out, Err *Screen
	Release  string // version of the build

	Addrs    []string      // of the nodes to ask
	TLS      *tls.Config   // nil without a CA certificate
	HTTP     *http.Client  // nil for the network
	Token    string        // set by Credentials
	Output   string        // one of Formats
	Timeout  time.Duration // 0 for the usual one of the command
	Stale    bool          // the user wants what the node that answers knows
	Outdated *Leaderless   // why the output may be old; nil if it is current

	// Caveat follows the error of the command, whatever turns out to be its cause.
	Caveat string

	started   bool // the command line was valid; a later error is not a usage error
	caCert    string
	tokenFile string
	reason    string // why the user makes a change, for the records of the nodes

	interrupted <-chan struct{} // closed by Ctrl-C

	// untrusting is why the CA from the environment variable cannot be used. It fails only commands that ask a
	// node, because the variable may be left over from a deployment that init is about to replace.
	untrusting error
}

// Bind gives the finished tree of commands the global flags, and the checks of all flags.
func (a *App) Bind(root *cobra.Command) {
	root.Args, root.RunE = subcommand, help
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error { return a.start(cmd) }
	root.SetFlagErrorFunc(flagError)
	flags := root.PersistentFlags()
	flags.StringSliceVar(&a.Addrs, "addr", nil,
		"nodes to ask, as comma-separated host:port (default $"+AddressVariable+" or "+client.DefaultAddress+")")
	flags.StringVar(&a.tokenFile, "token-file", "",
		"file with the API token (default $"+tokenVariable+", or a login at $OS_CLOUD or $OS_AUTH_URL)")
	flags.StringVar(&a.caCert, "cacert", "",
		"PEM file of the CA that signed the nodes' certificates (default $"+caVariable+" or the system's CAs)")
	flags.StringVarP(&a.Output, "output", "o", FormatTable, "output format: table, json or yaml")
	flags.DurationVar(&a.Timeout, "timeout", 0, "time limit for the command (default 30s; --wait: 15m without progress)")
	refuseRepeats(root)
}

// start validates the global flags before any command runs.
func (a *App) start(cmd *cobra.Command) error {
	if formats := formatsOf(cmd); !slices.Contains(formats, a.Output) {
		return fmt.Errorf("--output %q: must be one of %s", a.Output, strings.Join(formats, ", "))
	}
	if a.Timeout < 0 {
		return fmt.Errorf("--timeout %v: must not be negative", a.Timeout)
	}
	if err := checkFlags(cmd); err != nil {
		return err
	}

	if err := a.Locate(); err != nil {
		return err
	}
	if _, err := client.New(a.Addrs, a.options(0)); err != nil {
		return err
	}
	if err := cmp.Or(cmd.ValidateRequiredFlags(), cmd.ValidateFlagGroups()); err != nil {
		return err
	}

	a.started, a.interrupted = true, cmd.Context().Done()
	return nil
}

// Finish prints the error of a command, if it has one, and returns its exit code.
func (a *App) Finish(ctx context.Context, cmd *cobra.Command, err error) int {
	if err = a.withAge(err); err == nil {
		return ExitDone
	}
	if !a.started {
		err = Exit(ExitUsage, err)
	}
	if _, blamed := errors.AsType[*client.UnreachableError](err); blamed && ExitCode(err) == ExitError && errors.Is(ctx.Err(), context.Canceled) {
		err = errors.New("interrupted before a node answered: the request may still take effect, so look before you repeat it")
	}
	if err = a.diagnose(ctx, err); a.Caveat != "" {
		err = errors.Join(err, errors.New(a.Caveat))
	}
	a.explain(err, cmd.CommandPath())
	return ExitCode(err)
}

// withAge adds a note that the command has read a possibly outdated state, which may be why it has not found a
// record. An error keeps its exit code.
func (a *App) withAge(err error) error {
	switch {
	case a.Outdated == nil, ExitCode(err) == ExitNoLeader, late(err): // diagnose explains those errors
		return err
	case err == nil:
		return a.Outdated.Exit()
	}
	return Exit(ExitCode(err), errors.Join(err, a.Outdated.Exit()))
}

// TakesReason adds the flag --reason to a command whose requests have no field for a reason.
func (a *App) TakesReason(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().StringVar(&a.reason, "reason", "", "reason to record")
	return cmd
}

// GiveReason does the same for a command that has its own flag --reason.
func (a *App) GiveReason(reason string) { a.reason = reason }
