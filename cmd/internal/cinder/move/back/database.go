package back

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
)

// database holds the tables of a dump to which the way back may write.
type database struct {
	dump.Header
	rows  map[string]map[string][]dump.Row // by table and key; nothing keeps Cinder from storing a key twice
	marks map[string]mark                  // by table
}

// mark sums up the live rows of a table. It changes whenever Cinder adds, edits or deletes one.
type mark struct {
	rows             int
	created, updated string // the latest, as the database prints them
}

func readDatabase(r io.Reader) (*database, error) {
	db := &database{rows: map[string]map[string][]dump.Row{}, marks: map[string]mark{}}
	var err error
	db.Header, err = dump.Read(r, func(table string, stored dump.Row) error {
		if keyColumns(table) == nil {
			return nil
		}
		if db.rows[table] == nil {
			db.rows[table] = map[string][]dump.Row{}
		}
		id := keyOf(table, stored.Text).id
		db.rows[table][id] = append(db.rows[table][id], stored)
		if m := db.marks[table]; !stored.Bool("deleted") {
			db.marks[table] = mark{m.rows + 1, max(m.created, stored.Text("created_at")), max(m.updated, stored.Text("updated_at"))}
		}
		return nil
	})
	return db, err
}

// find returns a row, or one of NULLs.
func (db *database) find(table, id string) dump.Row {
	if found := db.rows[table][id]; len(found) > 0 {
		return found[0]
	}
	return dump.Row{}
}

// all returns one row for each key of a table, by key.
func (db *database) all(table string) []dump.Row {
	var rows []dump.Row
	for _, id := range slices.Sorted(maps.Keys(db.rows[table])) {
		rows = append(rows, db.find(table, id))
	}
	return rows
}

// backendOption returns an option of a backend's section in cinder.conf.
func (db *database) backendOption(section, name string) string {
	return cmp.Or(db.Config[section][name], db.Config["backend_defaults"][name])
}

// flag returns a boolean option of cinder.conf.
func (db *database) flag(name, byDefault string) bool {
	return slices.Contains([]string{"true", "yes", "on", "1"}, strings.ToLower(cmp.Or(db.Config["DEFAULT"][name], byDefault)))
}
