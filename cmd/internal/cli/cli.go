// Package cli implements the lockstep command line.
package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/tlsfiles"
)

// addressVariable is the environment variable that lists the nodes to ask.
const addressVariable = "LOCKSTEP_ADDR"

// caVariable is the environment variable that names the CA certificate of the nodes.
const caVariable = "LOCKSTEP_CACERT"

// Process is the part of the operating system's process that a command uses. Tests replace
// it.
type Process struct {
	Args     []string // without the name of the program
	In       io.Reader
	Out, Err io.Writer
	Release  string // version of the build
}

// Main runs the command in p.Args and returns its exit code.
func Main(ctx context.Context, p Process) int {
	a := &app{Process: p}
	root := a.root() //nolint:contextcheck // cobra passes ctx to the commands
	root.SetArgs(p.Args)
	root.SetIn(p.In)
	root.SetOut(p.Out)
	root.SetErr(p.Err)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil && a.outdated != nil {
		err = a.outdated.exit()
	}
	if err == nil {
		return ExitDone
	}
	if !a.started {
		err = &exitError{code: ExitUsage, err: err}
	}
	err = a.diagnose(ctx, err)
	a.explain(err, cmd.CommandPath())
	return exitCode(err)
}

// Commands returns the command lockstep with all its subcommands, to be described and not
// to be run.
func Commands() *cobra.Command { return (&app{}).root() }

// app is one run of the program, with the values of its global flags.
type app struct {
	Process

	started bool // the command line was valid; a later error is not a usage error
	addrs   []string
	output  string
	timeout time.Duration
	caCert  string
	tlsConf *tls.Config

	outdated *leaderless // why the output may be old; nil if it is current
	stale    bool        // the user wants what the node that answers knows

	tokenFile string
	apiToken  string
	reason    string // why the user makes a change, for the records of the nodes
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "lockstep",
		Short: "Fail over active/active volume services together",
		Long: `Lockstep switches an active/active storage backend to another replication target
as one event: every live volume service moves to the new site, or none does.

Commands try the nodes in --addr or ` + addressVariable + ` until one answers.`,
		Version:       a.release(),
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          subcommand,
		RunE:          help,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			return a.start(cmd)
		},
	}
	root.SetFlagErrorFunc(flagError)
	flags := root.PersistentFlags()
	flags.StringSliceVar(&a.addrs, "addr", nil,
		"nodes to ask, as comma-separated host:port (default $"+addressVariable+" or "+client.DefaultAddress+")")
	flags.StringVar(&a.tokenFile, "token-file", "",
		"file with the API token (default $"+tokenVariable+", or a login at $OS_CLOUD or $OS_AUTH_URL)")
	flags.StringVar(&a.caCert, "cacert", "",
		"PEM file of the CA that signed the nodes' certificates (default $"+caVariable+" or the system's CAs)")
	flags.StringVarP(&a.output, "output", "o", formatTable, "output format: table, json or yaml")
	flags.DurationVar(&a.timeout, "timeout", 0, "time limit for the whole command (default 10s, with --wait 15m)")
	root.AddGroup(
		&cobra.Group{ID: groupOperate, Title: "Fail over:"},
		&cobra.Group{ID: groupLook, Title: "Inspect and manage:"},
		&cobra.Group{ID: groupRun, Title: "Run nodes:"},
	)
	addTo(root, groupOperate, a.failover(), a.failback(), a.failovers(), a.reprotect(), a.freeze(), a.thaw())
	addTo(root, groupLook, a.status(), a.cluster(), a.site(), a.service(), a.volumeType(), a.volume(), a.snapshot(), a.attachment(), a.quota(), a.peers(), a.quorum(), a.operator(), a.logLevel(), a.audit(), a.events(), a.doctor())
	addTo(root, groupRun, a.agent(), a.recover(), a.config(), a.tls(), a.token(), a.policy(), a.driver(), a.dev(), a.version(), a.upgrade())
	root.AddCommand(exitCodesTopic())
	a.complete(root)
	refuseRepeats(root)
	return root
}

const (
	groupOperate = "operate"
	groupLook    = "look"
	groupRun     = "run"
)

func addTo(root *cobra.Command, group string, cmds ...*cobra.Command) {
	for _, cmd := range cmds {
		cmd.GroupID = group
		root.AddCommand(cmd)
	}
}

func help(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// parent returns a command that only groups its subcommands.
func parent(name, short string, children ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: name, Short: short, Args: subcommand, RunE: help}
	cmd.AddCommand(children...)
	return cmd
}

// start validates the global flags before any command runs.
func (a *app) start(cmd *cobra.Command) error {
	if !slices.Contains(formats(), a.output) {
		return fmt.Errorf("--output %q: must be one of %s", a.output, strings.Join(formats(), ", "))
	}
	if a.timeout < 0 {
		return fmt.Errorf("--timeout %v: must not be negative", a.timeout)
	}
	if err := checkFlags(cmd); err != nil {
		return err
	}
	if err := a.locate(); err != nil {
		return err
	}
	if _, err := client.New(a.addrs, a.options(0)); err != nil {
		return err
	}
	if err := cmd.ValidateRequiredFlags(); err != nil {
		return err
	}
	a.started = true
	return nil
}

const (
	callTimeout = 10 * time.Second
	waitTimeout = 15 * time.Minute
)

func (a *app) timeoutOr(usual time.Duration) time.Duration {
	if a.timeout > 0 {
		return a.timeout
	}
	return usual
}

// client returns a client for the deployment, and a context that ends with the command's
// timeout.
func (a *app) client(cmd *cobra.Command) (*client.Client, context.Context, context.CancelFunc, error) {
	return a.clientFor(cmd, callTimeout)
}

// reader returns a client for a command that only reads. If the node that answers knows no
// leader, the client reads what this node last knew, and the command ends with
// ExitNoLeader. With --stale, it always reads that.
func (a *app) reader(cmd *cobra.Command) (*client.Client, context.Context, context.CancelFunc, error) {
	c, ctx, cancel, err := a.client(cmd)
	if err != nil {
		return nil, nil, nil, err
	}
	if s, err := c.Status(ctx); err == nil && (s.Leader == "" || s.Expelled) { // the command itself reports an error
		a.outdated = withoutLeader(s, nil)
		return c.Stale(), ctx, cancel, nil
	} else if err == nil && a.stale {
		a.sayAge(s)
		return c.Stale(), ctx, cancel, nil
	}
	return c, ctx, cancel, nil
}

// mayBeStale adds the flag --stale to a command that only reads.
func (a *app) mayBeStale(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&a.stale, "stale", false, "show what the node that answers knows, without asking the leader")
	return cmd
}

// sayAge marks output that was read with --stale.
func (a *app) sayAge(s client.Status) {
	say(a.Err, fmt.Sprintf("This is what %s knows. %s", s.Node, heard(s)))
}

// clientToWait returns a client for a command that follows what it has requested to the end,
// if the user wants that.
func (a *app) clientToWait(cmd *cobra.Command, wait bool) (*client.Client, context.Context, context.CancelFunc, error) { //nolint:revive // the flag is --wait
	if wait {
		return a.clientFor(cmd, waitTimeout)
	}
	return a.client(cmd)
}

func (a *app) clientFor(cmd *cobra.Command, usual time.Duration) (*client.Client, context.Context, context.CancelFunc, error) {
	limit := a.timeoutOr(usual)
	if err := a.credentials(cmd.Context()); err != nil {
		return nil, nil, nil, err
	}
	c, err := client.New(a.addrs, a.options(limit))
	if err != nil {
		return nil, nil, nil, err
	}
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), limit, errDeadline)
	return c, ctx, cancel, nil
}

// locate finds the addresses of the nodes, and loads the CA certificate that they are
// verified against.
func (a *app) locate() error {
	if len(a.addrs) == 0 {
		for addr := range strings.SplitSeq(os.Getenv(addressVariable), ",") {
			if addr = strings.TrimSpace(addr); addr != "" {
				a.addrs = append(a.addrs, addr)
			}
		}
	}
	if a.caCert == "" {
		a.caCert = os.Getenv(caVariable)
	}
	if a.caCert == "" {
		return nil
	}
	pool, err := tlsfiles.Pool(a.caCert)
	if err != nil {
		return fmt.Errorf("--cacert: %w", err)
	}
	a.tlsConf = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	return nil
}

// options returns the options that every client of this command shares.
func (a *app) options(patience time.Duration) client.Options {
	return client.Options{Patience: patience, TLS: a.tlsConf, Token: a.apiToken, Reason: a.reason}
}

// takesReason adds the flag --reason to a command whose requests have no field for a reason.
func (a *app) takesReason(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().StringVar(&a.reason, "reason", "", "reason to record")
	return cmd
}

// errDeadline is the cause of a context that ended because the command's timeout expired.
var errDeadline = errors.New("the time is up")

// terminal returns the file descriptor of a stream, and whether it is a terminal.
func terminal(stream any) (fd int, ok bool) {
	f, isFile := stream.(*os.File)
	if !isFile {
		return 0, false
	}
	return int(f.Fd()), term.IsTerminal(int(f.Fd()))
}
