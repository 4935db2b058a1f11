package cinder

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Connection names a server that uses a volume, or wants to.
type Connection struct {
	VolumeID     string          `json:"volume_id"`
	AttachmentID string          `json:"attachment_id"` // empty for clients that have no attachment yet
	Connector    json.RawMessage `json:"connector"`     // what the server says about itself: an object in Cinder's form
	ReadOnly     bool            `json:"read_only"`
	Ends         bool            `json:"ends"` // the server no longer needs the connection
}

// mode returns Cinder's name for the access that the connection gives.
func (c Connection) mode() string {
	if c.ReadOnly {
		return "ro"
	}
	return "rw"
}

// localProtocol is the connection type of volumes that are local files or devices.
const localProtocol = "local"

// connects reports whether servers need the storage's driver to reach a volume.
func (x *exchange) connects(v *fsm.Volume) bool { return x.State.Connects(cmp.Or(v.Cluster, v.Host)) }

// connectionInfo returns how a server reaches a volume at the site in use. Without the help
// of a driver, the location is enough.
func (h *Handlers) connectionInfo(x *exchange, v *fsm.Volume, c Connection) (protocol string, data map[string]any, err error) {
	mode := c.mode()
	if !x.connects(v) {
		return localProtocol, localConnection(v, mode), nil
	}
	info, err := h.Connect(x.Context(), cmp.Or(v.Cluster, v.Host), c)
	if err != nil {
		return "", nil, fmt.Errorf("connect volume %s: %w", v.ID, err)
	}
	var answer struct {
		Type string         `json:"driver_volume_type"`
		Data map[string]any `json:"data"`
	}
	if err := json.Unmarshal(info, &answer); err != nil {
		return "", nil, fmt.Errorf("connect volume %s: connection info is not JSON", v.ID) // it may hold secrets
	}
	data = map[string]any{"qos_specs": nil, "access_mode": mode, "encrypted": false, "cacheable": false}
	maps.Copy(data, answer.Data)
	return answer.Type, data, nil
}

func localConnection(v *fsm.Volume, mode string) map[string]any {
	return map[string]any{
		"device_path": v.ProviderLocation, "site": v.Site,
		"qos_specs": nil, "access_mode": mode, "encrypted": false, "cacheable": false,
	}
}

// addConnection adds the connection info of one attachment to its row. Rows of lists go
// without it if only the driver knows it, because a list would call the driver for each row.
func (h *Handlers) addConnection(x *exchange, a *fsm.Attachment, row map[string]any) error {
	v, ok := x.State.Volume(a.VolumeID)
	if !ok || !a.Connected || !x.connects(&v) {
		return nil
	}
	protocol, data, err := h.connectionInfo(x, &v, connectionOf(&v, a))
	if err != nil {
		return err
	}
	if err := h.stillAttached(x, &v, a); err != nil {
		return err
	}
	data["driver_volume_type"], data["attachment_id"] = protocol, a.ID
	row["connection_info"] = data
	return nil
}

// stillAttached ends a new connection if its attachment was deleted meanwhile. Otherwise
// the server would keep its access for ever.
func (h *Handlers) stillAttached(x *exchange, v *fsm.Volume, a *fsm.Attachment) error {
	if err := x.Refresh(); err != nil {
		return err
	}
	if _, ok := x.State.Attachment(a.ID); ok {
		return nil
	}
	if err := h.disconnect(x, v, *a); err != nil {
		return err
	}
	return noAttachment(a.ID)
}

// disconnected repeats disconnect after the attachments are gone. It ends connections that
// another request has made since the first call, and whose attachment that request still
// found. No request connects again while the driver's answer is kept.
func (h *Handlers) disconnected(x *exchange, v *fsm.Volume, ended ...fsm.Attachment) {
	ended = slices.DeleteFunc(slices.Clone(ended), func(a fsm.Attachment) bool {
		_, kept := x.State.Exported(&a)
		return kept
	})
	if err := h.disconnect(x, v, ended...); err != nil {
		h.Log.Warn("connection may be left", "volume", v.ID, "error", err)
	}
}

func connectionOf(v *fsm.Volume, a *fsm.Attachment) Connection {
	return Connection{VolumeID: a.VolumeID, AttachmentID: a.ID, Connector: json.RawMessage(a.Connector), ReadOnly: a.Mode == "ro" || readOnly(v)}
}

// readOnly reports whether os-update_readonly_flag has marked a volume.
func readOnly(v *fsm.Volume) bool {
	return slices.Contains(v.AdminMetadata, fsm.KeyValue{Key: "readonly", Value: "True"})
}

// disconnect makes the driver end the connections of attachments that are about to go.
func (h *Handlers) disconnect(x *exchange, v *fsm.Volume, ending ...fsm.Attachment) error {
	if !x.connects(v) {
		return nil
	}
	for _, a := range ending {
		if a.Connector == "" {
			continue
		}
		c := connectionOf(v, &a)
		c.Ends = true
		if _, err := h.Connect(x.Context(), cmp.Or(v.Cluster, v.Host), c); err != nil {
			return fmt.Errorf("end the connection of attachment %s: %w", a.ID, err)
		}
	}
	return nil
}

// initializeConnection answers os-initialize_connection, for clients without attachments.
func (h *Handlers) initializeConnection(x *exchange, _ string, v *fsm.Volume, args web.Object) error {
	if site, lost := x.State.LostAt(v.ID); lost { //mutant:lost-volume-is-connected
		return web.BadRequest("Invalid volume: Volume %s is at site %q, which is out of reach.", v.ID, site)
	}
	if v.ProviderLocation == "" && !x.connects(v) {
		return web.BadRequest("Invalid volume: Volume %s is nowhere yet: its status is %s.", v.ID, v.Status)
	}
	c := Connection{VolumeID: v.ID, Connector: args["connector"], ReadOnly: readOnly(v)}
	protocol, data, err := h.connectionInfo(x, v, c)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"connection_info": map[string]any{"driver_volume_type": protocol, "data": data}})
}

// terminateConnection answers os-terminate_connection.
func (h *Handlers) terminateConnection(x *exchange, _ string, v *fsm.Volume, args web.Object) error {
	if x.connects(v) && !x.Answered() {
		c := Connection{VolumeID: v.ID, Connector: args["connector"], Ends: true}
		if _, err := h.Connect(x.Context(), cmp.Or(v.Cluster, v.Host), c); err != nil {
			return fmt.Errorf("end a connection of volume %s: %w", v.ID, err)
		}
	}
	return x.unchanged(http.StatusAccepted)
}
