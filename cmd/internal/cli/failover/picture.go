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

	lastAnswer client.Moment
	answeredAt time.Duration // the elapsed time at which lastAnswer arrived

	mu      sync.Mutex
	warning []string // lines that say why the failover cannot continue; empty if it can
}

func (p *picture) warn(reason []string, _ time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.warning = reason // the next redraw shows it
}

func (p *picture) show(f client.Failover, elapsed time.Duration) {
	if f.Phase == "" {
		return // no record yet
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	// Note when each new answer arrived, so that the displayed times can advance between answers.
	if !f.Now.At.Equal(p.lastAnswer.At) {
		p.lastAnswer = f.Now
		p.answeredAt = elapsed
	}
	sinceAnswer := elapsed - p.answeredAt

	title := fmt.Sprintf("%s  %s -> %s  %s  %s", f.Subject(), f.SiteLabel(f.From), f.SiteLabel(f.Target), f.Mode, advice.Duration(elapsed))
	blankRow := term.Row{}
	rows := []term.Row{{Before: title}, blankRow}
	rows = append(rows, p.phaseRows(f, sinceAnswer)...)
	if why := advice.Trouble(f); why != "" && !f.Finished() {
		for _, line := range term.Wrap("before: "+why, p.canvas.Width()-3) {
			rows = append(rows, term.Row{Before: "  " + line})
		}
	}

	rows = append(rows, blankRow)
	rows = append(rows, p.memberRows(f, sinceAnswer)...)
	if text := advice.Returning(f); text != "" && f.Finished() {
		rows = append(rows, blankRow, term.Row{Before: "  " + text})
	}
	if !f.Settled() {
		for _, line := range p.warning {
			rows = append(rows, term.Row{Word: line, Colour: term.Red})
		}
	}

	p.canvas.Draw(rows)
}

// phaseRows returns a row for each phase that has begun. sinceAnswer is the time since the last
// answer. All other times are by the clocks of the nodes.
func (p *picture) phaseRows(f client.Failover, sinceAnswer time.Duration) (rows []term.Row) {
	// The latest phase ends with the failover. Until then, it lasts up to the estimated current time.
	end := f.FinishedAt
	if !f.Finished() && !p.lastAnswer.At.IsZero() {
		end = p.lastAnswer.At.Add(sinceAnswer)
	}

	// Go through the phases from the last to the first, because each phase ends when the next one begins.
	phases := []struct {
		name  string
		start time.Time
	}{
		{client.PhaseSwitching, f.SwitchedAt},
		{client.PhasePromoting, f.PromotingAt},
		{client.PhaseDraining, f.RequestedAt},
	}
	for _, phase := range phases {
		isCurrent := phase.name == f.Phase
		if phase.start.IsZero() && !isCurrent {
			continue
		}

		row := term.Row{
			Before: "  ",
			Word:   fmt.Sprintf("%-9s", phase.name),
			After:  fmt.Sprintf("  %6s  ", advice.Lasted(phase.start, end)),
			Colour: term.Cyan,
		}
		switch {
		case !isCurrent:
			row.Colour = term.Green
			row.After += "ended"
		case len(p.warning) > 0:
			row.Colour = term.Yellow
			row.After += "last seen: " + advice.Phase(f, f.Phase)
		default:
			row.After += advice.Phase(f, f.Phase)
		}

		rows = append(rows, row)
		end = phase.start
	}

	slices.Reverse(rows)
	return rows
}

// memberRows returns a row for each member: whether it waits, was told of the new site, fails
// or is down, and when the failover continues without it.
func (p *picture) memberRows(f client.Failover, sinceAnswer time.Duration) (rows []term.Row) {
	hostWidth := 0
	for _, m := range f.Members {
		hostWidth = max(hostWidth, utf8.RuneCountInString(m.Host))
	}

	for _, m := range f.Members {
		standing := advice.Standing(f, m)
		status := standing.Text
		colour := colourOf(standing.Level)
		note := standing.More
		if len(p.warning) > 0 && !f.Finished() { // the member may have been lost with the leader
			note = "last seen: " + status
			status = "unknown"
			colour = term.Yellow
		}

		remaining := p.remainingWait(m.Host, sinceAnswer)
		if remaining > 0 && !f.Finished() {
			note += ", given up in " + advice.Duration(remaining)
			note = strings.TrimPrefix(note, ", ") // the note may have been empty
		}

		rows = append(rows, term.Row{
			Before: fmt.Sprintf("  %-*s  ", hostWidth, m.Host),
			Word:   fmt.Sprintf("%-7s", status),
			After:  "  " + note,
			Colour: colour,
		})
	}
	return rows
}

// remainingWait returns for how long the failover still waits for a member. Without a leader, no
// member is given up.
func (p *picture) remainingWait(host string, sinceAnswer time.Duration) time.Duration {
	i := slices.IndexFunc(p.lastAnswer.WaitsFor, func(a client.Awaited) bool { return a.Host == host })
	if i < 0 || len(p.warning) > 0 {
		return 0
	}
	return p.lastAnswer.WaitsFor[i].Left() - sinceAnswer
}

func colourOf(level advice.Level) term.Colour {
	colours := map[advice.Level]term.Colour{
		advice.Unknown: term.Plain,
		advice.Good:    term.Green,
		advice.Busy:    term.Cyan,
		advice.Warn:    term.Yellow,
		advice.Bad:     term.Red,
	}
	return colours[level]
}
