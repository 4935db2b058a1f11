package attachment

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// strayCheck is [instances.CheckRelease] or [instances.CheckReplacement].
type strayCheck func(context.Context, instances.Compute, *fsm.State, fsm.Attachment) error

// refuseStray refuses a request that a repaired compute host has taken from its queue, after the server has
// left it. Nova does not repeat a request after 409, and leaves the server as it is.
func refuseStray(x *kit.Exchange, check strayCheck, a fsm.Attachment) error {
	if x.Compute == nil || !x.ByService() {
		return nil
	}
	err := check(x.Context(), x.Compute, x.State, a)
	switch {
	case errors.Is(err, instances.ErrStrayRequest):
		x.Log.Warn("refused a request from a host that the instance has left", "instance", a.Instance, "volume", a.VolumeID)
		return web.NewFault(http.StatusConflict, "Instance %s uses volume %s, and Nova is neither detaching, moving nor "+
			"deleting it. The request probably comes from a host that the instance has left. "+
			"To detach the volume, run `openstack server remove volume %[1]s %[2]s`.", a.Instance, a.VolumeID)
	case err != nil:
		return fmt.Errorf("%w (%w)", novaIsSilent(a.Instance), err)
	}
	return nil
}

func novaIsSilent(instance string) *web.Fault {
	return &web.Fault{
		Status: http.StatusServiceUnavailable, Code: codeNova,
		Message: fmt.Sprintf("Nova did not say whether instance %s still uses the volume, so it stays attached. Try again later.", instance),
	}
}
