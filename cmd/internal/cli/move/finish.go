package move

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// freshFor is how long a dump can finish an import. An older one may be from a rehearsal, and
// the volumes that Cinder has made since would have no record.
const freshFor = time.Hour

type finishFlags struct {
	importFlags

	consent term.Consent
	accept  bool
}

func finishCommand(a *term.App) *cobra.Command {
	var flags finishFlags
	cmd := &cobra.Command{
		Use: "finish FILE", Short: "Verify the imported records against the storage, and start serving", Args: term.Arguments("FILE"),
		Long: `Send what still differs from FILE, a dump of the stopped Cinder, and compare counts and a
digest. A member of each cluster then looks for every volume and snapshot at the storage,
and makes the replicas promotable. Without findings, the deployment begins to serve.

To abort before that, stop the nodes and start Cinder. Afterwards, roll back with
'lockstep export'. The command can be repeated at any point.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return withDeployment(a, cmd, func(ctx context.Context, d *deployment) error { return d.finishImport(ctx, args[0], flags) })
		},
	}
	flags.register(cmd)
	flags.consent.Register(cmd)
	cmd.Flags().BoolVar(&flags.accept, "accept-findings", false, "serve despite findings; affected volumes cannot fail over, and missing ones are in error")
	return a.TakesReason(cmd)
}

// finish is the last pass of an import, followed by the storage checks and the start of service.
type finish struct {
	*pass

	accept bool
}

func (d *deployment) finishImport(ctx context.Context, path string, flags finishFlags) error {
	l, err := load(path, flags.drop)
	if err != nil {
		return err
	}
	if err := l.refuseFinish(d.app); err != nil { //mutant:finish-beside-cinder
		return err
	}

	f := finish{pass: newPass(d, l, flags.importFlags), accept: flags.accept}
	if err := d.persist(ctx, func() error { return f.findWithoutPolicy(ctx, &l.Plan) }); err != nil {
		return err
	}
	if problem := f.summary.policyProblem(); problem != "" && !f.done(f.found) {
		return refused("%s", problem)
	}

	if err := f.confirm(flags.consent); err != nil {
		return err
	}

	if err := d.persist(ctx, func() error { return f.advance(ctx) }); err != nil {
		return err
	}
	return f.report()
}

// done reports whether the deployment already serves with the records of this dump.
func (f finish) done(m client.Move) bool {
	return m.Phase == client.MoveServing && m.Imported && m.Tally == f.summary.Tally
}

func (f finish) confirm(consent term.Consent) error {
	if f.done(f.found) {
		return nil
	}
	if err := f.refusal(f.found); err != nil {
		return err
	}
	if time.Since(f.source.At) > freshFor {
		return refused("this dump of %s is over an hour old, and Cinder may have run since: read the stopped Cinder again", term.Clock(f.source.At))
	}
	return f.app.Confirm(consent, f.status.Deployment, "finishing an import",
		fmt.Sprintf("Deployment %s takes over %s, as Cinder had them at %s.", f.status.Deployment, explain.Count(f.summary.Volumes, "volume"), term.Clock(f.source.At)),
		"Cinder must not have run since then, and must stay stopped.")
}

// advance checks the storage, and lets the deployment serve unless a finding blocks that. After an error it can
// run again.
func (f finish) advance(ctx context.Context) error {
	m, err := f.Move(ctx)
	if err != nil || f.done(m) {
		f.summary.Phase = m.Phase
		return err
	}

	if m, err = f.check(ctx); err != nil {
		return err
	}

	f.summary.Phase = m.Phase
	f.summary.Checks = m.Checks
	f.summary.Findings = []client.ImportFinding{}
	for finding, err := range f.ImportFindings(ctx) {
		if err != nil {
			return err
		}
		f.summary.Findings = append(f.summary.Findings, finding)
	}

	isBlocked := f.summary.blockingFindings() > 0 && !f.accept
	if f.done(m) || isBlocked {
		return nil
	}
	m, err = f.OpenImport(ctx, m.Round, f.accept || len(f.summary.Findings) > 0)
	f.summary.Phase = m.Phase
	return err
}

// check sends what still differs, and returns the migration's state after a round of storage checks. It joins a
// round that is under way for this dump. An earlier round does not count, because Cinder or the operator may have
// changed the storage since.
func (f finish) check(ctx context.Context) (client.Move, error) {
	if err := f.run(ctx); err != nil {
		return client.Move{}, err
	}
	f.summary.Changed = true

	m, err := f.Move(ctx)
	joinsRound := checking(m) && f.isSourceOf(f.found)
	if err == nil && !joinsRound && !f.done(m) {
		m, err = f.FinishImport(ctx, f.summary.Tally) // starts a round
	}

	bars := newProgress(f.app.Err)
	for err == nil && checking(m) {
		bars.update(barsOf(m.Checks)...)
		_ = ticks.Sleep(ctx, term.LookEvery) // if ctx has ended, the next request fails
		m, err = f.Move(ctx)
	}
	if err != nil {
		return m, err
	}
	bars.end(barsOf(m.Checks)...)

	if m.Phase == client.MoveImporting || m.Tally != f.summary.Tally {
		return m, errors.New("another import has changed the records meanwhile: let it end, and repeat this with the newest dump")
	}
	return m, nil
}

// checking reports whether a round of storage checks is under way.
func checking(m client.Move) bool {
	return m.Phase == client.MoveChecking && slices.ContainsFunc(m.Checks, func(c client.ImportCheck) bool { return !c.Done })
}

func barsOf(checks []client.ImportCheck) []bar {
	bars := make([]bar, len(checks))
	for i, c := range checks {
		bars[i] = bar{label: "Checking " + c.Cluster, done: c.Checked, total: c.Total, problem: c.Problem}
	}
	return bars
}

func (f finish) report() error {
	serves := f.summary.Phase == client.MoveServing
	err := f.app.Show(f.summary, func(w *term.Screen) {
		f.summary.print(w)
		switch {
		case !f.summary.Changed:
			w.Say(fmt.Sprintf("Deployment %s has finished this import before. Nothing was changed.", f.status.Deployment))
		case serves:
			w.Say(fmt.Sprintf("Deployment %s serves. Point the volume API's load balancer at its nodes, and keep Cinder stopped.", f.status.Deployment))
		}
	})
	if err != nil || serves {
		return err
	}
	return fmt.Errorf("the deployment cannot start serving because of %s: fix the storage or Cinder and repeat this with a new dump, add --accept-findings, or stop the nodes and start Cinder",
		explain.Count(f.summary.blockingFindings(), "finding"))
}
