package attachment

import (
	"encoding/json"
	"fmt"
	"maps"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// accessMode returns Cinder's name for the access that the connection gives.
func accessMode(c kit.Connection) string {
	if c.ReadOnly {
		return "ro"
	}
	return "rw"
}

// connects reports whether servers need the storage's driver to reach a volume.
func connects(x *kit.Exchange, v *fsm.Volume) bool {
	return x.State.Connects(v.ClusterName())
}

// connectedByDriver is like connects for an attachment. While the cluster has no member that has opened its
// driver, as after the last one was replaced, the stored connector shows that a driver made the connection.
func connectedByDriver(x *kit.Exchange, v *fsm.Volume, a *fsm.Attachment) bool {
	for svc := range x.State.Members(v.ClusterName()) {
		if svc.Reported.Epoch > 0 {
			return connects(x, v)
		}
	}
	return a.Connector != ""
}

// refuseUncertain returns an error for a volume whose connection might lead to the wrong side, or to
// the data of a later owner.
func refuseUncertain(x *kit.Exchange, v *fsm.Volume) error {
	if _, switched := x.Stray(v); switched { //mutant:stray-is-attached
		return fsm.RefuseSwitched(v.ID)
	}

	var except []fsm.Condition
	switch {
	case x.Admin:
		except = []fsm.Condition{fsm.ConditionUnconfirmedOwner, fsm.ConditionUnsurveyed}
	case x.KnowsServices() && x.ByService(): // Nova acts only for a server that has the volume
		except = []fsm.Condition{fsm.ConditionUnconfirmedOwner}
	}
	return x.State.Refuse(v.ID, fsm.UseShowConnection, except...)
}

// connectionInfo returns how a server reaches a volume at the site in use. Without the help
// of a driver, the location is enough.
func connectionInfo(x *kit.Exchange, v *fsm.Volume, c kit.Connection) (protocol string, data map[string]any, err error) {
	if !connects(x, v) {
		return kit.LocalProtocol, localConnection(x, v, accessMode(c)), nil
	}
	protocol, data, err = askDriver(x, v.ClusterName(), c)
	if err != nil {
		return "", nil, err
	}
	addVolumeFields(x, v, data)
	return protocol, data, nil
}

// addVolumeFields adds to a driver's connection what only the state knows.
func addVolumeFields(x *kit.Exchange, v *fsm.Volume, data map[string]any) {
	data["encrypted"] = v.KeyID != ""
	if limits := limitsOf(x.State, v); limits != nil {
		data["qos_specs"] = limits
	}
}

// askDriver returns the connection that a cluster's driver gives, with the fields that Cinder adds.
func askDriver(x *kit.Exchange, cluster string, c kit.Connection) (protocol string, data map[string]any, err error) {
	info, err := x.Connect(x.Context(), cluster, c)
	if err != nil {
		return "", nil, fmt.Errorf("connect volume %s: %w", c.VolumeID, err)
	}
	return parseConnection(info, c)
}

// parseConnection decodes a driver's answer, and adds Cinder's defaults.
func parseConnection(info []byte, c kit.Connection) (protocol string, data map[string]any, err error) {
	var answer struct {
		Type string         `json:"driver_volume_type"`
		Data map[string]any `json:"data"`
	}
	if err := json.Unmarshal(info, &answer); err != nil {
		return "", nil, fmt.Errorf("connect volume %s: connection info is not JSON", c.VolumeID) // it may hold secrets
	}
	data = map[string]any{"qos_specs": nil, "access_mode": accessMode(c), "encrypted": false, "cacheable": false}
	maps.Copy(data, answer.Data)
	return answer.Type, data, nil
}

func localConnection(x *kit.Exchange, v *fsm.Volume, mode string) map[string]any {
	return map[string]any{
		"device_path": v.ProviderLocation, "site": v.Site,
		"qos_specs": limitsOf(x.State, v), "access_mode": mode, "encrypted": v.KeyID != "", "cacheable": false,
	}
}

// ConnectionInfo returns the connection_info of an attachment, or nil without a connection. It
// may ask the driver.
func ConnectionInfo(x *kit.Exchange, a *fsm.Attachment) (info map[string]any, err error) {
	return requestInfo(x, a, false)
}

// requestInfo is [ConnectionInfo]. For renews, see [kit.Connection].
func requestInfo(x *kit.Exchange, a *fsm.Attachment, renews bool) (info map[string]any, err error) {
	v, asks := needsDriver(x, a)
	if !asks {
		return localInfo(x, a), nil
	}
	c := connectionOf(&v, a)
	c.Renews = renews
	protocol, info, err := connectionInfo(x, &v, c)
	if err != nil {
		return nil, err
	}
	info["driver_volume_type"], info["attachment_id"] = protocol, a.ID
	return info, nil
}

// needsDriver returns the volume of an attachment, and whether its driver can tell the connection.
func needsDriver(x *kit.Exchange, a *fsm.Attachment) (fsm.Volume, bool) {
	v, ok := x.State.Volume(a.VolumeID)
	_, lost := x.State.LostAt(a.VolumeID) // no driver reaches it, but Nova must still see the attachment
	return v, ok && !lost && a.Connected && connects(x, &v) && refuseUncertain(x, &v) == nil
}

// localInfo returns the connection_info of an attachment that needs no driver, or nil.
func localInfo(x *kit.Exchange, a *fsm.Attachment) map[string]any {
	v, ok := x.State.Volume(a.VolumeID)
	if !ok || !a.Connected || connectedByDriver(x, &v, a) || refuseUncertain(x, &v) != nil {
		return nil
	}
	info := localConnection(x, &v, accessMode(connectionOf(&v, a)))
	info["driver_volume_type"], info["attachment_id"] = kit.LocalProtocol, a.ID
	return info
}

// addConnection asks the driver for the connection info of one attachment, and adds it to the row. Rows of
// lists go without it, because it may hold secrets.
func addConnection(x *kit.Exchange, a *fsm.Attachment, row map[string]any) error {
	v, asks := needsDriver(x, a)
	if !asks {
		return nil
	}
	if err := x.Serving(); err != nil {
		return err
	}
	info, err := requestInfo(x, a, true)
	if err != nil {
		return err
	}
	row["connection_info"] = info
	return stillAttached(x, &v, a)
}

// stillAttached ends a new connection if its attachment was deleted meanwhile. Otherwise
// the server would keep its access for ever.
func stillAttached(x *kit.Exchange, v *fsm.Volume, a *fsm.Attachment) error {
	if err := x.Refresh(); err != nil {
		return err
	}
	if _, ok := x.State.Attachment(a.ID); ok {
		return nil
	}
	if err := disconnect(x, v, *a); err != nil {
		return err
	}
	return noAttachment(a.ID)
}

// disconnected repeats disconnect after the attachments are gone. It ends connections that
// another request has made since the first call, and whose attachment that request still
// found. While the driver's answer is kept, only a renewal connects again.
func disconnected(x *kit.Exchange, v *fsm.Volume, ended ...fsm.Attachment) {
	isKept := func(a *fsm.Attachment) bool {
		_, kept := x.State.Exported(a)
		return kept
	}
	if err := endConnections(x, v, ended, isKept); err != nil {
		x.Log.Warn("connection may be left", "volume", v.ID, "error", err)
	}
}

func connectionOf(v *fsm.Volume, a *fsm.Attachment) kit.Connection {
	return kit.Connection{VolumeID: a.VolumeID, AttachmentID: a.ID, Connector: json.RawMessage(a.Connector), ReadOnly: readOnly(v, a)}
}

// readOnly reports whether the server of an attachment may not write.
func readOnly(v *fsm.Volume, a *fsm.Attachment) bool {
	return a.Mode == fsm.ModeReadOnly || v.ReadOnly()
}

// disconnect makes the driver end the connections of attachments that are about to go.
func disconnect(x *kit.Exchange, v *fsm.Volume, ending ...fsm.Attachment) error {
	return endConnections(x, v, ending, func(*fsm.Attachment) bool { return false })
}

// endConnections ends the connection of each attachment. For renews, see [kit.Connection].
func endConnections(x *kit.Exchange, v *fsm.Volume, ending []fsm.Attachment, renews func(*fsm.Attachment) bool) error {
	if !connects(x, v) {
		return nil
	}
	if err := x.Serving(); err != nil {
		return err
	}
	for _, a := range ending {
		if a.Connector == "" {
			continue
		}
		c := connectionOf(v, &a)
		c.Ends = true
		c.Renews = renews(&a)
		if _, err := x.Connect(x.Context(), v.ClusterName(), c); err != nil {
			return fmt.Errorf("end the connection of attachment %s: %w", a.ID, err)
		}
	}
	return nil
}
