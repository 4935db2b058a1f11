// Package attachment serves attachments, and the older actions that attach a volume.
package attachment

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Microversions that change only this resource.
const (
	withAttachments    kit.Microversion = 27
	withAttachComplete kit.Microversion = 44
	withAttachMode     kit.Microversion = 54
)

//go:embed openapi schemas
var files embed.FS

// Resource returns what this package adds to the API.
func Resource() kit.Resource {
	const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
	const act = "volume_extension:volume_actions:"

	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3/attachments", Since: withAttachments, Access: web.Needs("volume:get_all"), Handle: listAttachments},
		{Method: post, Path: "/v3/attachments", Since: withAttachments, Access: web.Needs("volume:attachment_create"), Handle: createAttachment},
		{Method: get, Path: "/v3/attachments/:id", Since: withAttachments, Access: kit.RecordOr("volume:get", "volume:get_all"), Acts: true, Handle: orTwin(showAttachment, connectTwin)},
		{Method: put, Path: "/v3/attachments/:id", Since: withAttachments, Access: web.Needs("volume:attachment_update"), Handle: orTwin(updateAttachment, updateTwin)},
		{Method: del, Path: "/v3/attachments/:id", Since: withAttachments, Access: web.Needs("volume:attachment_delete"), Handle: orTwin(deleteAttachment, releaseTwin)},
		{Method: post, Path: "/v3/attachments/:id/action", Since: withAttachComplete, Done: http.StatusNoContent},
	}, Actions: []kit.Action{
		{Of: "attachments", Name: "os-complete", Policy: "volume:attachment_complete", Handle: completeAttachment},
		{Of: "volumes", Name: "os-initialize_connection", Policy: act + "initialize_connection", Schema: "action_initialize", Handle: kit.OnVolume(initializeConnection)},
		{Of: "volumes", Name: "os-terminate_connection", Policy: act + "terminate_connection", Schema: "action_terminate", Handle: kit.OnVolume(terminateConnection)},
		{Of: "volumes", Name: "os-attach", Policy: act + "attach", Schema: "action_attach", Handle: kit.OnVolume(attachVolume)},
		{Of: "volumes", Name: "os-detach", Policy: act + "detach", Schema: "action_detach", Handle: kit.OnVolume(detachVolume)},
		{Of: "volumes", Name: "os-reserve", Policy: act + "reserve", Handle: kit.OnVolume(moveAttaching(fsm.StepReserve))},
		{Of: "volumes", Name: "os-unreserve", Policy: act + "unreserve", Handle: kit.OnVolume(moveAttaching(fsm.StepUnreserve))},
		{Of: "volumes", Name: "os-begin_detaching", Policy: act + "begin_detaching", Handle: kit.OnVolume(moveAttaching(fsm.StepBeginDetaching))},
		{Of: "volumes", Name: "os-roll_detaching", Policy: act + "roll_detaching", Handle: kit.OnVolume(moveAttaching(fsm.StepRollDetaching))},
		{Of: "volumes", Name: "os-force_detach", Policy: policyForceDetach, Schema: "action_force_detach", Handle: kit.OnVolume(forceDetach)},
	}}
}
