package failover

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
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

	// Note when each new answer arrived, so that the displayed times can advance between answers.
	if !f.Now.At.Equal(p.seen.At) {
		p.seen, p.at = f.Now, elapsed
	}

	rows := []term.Row{{Before: fmt.Sprintf("%s  %s -> %s  %s  %s", f.Subject(), f.SiteLabel(f.From), f.SiteLabel(f.Target), f.Mode, advice.Duration(elapsed))}, {}}
	rows = append(rows, p.phases(f, elapsed-p.at)...)
	if why := advice.Trouble(f); why != "" && !f.Finished() {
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

	// Go through the phases from the last to the first, because each phase ends when the next one begins.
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
			r.Colour, r.After = term.Yellow, r.After+"last seen: "+advice.Phase(f, f.Phase)
		default:
			r.After += advice.Phase(f, f.Phase)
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
	return advice.Duration(to.Sub(from))
}

// members returns a row for each member: whether it waits, was told of the new site, fails
// or is down, and when the failover continues without it.
func (p *picture) members(f client.Failover, since time.Duration) (rows []term.Row) {
	longest := 0
	for _, m := range f.Members {
		longest = max(longest, utf8.RuneCountInString(m.Host))
	}
	for _, m := range f.Members {
		s := advice.Standing(f, m)
		word, colour, note := s.Text, colourOf(s.Level), s.More
		if len(p.stopped) > 0 && !f.Finished() { // the member may have been lost with the leader
			word, colour, note = "unknown", term.Yellow, "last seen: "+word
		}
		if left := p.left(m.Host, since); left > 0 && !f.Finished() {
			note = strings.TrimPrefix(note+", given up in "+advice.Duration(left), ", ")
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

func colourOf(level advice.Level) term.Colour {
	return map[advice.Level]term.Colour{advice.Unknown: term.Plain, advice.Good: term.Green, advice.Busy: term.Cyan, advice.Warn: term.Yellow, advice.Bad: term.Red}[level]
}
