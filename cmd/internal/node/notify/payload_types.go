package notify

import (
	"github.com/lockstep-storage/lockstep/fsm"
)

func volumeTypePayload(n *fsm.Notice, kind, verb string) (service string, payload fields) {
	t := n.VolumeType
	switch kind {
	case "volume_type_project":
		return kind, fields{"volume_type_id": t.ID, "project_id": n.Related}
	case "volume_type_extra_specs":
		payload = specsPayload(n, t.ID, verb)
		payload["created_at"], payload["updated_at"] = stamp(t.CreatedAt), stamp(t.UpdatedAt)
		if verb == "delete" {
			payload["deleted_at"] = nil
		}
		return "volumeTypeExtraSpecs", payload
	}
	return "volumeType", fields{"volume_types": fields{
		"id": t.ID, "name": t.Name, "description": orNull(t.Description), "is_public": !t.Private, "extra_specs": object(t.ExtraSpecs),
		"qos_specs_id": orNull(n.Related), "created_at": stamp(t.CreatedAt), "updated_at": stamp(t.UpdatedAt), "deleted_at": nil, "deleted": false,
	}}
}

func groupTypePayload(n *fsm.Notice, kind, verb string) (service string, payload fields) {
	t := n.GroupType
	if kind == "group_type_specs" {
		return "groupTypeSpecs", specsPayload(n, t.ID, verb)
	}
	return "groupType", fields{"group_types": fields{
		"id": t.ID, "name": t.Name, "description": t.Description, "is_public": !t.Private, "group_specs": object(t.Specs),
		"created_at": stamp(t.CreatedAt), "updated_at": stamp(t.UpdatedAt), "deleted_at": nil, "deleted": false,
	}}
}

func specsPayload(n *fsm.Notice, typeID, verb string) fields {
	if verb == "create" {
		return fields{"type_id": typeID, "specs": object(n.Specs)}
	}
	return fields{"type_id": typeID, "id": n.Related}
}

func qosPayload(n *fsm.Notice, verb string) fields {
	q := n.QoS
	payload := fields{"id": q.ID, "created_at": stamp(q.CreatedAt)}
	switch verb {
	case "create":
		return fields{"name": q.Name, "created_at": stamp(q.CreatedAt), "specs": object(n.Specs)}
	case "update":
		payload["updated_at"], payload["specs"] = stamp(n.At), object(n.Specs)
	case "delete_keys":
		payload["updated_at"] = stamp(n.At)
	case "delete":
		payload["deleted_at"] = stamp(n.At)
	case "associate", "disassociate":
		payload["type_id"] = n.Related
	}
	return payload
}

func object(pairs []fsm.KeyValue) fields {
	all := fields{}
	for _, pair := range pairs {
		all[pair.Key] = pair.Value
		if pair.Null {
			all[pair.Key] = nil
		}
	}
	return all
}
