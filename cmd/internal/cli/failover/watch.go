package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// watch shows a failover until it ends, and returns the outcome as an error with an exit
// code.
func watch(ctx context.Context, a *term.App, c *client.Client, f client.Failover) error {
	display := newProgress(a)
	leaderless := false
	warn := func(reason []string, elapsed time.Duration) {
		leaderless = len(reason) > 0
		display.warn(reason, elapsed)
	}

	var last client.Failover // the last record that a node has sent
	var err error
	watchingLeader(ctx, c, warn, func() { last, err = follow(ctx, c, f, display) })

	// Without any record, the failover is known to run only if a node has accepted it before.
	if last.Phase == "" {
		wasAccepted := f.Phase != ""
		if ctx.Err() != nil && wasAccepted {
			return stillRunningError(ctx, "failover", "history failovers watch", f.ID, err)
		}
		return err
	}
	if last.Phase == client.PhasePreparing {
		return watchRun(ctx, a, c, last.Run, asFailover)
	}

	if showErr := a.Show(last, func(w *term.Screen) { printEnd(w, last) }); showErr != nil {
		return showErr
	}

	// The command has stopped watching before the failover has ended.
	if err != nil {
		status := "is still " + last.Phase + "; it continues"
		switch {
		case last.Finished():
			status = "has switched, with " + advice.Returning(last) + "; that continues"
		case leaderless:
			status = "was " + last.Phase + " when it was last seen; it continues once there is a leader"
		case !errors.Is(err, term.ErrDeadline) && !errors.Is(ctx.Err(), context.Canceled):
			status = fmt.Sprintf("was %s when it was last seen (%s); it continues", last.Phase, err)
		}
		return term.Exit(term.ExitRunning,
			fmt.Errorf("failover %s %s: watch it with lockstep history failovers watch %s", last.ID, status, last.ID))
	}

	showSites(ctx, a, c, last)
	if last.Run != "" {
		a.Err.Printf("to see its other steps, type: %s\n", watchCommand(last))
	}
	return verdict(last)
}

// printEnd prints the outcome of a failover with its time. It does not say where the
// cluster is now, because a later failover may have moved it.
func printEnd(w *term.Screen, f client.Failover) {
	if f.Phase != client.PhaseDone {
		return
	}
	if advice.Unneeded(f) {
		w.Printf("%s was already active at %s: nothing has changed\n", f.Subject(), f.SiteName(f.Target))
		return
	}

	when := ""
	if took := advice.Lasted(f.RequestedAt, f.FinishedAt); took != "" {
		when = fmt.Sprintf(", at %s, after %s", term.Clock(f.FinishedAt), took)
	}
	switch {
	case f.Completes && f.Results.Failed > 0:
		w.Printf("%s tried its pending volumes at %s, epoch %d%s\n", f.Subject(), f.SiteName(f.Target), f.Epoch, when)
	case f.Completes:
		w.Printf("%s promoted its pending volumes at %s, epoch %d%s\n", f.Subject(), f.SiteName(f.Target), f.Epoch, when)
	default:
		w.Printf("%s switched to %s, epoch %d%s\n", f.Subject(), f.SiteName(f.Target), f.Epoch, when)
	}
	printLoss(w, f)

	for _, m := range f.Members {
		if !m.Stayed() && m.State != client.MemberSwitched {
			w.Printf("%s is down; it switches before it serves again\n", m.Host)
		}
	}
}

// printLoss says which writes a forced failover has lost, because a user who passes --yes has seen no dry run.
func printLoss(w *term.Screen, f client.Failover) {
	lag, measuredAt := f.UnreplicatedWrites()
	switch {
	case !leavesWrites(f):
	case lag == "":
		w.Printf("lost: the writes that %s had not replicated; the amount is unknown\n", f.SiteName(f.From))
	default:
		w.Printf("lost: up to %s of writes before %s, and any since at %s\n", advice.ShownLag(lag), term.Clock(measuredAt), f.SiteName(f.From))
	}
	for _, note := range advice.RecoveryNotes(f) {
		w.Say(note)
	}
	if leavesWrites(f) {
		w.Printf("once %s is back, list the affected volumes with: lockstep lost-writes list %s\n", f.SiteName(f.From), f.ClusterName())
	}
}

func leavesWrites(f client.Failover) bool { return f.Mode == client.Forced && f.From != f.Target }

// verdict returns an error for a failover that ended anything but completely.
func verdict(f client.Failover) error {
	switch {
	case f.Phase == client.PhaseAborted:
		stayed := fmt.Errorf("failover %s was aborted: %s stayed at %s", f.ID, f.Subject(), f.SiteName(f.From))
		if f.Error != "" {
			return fmt.Errorf("%w: %s", stayed, f.Error)
		}
		return stayed
	case f.Phase == client.PhaseFailed:
		return fmt.Errorf("failover %s failed: %s", f.ID, cmp.Or(f.Error, "no reason was given"))
	case f.Partial():
		which := laggards(f, "") // showStayed has given the reasons
		return term.Exit(term.ExitPartly,
			fmt.Errorf("failover %[1]s is done, but not everything failed over: %[2]s; see: lockstep history failovers show %[1]s", f.ID, which))
	}
	return nil
}

// laggards lists the volumes and members that did not fail over, with volumesNote after the number of volumes.
func laggards(f client.Failover, volumesNote string) string {
	var parts []string
	if f.Results.Failed > 0 {
		parts = append(parts, explain.Count(f.Results.Failed, "volume")+volumesNote)
	}
	if f.Blocked.Count > 0 {
		parts = append(parts, explain.Count(f.Blocked.Count, "blocked volume"))
	}
	if missed := advice.MissedPoints(f); missed != "" {
		parts = append(parts, missed)
	}
	if f.Recovery != nil && f.Recovery.Points.MissedTime() > 0 {
		parts = append(parts, explain.Count(f.Recovery.Points.MissedTime(), "instance")+" with later data than requested")
	}
	for _, m := range f.Members {
		if m.Stayed() {
			parts = append(parts, m.Host+" ("+cmp.Or(m.Error, m.State)+")")
		}
	}
	return strings.Join(parts, ", ")
}

// firstFailed names the first volume that did not fail over.
func firstFailed(f client.Failover) string {
	if len(f.Results.Volumes) == 0 {
		return ""
	}
	v := f.Results.Volumes[0]
	return fmt.Sprintf(" (%s: %s; all: lockstep history failovers show %s)", v.ID, cmp.Or(v.Reason, "no reason was given"), f.ID)
}

// watchingLeader calls do. Meanwhile it calls warn with the reason when the deployment loses
// its leader, and without one when there is a leader again.
func watchingLeader(ctx context.Context, c *client.Client, warn func(reason []string, elapsed time.Duration), do func()) {
	begin := time.Now()
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		var last []string
		for range ticks.Every(ctx, leaderCheck) {
			if now := whyNoLeader(ctx, c); !slices.Equal(now, last) && ctx.Err() == nil {
				last = now
				warn(now, time.Since(begin))
			}
		}
	})
	do()
	cancel()
	wg.Wait()
}

// leaderCheck is the interval at which watchingLeader asks for the leader.
const leaderCheck = time.Second

// whyNoLeader returns why there is no leader, and what to do, without full stops. It returns nothing if there is
// one, or if the user may not know.
func whyNoLeader(ctx context.Context, c *client.Client) []string {
	probe, cancel := context.WithTimeout(ctx, term.Probe)
	defer cancel()
	s, err := c.Status(probe)
	if client.IdentityUnavailable(err) || (client.Passing(err) && answersWithoutToken(ctx, c)) {
		return []string{"The nodes are up, but have not checked the token in time", "next: wait; if Keystone is down, use an emergency token"}
	}
	if client.Passing(err) {
		return []string{"No node answers", "next: start the agents, or name other nodes with --addr"}
	}
	hasQuorum := s.Leader != "" && s.FailureTolerance >= 0 // a leader outlasts its majority for a while
	if err != nil || hasQuorum {
		return nil
	}

	// There is no leader, or no quorum for it. Find out why.
	peers, err := c.Peers(probe)
	if err != nil {
		return []string{"There is no leader"}
	}
	q := advice.QuorumOf(s, peers)
	reason := q.NoLeader()
	switch steps := q.Steps(); {
	case reason.Level == advice.Busy:
		return []string{reason.Clause()}
	case len(steps) > 0 && steps[0].Command() == "": // a recovery needs more than one line
		return []string{reason.Clause(), "next: " + steps[0].String()}
	}
	return []string{reason.Clause(), "next: lockstep status"}
}

// answersWithoutToken distinguishes nodes that wait for Keystone from nodes that are down.
func answersWithoutToken(ctx context.Context, c *client.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, term.Probe)
	defer cancel()
	return c.Ready(ctx) == nil
}
