package term

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/api/text/visible"
)

// Table is the human-readable output. Without a header it lists keys and values.
type Table struct {
	Header []string
	rows   [][]string
}

// Add appends a row. An empty cell shows a dash.
func (t *Table) Add(cells ...string) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = cmp.Or(visible.Text(cell), "-")
	}
	t.rows = append(t.rows, row)
}

// Table prints a table. On a terminal, it wraps the last column.
func (s *Screen) Table(t Table) {
	var out strings.Builder
	tw := tabwriter.NewWriter(&out, 0, 0, tableGap, ' ', 0)
	if len(t.Header) > 0 {
		fmt.Fprintln(tw, strings.ReplaceAll(joinLines(t.Header), "\n", "\t"))
	}
	room := t.room(s.width())
	for _, row := range t.rows {
		last := len(row) - 1
		for i, part := range Wrap(row[last], room) {
			if i > 0 {
				row = slices.Repeat([]string{" "}, last+1)
			}
			row[last] = part
			fmt.Fprintln(tw, strings.Join(row, "\t"))
		}
	}
	_ = tw.Flush() // into memory
	s.write(out.String())
}

// tableGap is the number of spaces between two columns.
const tableGap = 2

// room returns how wide the last column may be on a screen of a width. It returns 0, which
// allows any width, if little room is left.
func (t *Table) room(width int) int {
	left := width
	for column := range max(len(t.Header), 2) - 1 {
		widest := 0
		for _, row := range append([][]string{t.Header}, t.rows...) {
			if column < len(row) {
				widest = max(widest, utf8.RuneCountInString(row[column]))
			}
		}
		left -= widest + tableGap
	}
	if left < leastRoom {
		return 0
	}
	return left
}

// leastRoom is the smallest width at which wrapped text is easier to read than text that the
// terminal breaks.
const leastRoom = 30

// PrintWithErrors prints a table and, below it, the errors of its records. They are too long
// for a column.
func PrintWithErrors[T any](w *Screen, t Table, records []T, errorOf func(T) (name, text string)) {
	w.Table(t)
	PrintErrors(w, records, errorOf)
}

// PrintErrors prints each different error of some records once, with the names of those that have it.
func PrintErrors[T any](w *Screen, records []T, errorOf func(T) (name, text string)) {
	var texts []string
	names := map[string][]string{} // by text; after the loss of a site, all members say the same
	for _, record := range records {
		name, text := errorOf(record)
		if text != "" && names[text] == nil {
			texts = append(texts, text)
		}
		names[text] = append(names[text], name)
	}
	for _, text := range texts {
		if all := strings.Join(names[text], ", "); !strings.Contains(text, all) {
			text = all + ": " + text
		}
		w.Say(text)
	}
}
