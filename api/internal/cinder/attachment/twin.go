package attachment

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A twin is a drill's test instance. Its disks are copies that have no volume records. To Nova, each looks like
// a volume with one attachment, which has the disk's own id and no record either.

// orTwin returns a handler that answers with ofTwin if the path names such an attachment.
func orTwin(usual func(*kit.Exchange) error, ofTwin func(*kit.Exchange, *fsm.TwinCopy) error) func(*kit.Exchange) error {
	return func(x *kit.Exchange) error {
		if err := x.EnsureFresh(); err != nil {
			return err
		}
		if c, ok := x.TwinCopy(x.Param("id")); ok {
			return ofTwin(x, &c)
		}
		return usual(x)
	}
}

func twinRow(x *kit.Exchange, c *fsm.TwinCopy) map[string]any {
	return attachmentRow(x, &fsm.Attachment{ID: c.ID, VolumeID: c.ID, Instance: c.Twin.ID, Mode: "rw", Status: fsm.AttachReserved})
}

// reserveTwin answers POST attachments. A server that has a real volume cannot become a twin.
func reserveTwin(x *kit.Exchange, c *fsm.TwinCopy, instance string) error {
	if c.Twin.ID == "" && hasVolumes(x.State, instance) { //mutant:real-server-becomes-a-twin
		return web.BadRequest("Invalid volume: Volume %s is a copy that drill %s keeps for a test instance. Attach another volume.", c.ID, c.Run.ID)
	}
	c.Twin.ID = strings.ToLower(instance)
	if err := x.Commit(c.ID, fsm.ReserveTwin{Disk: c.ID, Instance: c.Twin.ID}); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"attachment": twinRow(x, c)})
}

func hasVolumes(state *fsm.State, instance string) bool {
	for a := range state.EveryAttachment(0) {
		if strings.EqualFold(a.Instance, instance) {
			return true
		}
	}
	return false
}

// refuseTwin keeps real volumes from twins (G19), and so keeps twins out of the plans of failovers.
func refuseTwin(x *kit.Exchange, a fsm.Attachment) error {
	if x.State.IsTwin(strings.ToLower(a.Instance)) { //mutant:twin-gets-a-real-volume
		return web.BadRequest("Invalid volume: Server %s is a test instance in a drill, and may use only copies. Attach volume %s to another server.", a.Instance, a.VolumeID)
	}
	return nil
}

// updateTwin answers PUT attachments/{id}. The connection of a copy is the same for every host.
func updateTwin(x *kit.Exchange, c *fsm.TwinCopy) error {
	if _, err := x.Valid("attachment_update"); err != nil {
		return err
	}
	return connectTwin(x, c)
}

// connectTwin answers GET attachments/{id}.
func connectTwin(x *kit.Exchange, c *fsm.TwinCopy) error {
	row := twinRow(x, c)
	if x.Allowed("volume:attachment_update") != nil { // see showAttachment
		return x.JSON(http.StatusOK, map[string]any{"attachment": row})
	}
	if err := c.Closed(); err != nil {
		return fmt.Errorf("connect a test instance: %w", err)
	}

	protocol, info, err := askDriver(x, c.Run.Cluster, kit.Connection{VolumeID: c.ID})
	if err != nil {
		return err
	}

	info["driver_volume_type"] = protocol
	info["attachment_id"] = c.ID
	// A driver may name the original here, and Nova would use that id in later requests.
	info["volume_id"] = c.ID //mutant:twin-learns-the-real-volume
	original, _ := x.State.Volume(c.Volume)
	info["encrypted"] = original.KeyID != ""
	row["connection_info"] = info
	return x.JSON(http.StatusOK, map[string]any{"attachment": row})
}

// releaseTwin answers DELETE attachments/{id}. The access ends when the drill removes the copy.
func releaseTwin(x *kit.Exchange, _ *fsm.TwinCopy) error {
	return x.JSON(http.StatusOK, map[string]any{"attachments": []any{}})
}
