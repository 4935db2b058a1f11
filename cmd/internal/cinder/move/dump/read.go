package dump

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
)

// maxLine is far above Cinder's longest row, which has two values of 64 KiB.
const maxLine = 16 << 20

var (
	errNoDump  = errors.New("this is not a dump of Cinder: make one with the script that `lockstep import reader` prints")
	errCut     = errors.New("the dump is cut short: copy it again, or make a new one")
	errDamaged = errors.New("the dump is damaged or was edited: copy it again, or make a new one")
)

// Read gives each row of Cinder's tables to visit, and holds only one line in memory. The hash
// comes last, so the caller must not act on any row unless Read succeeds. After an error of visit,
// Read only checks the hash, and returns that error if the file is whole.
func Read(r io.Reader, visit func(table string, row Row) error) (Header, error) {
	lines := bufio.NewScanner(userfile.NewReader(bufio.NewReaderSize(r, 64<<10)))
	lines.Buffer(make([]byte, 64<<10), maxLine)
	if !lines.Scan() {
		return Header{}, whyEnded(lines, errNoDump)
	}
	first := lines.Bytes()
	h, err := parseHeader(first)
	if err != nil {
		return Header{}, err
	}

	c := content{known: tables(), visit: visit, rows: map[string]int{}, unknown: map[Unknown]int{}}
	last, err := readBody(lines, first, c.add)
	if err != nil {
		return Header{}, err
	}

	// The hash is correct. The dump must also have the stated number of rows, and all known tables.
	if !maps.Equal(last.Rows, c.rows) {
		return Header{}, errDamaged
	}
	for _, table := range slices.Sorted(maps.Keys(c.known)) {
		if _, ok := c.rows[table]; !ok {
			return Header{}, fmt.Errorf("the dump lacks the table %s: make a new one with an account that may SELECT from all tables", table)
		}
	}

	h.Rows, h.SHA256, h.Unknown = last.Rows, last.SHA256, c.listUnknown()
	return h, nil
}

// whyEnded returns the failure to read, if there was one, or else what is wrong with the file.
func whyEnded(lines *bufio.Scanner, wrong error) error {
	if err := lines.Err(); err != nil && !errors.Is(err, bufio.ErrTooLong) {
		return fmt.Errorf("read the dump: %w", err)
	}
	return wrong
}

func parseHeader(line []byte) (Header, error) {
	var o opening
	err := json.Unmarshal(line, &o) // fills what it can, even if a newer version has other types
	o.Release = release(o.Schema)
	switch {
	case o.Format != format && !bytes.HasPrefix(line, []byte(`{"format":"`+format)):
		return Header{}, errNoDump
	case o.Version > version:
		return Header{}, fmt.Errorf("the dump has version %d, and this Lockstep reads up to version %d: make a new one with the script that `lockstep import reader` prints", o.Version, version)
	case err != nil, o.Version < 1, o.Dialect != MariaDB && o.Dialect != SQLite:
		return Header{}, errDamaged
	case o.Release == "":
		return Header{}, fmt.Errorf("the dump has the unknown schema %.40q: upgrade Cinder if it is older than Zed, or else Lockstep", o.Schema)
	}
	return o.Header, nil
}

// readBody gives add each line between the first and the last, and returns the last. Damage
// explains any other error, so it is reported instead.
func readBody(lines *bufio.Scanner, first []byte, add func(number int, line []byte) error) (marker, error) {
	sum, end := sha256.New(), []byte{'\n'}
	sum.Write(first)
	sum.Write(end)

	var failure error
	for n := 2; lines.Scan(); n++ {
		line := lines.Bytes()
		var last marker
		if bytes.HasPrefix(line, []byte(`{"rows"`)) && json.Unmarshal(line, &last) == nil {
			if last.SHA256 != hex.EncodeToString(sum.Sum(nil)) || !onlyBlanksFollow(lines) { //mutant:damaged-dump-accepted
				return marker{}, whyEnded(lines, errDamaged)
			}
			return last, failure
		}

		sum.Write(line)
		sum.Write(end)
		if failure == nil {
			failure = add(n, line)
		}
	}

	if lines.Err() != nil {
		return marker{}, whyEnded(lines, errDamaged)
	}
	return marker{}, errCut
}

func onlyBlanksFollow(lines *bufio.Scanner) bool {
	for lines.Scan() {
		if len(bytes.TrimSpace(lines.Bytes())) > 0 {
			return false
		}
	}
	return lines.Err() == nil
}

// content follows the tables of a dump.
type content struct {
	known   map[string]map[string]kind
	visit   func(table string, row Row) error
	current *layout
	rows    map[string]int
	unknown map[Unknown]int
}

func (c *content) add(n int, line []byte) error {
	if c.current == nil || !bytes.HasPrefix(line, []byte("[")) {
		return inLine(n, c.begin(line))
	}
	table := c.current.table
	c.rows[table]++
	if c.known[table] == nil {
		c.unknown[Unknown{Table: table}]++
		return nil
	}
	row, err := c.current.parse(line)
	if err != nil {
		return inLine(n, err)
	}
	for i, k := range c.current.kinds {
		if k == unknown && row.at(i) != null {
			c.unknown[Unknown{Table: table, Column: c.current.columns[i]}]++
		}
	}
	return c.visit(table, row)
}

func inLine(n int, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("line %d of the dump: %w: fix Cinder's database, and make a new dump", n, err)
}

// begin reads a line that names a table and its columns.
func (c *content) begin(line []byte) error {
	var m marker
	if json.Unmarshal(line, &m) != nil || m.Table == "" {
		return errors.New("it names no table")
	}

	known := c.known[m.Table]
	l := &layout{table: m.Table, columns: m.Columns, place: map[string]int{}}
	for i, column := range m.Columns {
		l.place[column] = i
		l.kinds = append(l.kinds, known[column])
	}

	if len(l.place) != len(m.Columns) {
		return fmt.Errorf("%.64q has a column twice", m.Table)
	}
	for _, column := range slices.Sorted(maps.Keys(known)) {
		if _, ok := l.place[column]; !ok {
			return fmt.Errorf("the table %s lacks the column %s", m.Table, column)
		}
	}

	c.current = l
	c.rows[m.Table] += 0 // an empty table is there too
	return nil
}

func (c *content) listUnknown() []Unknown {
	var list []Unknown
	for u, rows := range c.unknown {
		u.Rows = rows
		list = append(list, u)
	}
	slices.SortFunc(list, func(a, b Unknown) int {
		return cmp.Or(cmp.Compare(a.Table, b.Table), cmp.Compare(a.Column, b.Column))
	})
	return list
}
