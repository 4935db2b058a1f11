package kit

import (
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Action is what the body of POST /v3/COLLECTION/:id/action can ask for. A resource may add
// actions to the collection of another.
type Action struct {
	Of     string // the collection, such as "volumes"
	Name   string // the only key of the body
	Policy string
	Since  Microversion  // first one that has the action; 0 means all that have the route
	Schema string        // of the body; empty accepts any arguments
	Handle ActionHandler // nil for an action of Cinder that is not served
}

// ActionHandler answers an action. Args is what the body has under the action's name.
type ActionHandler func(x *Exchange, args web.Object) error

// OnVolume returns a handler that passes the volume in the path to do.
func OnVolume(do func(x *Exchange, v *fsm.Volume, args web.Object) error) ActionHandler {
	return func(x *Exchange, args web.Object) error {
		v, err := x.Volume(x.Param("id"))
		if err != nil {
			return err
		}
		return do(x, &v, args)
	}
}
