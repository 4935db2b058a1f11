package back

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Heading is how the SQL of every export begins.
const Heading = "-- Lockstep's changes to Cinder's database"

// refusal is what the database prints when a check fails. MariaDB would cut it at a comma.
const refusal = "Nothing was changed: this database differs from the dump. If this file was not applied before: stop Cinder and export again with a new dump"

// dialect has the SQL in which the databases differ. A client may continue after an error, so the
// transaction counts its steps, and commits only if each has succeeded.
type dialect struct {
	begin   string
	check   string // a step that fails unless the condition %s holds
	change  string // a step that runs the statement %s, which must change one row
	end     string // commits if %d steps have succeeded
	hexText string
	time    string
}

func dialectOf(name string) dialect {
	if name == dump.SQLite {
		return dialect{
			begin: "PRAGMA busy_timeout = 10000;\nPRAGMA foreign_keys = ON;\nBEGIN;\n" +
				"CREATE TEMP TABLE lockstep_start AS SELECT total_changes() AS n;\n" +
				"CREATE TEMP TABLE lockstep_checks (ok CONSTRAINT [" + refusal + "] CHECK (ok IS 1));\n",
			check:  "INSERT INTO lockstep_checks VALUES (%s);\n",
			change: "%s;\n",
			end: "INSERT OR ROLLBACK INTO lockstep_checks SELECT total_changes() - n = %d FROM lockstep_start;\n" +
				"DROP TABLE lockstep_start;\nDROP TABLE lockstep_checks;\nCOMMIT;\n",
			hexText: "CAST(X'%x' AS TEXT)",
			time:    time.DateTime + ".000000",
		}
	}

	// A bad value for a setting raises an error with our text, and needs no stored procedure.
	const raise = "SET sql_mode = IF(@ok, @@sql_mode, '" + refusal + "');\n"
	return dialect{
		begin: "SET NAMES utf8mb4;\nSET sql_mode = 'STRICT_ALL_TABLES', autocommit = 0, @steps = 0;\n" +
			"SET TRANSACTION ISOLATION LEVEL SERIALIZABLE;\nSTART TRANSACTION;\n",
		check:  "SET @ok = 0; SET @ok = (%s); SET @steps = @steps + @ok;\n" + raise,
		change: "%s; SET @steps = @steps + (ROW_COUNT() = 1);\n",
		end: "SET @ok = (@steps = %d); SET @ending = IF(@ok, 'COMMIT', 'ROLLBACK');\n" +
			"PREPARE ending FROM @ending; EXECUTE ending;\n" + raise,
		hexText: "_utf8mb4 X'%x'",
		time:    time.DateTime,
	}
}

// literal writes a text in hexadecimal unless every client and every terminal takes it as it is.
func (d dialect) literal(value any) string {
	switch v := value.(type) {
	case nil:
		return "NULL"
	case bool:
		if v {
			return "1"
		}
		return "0"
	case int64:
		return fmt.Sprint(v)
	case fsm.Time:
		if v == 0 {
			return "NULL"
		}
		return "'" + v.Time().Format(d.time) + "'"
	}

	text := fmt.Sprint(value)
	if strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' || r == '\'' || r == '\\' }) { //mutant:users-text-becomes-sql
		return fmt.Sprintf(d.hexText, text)
	}
	return "'" + text + "'"
}

func (d dialect) insert(table string, values columns) string {
	names := slices.Sorted(maps.Keys(values))
	literals := make([]string, len(names))
	for i, name := range names {
		literals[i] = d.literal(values[name])
	}
	return fmt.Sprintf("INSERT INTO `%s` (`%s`) VALUES (%s)", table, strings.Join(names, "`, `"), strings.Join(literals, ", "))
}

// update finds its row only if what it overwrites is as in the dump.
func (d dialect) update(table string, stored dump.Row, values columns) string {
	var set []string
	where := []string{d.identifies(stored)}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		set = append(set, "`"+name+"` = "+d.literal(values[name]))
		where = append(where, d.same(stored, name))
	}
	return fmt.Sprintf("UPDATE `%s` SET %s WHERE %s", table, strings.Join(set, ", "), strings.Join(where, " AND "))
}

func (d dialect) delete(table string, stored dump.Row) string {
	return fmt.Sprintf("DELETE FROM `%s` WHERE %s", table, d.identifies(stored))
}

func (d dialect) identifies(stored dump.Row) string {
	for _, column := range []string{"id", "encryption_id"} {
		if !stored.Null(column) {
			return d.same(stored, column)
		}
	}
	return d.same(stored, "project_id") // a default type
}

func (d dialect) same(stored dump.Row, column string) string {
	if stored.Null(column) {
		return "`" + column + "` IS NULL"
	}
	return "`" + column + "` = " + d.literal(stored.Text(column))
}

// conditions returns what is true of the database of a dump, as long as Cinder leaves it alone.
func (d dialect) conditions(db *database) []string {
	list := []string{"(SELECT MAX(version_num) FROM alembic_version) = " + d.literal(db.Schema)}
	for _, table := range slices.Sorted(maps.Keys(db.Rows)) {
		if keyColumns(table) == nil || table == cacheTable { // it has no times
			continue
		}
		m, live := db.marks[table], " WHERE deleted = 0"
		if table == initiatorTable {
			live = ""
		}
		list = append(list, fmt.Sprintf(
			"(SELECT COUNT(*) = %d AND COALESCE(CAST(MAX(created_at) AS CHAR), '') = %s AND COALESCE(CAST(MAX(updated_at) AS CHAR), '') = %s FROM `%s`%s)",
			m.rows, d.literal(m.created), d.literal(m.updated), table, live))
	}
	for _, t := range db.all("volume_types") { // each cloud has its own ids
		list = append(list, "EXISTS (SELECT 1 FROM volume_types WHERE "+d.identifies(t)+")")
	}
	return list
}

// transaction is the content of the file.
type transaction struct {
	sql        dialect
	dumped     time.Time
	conditions []string
	statements []string
}

func (t transaction) write(w io.Writer) error {
	out := bufio.NewWriter(w)
	fmt.Fprintf(out, Heading+" as it was at %s.\n", t.dumped.UTC().Format(time.RFC3339))
	fmt.Fprint(out, "-- Apply them once, while Cinder is stopped. This file may hold passwords.\n", t.sql.begin)
	for _, condition := range t.conditions {
		fmt.Fprintf(out, t.sql.check, condition)
	}
	for _, statement := range t.statements {
		fmt.Fprintf(out, t.sql.change, statement)
	}
	fmt.Fprintf(out, t.sql.end, len(t.conditions)+len(t.statements))
	if err := out.Flush(); err != nil {
		return fmt.Errorf("write the SQL: %w", err)
	}
	return nil
}
