package back

import (
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

func (s *side) typeRows(t *fsm.VolumeType) []row {
	rows := append([]row{{table: "volume_types", values: columns{
		"id": t.ID, "name": t.Name, "description": label(t.Description), "is_public": !t.Private, "qos_specs_id": optional(s.qosOf[t.ID]),
		"created_at": t.CreatedAt, "updated_at": t.UpdatedAt,
	}}}, pairs("volume_type_extra_specs", "volume_type_id", t.ID, t.ExtraSpecs)...)
	if e := &t.Encryption; t.Encrypted() {
		values := columns{
			"encryption_id": e.ID, "volume_type_id": t.ID, "provider": e.Provider, "cipher": optional(e.Cipher), "key_size": nil,
			"control_location": e.ControlLocation, "created_at": e.CreatedAt, "updated_at": e.UpdatedAt,
		}
		if e.KeySize > 0 {
			values["key_size"] = e.KeySize
		}
		rows = append(rows, row{table: "encryption", values: values})
	}
	return rows
}

func groupTypeRows(t *fsm.GroupType) []row {
	values := columns{"id": t.ID, "name": t.Name, "description": nil, "is_public": !t.Private, "created_at": t.CreatedAt, "updated_at": t.UpdatedAt}
	if t.Description != nil {
		values["description"] = *t.Description
	}
	return append([]row{{table: "group_types", values: values}}, pairs("group_type_specs", "group_type_id", t.ID, t.Specs)...)
}

func qosRows(q *fsm.QoS) []row {
	rows := []row{{table: qosTable, values: columns{"id": q.ID, "key": "QoS_Specs_Name", "value": q.Name, "created_at": q.CreatedAt}}}
	for _, spec := range pairs(qosTable, "specs_id", q.ID, append([]fsm.KeyValue{{Key: "consumer", Value: string(q.Consumer)}}, q.Specs...)) {
		spec.initial = columns{"id": uuid.NewString()}
		rows = append(rows, spec)
	}
	return rows
}
