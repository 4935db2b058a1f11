package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/lockstep-storage/lockstep/api/client"
)

// progress displays a running failover.
type progress interface {
	show(f client.Failover, elapsed time.Duration)

	// warn shows why the failover cannot continue. Without a reason, it continues.
	warn(reason []string, elapsed time.Duration)
}

// progress returns a picture on a terminal, and otherwise prints a line for each change.
// Both write to standard error, so that standard output has only the result.
func (a *app) progress() progress {
	if fd, ok := terminal(a.Err); ok && os.Getenv("TERM") != "dumb" {
		return &picture{w: a.Err, width: func() int { return columns(fd) }, coloured: os.Getenv("NO_COLOR") == ""}
	}
	return &lines{w: &sharedWriter{w: a.Err}, states: map[string]string{}}
}

func columns(fd int) int {
	width, _, err := term.GetSize(fd)
	if err != nil || width < 20 {
		return 80
	}
	return width
}

// redraw is the interval at which the times in a picture advance.
const redraw = 200 * time.Millisecond

// follow shows a failover until it ends, and returns its last known record.
func follow(ctx context.Context, c *client.Client, last client.Failover, p progress) (client.Failover, error) {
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
			last = next.f
		case <-ticker.C:
		}
		p.show(last, time.Since(begin))
		if last.Finished() {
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
	w      io.Writer
	phase  string
	states map[string]string // by host
}

func (l *lines) show(f client.Failover, elapsed time.Duration) {
	if f.Phase == "" {
		return // no record yet
	}
	at := fmt.Sprintf("%7.3fs", elapsed.Seconds())
	if phase := phaseText(f); phase != l.phase {
		l.phase = phase
		fmt.Fprintf(l.w, "%s  %s  %s\n", at, f.Subject(), phase)
	}
	for _, m := range f.Members {
		state := memberText(m)
		if l.states[m.Host] == state {
			continue
		}
		l.states[m.Host] = state
		fmt.Fprintf(l.w, "%s  %s  %s\n", at, m.Host, state)
	}
}

func (l *lines) warn(reason []string, elapsed time.Duration) {
	text := "a leader answers again"
	if len(reason) > 0 {
		text = strings.ReplaceAll(strings.Join(reason, "; "), ".; ", "; ")
	}
	fmt.Fprintf(l.w, "%7.3fs  %s\n", elapsed.Seconds(), text)
}

// phaseText describes the phase of a failover, and what went wrong before.
func phaseText(f client.Failover) string {
	if why := trouble(f); why != "" {
		return phaseAlone(f) + " (" + why + ")"
	}
	return phaseAlone(f)
}

func phaseAlone(f client.Failover) string {
	if f.Finished() {
		return f.Phase
	}
	return f.Phase + ": " + underWay(f)
}

// underWay says what happens in the phase of an unfinished failover.
func underWay(f client.Failover) string {
	switch f.Phase {
	case client.PhaseDraining:
		return "members end their running calls on " + f.From
	case client.PhasePromoting:
		return fmt.Sprintf("%s makes %s writable, attempt %d", or(f.Executor, "a member"), f.Target, f.Attempt)
	}
	return f.Target + " is committed; members tell their drivers"
}

// trouble says why a failover has failed, or why the attempt before the present one ended.
func trouble(f client.Failover) string {
	if f.Error != "" {
		return f.Error
	}
	for _, a := range f.Attempts {
		if a.Number+1 == f.Attempt && (a.End == client.AttemptLost || a.End == client.AttemptUnclaimed) {
			return fmt.Sprintf("%s was lost in attempt %d", a.Executor, a.Number)
		}
	}
	return ""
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
