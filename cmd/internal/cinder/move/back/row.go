package back

import (
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// columns holds values by column: nil for NULL, a string, an int64, a bool or an [fsm.Time].
type columns map[string]any

// row is a row as Cinder would store it.
type row struct {
	table   string
	values  columns // with those of its key
	initial columns // written only if the row is new
}

// keyColumns returns the columns that identify a row of a table, or nil if the rollback does not write to it.
// Cinder numbers many rows, but records do not know those numbers.
func keyColumns(table string) []string {
	switch table {
	case "clusters", "services", "volume_types", "group_types", "groups", "group_snapshots", "volumes", "snapshots", "volume_attachment", "transfers", "backups":
		return []string{"id"}
	case "volume_metadata", "volume_admin_metadata":
		return []string{"volume_id", "key"}
	case "encryption":
		return []string{"encryption_id"}
	case cacheTable:
		return []string{"volume_id"}
	case "backup_metadata":
		return []string{"backup_id", "key"}
	case "snapshot_metadata":
		return []string{"snapshot_id", "key"}
	case "volume_glance_metadata":
		return []string{"volume_id", "snapshot_id", "key"}
	case "volume_type_extra_specs":
		return []string{"volume_type_id", "key"}
	case "volume_type_projects":
		return []string{"volume_type_id", "project_id"}
	case "default_volume_types":
		return []string{"project_id"}
	case "group_type_specs":
		return []string{"group_type_id", "key"}
	case "group_volume_type_mapping":
		return []string{"group_id", "volume_type_id"}
	case qosTable:
		return []string{"specs_id", "key"}
	case "quotas", "quota_usages":
		return []string{"project_id", "resource"}
	case "quota_classes":
		return []string{"class_name", "resource"}
	case initiatorTable:
		return []string{"initiator", "namespace", "key"}
	}
	return nil
}

const (
	qosTable       = "quality_of_service_specs" // a row without specs_id is a QoS, and the others are its specs
	initiatorTable = "driver_initiator_data"    // this one and the next lack the column deleted
	cacheTable     = "image_volume_cache_entries"
)

// rowKey names a row.
type rowKey struct{ table, id string }

func keyOf(table string, text func(column string) string) rowKey {
	if table == qosTable && text("specs_id") == "" {
		return rowKey{table, text("id")}
	}
	parts := keyColumns(table)
	for i, column := range parts {
		parts[i] = text(column)
	}
	return rowKey{table, strings.Join(parts, "\x00")}
}

func (r row) key() rowKey {
	return keyOf(r.table, func(column string) string {
		if r.values[column] == nil {
			return ""
		}
		return fmt.Sprint(r.values[column])
	})
}

// optional returns NULL for an empty text.
func optional[T ~string](text T) any {
	if text == "" {
		return nil
	}
	return string(text)
}

// label returns a name or a description. Records hold an empty one as a space.
func label(text string) any {
	if text == " " {
		return ""
	}
	return optional(text)
}

// pairs returns the rows of metadata or specs.
func pairs(table, owner, id string, list []fsm.KeyValue) []row {
	rows := make([]row, len(list))
	for i, p := range list {
		rows[i] = row{table: table, values: columns{owner: id, "key": p.Key, "value": p.Value}}
		if p.Null {
			rows[i].values["value"] = nil
		}
	}
	return rows
}
