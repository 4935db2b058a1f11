package move

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

const (
	barWidth  = 20
	lineEvery = 5 * time.Second // between two reports on a screen that is no terminal
)

// bar is how far one piece of work has come.
type bar struct {
	label       string
	done, total uint64 // without a total, only done is shown
	problem     string
}

func (b bar) count() string {
	if b.total == 0 {
		return strconv.FormatUint(b.done, 10)
	}
	return fmt.Sprintf("%d of %d", b.done, b.total)
}

func (b bar) row() term.Row {
	row := term.Row{Before: fmt.Sprintf("%-24s ", b.label), Colour: term.Cyan, After: b.count()}
	if b.total > 0 {
		full := int(min(b.done, b.total) * barWidth / b.total)
		row.Word = strings.Repeat("█", full) + strings.Repeat("░", barWidth-full) + " "
	}
	return row
}

// progress draws bars on a terminal. Elsewhere it prints a line now and then.
type progress struct {
	canvas   term.Canvas
	terminal bool
	shown    []bar
	at       time.Time // when they were shown
}

func newProgress(screen *term.Screen) *progress {
	canvas, terminal := screen.Canvas()
	return &progress{canvas: canvas, terminal: terminal, at: time.Now()}
}

// update shows the bars, unless it has done so a moment ago.
func (p *progress) update(bars ...bar) {
	if since := time.Since(p.at); since >= lineEvery || p.terminal && since >= term.LookEvery {
		p.show(bars...)
	}
}

// end brings bars that were shown up to date. Quick work shows none.
func (p *progress) end(bars ...bar) {
	if p.shown != nil {
		p.show(bars...)
	}
}

func (p *progress) show(bars ...bar) {
	if p.terminal {
		p.draw(bars)
	}
	for _, b := range bars {
		if !p.terminal && !slices.Contains(p.shown, b) {
			p.canvas.Screen.Line(term.WithReason(b.label+": "+b.count(), b.problem))
		}
	}
	p.shown, p.at = bars, time.Now()
}

func (p *progress) draw(bars []bar) {
	var rows []term.Row
	for _, b := range bars {
		rows = append(rows, b.row())
		if b.problem == "" {
			continue
		}
		for _, line := range term.Wrap(b.problem, p.canvas.Width()-3) {
			rows = append(rows, term.Row{Before: "  ", Word: line, Colour: term.Yellow})
		}
	}
	p.canvas.Draw(rows)
}
