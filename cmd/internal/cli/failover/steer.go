package failover

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// steering is a command that changes the course of a run.
type steering struct {
	verb, short string
	call        func(*client.Client, context.Context, string) (client.Run, error)
	stakes      func(client.Run) string // nil if the command asks nothing
	wanted      error                   // an outcome that is no failure of this command
	resumes     bool                    // the run continues, so its failover may begin
	accepted    string                  // with %s for the id: said in place of the state of an unfinished run

	kind    runKind
	wait    bool
	consent term.Consent
}

func steerCommands(a *term.App, kind runKind, steerings ...*steering) (all []*cobra.Command) {
	for _, s := range steerings {
		s.kind = kind
		cmd := kind.command(s.verb, s.short, func(cmd *cobra.Command, id string) error { return s.steer(a, cmd, id) })
		cmd.Flags().BoolVar(&s.wait, "wait", false, waitsForRun)
		if s.stakes != nil {
			s.consent.Register(cmd)
		}
		all = append(all, a.TakesReason(cmd))
	}
	return all
}

const waitsForRun = "wait until the run ends or stops, and show its progress"

func (s *steering) steer(a *term.App, cmd *cobra.Command, id string) error {
	var r client.Run
	err := untilCurrent(a, s.consent, func() (err error) {
		if r, err = s.confirmed(a, cmd, id); err != nil {
			return err
		}
		return s.refuseChanged(a, cmd, r)
	})
	if err != nil {
		return err
	}

	c, ctx, cancel, err := a.ClientToWait(cmd, s.wait)
	if err != nil {
		return err
	}
	defer cancel()
	if r, err = s.send(ctx, a, c, r); err != nil {
		return err
	}

	if !s.wait && s.accepted != "" && !r.Finished() {
		return a.Show(r, func(w *term.Screen) { w.Say(strings.ReplaceAll(s.accepted, "%s", r.ID)) })
	}
	if !s.wait {
		return showAccepted(a, r)
	}
	if err := s.kind.watch(ctx, a, c, r.ID); !errors.Is(err, s.wanted) {
		return err
	}
	return nil
}

// send makes the request. Only a request that can begin the run's failover expires.
func (s *steering) send(ctx context.Context, a *term.App, c *client.Client, r client.Run) (changed client.Run, err error) {
	if !s.resumes || r.Kind != client.KindFailover || r.Failover != "" {
		return s.call(c, ctx, r.ID)
	}
	err = submit(ctx, a, c, s.wait, func() (err error) {
		changed, err = s.call(c, ctx, r.ID)
		return err
	})
	return changed, err
}

// confirmed returns a run once the user has accepted the consequences. It has a time limit of its
// own, because the user may think for long.
func (s *steering) confirmed(a *term.App, cmd *cobra.Command, id string) (client.Run, error) {
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return client.Run{}, err
	}
	defer cancel()
	r, err := s.kind.named(ctx, c, id, term.ToChange)
	if err != nil || s.stakes == nil || r.Finished() { // the node says why an ended run cannot change
		return r, err
	}
	return r, a.Confirm(s.consent, r.Cluster, s.kind.parent+" "+s.verb, advice.Run(r).Text, s.stakes(r))
}

// refuseChanged returns an error if the run has changed while the user was asked, so that the answer cannot apply
// to a step that the question did not name.
func (s *steering) refuseChanged(a *term.App, cmd *cobra.Command, shown client.Run) error {
	if s.stakes == nil || shown.Finished() || !isAsked(a, s.consent) {
		return nil
	}
	return a.Within(cmd, term.CallTimeout, func(ctx context.Context, c *client.Client) error {
		now, err := s.kind.named(ctx, c, shown.ID, term.ToChange)
		if err != nil || s.stakes(now) == s.stakes(shown) {
			return err
		}
		return &client.Error{Code: client.CodeStale, Field: client.FieldSituation, Message: "the run has changed in the meantime"}
	})
}

// showAccepted prints a run for which the user does not wait.
func showAccepted(a *term.App, r client.Run) error {
	return a.Show(r, func(w *term.Screen) {
		if r.Finished() {
			w.Say(advice.Run(r).Text)
		}
		health.PrintSteps(w, advice.RunSteps(r))
	})
}
