package servers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// atOnce bounds the servers that are under way. Each may wait a minute for its guest to shut down.
	atOnce = 32
	// The pause between rounds grows with the servers under way, because each costs Nova time to list.
	minPause, pausePerServer = 250 * time.Millisecond, 30 * time.Millisecond
	// overlap is how far a list of changes reaches back into the one before.
	overlap = 2 * time.Second
	// maxAge is how long a server may be missing from those lists, which depend on Nova's clocks.
	maxAge = 20 * time.Second
	// patience is how long Nova may be silent, or a server make no progress.
	patience = 5 * time.Minute
	// copyPatience takes its place while Nova copies a local disk.
	copyPatience = time.Hour
)

// work is one attempt at a step. It proceeds in rounds: read Nova, decide, commit, act. Decisions
// rest on Nova and the log, so another member can take over after any of these.
type work struct {
	*Mover
	judge

	task     fsm.StepTask
	run      fsm.Run // when the attempt began
	listed   Plan
	requests atomic.Uint64
	byID     map[string]*trip
	began    time.Time
	since    time.Time // heartbeats count from here
	trips    []*trip   // in the order of priority
}

// trip is one server within an attempt.
type trip struct {
	fsm.RunServer

	saved    fsm.RunServer // as in the log
	server   Server
	read     time.Time // when Nova showed it; zero after an action
	progress time.Time // when it last changed; zero until its turn
	sent     time.Time // of the last request
	tries    map[Action]int
	due      Action // to be sent in this round
	trouble  error  // of the last call that failed
	done     bool

	to       Destination // as last judged; zero if Nova's scheduler chooses
	crosses  bool        // that is in another zone
	borrowed bool        // only other runs list it
	sharers  []string    // the other runs that get its record
	parked   time.Time   // since when something else holds it
}

func (t *trip) see(s Server) {
	if old := &t.server; !t.progress.IsZero() && (s.State != old.State || s.Task != old.Task || s.Host != old.Host) {
		t.progress = time.Now()
	}
	t.server, t.read = s, time.Now()
}

func (t *trip) end(state fsm.ServerState, problem string) {
	t.State, t.Problem, t.done = state, fmt.Sprintf("%.1000s", problem), true
}

// awaited reports whether the step must continue for a server. One that is borrowed and parked can wait for its own run.
func (t *trip) awaited() bool { return !t.done && (!t.borrowed || t.parked.IsZero()) }

// A goal says what a server needs next. It returns "" if the server has to wait, or has ended.
type goal func(*trip) Action

// pursue runs rounds until all servers have ended.
func (w *work) pursue(ctx context.Context, during fsm.ServerState, next goal) error {
	for {
		w.refresh()
		turn := w.turn()
		each(turn, func(t *trip) { w.prepare(ctx, t, during, next) })
		if err := w.save(ctx); err != nil {
			return err
		}
		for _, t := range turn {
			w.withhold(t)
		}
		each(turn, func(t *trip) { w.send(ctx, t, next) })
		if err := w.save(ctx); err != nil {
			return err
		}
		if !slices.ContainsFunc(w.trips, (*trip).awaited) {
			return nil
		}
		turn = slices.DeleteFunc(turn, func(t *trip) bool { return t.done })
		if err := pause(ctx, minPause+time.Duration(len(turn))*pausePerServer); err != nil {
			return err
		}
		if err := w.insist(ctx, w.poll); err != nil {
			return w.abandon(ctx, err)
		}
	}
}

// turn returns the servers that are under way, and the next ones for which there is room.
func (w *work) turn() (turn []*trip) {
	for _, t := range w.trips {
		if !t.done && len(turn) < atOnce && !w.park(t) {
			turn = append(turn, t)
		}
	}
	return turn
}

// poll reads the changes in Nova. A move also forces down the hosts that are due.
func (w *work) poll(ctx context.Context) error {
	if err := w.hosts.read(ctx, w.Compute, w.since); err != nil {
		return err
	}
	if w.task.Kind == fsm.StepMove {
		if err := w.forceDown(ctx); err != nil {
			return err
		}
	}
	changed, at, err := w.Compute.Servers(ctx, w.at.Add(-overlap))
	if err != nil {
		return fmt.Errorf("list servers: %w", err)
	}
	w.at = at
	for _, s := range changed {
		if t, ok := w.byID[s.ID]; ok {
			t.see(s)
		}
	}
	return nil
}

// insist repeats a call while Nova is out of reach.
func (w *work) insist(ctx context.Context, call func(context.Context) error) error {
	for began := time.Now(); ; {
		err := call(ctx)
		if err == nil || errors.Is(err, ErrRefused) || time.Since(began) > patience {
			return err
		}
		if err := pause(ctx, time.Second); err != nil {
			return err
		}
	}
}

// abandon fails the servers that have not ended, so that the record names them.
func (w *work) abandon(ctx context.Context, cause error) error {
	if err := ctx.Err(); err != nil {
		return err // a successor takes them
	}
	for _, t := range w.trips {
		if !t.done {
			t.end(fsm.ServerFailed, cause.Error())
		}
	}
	return w.save(ctx)
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}
