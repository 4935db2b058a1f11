package term

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

// The groups of commands in the help.
const (
	GroupDisaster = "disaster"
	GroupRepair   = "repair"
	GroupVolumes  = "volumes"
	GroupLook     = "look"
	GroupRun      = "run"
	GroupMove     = "move"
)

// Under puts commands into a group of the help.
func Under(group string, cmds ...*cobra.Command) []*cobra.Command {
	for _, cmd := range cmds {
		cmd.GroupID = group
	}
	return cmds
}

func help(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// Parent returns a command that only groups its subcommands.
func Parent(name, short string, children ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: name, Short: short, Args: subcommand, RunE: help}
	cmd.AddCommand(children...)
	return cmd
}

// Change runs a call that changes something and returns no body, then prints done.
func (a *App) Change(cmd *cobra.Command, done string, call func(*client.Client) error) error {
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	cmd.SetContext(ctx)
	if err := call(c); err != nil {
		return err
	}
	return a.Report(done)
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
			return a.Change(cmd, "removed "+args[0], func(c *client.Client) error { return remove(c, cmd.Context(), args[0]) })
		},
	}
	ok.Register(cmd)
	return a.TakesReason(cmd)
}
