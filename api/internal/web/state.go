package web

import (
	"fmt"
	"strconv"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Values of the query parameter consistency.
const (
	linearizable = "linearizable"
	stale        = "stale"
)

// Known returns the state that this node has, without asking the leader. Like State, it is
// shared.
func (x *Exchange) Known() *fsm.State { return x.mw.Node.Known() }

// Private returns a copy of the applied state that no other request shares.
func (x *Exchange) Private() *fsm.State { return x.mw.Node.Clone() }

// NodeStatus returns the condition of this node.
func (x *Exchange) NodeStatus() Status { return x.mw.Node.Status() }

// EnsureFresh sets State, once the local state is fresh enough for the request. For a
// stale read it does so at once, with headers that say how old the state is. Later calls
// do nothing, so a request asks the leader at most once.
func (x *Exchange) EnsureFresh() error {
	if x.State != nil {
		return nil
	}
	switch level := x.Query.Get("consistency"); level {
	case "", linearizable:
		return x.Refresh()
	case stale:
		x.State = x.Known()
		x.SetAge()
		return nil
	default:
		return FieldFault("consistency", level, fmt.Sprintf("consistency %q must be %q or %q.", level, linearizable, stale), linearizable, stale)
	}
}

func (x *Exchange) stale() bool { return x.Query.Get("consistency") == stale }

// Refresh replaces State by one that has everything committed before the call.
func (x *Exchange) Refresh() error {
	if err := x.mw.Node.Linearize(x.Context()); err != nil {
		return fmt.Errorf("linearize: %w", err)
	}
	x.State = x.Known()
	return nil
}

// SetAge sets headers that say how old the local state is.
func (x *Exchange) SetAge() {
	x.Header().Set("X-Lockstep-Applied-Index", strconv.FormatUint(x.Known().Index(), 10))
	if heard := x.mw.Node.LastContact(); !heard.IsZero() {
		x.Header().Set("X-Lockstep-Last-Contact", max(time.Since(heard), 0).Round(time.Millisecond).String())
	}
}

// Commit proposes a command about subject. It returns once the local state includes the
// result, and State then shows it.
func (x *Exchange) Commit(subject string, cmd fsm.Command) error {
	done, err := x.repeated()
	if !done && err == nil {
		err = x.refuseAbandoned(cmd)
	}
	if !done && err == nil {
		_, err = x.mw.Node.Propose(x.Context(), x.ids.request(x.Step), cmd)
	}
	x.State, x.wrote = x.Known(), x.wrote || err == nil
	switch {
	case fsm.CodeOf(err) == fsm.ErrReused:
		return reused(err)
	case err != nil:
		return fmt.Errorf("propose %T for %s: %w", cmd, Cut(subject), err)
	}
	return nil
}

// CommitShared is like [Exchange.Commit] for a change that other requests, on any node, may be making too. Of those that
// found it due in the same state, one applies its command, and all get its answer. Change must identify what is due.
func (x *Exchange) CommitShared(change string, dueIn *fsm.State, cmd fsm.Command) error {
	if err := x.refuseAbandoned(cmd); err != nil {
		return err
	}

	// An attempt that dueIn remembers has failed, or was undone.
	var request string
	for attempt, isUsed := 0, true; isUsed; attempt++ {
		key := uuid.NewSHA1(uuid.NameSpaceURL, fmt.Appendln(nil, "shared change", attempt, change))
		request = fsm.RequestID(key.String(), "shared")
		isUsed, _ = dueIn.Repeated(request)
	}

	_, err := x.mw.Node.Propose(x.Context(), request, cmd)
	x.State = x.Known()
	if err != nil {
		return fmt.Errorf("propose %T for %s: %w", cmd, Cut(change), err)
	}
	x.wrote = true
	return nil
}

// Record makes the log remember the key of a request that has succeeded without a command.
// A repeat could otherwise find something to do.
func (x *Exchange) Record() error {
	if x.ids.key == "" { //mutant:success-not-recorded
		return nil
	}
	return x.Commit("the key", fsm.RecordRequest{})
}

// Once calls change in fresh state, unless an earlier attempt at the request succeeded. Change
// should commit a command with the given request ID. If it succeeds otherwise, a second step
// records that.
func (x *Exchange) Once(change func(request string) error) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	request := x.ids.request("")
	for _, x.Step = range []string{"", "done"} {
		if done, err := x.repeated(); done || err != nil { //mutant:removal-repeated
			return err
		}
	}
	if err := change(request); err != nil {
		return err
	}
	if seen, refusal := x.Known().Repeated(request); !seen || refusal != nil {
		// The change is made, so it must not be reported as failed.
		_ = x.Record()
	}
	return nil
}

// Await returns when done reports true, when wait has passed, when the request ends or
// when the server stops.
func (x *Exchange) Await(wait time.Duration, done func(*fsm.State) bool) {
	ctx := x.Context()
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for {
		var ok bool
		changed := x.mw.Node.View(func(state *fsm.State) { ok = done(state) })
		if ok {
			return
		}
		select {
		case <-changed:
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		case <-Draining(ctx):
			return
		}
	}
}
