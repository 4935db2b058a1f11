package v1

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// showDefaultType answers GET /v1/default-type.
func showDefaultType(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	t := x.State.DeploymentDefault()
	return client.DefaultType{ID: t.ID, Name: t.Name, Replicated: t.Replicated()}, nil
}

// setDefaultType answers PUT /v1/default-type.
func (h *Handlers) setDefaultType(x *web.Exchange) error {
	var asked client.DefaultTypeRequest
	if err := x.Decode(h.schemas, "default_type_choice", &asked); err != nil {
		return err
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	cmd, err := defaultTypeCommand(x, asked)
	if err != nil {
		return err
	}
	return commitChange(x, "default-type", cmd)
}

func defaultTypeCommand(x *web.Exchange, asked client.DefaultTypeRequest) (fsm.Command, error) {
	if asked.Replicated == (asked.VolumeType != "") {
		return nil, web.FieldFault("volume_type", asked.VolumeType, "exactly one of volume_type and replicated must be given")
	}
	if asked.Replicated {
		return fsm.ReplicateDefaultType{CopyID: x.NewID("type")}, x.Allowed("volume_extension:type_create")
	}
	t, exists := x.State.TypeNamed(asked.VolumeType)
	if !exists || t.Retained {
		return nil, notFound("volume_type", asked.VolumeType,
			fmt.Sprintf("there is no volume type %q; type: lockstep volume type list", web.Cut(asked.VolumeType)))
	}
	return fsm.SetDeploymentDefault{TypeID: t.ID}, nil
}

// unreplicatedDefault returns the name of a default type that an operator can and should replace, or "".
func unreplicatedDefault(state *fsm.State) string {
	t, isUnreplicated := state.UnreplicatedDefault()
	if !isUnreplicated || state.Moving() != nil {
		return ""
	}
	return t.Name
}
