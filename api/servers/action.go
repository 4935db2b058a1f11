package servers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// maxTries is how often Nova may accept one action for a server in one attempt.
	maxTries = 3
	// backoff is the least time between two of them. It outlasts the election that failed the first.
	backoff = 5 * time.Second
	// doubt is how long a request without an answer may still arrive. Nova refuses its repetition
	// while it runs.
	doubt = 30 * time.Second
	// evacuationDoubt is longer, because Nova would accept a second evacuation during the first.
	evacuationDoubt = 2 * time.Minute
)

// prepare decides about a server, and notes the intent in its record.
func (w *work) prepare(ctx context.Context, t *trip, during fsm.ServerState, next goal) {
	if t.progress.IsZero() {
		t.progress, t.sent = time.Now(), time.Now() // a predecessor may just have sent a request
	}
	action, err := w.decide(ctx, t, next)
	if err != nil {
		t.trouble = err
	}
	switch {
	case t.done:
	case errors.Is(err, ErrRefused):
		t.fail("Nova does not tell about it")
	case t.overdue():
		t.giveUp()
	case err == nil && action != "":
		t.Problem = ""
		t.due, t.State, t.Sent, t.SentAt = action, during, string(action), fsm.TimeOf(time.Now())
		w.aim(t)
	}
}

// aim notes where the due action takes a server. After a failure it tries another host.
func (w *work) aim(t *trip) {
	if t.LostZone = ""; !t.due.places() {
		return
	}
	if t.to.Host != "" && t.tries[t.due] > 0 {
		w.ledger.Shun(t.ID)
		w.admit(t)
	}
	t.NewHost = t.to.Host
	if t.due == Evacuate && t.crosses {
		t.LostZone = w.hosts.byName[t.server.Host].Zone
	}
}

func (w *work) decide(ctx context.Context, t *trip, next goal) (Action, error) {
	if time.Since(t.read) > maxAge || t.server.State == unknown {
		s, err := w.Compute.Server(ctx, t.ID)
		if err != nil {
			return "", err
		}
		t.see(s)
	}
	if t.server.State == Deleted {
		t.end(fsm.ServerLeft, "it was deleted")
		return "", nil
	}
	if w.doubted(t.server.Host) { //mutant:evacuated-before-a-missed-heartbeat
		t.Problem = "its host " + t.server.Host + " is named as lost, and must miss a heartbeat first"
		return "", nil // the name may be wrong, or the host on again: two guests would share the disks
	}
	if w.busy(t) {
		return "", nil
	}
	if changed, err := w.tidy(ctx, t); err != nil || changed {
		return "", err
	}
	switch action := next(t); {
	case action == verify:
		return "", w.verify(ctx, t)
	case action == Action(t.Sent) && time.Since(t.sent) < time.Duration(t.tries[action])*backoff:
		return "", nil
	case action == Evacuate:
		return w.evacuation(ctx, t)
	default:
		return action, nil
	}
}

// busy reports whether Nova works on a server, or may be about to.
func (w *work) busy(t *trip) bool {
	s := &t.server
	switch {
	case w.lost(s.Host) || w.down(s.Host): // no task can end there, except an evacuation
		return strings.HasPrefix(s.Task, "rebuild")
	case s.Task != "", s.State == Offloaded && s.Host != "": // Nova clears the host after the task
		return true
	}
	return t.SentAt != 0 && !shows(s, Action(t.Sent)) && time.Since(t.sent) < doubt
}

// shows reports whether a server on a live host shows the effect of an action.
func shows(s *Server, action Action) bool {
	switch action {
	case Stop:
		return s.State == Stopped
	case Start, Unshelve:
		return s.State == Active
	case Shelve:
		return s.State == Offloaded || s.State == Shelved
	case Offload:
		return s.State == Offloaded
	case Migrate:
		return s.State == Resized
	case Confirm, Evacuate, verify:
	}
	return s.State != Resized
}

// evacuation returns Evacuate unless an earlier one may be under way. The server does not tell:
// Nova ends the task before it changes the host.
func (w *work) evacuation(ctx context.Context, t *trip) (Action, error) {
	last, err := w.Compute.Evacuation(ctx, t.ID)
	if err != nil || last.Building {
		return "", err
	}
	open := Action(t.Sent) == Evacuate && t.SentAt != 0 && (last.ID == t.Mark || !last.Failed)
	if open && min(time.Since(t.sent), time.Since(t.progress)) < evacuationDoubt { //mutant:evacuated-twice
		return "", nil
	}
	t.Mark = cmp.Or(last.ID, "none")
	return Evacuate, nil
}

// evacuated reports whether an evacuation was ever intended. Sent tells only the last intent.
func (t *trip) evacuated() bool { return t.Mark != "" }

// send carries out a committed intent. SentAt stays set for as long as the request may take effect
// without a task that shows it.
func (w *work) send(ctx context.Context, t *trip, next goal) {
	action := t.due
	if t.due = ""; action == "" || ctx.Err() != nil {
		return
	}
	// Before the commit, this node may not have known the attachments that Nova had completed.
	if next(t) != action {
		t.SentAt = 0
		return
	}
	if t.tries[action] >= maxTries {
		t.SentAt = 0
		t.fail(fmt.Sprintf("%s has failed %d times", action, maxTries))
		return
	}
	t.trouble = w.act(ctx, t, action)
	t.sent, t.read = time.Now(), time.Time{}
	switch {
	case errors.Is(t.trouble, ErrNotNow):
		t.SentAt = 0
	case action == Confirm: // it has no task, and Nova refuses a second while the first runs
	case errors.Is(t.trouble, ErrRefused):
		t.SentAt = 0
		t.fail(string(action) + " did not begin")
	case t.trouble == nil:
		t.tries[action]++
		if t.progress = t.sent; action != Evacuate {
			t.SentAt = 0
		}
	}
}

func (w *work) act(ctx context.Context, t *trip, action Action) error {
	placer, ok := w.Compute.(Placer)
	if !ok || !action.places() || t.to.Host == "" {
		return w.Compute.Act(ctx, t.ID, action)
	}
	return placer.Place(ctx, t.ID, action, t.to)
}

func (t *trip) overdue() bool {
	if t.server.LocalDisk && slices.Contains([]string{"resize_migrating", "shelving_image_pending_upload", "shelving_image_uploading", "spawning"}, t.server.Task) {
		return time.Since(t.progress) > copyPatience
	}
	return time.Since(t.progress) > patience
}

func (t *trip) giveUp() {
	if t.server.Task == "" {
		t.fail("it makes no progress")
		return
	}
	t.end(fsm.ServerFailed, fmt.Sprintf("Nova's task %s does not end, and the guest may be off: if no host works on it, "+
		"run `openstack server set --state error %s`, and retry", t.server.Task, t.ID))
}

func (t *trip) fail(what string) {
	if t.trouble != nil {
		what += ": " + t.trouble.Error()
	} else if t.server.Fault != "" {
		what += ": " + t.server.Fault
	}
	t.end(fsm.ServerFailed, fmt.Sprintf("%.600s; its status is %s, and the guest may be off: find the cause with `openstack server event list %s`, and retry",
		what, t.server.Status, t.ID))
}
