package dump

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash"
	"io"
	"maps"
	"slices"
	"time"
)

// Writer makes a dump without a database, for tests and benchmarks.
type Writer struct {
	out     *bufio.Writer
	sum     hash.Hash
	known   map[string]map[string]kind
	current marker
	rows    map[string]int
	err     error
}

// NewWriter begins a dump. Unless h says otherwise, it is of Zed's schema in MariaDB.
func NewWriter(out io.Writer, h Header) *Writer {
	h.Version, h.Schema, h.Dialect = cmp.Or(h.Version, version), cmp.Or(h.Schema, "c92a3e68beed"), cmp.Or(h.Dialect, MariaDB)
	w := &Writer{out: bufio.NewWriter(out), sum: sha256.New(), known: tables(), rows: map[string]int{}}
	w.line(opening{format, h})
	return w
}

// Add writes a row, whose other columns are NULL. [Writer.Close] reports any failure.
func (w *Writer) Add(table string, row map[string]any) {
	fits := table == w.current.Table
	for column := range row {
		fits = fits && slices.Contains(w.current.Columns, column)
	}
	if !fits {
		w.begin(table, slices.Collect(maps.Keys(row)))
	}
	values := make([]any, len(w.current.Columns))
	for i, column := range w.current.Columns {
		values[i] = row[column]
		if t, ok := values[i].(time.Time); ok {
			values[i] = t.UTC().Format(time.DateTime + ".999999")
		}
	}
	w.line(values)
	w.rows[table]++
}

// Close writes the empty tables and the last line.
func (w *Writer) Close() error {
	for _, table := range slices.Sorted(maps.Keys(w.known)) {
		if w.rows[table] == 0 {
			w.begin(table, nil)
			w.rows[table] = 0
		}
	}
	w.line(marker{Rows: w.rows, SHA256: hex.EncodeToString(w.sum.Sum(nil))})
	if err := cmp.Or(w.err, w.out.Flush()); err != nil {
		return fmt.Errorf("write the dump: %w", err)
	}
	return nil
}

func (w *Writer) begin(table string, columns []string) {
	columns = slices.AppendSeq(columns, maps.Keys(w.known[table]))
	slices.Sort(columns)
	w.current = marker{Table: table, Columns: slices.Compact(columns)}
	w.line(w.current)
}

func (w *Writer) line(v any) {
	if w.err == nil {
		w.err = json.NewEncoder(io.MultiWriter(w.out, w.sum)).Encode(v)
	}
}
