package back

import (
	"maps"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/fsm"
)

// editor collects statements, of which each changes exactly one row.
type editor struct {
	db         *database
	sql        dialect
	now        fsm.Time
	losses     losses
	statements []string
	tables     map[string]*Table
}

// change turns the rows of a record as it was imported into its current rows. It writes only the
// columns in which they differ, so Cinder keeps whatever a record cannot express.
func (e *editor) change(owner string, before, after []row) {
	kept := map[rowKey]bool{}
	for _, r := range after {
		kept[r.key()] = true
	}

	// Remove each row that is gone, once.
	old := map[rowKey]columns{}
	for _, r := range before {
		key := r.key()
		if !kept[key] && old[key] == nil {
			e.remove(key)
		}
		old[key] = r.values
	}

	// Write the new rows, and the changed columns of the others.
	for _, r := range after {
		was := old[r.key()]
		changed := maps.Clone(r.values)
		maps.DeleteFunc(changed, func(column string, value any) bool { return was != nil && was[column] == value })
		if len(changed) > 0 {
			e.put(owner, r, changed)
		}
	}
}

// put adds a row, or writes the changed columns if Cinder has it.
func (e *editor) put(owner string, r row, changed columns) {
	found := e.db.rows[r.table][r.key().id]
	if len(found) == 0 {
		values := columns{"created_at": e.now}
		if r.table != initiatorTable {
			values["deleted"] = false
		}
		maps.Copy(values, r.initial)
		maps.Copy(values, r.values)
		e.add(r.table, e.sql.insert(r.table, e.fit(owner, r.table, values))).Added++
	}

	for _, stored := range found {
		values := e.fit(owner, r.table, changed)
		maps.DeleteFunc(values, func(column string, value any) bool { return holds(stored, column, value) })
		if len(values) == 0 {
			continue
		}
		if r.table == "services" { // their updated_at is the heartbeat
			values["modified_at"] = e.now
		} else if _, ok := r.values["updated_at"]; !ok {
			values["updated_at"] = e.now
		}
		e.add(r.table, e.sql.update(r.table, stored, values)).Updated++
	}
}

// remove deletes rows as Cinder does: most stay, and are marked.
func (e *editor) remove(key rowKey) {
	if key.table == "volumes" { // or Cinder would try to copy an image from it
		e.remove(rowKey{cacheTable, key.id})
	}

	for _, stored := range e.db.rows[key.table][key.id] {
		values := columns{"deleted": true, "deleted_at": e.now}
		switch key.table {
		case initiatorTable, cacheTable, "default_volume_types":
			e.add(key.table, e.sql.delete(key.table, stored)).Deleted++
			continue
		case "volumes", "snapshots", "groups", "group_snapshots", "backups":
			values["status"] = "deleted"
		case "volume_attachment":
			values["attach_status"] = "detached"
			values["detach_time"] = e.now
		case "volume_type_projects": // these two have a unique key that includes deleted rows
			values["deleted"] = stored.Int("id")
		case "quota_usages":
			values["race_preventer"] = nil
		}

		if !stored.Bool("deleted") {
			e.add(key.table, e.sql.update(key.table, stored, values)).Deleted++
		}
	}
}

// add appends a statement, and returns the counts of its table.
func (e *editor) add(table, statement string) *Table {
	e.statements = append(e.statements, statement)
	if e.tables[table] == nil {
		e.tables[table] = &Table{Name: table}
	}
	return e.tables[table]
}

// holds reports whether a column has a value. Times count in seconds, as in MariaDB.
func holds(stored dump.Row, column string, value any) bool {
	switch v := value.(type) {
	case string:
		return !stored.Null(column) && stored.Text(column) == v
	case int64:
		return !stored.Null(column) && stored.Int(column) == v
	case bool:
		return stored.Bool(column) == v
	case fsm.Time:
		return stored.Time(column).Truncate(time.Second).Equal(v.Time().Truncate(time.Second))
	}
	return stored.Null(column)
}
