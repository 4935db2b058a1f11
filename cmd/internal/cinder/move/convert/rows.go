package convert

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// take keeps what is needed of a row. Tables may come in any order.
func (c *converter) take(table string, row dump.Row) error {
	if row.Bool("deleted") {
		return nil
	}

	switch table {
	case "volumes":
		c.takeVolume(row)
	case "snapshots":
		c.takeSnapshot(row)
	case "volume_attachment":
		c.takeAttachment(row)
	case "volume_metadata", "volume_admin_metadata":
		c.takePair(table, "volume_id", row)
	case "snapshot_metadata":
		c.takePair(table, "snapshot_id", row)
	case "volume_type_extra_specs":
		c.takePair(table, "volume_type_id", row)
	case "attachment_specs":
		c.takePair(table, "attachment_id", row)
	case "group_type_specs":
		c.takePair(table, "group_type_id", row)
	case "volume_glance_metadata":
		id := cmp.Or(row.Text("volume_id"), row.Text("snapshot_id"))
		c.images[id] = append(c.images[id], fsm.Property{Key: c.shared(row, "key"), Value: c.shared(row, "value")})
	case "backup_metadata":
		c.takePair(table, "backup_id", row)
	case "consistencygroups", "cgsnapshots":
		c.notes.Addf(plan.ConsistencyGroups, "%s", label(strings.TrimSuffix(table, "s"), row.Text("id"), row.Text("name")))
	case "group_type_projects":
		c.notes.Addf(plan.GroupTypeAccess, "project %s to group type %s", row.Text("project_id"), row.Text("group_type_id"))
	case "image_volume_cache_entries":
		c.notes.Addf(plan.ImageCache, "volume %s of image %s", row.Text("volume_id"), row.Text("image_id"))
	case "messages":
		c.notes.Addf(plan.Messages, "message %s of project %s", row.Text("id"), row.Text("project_id"))
	case "quota_usages", "reservations", "workers":
	default:
		c.rows[table] = append(c.rows[table], row)
	}
	return nil
}

// owner names the rows of a table of keys and values that belong to one record.
type owner struct{ table, id string }

func (c *converter) takePair(table, ownerColumn string, row dump.Row) {
	o := owner{table, row.Text(ownerColumn)}
	c.pairs[o] = append(c.pairs[o], fsm.KeyValue{Key: c.shared(row, "key"), Value: row.Text("value"), Null: row.Null("value")})
}

func (c *converter) pairsOf(table, id string) []fsm.KeyValue {
	return lastOfEach(c.pairs[owner{table, id}], func(kv fsm.KeyValue) string { return kv.Key })
}

func (c *converter) imageOf(id string) []fsm.Property {
	return lastOfEach(c.images[id], func(p fsm.Property) string { return p.Key })
}

// lastOfEach returns a sorted copy with one element for each key. Cinder's tables can have a key
// twice, and it then answers with the later row.
func lastOfEach[T any](list []T, key func(T) string) []T {
	list = slices.Clone(list)
	slices.Reverse(list)
	slices.SortStableFunc(list, func(a, b T) int { return strings.Compare(key(a), key(b)) })
	return slices.CompactFunc(list, func(a, b T) bool { return key(a) == key(b) })
}

// shared returns the one copy of a text that many rows have.
func (c *converter) shared(row dump.Row, column string) string {
	text := row.Text(column)
	if known, ok := c.texts[text]; ok {
		return known
	}
	c.texts[text] = text
	return text
}

// described returns a name or a description. The state has "" for null, and a space for an empty text.
func described(row dump.Row, column string) string {
	if row.Null(column) {
		return ""
	}
	return cmp.Or(row.Text(column), " ")
}

func timeOf(row dump.Row, column string) fsm.Time {
	if t := row.Time(column); !t.IsZero() {
		return fsm.TimeOf(t)
	}
	return 0
}

// unlessFalse returns a flag that Cinder takes as true when it is NULL.
func unlessFalse(row dump.Row, column string) bool { return row.Null(column) || row.Bool(column) }

// label names a record in an example.
func label(kind, id, name string) string {
	if strings.TrimSpace(name) == "" {
		return kind + " " + id
	}
	return fmt.Sprintf("%s %s %.40q", kind, id, name)
}

// jsonOf encodes texts, and JSON that has been parsed before. Neither can fail.
func jsonOf(v any) string {
	encoded, err := json.Marshal(v)
	if err != nil {
		return ""
	}
	return string(encoded)
}
