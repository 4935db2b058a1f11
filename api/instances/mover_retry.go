package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A lost site takes a part of the control plane with it, so the move after a forced failover waits out
// transient faults. One attempt does that for a limited time, because later steps and peer runs wait for it.
// The leader then retries the step of a policy's run for its failed servers, and any other run stops.

const (
	// recheckInterval is the least time between two looks at a fault.
	recheckInterval    = 5 * time.Second
	maxRecheckInterval = time.Minute
	// faultReportDelay is how long Nova may fail before the step reports that it waits.
	faultReportDelay = 10 * time.Second
)

// unattended reports whether an auto-failover policy has opened the run.
func (w *stepWorker) unattended() bool { return w.run.Auto != nil }

// postpone records what a server waits for, and frees its place in the rounds until the next look.
func (w *stepWorker) postpone(t *trackedServer, fault string) {
	t.fault = fmt.Sprintf("%.800s", fault)
	t.Problem = t.fault
	w.skipRounds(t)
}

// skipRounds is [stepWorker.postpone] for a wait that is no fault.
func (w *stepWorker) skipRounds(t *trackedServer) {
	// All servers resume together, which keeps their order.
	t.resumeAt = w.began.Add(time.Since(w.began).Truncate(w.recheckAfter) + w.recheckAfter)
	t.observedAt = time.Time{}
}

// skipRoundsWithin is [stepWorker.skipRounds] for a wait whose end is known.
func (w *stepWorker) skipRoundsWithin(t *trackedServer, left time.Duration) {
	w.skipRounds(t)
	if end := time.Now().Add(left); end.Before(t.resumeAt) {
		t.resumeAt = end
	}
}

// recheckIntervalFor returns for how long servers are postponed. It leaves time for the rounds of the others.
func (w *stepWorker) recheckIntervalFor(active []*trackedServer) time.Duration {
	waiting := len(active)
	for _, t := range w.tracked {
		if !t.done && !t.isUnderWay && !t.resumeAt.IsZero() && t.delayedSince.IsZero() {
			waiting++
		}
	}
	rounds := waiting / max(int(w.throttle.limit), minFirstLimit)
	return min(recheckInterval+time.Duration(2*rounds)*minPause, maxRecheckInterval)
}

// retryTransientFaults reopens the servers that a transient fault has just ended, while the attempt has time.
func (w *stepWorker) retryTransientFaults(servers []*trackedServer) {
	hasFault := func(t *trackedServer) bool { return t.transientFault != "" }
	if w.task.Kind != fsm.StepMove || !w.Forced || !slices.ContainsFunc(servers, hasFault) {
		return
	}
	openForOthers := slices.ContainsFunc(w.tracked, func(t *trackedServer) bool { return t.keepsStepOpen() && !t.retried })
	hasTime := openForOthers || time.Since(w.began) < progressTimeout
	for _, t := range servers {
		fault := t.transientFault
		t.transientFault = ""
		switch {
		case fault == "":
		case hasTime:
			t.reopen()
			w.postpone(t, fault)
		case w.unattended():
			t.State = fsm.ServerFailed // not blocked, so the leader retries it
		}
	}
}

// reopen undoes [trackedServer.finish], and allows one more try of each action.
func (t *trackedServer) reopen() {
	t.done = false
	t.retried = true
	t.progressAt = time.Time{}
	t.State = fsm.ServerWaiting
	if touchedByRun(t) {
		t.State = fsm.ServerMoving
	}
	for action, tries := range t.tries {
		t.tries[action] = min(tries, maxTries+t.spareTries-1)
	}
}

// block ends a server that has blockers, and decides whether they may pass.
func (w *stepWorker) block(t *trackedServer, c *candidate) {
	problem := c.Obstacles[0].Message
	t.finish(fsm.ServerBlocked, problem)
	lasting := slices.DeleteFunc(slices.Clone(c.Obstacles), func(n Note) bool { return w.isTransient(n, c) })
	if len(lasting) == 0 {
		t.transientFault = problem
		return
	}

	// Keys and capacity are read once for each attempt, so only the next attempt can see them change.
	mayBeOutdated := lasting[0].Code == "key" || (lasting[0].Code == "no_room" && touchedByRun(t))
	if w.unattended() && mayBeOutdated {
		t.State = fsm.ServerFailed
	}
}

// isTransient reports whether a blocker may pass without an operator.
func (w *stepWorker) isTransient(blocker Note, c *candidate) bool {
	switch blocker.Code {
	case "unknown", codeGuestMayRun, codeRollingBack:
		return true
	case codeUnplaced:
		return time.Since(w.began) < placementGrace
	case "host_alive": // see [hostTracker.wasDeliveredLate] and [planner.forgetEndedHeartbeats]
		return w.hosts.beats[c.Host].count < 2 || w.isFenced(c.Host)
	case "host_down", "local_disk":
		survivedFailover := c.route.targetHosts[c.Host] || c.Host != c.record.Host
		return w.hostDown(c.Host) && (survivedFailover || w.hosts.inOutage())
	case "no_host":
		return w.unattended() || w.destinationMayReturn(c)
	case "no_room", "no_match", "anti_affinity":
		return w.destinationMayReturn(c)
	}
	return false
}

// destinationMayReturn reports whether a host that could take the server is down, and no operator has said so.
func (w *stepWorker) destinationMayReturn(c *candidate) bool {
	allowed := w.allowedHosts(c)
	for name, h := range w.hosts.byName {
		if w.hostDown(name) && !h.ForcedDown && !h.Disabled && allowed(name) {
			return true
		}
	}
	return false
}

// currentFault returns what the step waits for, or "".
func (w *stepWorker) currentFault() string {
	if w.novaFault != "" {
		return w.novaFault
	}
	i := slices.IndexFunc(w.tracked, func(t *trackedServer) bool { return !t.done && t.fault != "" })
	if i < 0 {
		return ""
	}
	first := w.tracked[i]
	return fmt.Sprintf("%.1000s", describeServers(cmp.Or(first.Name, first.ID), 1)+": "+first.fault)
}

// retryNova repeats a call until it succeeds, Nova refuses it, or progressTimeout has passed.
func (w *stepWorker) retryNova(ctx context.Context, call func(context.Context) error) error {
	return w.retryNovaWithin(ctx, func() time.Duration { return progressTimeout }, call)
}

// retryNovaWithin is [stepWorker.retryNova] with a timeout that may change meanwhile.
func (w *stepWorker) retryNovaWithin(ctx context.Context, timeout func() time.Duration, call func(context.Context) error) error {
	began := time.Now()
	var reportedAt time.Time
	for {
		err := call(ctx)
		if err == nil || errors.Is(err, ErrRefused) || time.Since(began) > timeout() {
			w.novaFault = ""
			return err
		}
		if min(time.Since(began), time.Since(reportedAt)) >= faultReportDelay {
			reportedAt = time.Now()
			w.novaFault = fmt.Sprintf("%.1000s", err)
			if err := w.commitRecords(ctx); err != nil {
				return err
			}
		}
		wait := min(time.Second+time.Since(began)/10, recheckInterval)
		if err := w.await(func() error { return pause(ctx, wait) }); err != nil {
			return err
		}
	}
}
