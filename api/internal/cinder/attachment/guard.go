package attachment

import (
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	policyForceDetach = "volume_extension:volume_admin_actions:force_detach"

	msgUseNova = "Detach volume from instance %s using the Compute API" // Cinder's words

	codeNova fsm.Code = "nova_unavailable"
)

// guard refuses to end attachments behind Nova's back (CVE-2023-2088). The hypervisor would
// keep its device, and the storage could later put another project's volume behind it.
func guard(x *kit.Exchange, ending ...fsm.Attachment) error {
	if x.ByService() {
		return nil
	}
	for _, a := range ending {
		if a.Instance == "" || !a.Connected { //mutant:detached-behind-novas-back
			continue
		}
		if err := unused(x, &a); err != nil {
			return err
		}
	}
	return nil
}

// unused returns an error if a server may still use its attachment.
func unused(x *kit.Exchange, a *fsm.Attachment) error {
	if x.NovaAttachment == nil {
		// Without Keystone, Nova could not prove who it is, and so could never detach.
		if !x.KnowsServices() || x.Allowed(policyForceDetach) == nil {
			return nil
		}
		return web.NewFault(http.StatusConflict, msgUseNova+". This request has no service token, and this node cannot ask Nova: "+
			"an operator can detach the volume, or set openstack.nova.", a.Instance)
	}
	used, err := x.NovaAttachment(x.Context(), x.Credential(), a.Instance, a.VolumeID)
	if err != nil {
		return fmt.Errorf("%w (%w)", novaIsSilent(a.Instance), err)
	}
	if used == a.ID {
		return web.NewFault(http.StatusConflict, msgUseNova, a.Instance)
	}
	return nil
}
