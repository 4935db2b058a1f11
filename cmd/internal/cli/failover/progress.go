package failover

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// progress displays a running failover.
type progress interface {
	show(f client.Failover, elapsed time.Duration)

	// warn shows why the failover cannot continue. Without a reason, it continues.
	warn(reason []string, elapsed time.Duration)
}

// newProgress returns a display that redraws itself on a terminal, and otherwise prints a line for each change.
// Both write to standard error, so that standard output has only the result.
func newProgress(a *term.App) progress {
	if c, ok := a.Err.Canvas(); ok {
		return &picture{canvas: c}
	}
	return &lines{w: a.Err, states: map[string]string{}}
}

// redraw is the interval at which the times in a picture advance.
const redraw = 200 * time.Millisecond

// follow shows a failover until it ends and its volumes are usable, and returns its last known record.
func follow(ctx context.Context, c *client.Client, last client.Failover, p progress) (client.Failover, error) {
	return followUntil(ctx, c, last, p, client.Failover.Settled)
}

// followUntil is [follow] with another end.
func followUntil(
	ctx context.Context, c *client.Client, last client.Failover, p progress, hasEnded func(client.Failover) bool,
) (client.Failover, error) {
	ctx, cancel := context.WithCancel(ctx)
	changes := make(chan change)
	go changesOf(ctx, c, last.ID, changes)
	defer func() {
		cancel()
		for range changes { // wait for changesOf to return
		}
	}()

	begin := time.Now()
	ticker := time.NewTicker(redraw)
	defer ticker.Stop()
	for {
		select {
		case next, more := <-changes:
			if !more {
				return last, context.Cause(ctx)
			}
			if next.err != nil {
				return last, next.err
			}
			if next.f.Index > last.Index {
				term.NoteProgress(ctx)
			}
			last = next.f
		case <-ticker.C:
		}

		if last.Phase == client.PhasePreparing { // only its run knows whether it will begin
			return last, nil
		}

		// One large rollback may take long. Its member ends it if it makes no progress.
		if last.Finished() && !last.Returning.Unattended {
			term.NoteProgress(ctx)
		}
		p.show(last, time.Since(begin))
		if hasEnded(last) {
			return last, nil
		}
	}
}

// change is an update of a failover, or the error that ended the updates.
type change struct {
	f   client.Failover
	err error
}

// changesOf sends every update of a failover, then closes the channel.
func changesOf(ctx context.Context, c *client.Client, id string, changes chan<- change) {
	defer close(changes)
	for f, err := range c.FollowFailover(ctx, id) {
		select {
		case changes <- change{f, err}:
		case <-ctx.Done():
			return
		}
	}
}

// lines prints one line for each change.
type lines struct {
	w      *term.Screen
	phase  string
	states map[string]string // by host

	returning   string // the last line about the rollbacks
	returningAt time.Duration
}

func (l *lines) show(f client.Failover, elapsed time.Duration) {
	if f.Phase == "" {
		return // no record yet
	}
	at := fmt.Sprintf("%7.3fs", elapsed.Seconds())
	if phase := advice.Progress(f); phase != l.phase {
		l.phase = phase
		l.w.Printf("%s  %s  %s\n", at, f.Subject(), phase)
	}
	for _, m := range f.Members {
		state := memberText(m)
		if l.states[m.Host] == state {
			continue
		}
		l.states[m.Host] = state
		if f.Phase == client.PhaseDraining && m.State == client.MemberWaiting && m.Up != nil && !*m.Up {
			state += ": the failover continues when its lease has expired"
		}
		l.w.Printf("%s  %s  %s\n", at, m.Host, state)
	}
	l.showReturning(f, elapsed)
}

// showReturning prints how far the rollbacks are if that has changed, at most once per progressInterval.
func (l *lines) showReturning(f client.Failover, elapsed time.Duration) {
	text := advice.Returning(f)
	isDue := l.returning == "" || elapsed-l.returningAt >= progressInterval
	if f.Finished() && text != "" && text != l.returning && isDue {
		l.returning = text
		l.returningAt = elapsed
		l.w.Printf("%7.3fs  %s  %s\n", elapsed.Seconds(), f.Subject(), text)
	}
}

func (l *lines) warn(reason []string, elapsed time.Duration) {
	text := "a leader answers again"
	if len(reason) > 0 {
		text = strings.Join(reason, "; ")
	}
	l.w.Printf("%7.3fs  %s\n", elapsed.Seconds(), text)
}

func memberText(m client.FailoverMember) string {
	text := m.State
	if m.Error != "" {
		text += ": " + m.Error
	}
	if m.Up != nil && !*m.Up {
		text += " (down)"
	}
	return text
}
