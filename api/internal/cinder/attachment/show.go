package attachment

import (
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// showAttachment answers GET attachments/{id}.
//
// Nova reads each attachment before a reboot. After 404 it removes the volume from the instance, and after any
// other error the reboot fails. So an attachment that exists is shown, if necessary without its connection info.
func showAttachment(x *kit.Exchange) error {
	if x.Param("id") == "detail" {
		return attachmentList(x, attachmentRow)
	}
	a, err := findAttachment(x)
	if err != nil {
		return err
	}
	row := attachmentRow(x, &a)
	if x.Allowed("volume:attachment_update") != nil { //mutant:readers-get-the-storages-password
		// The driver's connection info gives access to the data, and asking for it changes
		// the storage. A caller who only reads gets neither.
		return x.JSON(http.StatusOK, map[string]any{"attachment": row})
	}

	// During a resize or a migration, Nova replaces its own copy of the connection info by this one.
	if info, isKept := keptInfo(x, &a); isKept {
		row["connection_info"] = info
		return x.JSON(http.StatusOK, map[string]any{"attachment": row})
	}

	// Nothing is kept for the active site yet, as after a failover. The member keeps its answer for later reads.
	err = x.Within(driverTimeout(x), func() error { return addConnection(x, &a, row) })
	if _, exists := x.State.Attachment(a.ID); !exists {
		return noAttachment(a.ID)
	}
	if err != nil {
		x.Log.Warn("attachment shown without its connection info", "attachment", a.ID, "error", err)
		row["connection_info"] = map[string]any{}
	}
	return x.JSON(http.StatusOK, map[string]any{"attachment": row})
}

// driverTimeout leaves a part of the request's time for the answer, in case the driver hangs.
func driverTimeout(x *kit.Exchange) time.Duration {
	const longest = 20 * time.Second
	deadline, ok := x.Context().Deadline()
	if !ok {
		return longest
	}
	return min(longest, time.Until(deadline)*3/4)
}

// keptInfo returns the connection_info of an attachment from the state, if that has it for the site where the
// volume is now.
func keptInfo(x *kit.Exchange, a *fsm.Attachment) (info map[string]any, isKept bool) {
	v, _ := x.State.Volume(a.VolumeID)
	sealed, isKept := x.State.ExportedToReaders(a)
	if !isKept || x.Unseal == nil || !connectedByDriver(x, &v, a) || refuseUncertain(x, &v) != nil {
		return nil, false
	}
	answer, err := x.Unseal(x.Context(), sealed)
	if err != nil { // the key is missing, but the driver can tell the connection again
		return nil, false
	}
	protocol, info, err := parseConnection([]byte(answer), connectionOf(&v, a))
	if err != nil {
		return nil, false
	}
	addVolumeFields(x, &v, info)
	info["driver_volume_type"] = protocol
	info["attachment_id"] = a.ID
	return info, true
}
