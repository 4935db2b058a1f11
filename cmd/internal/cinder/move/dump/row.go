package dump

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

const null = "null"

// layout is what the rows of a table share.
type layout struct {
	table   string
	columns []string
	kinds   []kind
	place   map[string]int
}

// Row is a row of one of Cinder's tables. It never changes, and decodes a value only when asked.
// A column that it lacks is NULL, as is each column of the zero Row.
type Row struct {
	layout *layout
	line   string
	cuts   []int32 // the places of the brackets and of the commas between values
}

// Columns returns the names of the columns.
func (r Row) Columns() []string {
	if r.layout == nil {
		return nil
	}
	return slices.Clone(r.layout.columns)
}

// Null reports whether a column is NULL.
func (r Row) Null(column string) bool { return r.raw(column) == null }

// Text returns a column as text, and "" for NULL. The result does not keep the row in memory.
func (r Row) Text(column string) string {
	raw := r.raw(column)
	if raw == null {
		return ""
	}
	if strings.Contains(raw, `\`) {
		return unescape(raw)
	}
	return strings.Clone(strings.Trim(raw, `"`))
}

// Int returns a column that holds a number, and 0 for NULL.
func (r Row) Int(column string) int64 {
	n, _ := parseNumber(r.raw(column))
	return n
}

// Bool returns a column that holds a flag, and false for NULL.
func (r Row) Bool(column string) bool { return r.Int(column) != 0 }

// Time returns a column that holds a time, in UTC, and the zero time for NULL.
func (r Row) Time(column string) time.Time {
	t, _ := parseTime(r.raw(column))
	return t
}

func (r Row) raw(column string) string {
	if r.layout != nil {
		if i, ok := r.layout.place[column]; ok {
			return r.at(i)
		}
	}
	return null
}

func (r Row) at(i int) string { return strings.TrimSpace(r.line[r.cuts[i]+1 : r.cuts[i+1]]) }

// unescape decodes a valid string of JSON. Go's own syntax is faster to decode, and differs only
// by refusing surrogates and \/.
func unescape(raw string) string {
	s, err := strconv.Unquote(raw)
	if err != nil && json.Unmarshal([]byte(raw), &s) != nil {
		return ""
	}
	return s
}

func parseNumber(raw string) (int64, bool) {
	switch raw {
	case null, "false":
		return 0, true
	case "true":
		return 1, true
	}
	n, err := strconv.ParseInt(raw, 10, 64)
	return n, err == nil
}

func parseTime(raw string) (time.Time, bool) {
	if raw == null || raw == `"0000-00-00 00:00:00"` { // a lax MariaDB stores that for "none"
		return time.Time{}, true
	}
	t, err := time.Parse(`"`+time.DateTime+`"`, raw)
	return t, err == nil
}

// parse checks a line that starts with a bracket. No error quotes a value: it may be a secret.
func (l *layout) parse(line []byte) (Row, error) {
	if !json.Valid(line) || !utf8.Valid(line) {
		return Row{}, errors.New("it is not JSON")
	}
	r := Row{layout: l, line: string(line), cuts: split(line, len(l.columns))}
	if len(r.cuts) != len(l.columns)+1 || r.at(0) == "" {
		return Row{}, fmt.Errorf("a row of %q needs %d plain values", l.table, len(l.columns))
	}
	for i, k := range l.kinds {
		if !k.allows(r.at(i)) {
			return Row{}, fmt.Errorf("%s.%s holds a value of the wrong type", l.table, l.columns[i])
		}
	}
	return r, nil
}

// split returns the cuts of a valid array of JSON with about n values, or nil if it nests.
func split(line []byte, n int) []int32 {
	cuts := make([]int32, 1, n+1)
	quoted := false
	for i := 1; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == ',' || c == ']':
			cuts = append(cuts, int32(i))
		case c == '[' || c == '{':
			return nil
		}
	}
	return cuts
}

func (k kind) allows(raw string) bool {
	ok := true
	switch k {
	case text:
		ok = raw == null || raw[0] == '"'
	case number:
		_, ok = parseNumber(raw)
	case instant:
		_, ok = parseTime(raw)
	case unknown:
	}
	return ok
}
