package storage

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func retentionChangesCommand(a *term.App) *cobra.Command {
	return a.MayBeStale(&cobra.Command{
		Use: "changes", Short: "List the changes that wait for the retention lock", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			changes, err := c.DelayedChanges(ctx)
			if err != nil {
				return err
			}
			return a.Show(changes, func(w *term.Screen) { printDelayedChanges(w, changes) })
		}),
	})
}

func printDelayedChanges(w *term.Screen, changes []client.DelayedChange) {
	if len(changes) == 0 {
		w.Say("No change is waiting.")
		return
	}
	t := term.Table{Header: []string{"REQUESTED", "USER", "DUE", "CHANGE"}}
	for _, change := range changes {
		t.Add(term.Clock(change.RequestedAt), change.RequestedBy, term.Clock(change.DueAt), change.Description)
	}
	w.Table(t)
	w.Blank()
	w.Say("To cancel all of them, type: lockstep volume retention cancel")
}

func retentionCancelCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "cancel", Short: "Cancel all changes that wait for the retention lock", Args: cobra.NoArgs,
		RunE: a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
			changes, err := c.DelayedChanges(ctx)
			if err != nil {
				return err
			}
			if len(changes) == 0 {
				return a.End(term.Outcome{Message: "no change is waiting"})
			}
			if err := c.CancelDelayedChanges(ctx); err != nil {
				return err
			}
			return a.Done("cancelled %s", explain.Count(len(changes), "change"))
		}),
	})
}

// changesAfterRequest returns the waiting changes after a request that the node has accepted.
func changesAfterRequest(ctx context.Context, c *client.Client) ([]client.DelayedChange, error) {
	changes, err := c.DelayedChanges(ctx)
	if err != nil && !hidesClusters(err) { // a user may not see the changes
		return nil, fmt.Errorf("the request was accepted, but may wait for the retention lock: %w", err)
	}
	return changes, nil
}

// delayOf says that the retention lock delays a change that was just accepted. It returns "" if the change is made.
func delayOf(changes []client.DelayedChange, kind fsm.ChangeKind, subject string) string {
	i := slices.IndexFunc(changes, func(change client.DelayedChange) bool {
		return change.Kind == string(kind) && change.Subject == subject
	})
	if i < 0 {
		return ""
	}
	return "the retention lock delays this change until " + term.Clock(changes[i].DueAt) +
		"; to review it, type: lockstep volume retention changes"
}

// changeSettings makes a request about the policy or a schedule. It says if the retention lock delays the
// request, and if the request has displaced a waiting change, because a subject has at most one.
func changeSettings(ctx context.Context, a *term.App, c *client.Client, kind fsm.ChangeKind, subject string, request func() error) error {
	before, _ := c.DelayedChanges(ctx) // the second reading reports an error
	if err := request(); err != nil {
		return err
	}
	after, err := changesAfterRequest(ctx, c)
	if err != nil {
		return err
	}
	for _, earlier := range before {
		isSame := func(change client.DelayedChange) bool { return change.Description == earlier.Description }
		if earlier.Subject == subject && !slices.ContainsFunc(after, isSame) {
			a.Err.Say("note: this request cancels the waiting change to " + earlier.Description)
		}
	}
	if delay := delayOf(after, kind, subject); delay != "" {
		a.Err.Say("note: " + delay)
	}
	return nil
}

// delayableRemoval is a command that needs consent, and that the retention lock can delay.
type delayableRemoval struct {
	kind    fsm.ChangeKind
	action  string // as for [term.App.Confirm]
	warning string // with %s for the argument

	// remove makes the request. It returns the subject of the change, and what to say if that is made at once.
	remove func(ctx context.Context, c *client.Client, typed string) (subject, done string, err error)
}

// complete gives a command its flags and its action.
func (r delayableRemoval) complete(a *term.App, cmd *cobra.Command) *cobra.Command {
	var consent term.Consent

	remove := a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
		subject, done, err := r.remove(ctx, c, args[0])
		if err != nil {
			return err
		}
		changes, err := changesAfterRequest(ctx, c)
		if err != nil {
			return err
		}
		return a.Report(cmp.Or(delayOf(changes, r.kind, subject), done))
	})

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := a.Confirm(consent, args[0], r.action, fmt.Sprintf(r.warning, args[0])); err != nil {
			return err
		}
		return remove(cmd, args)
	}

	consent.Register(cmd)
	return a.TakesReason(cmd)
}
