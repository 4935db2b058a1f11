package convert_test

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
)

func text(tb testing.TB, path string) string {
	tb.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	return string(content)
}

func manual(t *testing.T) string { return text(t, "../../../../../docs/reference/import-plan.md") }

type column struct{ table, name, kind string }

func schema(tb testing.TB) (all []column) {
	for line := range strings.Lines(text(tb, "../dump/tables.txt")) {
		fields := strings.Fields(line)
		for _, field := range fields[1:] {
			if name, kind, _ := strings.Cut(field, ":"); fields[0] != "#" {
				all = append(all, column{fields[0], name, kind})
			}
		}
	}
	return all
}

// skipped returns whether the manual names a column as not imported.
func skipped(t *testing.T) func(column) bool {
	_, section, _ := strings.Cut(manual(t), "## What is not copied")
	rows := regexp.MustCompile(`(?m)^\| (.*?) \| (.*?) \|`).FindAllStringSubmatch(section, -1)
	names := func(cell, name string) bool { return cell == "all" || strings.Contains(cell, "`"+name+"`") }
	return func(c column) bool {
		return slices.ContainsFunc(rows, func(r []string) bool {
			return names(r[1], c.table) && names(r[2], c.name)
		})
	}
}

// A column is imported or judged if another value changes the records or the plan.
func TestEveryColumnCountsOrIsNamedInTheManual(t *testing.T) {
	start := func() *cinder {
		return backedUp().add("attachment_specs", row{"attachment_id": "old", "key": "host", "value": "compute2"}).
			set("clusters", 0, row{"disabled": 1}).add("services", service("one@lvm", "")).set("services", 2, row{"disabled": 1}).
			add("volume_types", row{"id": "t-luks", "name": "luks"}).add("encryption", row{"volume_type_id": "t-luks", "control_location": "front-end"}).
			add("volumes", volume("local", row{"host": "one@lvm", "cluster_name": nil}))
	}
	before, named := start().read(t), skipped(t)
	same(t, "a second conversion", start().read(t).Records, before.Records)
	values := map[string][]any{"": {"failed-over", "attached"}, "n": {7, 0}, "t": {now}}
	for _, col := range slices.DeleteFunc(schema(t), named) {
		t.Run(col.table+"."+col.name, func(t *testing.T) {
			for i := range start().tables[col.table] {
				for _, value := range values[col.kind] {
					after := start().set(col.table, i, row{col.name: value}).read(t, convert.Droppable()...)
					if reflect.DeepEqual(after.Records, before.Records) && reflect.DeepEqual(after.Plan, before.Plan) {
						continue
					}
					if after.Plan.CanImport {
						moveIn(t, after)
					}
					return
				}
			}
			t.Error("it is dropped in silence: import it, report it, or name it in the manual")
		})
	}
}

// Each three bytes choose a column, a row and its new value.
func FuzzStateAcceptsWhatThePlanAllows(f *testing.F) {
	tables := backedUp().tables
	columns := slices.DeleteFunc(schema(f), func(c column) bool { return tables[c.table] == nil })
	values := map[string][]any{
		"":  {nil, "", "a/b c", "db", "g", "gold", "t-gold", "/default", "deleting", "error", "failed-over", "site-b", "x@rbd", strings.Repeat("é", 256)},
		"n": {nil, 0, 1, -1, int64(1) << 62},
		"t": {nil, now, now.AddDate(-100, 0, 0), now.AddDate(7000, 0, 0)},
	}
	f.Add([]byte("the plan and the state agree"))
	f.Fuzz(func(t *testing.T, edits []byte) {
		c := backedUp()
		for ; len(edits) >= 3; edits = edits[3:] {
			col := columns[(int(edits[0])<<4|int(edits[1]>>4))%len(columns)]
			choices := values[col.kind]
			c.set(col.table, int(edits[1])%len(tables[col.table]), row{col.name: choices[int(edits[2])%len(choices)]})
		}
		if cloud := c.read(t, convert.Droppable()...); cloud.Plan.CanImport {
			moveIn(t, cloud)
		}
	})
}
