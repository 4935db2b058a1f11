// Package cli assembles the lockstep command line from the packages below it.
package cli

import (
	"context"
	"io"
	"net/http"
	"runtime/debug"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/backup"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/failover"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/guards"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/local"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/move"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/nodes"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/storage"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/version"
)

// Process is the part of the operating system's process that a command uses. Tests replace
// it.
type Process struct {
	Args     []string // without the name of the program
	In       io.Reader
	Out, Err io.Writer
	Release  string // version of the build

	// A simulation sets these two in place of the network and the environment.
	HTTP  *http.Client
	Token string
}

// Main runs the command in p.Args and returns its exit code.
func Main(ctx context.Context, p Process) int {
	a := &term.App{In: p.In, Out: term.NewScreen(p.Out), Err: term.NewScreen(p.Err), Release: release(p.Release), HTTP: p.HTTP, Token: p.Token}
	root := rootCommand(a) //nolint:contextcheck // cobra passes ctx to the commands
	if asksForCompletion(p.Args) {
		// This takes as long as building the commands, and cobra never frees what it registers.
		complete(a, root) //nolint:contextcheck // as above
	}
	root.SetArgs(p.Args)
	root.SetIn(p.In)
	root.SetOut(p.Out)
	root.SetErr(p.Err)
	cmd, err := root.ExecuteContextC(ctx)
	return a.Finish(ctx, cmd, err)
}

// Commands returns the command lockstep with all its subcommands, to be described and not
// to be run.
func Commands() *cobra.Command { return rootCommand(&term.App{}) }

func rootCommand(a *term.App) *cobra.Command {
	root := &cobra.Command{
		Use:   "lockstep",
		Short: "Fail over all members of a storage cluster together",
		Long: `Lockstep switches a storage cluster to another site as one event: every live member
moves, or none does. If a site is lost:

  lockstep status                      what is wrong, and what to type next
  lockstep failover --dry-run          what a failover would lose
  lockstep failover --enable --wait    fail over; --instances also recovers instances

Commands try the nodes in --addr or ` + term.AddressVariable + ` until one answers. You may omit
[CLUSTER] if there is only one. You may shorten an id to its first 8 characters, or to 4
if the command only reads.`,
		Version:       a.Release,
		SilenceErrors: true,
		SilenceUsage:  true,
	}

	root.AddGroup(
		&cobra.Group{ID: term.GroupEveryday, Title: "Every day:"},
		&cobra.Group{ID: term.GroupManage, Title: "Manage and repair:"},
		&cobra.Group{ID: term.GroupSetUp, Title: "Set up:"},
		&cobra.Group{ID: term.GroupMove, Title: "Migrate from Cinder:"},
	)
	term.Assemble(root, slices.Concat(
		health.Commands(a), failover.Commands(a), guards.Commands(a, failover.WorkOffQueues), storage.Commands(a),
		nodes.Commands(a), backup.Commands(a), local.Commands(a), move.Commands(a),
	))
	root.AddCommand(term.ExitCodesTopic())

	shortenHelp(a, root)
	a.Bind(root)
	answerGuesses(root)
	answerFlagGuesses(root)
	return root
}

// release returns the version set by the linker, or else that of the source.
func release(linked string) string {
	if linked != "" {
		return linked
	}
	info, _ := debug.ReadBuildInfo()
	return version.Of(info)
}
