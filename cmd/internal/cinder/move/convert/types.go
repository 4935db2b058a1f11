package convert

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (c *converter) addTypes() {
	encryptions := c.encryptions()
	for _, row := range c.rows["volume_types"] {
		id := row.Text("id")
		if c.stays[id] {
			c.notes.Addf(plan.EncryptedTypes, "%s", label("type", id, row.Text("name")))
			continue
		}
		c.types[id] = &fsm.VolumeType{
			ID: id, Name: row.Text("name"), Description: described(row, "description"), Private: !row.Bool("is_public"), Encryption: encryptions[id],
			ExtraSpecs: c.pairsOf("volume_type_extra_specs", id), CreatedAt: timeOf(row, "created_at"), UpdatedAt: timeOf(row, "updated_at"),
		}
		c.add(fsm.Record{VolumeType: c.types[id]})
	}
}

// addQoS reads a table that has a row for each QoS, and below it one for each spec and for the consumer.
func (c *converter) addQoS() {
	const table = "quality_of_service_specs"
	types, consumers := map[string][]string{}, map[string]fsm.Consumer{}
	for _, row := range c.rows["volume_types"] {
		if id, qos := row.Text("id"), row.Text("qos_specs_id"); c.types[id] != nil {
			types[qos] = append(types[qos], id)
		}
	}

	for _, row := range c.rows[table] {
		if row.Text("key") == "consumer" {
			consumers[row.Text("specs_id")] = fsm.Consumer(row.Text("value"))
		} else {
			c.takePair(table, "specs_id", row)
		}
	}

	for _, row := range c.rows[table] {
		if id := row.Text("id"); row.Null("specs_id") {
			c.add(fsm.Record{QoS: &fsm.QoS{
				ID: id, Name: row.Text("value"), Consumer: consumers[id], Specs: c.pairsOf(table, id), Types: types[id],
				CreatedAt: timeOf(row, "created_at"), UpdatedAt: timeOf(row, "updated_at"),
			}})
		}
	}
}

// addTypeSettings adds the access lists and the default types.
func (c *converter) addTypeSettings() {
	for _, row := range c.rows["volume_type_projects"] {
		if id := row.Text("volume_type_id"); c.types[id] != nil {
			c.add(fsm.Record{TypeAccess: &fsm.TypeAccess{TypeID: id, ProjectID: row.Text("project_id")}})
		}
	}
	for _, row := range c.rows["default_volume_types"] {
		c.addDefault(row.Text("project_id"), row.Text("volume_type_id"), "project "+row.Text("project_id"))
	}
	name := cmp.Or(c.option("default_volume_type"), fsm.DefaultTypeName)
	if name == fsm.DefaultTypeName {
		return
	}
	id := name
	for _, row := range c.rows["volume_types"] {
		if row.Text("name") == name {
			id = row.Text("id")
		}
	}
	c.addDefault(fsm.DefaultQuota, id, "cinder.conf")
}

func (c *converter) addDefault(project, typeID, whose string) {
	switch {
	case c.stays[typeID]:
		c.notes.Addf(plan.EncryptedTypes, "the default of %s is type %s", whose, typeID)
	case c.types[typeID] == nil:
		c.notes.Addf(plan.UnknownType, "the default of %s is type %s", whose, typeID)
	default:
		c.add(fsm.Record{DefaultType: &fsm.ProjectDefault{ProjectID: project, TypeID: typeID}})
	}
}

func (c *converter) noteBackendNames(sections map[string][]*backend) {
	for _, t := range c.types {
		for _, spec := range t.ExtraSpecs {
			if strings.TrimPrefix(spec.Key, "capabilities:") == "volume_backend_name" && sections[spec.Value] == nil {
				c.notes.Addf(plan.BackendNames, "type %q asks for %q", t.Name, spec.Value)
			}
		}
	}
}
