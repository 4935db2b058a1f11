package qos

import (
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// associations answers GET qos-specs/{id}/associations.
func associations(x *kit.Exchange) error {
	q, err := find(x, x.Param("id"))
	if err != nil {
		return err
	}
	rows := []any{}
	for _, id := range q.Types {
		if t, ok := x.VolumeType(id); ok {
			rows = append(rows, map[string]any{"association_type": "volume_type", "id": t.ID, "name": t.Name})
		}
	}
	return x.JSON(http.StatusOK, map[string]any{"qos_associations": rows})
}

func askedType(x *kit.Exchange) (string, error) {
	id := x.Query.Get("vol_type_id")
	if id == "" {
		return "", web.FieldFault("vol_type_id", id, "Volume Type id must not be None.")
	}
	return id, nil
}

// associate answers GET qos-specs/{id}/associate.
func associate(x *kit.Exchange) error {
	id, err := askedType(x)
	if err != nil {
		return err
	}
	return change(x, fsm.AssociateQoS{ID: x.Param("id"), TypeID: id})
}

// disassociate answers GET qos-specs/{id}/disassociate.
func disassociate(x *kit.Exchange) error {
	id, err := askedType(x)
	if err != nil {
		return err
	}
	return change(x, fsm.DisassociateQoS{ID: x.Param("id"), TypeID: id})
}

// disassociateAll answers GET qos-specs/{id}/disassociate_all.
func disassociateAll(x *kit.Exchange) error { return change(x, fsm.DisassociateQoS{ID: x.Param("id")}) }
