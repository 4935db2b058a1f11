package failover

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// picture redraws a running failover in place: its phases with their times, and a line for
// each member.
type picture struct {
	canvas term.Canvas

	seen client.Moment // of the last answer
	at   time.Duration // when it arrived

	mu      sync.Mutex
	stopped []string // why the failover cannot continue; empty if it can
}

func (p *picture) warn(reason []string, _ time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = reason // the next redraw shows it
}

func (p *picture) show(f client.Failover, elapsed time.Duration) {
	if f.Phase == "" {
		return // no record yet
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !f.Now.At.Equal(p.seen.At) {
		p.seen, p.at = f.Now, elapsed
	}
	rows := []term.Row{{Before: fmt.Sprintf("%s  %s -> %s  %s  %s", f.Subject(), f.From, f.Target, f.Mode, term.Precise(elapsed))}, {}}
	rows = append(rows, p.phases(f, elapsed-p.at)...)
	if why := health.Trouble(f); why != "" && !f.Finished() {
		for _, line := range term.Wrap("before: "+why, p.canvas.Width()-3) {
			rows = append(rows, term.Row{Before: "  " + line})
		}
	}
	rows = append(append(rows, term.Row{}), p.members(f, elapsed-p.at)...)
	if !f.Finished() {
		for _, line := range p.stopped {
			rows = append(rows, term.Row{Word: line, Colour: term.Red})
		}
	}
	p.canvas.Draw(rows)
}

// phases returns a row for each phase that has begun. since is the time since the last
// answer. All other times are by the clocks of the nodes.
func (p *picture) phases(f client.Failover, since time.Duration) (rows []term.Row) {
	now := f.FinishedAt
	if !f.Finished() && !p.seen.At.IsZero() {
		now = p.seen.At.Add(since)
	}
	begun := []struct {
		name string
		at   time.Time
	}{{client.PhaseSwitching, f.SwitchedAt}, {client.PhasePromoting, f.PromotingAt}, {client.PhaseDraining, f.RequestedAt}}
	for _, b := range begun {
		if b.at.IsZero() && b.name != f.Phase {
			continue
		}
		r := term.Row{Before: "  ", Word: fmt.Sprintf("%-9s", b.name), After: fmt.Sprintf("  %6s  ", lasted(b.at, now)), Colour: term.Cyan}
		switch {
		case b.name != f.Phase:
			r.Colour, r.After = term.Green, r.After+"ended"
		case len(p.stopped) > 0:
			r.Colour, r.After = term.Yellow, r.After+"last seen: "+health.UnderWay(f)
		default:
			r.After += health.UnderWay(f)
		}
		rows = append(rows, r)
		now = b.at // the end of the phase before
	}
	slices.Reverse(rows)
	return rows
}

// lasted returns the time between two moments, or "" if one of them is unknown.
func lasted(from, to time.Time) string {
	if from.IsZero() || to.IsZero() {
		return ""
	}
	return term.Precise(to.Sub(from))
}

// members returns a row for each member: whether it waits, was told of the new site, fails
// or is down, and when the failover continues without it.
func (p *picture) members(f client.Failover, since time.Duration) (rows []term.Row) {
	longest := 0
	for _, m := range f.Members {
		longest = max(longest, utf8.RuneCountInString(m.Host))
	}
	for _, m := range f.Members {
		word, colour, note := standing(f, m)
		if len(p.stopped) > 0 && !f.Finished() { // the member may have been lost with the leader
			word, colour, note = "unknown", term.Yellow, "last seen: "+word
		}
		if left := p.left(m.Host, since); left > 0 && !f.Finished() {
			note = strings.TrimPrefix(note+", given up in "+term.Precise(left), ", ")
		}
		rows = append(rows, term.Row{Before: fmt.Sprintf("  %-*s  ", longest, m.Host), Word: fmt.Sprintf("%-7s", word), After: "  " + note, Colour: colour})
	}
	return rows
}

// left returns for how long the failover still waits for a member. Without a leader, no
// member is given up.
func (p *picture) left(host string, since time.Duration) time.Duration {
	i := slices.IndexFunc(p.seen.WaitsFor, func(a client.Awaited) bool { return a.Host == host })
	if i < 0 || len(p.stopped) > 0 {
		return 0
	}
	return p.seen.WaitsFor[i].Left() - since
}

// standing says in a word how a member follows a failover, and more in a note.
func standing(f client.Failover, m client.FailoverMember) (word string, is term.Colour, note string) {
	switch {
	case m.Up != nil && !*m.Up && m.State == client.MemberSwitched:
		return "down", term.Yellow, "it was told of " + f.Target + " before"
	case m.Up != nil && !*m.Up:
		return "down", term.Yellow, ""
	case m.State == client.MemberError:
		return "error", term.Red, m.Error
	case m.State == client.MemberSwitched:
		return "told", term.Green, strings.TrimSpace("works on " + f.Target + after(lasted(f.RequestedAt, m.At)))
	case f.Phase == client.PhasePromoting && f.Executor == m.Host:
		return "waiting", term.Cyan, "makes " + f.Target + " writable"
	case m.State == client.MemberDrained:
		return "waiting", term.Plain, "has ended its calls"
	}
	return "waiting", term.Plain, "ends its calls"
}

func after(took string) string {
	if took == "" {
		return ""
	}
	return " after " + took
}
