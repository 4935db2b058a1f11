package volume

import (
	"encoding/json"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listValuedFilters returns the filters for which Cinder takes a Python list, and matches any of its
// values. A name is always literal text.
func listValuedFilters() []string {
	return []string{
		"id", "status", "size", "availability_zone", "snapshot_id", "source_volid", "group_id", "volume_type_id",
		"user_id", "project_id", "display_description", "replication_status", "migration_status",
	}
}

// filterList parses a Python list or tuple of strings or of numbers.
func filterList(text string) (values []string, ok bool) {
	if strings.HasPrefix(text, "(") && strings.HasSuffix(text, ")") {
		text = "[" + strings.TrimRight(text[1:len(text)-1], ", ") + "]"
	}
	if !strings.HasPrefix(text, "[") {
		return nil, false
	}
	var numbers []json.Number
	if json.Unmarshal([]byte(text), &numbers) != nil {
		return kit.PyList(text)
	}
	for _, n := range numbers {
		values = append(values, n.String())
	}
	return values, true
}

// matchLists replaces each filter for which the request gives a list, and returns the names of those filters.
func matchLists(x *kit.Exchange, asked map[string]string, filters map[string]func(fsm.Volume) any) (names []string) {
	for _, name := range listValuedFilters() {
		values, isList := filterList(asked[name])
		if !isList || (name == "project_id" && !x.Admin) { // that filter confines a tenant to its project
			continue
		}
		wanted := map[string]bool{}
		for _, value := range values {
			wanted[strings.ToUpper(value)] = true // Cinder's database ignores case
		}
		valueOf := filters[name]
		filters[name] = func(v fsm.Volume) any {
			text, isText := valueOf(v).(string)
			return func(string) bool { return isText && wanted[strings.ToUpper(text)] }
		}
		names = append(names, name)
	}
	return names
}
