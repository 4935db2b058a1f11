package term

import (
	"fmt"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/api/text/visible"
)

// Colour is the escape sequence that begins a colour.
type Colour string

// The colours of a word.
const (
	Plain  Colour = ""
	Red    Colour = "\x1b[31m"
	Green  Colour = "\x1b[32m"
	Yellow Colour = "\x1b[33m"
	Cyan   Colour = "\x1b[36m"
)

// Row is a line on the screen, with one word in a colour.
type Row struct {
	Before, Word, After string
	Colour              Colour
}

// Canvas is the end of a terminal's screen, which can be drawn again.
type Canvas struct {
	Screen   *Screen
	Width    func() int
	Coloured bool

	drawn int // lines on the screen
}

// Canvas returns a canvas if the screen is a terminal that can move its cursor.
func (s *Screen) Canvas() (Canvas, bool) {
	return Canvas{Screen: s, Width: s.width, Coloured: os.Getenv("NO_COLOR") == ""}, s.IsTerminal() && os.Getenv("TERM") != "dumb"
}

// Hang prints a row. On a terminal, it wraps the text after the word, and indents it.
func (s *Screen) Hang(r Row) {
	canvas, isSmart := s.Canvas()
	indent := utf8.RuneCountInString(r.Before + r.Word)
	room := s.width() - indent
	if room < leastRoom {
		room = 0
	}
	word := visible.Text(r.Word)
	if isSmart && canvas.Coloured && r.Colour != Plain {
		word = string(r.Colour) + word + "\x1b[0m"
	}
	lines := Wrap(visible.Text(r.After), room)
	s.write(visible.Text(r.Before) + word + strings.Join(lines, "\n"+strings.Repeat(" ", indent)) + "\n")
}

// Replace clears a terminal, and shows at once what page prints. On other streams, page prints after the earlier output.
func (s *Screen) Replace(page func(*Screen)) {
	if _, isSmart := s.Canvas(); !isSmart {
		page(s)
		return
	}
	s.write("\x1b[H\x1b[2J" + s.collect(page))
}

// Paragraph prints a blank line and then what page prints, unless that is nothing.
func (s *Screen) Paragraph(page func(*Screen)) {
	if text := s.collect(page); text != "" {
		s.write("\n" + text)
	}
}

func (s *Screen) collect(page func(*Screen)) string {
	var out strings.Builder
	page(&Screen{w: &out, columns: s.width()})
	return out.String()
}

// Draw replaces the rows of the last call.
func (c *Canvas) Draw(rows []Row) {
	var out strings.Builder
	if c.drawn > 0 {
		fmt.Fprintf(&out, "\x1b[%dA", c.drawn)
	}
	for _, r := range rows {
		out.WriteString("\r\x1b[K" + r.fit(c.Width()-1, c.Coloured) + "\n")
	}
	c.drawn = len(rows)
	c.Screen.write(out.String() + "\x1b[J")
}

// fit returns the line with its colour, clipped to a width.
//
//nolint:revive // whether there are colours is a property of the terminal
func (r Row) fit(width int, coloured bool) string {
	line := clip(visible.Text(r.Before+r.Word+r.After), width)
	after, whole := strings.CutPrefix(line, r.Before+r.Word)
	if !coloured || r.Colour == Plain || !whole {
		return line
	}
	return r.Before + string(r.Colour) + r.Word + "\x1b[0m" + after
}

// clip shortens a line that would wrap: a wrapped line breaks the redraw, which moves up
// by a count of lines.
func clip(line string, width int) string {
	runes := []rune(line)
	if len(runes) <= width {
		return line
	}
	return string(runes[:max(width-1, 0)]) + "…"
}
