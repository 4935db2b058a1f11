package term

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

// The groups of commands in the help.
const (
	GroupEveryday = "everyday"
	GroupManage   = "manage"
	GroupSetUp    = "set-up"
	GroupMove     = "move"
)

// Under puts commands into a group of the help.
func Under(group string, cmds ...*cobra.Command) []*cobra.Command {
	for _, cmd := range cmds {
		cmd.GroupID = group
	}
	return cmds
}

// parentAnnotation names the parent that [Below] has chosen for a command.
const parentAnnotation = "parent"

// Below makes commands the subcommands of a top-level command of another package.
func Below(parent string, cmds ...*cobra.Command) []*cobra.Command {
	for _, cmd := range cmds {
		cmd.Annotations = map[string]string{parentAnnotation: parent}
	}
	return cmds
}

// Assemble adds the results of [Under] and [Below] to the root command.
func Assemble(root *cobra.Command, cmds []*cobra.Command) {
	parents := map[string]*cobra.Command{"": root}
	for _, cmd := range cmds {
		if cmd.GroupID != "" {
			parents[cmd.Name()] = cmd
		}
	}
	for _, cmd := range cmds {
		parents[cmd.Annotations[parentAnnotation]].AddCommand(cmd)
	}
}

func help(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// Parent returns a command that only groups its subcommands.
func Parent(name, short string, children ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: name, Short: short, Args: subcommand, RunE: help}
	cmd.AddCommand(children...)
	return cmd
}

// Call is the work of a command that asks the deployment. Its context ends with the command's timeout.
type Call func(ctx context.Context, c *client.Client, args []string) error

// Asking returns a command's RunE, which makes a call with [App.Client].
func (a *App) Asking(call Call) func(*cobra.Command, []string) error { return call.with(a.Client) }

// Reading returns a command's RunE, which makes a call with [App.Reader].
func (a *App) Reading(call Call) func(*cobra.Command, []string) error { return call.with(a.Reader) }

// ReadingLong is like [App.Reading] with [WaitTimeout], for a command that searches the storage.
func (a *App) ReadingLong(call Call) func(*cobra.Command, []string) error {
	return call.with(func(cmd *cobra.Command) (*client.Client, context.Context, context.CancelFunc, error) {
		return a.readerFor(cmd, WaitTimeout)
	})
}

func (call Call) with(connect func(*cobra.Command) (*client.Client, context.Context, context.CancelFunc, error)) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, ctx, cancel, err := connect(cmd)
		if err != nil {
			return err
		}
		defer cancel()
		return call(ctx, c, args)
	}
}

// Within makes a call with [App.ClientFor], for a part of a command that has a time limit of its own.
func (a *App) Within(cmd *cobra.Command, usual time.Duration, call func(context.Context, *client.Client) error) error {
	c, ctx, cancel, err := a.ClientFor(cmd, usual)
	if err != nil {
		return err
	}
	defer cancel()
	return call(ctx, c)
}

// Changing returns a command's RunE, which changes the object that its first argument names. Then it
// prints done, with that name in place of %s.
func (a *App) Changing(done string, change func(*client.Client, context.Context, string) error) func(*cobra.Command, []string) error {
	return a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
		if err := change(c, ctx, args[0]); err != nil {
			return err
		}
		return a.Report(strings.Replace(done, "%s", args[0], 1))
	})
}

// Removal returns a command that permanently removes one object after a confirmation.
func (a *App) Removal(use, short, action, warning string, remove func(*client.Client, context.Context, string) error) *cobra.Command {
	var ok Consent
	_, subject, _ := strings.Cut(use, " ")
	cmd := &cobra.Command{
		Use: use, Short: short, Args: Arguments(subject),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.Confirm(ok, args[0], action, fmt.Sprintf(warning, args[0])); err != nil {
				return err
			}
			return a.Changing("removed %s", remove)(cmd, args)
		},
	}
	ok.Register(cmd)
	return a.TakesReason(cmd)
}
