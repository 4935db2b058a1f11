package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// progressInterval is the least time between two lines about the progress of a run.
const progressInterval = 2 * time.Second

// causesInterval is the same for the lines that group instances by their problem.
const causesInterval = 10 * time.Second

// journal follows a run, and prints a line for each change. A display that redraws itself, like [picture], would
// have no space for all instances.
type journal struct {
	phases

	printed  map[string]string // the last line about each step and server
	run      client.Run
	failover client.Failover // without an ID unless the run has one of its own

	recovered  int // the number of recovered instances in the last progress line
	progressAt time.Time
	causesAt   time.Time
}

func newJournal(w *term.Screen, begin time.Time) *journal {
	return &journal{phases: phases{lines{w: w}, begin}, printed: map[string]string{}}
}

// await returns when the run has ended or stopped.
func (j *journal) await(ctx context.Context, c *client.Client, id string) error {
	for r, err := range c.FollowRun(ctx, id) {
		if err != nil {
			return err
		}
		if !maps.Equal(r.Counts, j.run.Counts) { // not its index, which also grows with each retry of a step
			term.NoteProgress(ctx)
		}
		j.note(r)

		if advice.HasStep(r, client.StageFailover, client.StepRunning) {
			_, _ = followUntil(ctx, c, client.Failover{ID: r.Failover}, j, client.Failover.Finished) // the run has the outcome
		}

		// A run that recovers instances waits for their rollbacks by itself.
		hasSwitched := advice.HasStep(r, client.StageFailover, client.StepDone)
		if hasSwitched && !r.Asked.Servers {
			if _, err := follow(ctx, c, client.Failover{ID: r.Failover}, j); err != nil && !term.Missing(err) {
				return err
			}
		}
	}

	if j.run.Kind != client.KindFailover {
		return nil
	}
	var err error
	j.failover, err = c.Failover(ctx, cmp.Or(j.run.Failover, id))
	if term.Missing(err) { // the history has dropped it
		return nil
	}
	return err
}

// show leaves out the end of a failover within a run, where "done" would seem to be that of the run.
func (j *journal) show(f client.Failover, elapsed time.Duration) {
	if f.Run == "" || !f.Finished() {
		j.phases.show(f, elapsed)
		return
	}
	j.showReturning(f, time.Since(j.begin))
}

// note prints what has changed. On the first call, it omits the instances that need nothing more.
func (j *journal) note(r client.Run) {
	labels := serverLabels(r.Servers)
	for i, s := range r.Servers {
		sentence := advice.Server(s)
		if s.State == client.ServerMoving {
			sentence.Text = term.WithReason(sentence.Text, s.Way)
		}
		isFirstCall := j.run.ID == ""
		if isFirstCall && sentence.Level == advice.Good {
			j.printed[s.ID] = sentence.Text + sentence.More
		}
		if s.State != client.ServerWaiting || s.Problem != "" {
			j.say(r, s.ID, "instance "+labels[i], sentence)
		}
	}

	for _, s := range r.Steps {
		hasFenceMessage := s.Stage == client.StageFence && s.Message != ""
		if s.State != client.StepWaiting || hasFenceMessage {
			j.say(r, s.Stage+" "+s.Name, "step "+s.Name, advice.RunStep(s))
		}
		if s.WaitsFor != "" {
			j.say(r, "retry hint", "to stop retrying", advice.Sentence{Text: "lockstep history runs cancel " + r.ID})
		}
	}

	j.noteCauses(r)
	j.noteProgress(r)
	j.run = r
}

// noteProgress prints how many servers are back if that has changed, at most once per progressInterval.
func (j *journal) noteProgress(r client.Run) {
	if r.State != client.RunRunning || r.Progress == nil || r.Progress.Back == r.Progress.Total {
		return
	}
	isFirst := j.progressAt.IsZero()
	if isFirst || (r.Progress.Back != j.recovered && time.Since(j.progressAt) >= progressInterval) {
		j.recovered = r.Progress.Back
		j.progressAt = time.Now()
		j.say(r, "progress", "progress", advice.Sentence{Text: advice.RunProgress(r)})
	}
}

// noteCauses prints the problems that several instances share, if they have changed, at most once per causesInterval.
func (j *journal) noteCauses(r client.Run) {
	if r.State != client.RunRunning || time.Since(j.causesAt) < causesInterval {
		return
	}
	for _, c := range r.Causes {
		if c.Count > 1 {
			j.causesAt = time.Now()
			j.say(r, "cause "+c.State+c.Problem, "cause", advice.RunCause(c))
		}
	}
}

// serverLabels returns the name of each server, with the start of its id if the name is not unique.
func serverLabels(servers []client.RunServer) []string {
	uses := map[string]int{}
	for _, s := range servers {
		uses[s.Name]++
	}
	labels := make([]string, len(servers))
	for i, s := range servers {
		labels[i] = cmp.Or(s.Name, s.ID)
		if s.Name != "" && uses[s.Name] > 1 {
			labels[i] = fmt.Sprintf("%s (%.8s)", s.Name, s.ID)
		}
	}
	return labels
}

// say prints a line about a subject, unless it equals the last line with that key.
func (j *journal) say(r client.Run, key, subject string, s advice.Sentence) {
	if j.printed[key] == s.Text+s.More {
		return
	}
	j.printed[key] = s.Text + s.More

	if s.More != "" {
		s.Text += ", " + s.More
	}
	j.w.Printf("%7.3fs  %s  %s: %s\n", time.Since(j.begin).Seconds(), r.Cluster, subject, s.Text)
}

// asRun and asFailover select the record for machine-readable output. A script that requests only a failover always
// gets a failover record, even if hooks make a run of it.
func asRun(j *journal) any      { return j.run }
func asFailover(j *journal) any { return j.failover }

// watchRun shows a run until it ends or stops, and returns the outcome as an error with an exit code.
func watchRun(ctx context.Context, a *term.App, c *client.Client, id string, record func(*journal) any) error {
	j := newJournal(a.Err, time.Now())
	var err error
	watchingLeader(ctx, c, j.warn, func() { err = j.await(ctx, c, id) })
	if err != nil {
		return stillRunningError(ctx, "run", "history runs watch", id, err)
	}

	if err := a.Show(record(j), j.printEnd); err != nil {
		return err
	}
	showSites(ctx, a, c, j.failover)
	health.PrintSteps(a.Err, advice.RunSteps(j.run))

	if err := runVerdict(j.run); err != nil {
		return err
	}
	return verdict(j.failover)
}

// stillRunningError is the error for a failover, run or drill that was accepted, and that this command no longer watches.
func stillRunningError(ctx context.Context, kind, watch, id string, cause error) error {
	// If the command itself has ended, the cause would blame the node that was asked last.
	switch {
	case errors.Is(context.Cause(ctx), term.ErrDeadline):
		cause = errors.New("--timeout has passed")
	case ctx.Err() != nil:
		cause = errors.New("interrupted")
	}
	err := fmt.Errorf("%s %s continues without this command (%s): watch it with lockstep %s %[2]s", kind, id, cause.Error(), watch)
	return term.Exit(term.ExitRunning, err)
}

func (j *journal) printEnd(w *term.Screen) {
	w.Blank()
	printEnd(w, j.failover)
	if j.run.Asked.Servers {
		w.Printf("instances: %s\n", cmp.Or(advice.Servers(j.run), "none listed"))
	}
	printProblems(w, j.run.Servers)
	if j.run.State == client.RunDone || j.run.State == client.RunCancelled {
		w.Say(advice.Run(j.run).Text)
	}
}

// errCancelled is the outcome of a run that was cancelled, and has left no server behind.
var errCancelled = errors.New("was cancelled")

// runVerdict returns an error for a run that has stopped, or has ended anything but completely.
func runVerdict(r client.Run) error {
	code := term.ExitError
	if advice.Switched(r) {
		code = term.ExitPartly
	}
	switch n := advice.Unfollowed(r); {
	case r.State == client.RunSuperseded:
		return fmt.Errorf("run %s was replaced by a later request: see lockstep status", r.ID)
	case r.State == client.RunFailed:
		return fmt.Errorf("run %s failed: %s", r.ID, cmp.Or(r.Error, "no reason was given"))
	case n > 0:
		return term.Exit(code, fmt.Errorf("%s may not work: see lockstep history runs show %s", explain.Count(n, "instance"), r.ID))
	case r.State == client.RunStopped:
		return term.Exit(code, fmt.Errorf("a step has failed: see lockstep history runs show %s", r.ID))
	case r.State == client.RunCancelled:
		return fmt.Errorf("run %s %w", r.ID, errCancelled)
	case advice.Run(r).Level != advice.Good:
		return term.Exit(code, fmt.Errorf("instances may not work: see lockstep instances list %s", r.Cluster))
	}
	return nil
}
