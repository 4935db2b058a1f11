package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
)

// The output formats.
const (
	formatTable = "table"
	formatJSON  = "json"
	formatYAML  = "yaml"
)

func formats() []string { return []string{formatTable, formatJSON, formatYAML} }

// table is the human-readable output. Without a header it lists keys and values.
type table struct {
	header []string
	rows   [][]string
}

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

func (t *table) print(w io.Writer) error {
	tw := tabwriter.NewWriter(w, 0, 0, tableGap, ' ', 0)
	if len(t.header) > 0 {
		fmt.Fprintln(tw, strings.Join(t.header, "\t"))
	}
	for _, row := range t.rows {
		for i, cell := range row {
			if cell == "" {
				row[i] = "-"
			}
		}
	}
	room := t.room(w)
	for _, row := range t.rows {
		last := len(row) - 1
		for i, part := range wrap(row[last], room) {
			if i > 0 {
				row = slices.Repeat([]string{" "}, last+1)
			}
			row[last] = part
			fmt.Fprintln(tw, strings.Join(row, "\t"))
		}
	}
	return tw.Flush()
}

// tableGap is the number of spaces between two columns.
const tableGap = 2

// room returns how wide the last column may be if w is a terminal. It returns 0, which allows
// any width, for other writers and if little room is left.
func (t *table) room(w io.Writer) int {
	fd, ok := terminal(w)
	if !ok {
		return 0
	}
	left := columns(fd)
	for column := range max(len(t.header), 2) - 1 {
		widest := 0
		for _, row := range append([][]string{t.header}, t.rows...) {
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

// wrap breaks text between words into lines of at most width characters. A width of 0 breaks
// nothing.
func wrap(text string, width int) []string {
	if width == 0 || utf8.RuneCountInString(text) <= width {
		return []string{text}
	}
	var lines []string
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && utf8.RuneCountInString(line+" "+word) > width {
			lines, line = append(lines, line), ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	return append(lines, line)
}

// printWithErrors prints a table and, below it, the errors of its records. They are too long
// for a column.
func printWithErrors[T any](w io.Writer, t table, records []T, errorOf func(T) (name, text string)) error {
	if err := t.print(w); err != nil {
		return err
	}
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
		say(w, text)
	}
	return nil
}

// say prints a sentence. On a terminal, it breaks the line between words.
func say(w io.Writer, text string) {
	width := 0
	if fd, ok := terminal(w); ok {
		width = columns(fd)
	}
	fmt.Fprintln(w, strings.Join(wrap(text, width), "\n"))
}

// show prints v in the format of --output. For the table format it calls person instead.
func (a *app) show(v any, person func(io.Writer) error) error {
	if a.output == formatTable {
		return person(a.Out)
	}
	encoded, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("print: %w", err)
	}
	if a.output == formatYAML {
		encoded, err = yaml.JSONToYAML(encoded)
		if err != nil {
			return fmt.Errorf("print: %w", err)
		}
	}
	_, err = fmt.Fprintln(a.Out, strings.TrimRight(string(encoded), "\n"))
	return err
}

// outcome is the output of a command that changes something and has no record to show.
type outcome struct {
	Changed bool   `json:"changed"` // false if the deployment was already as requested
	Message string `json:"message"`
	ID      string `json:"id,omitempty"` // of what was found or made, if the caller did not name it
}

func (a *app) done(format string, args ...any) error {
	return a.end(outcome{Changed: true, Message: fmt.Sprintf(format, args...)})
}

func (a *app) end(o outcome) error {
	return a.show(o, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, o.Message)
		return err
	})
}

// count formats a number with a noun that takes an s in the plural.
func count[N int | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func yesNo(yes bool) string { //nolint:revive // it formats a value
	if yes {
		return "yes"
	}
	return "no"
}

// known formats a value that the node may not know.
func known(yes *bool) string {
	if yes == nil {
		return "?"
	}
	return yesNo(*yes)
}

// or returns text, or instead if text is empty.
func or(text, instead string) string {
	if text == "" {
		return instead
	}
	return text
}

func clock(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}
