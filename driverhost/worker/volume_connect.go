package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Connection names a server that uses a volume, or wants to.
type Connection struct {
	VolumeID     string          `json:"volume_id"`
	AttachmentID string          `json:"attachment_id"` // empty for clients that have no attachment yet
	Connector    json.RawMessage `json:"connector"`     // what the server says about itself: an object in Cinder's form
	ReadOnly     bool            `json:"read_only"`
	Ends         bool            `json:"ends"`          // the server no longer needs the connection
	All          bool            `json:"all,omitempty"` // with Ends and without a connector: no server keeps its access

	// Renews asks the driver although its last answer is kept, unless that would change the storage. With Ends,
	// it repeats the end of a connection only for a driver that such a request may have asked meanwhile.
	Renews bool `json:"renews,omitempty"`
}

// Connect makes the driver give a server access to a volume, and returns how to reach it. If
// the connection ends, Connect takes the access away and returns nothing.
func (h *Host) Connect(ctx context.Context, cluster string, c Connection) (info json.RawMessage, err error) {
	w, err := h.workerIn(cluster)
	if err != nil {
		return nil, err
	}
	if disk, ok := w.cfg.State.Applied().TwinCopy(c.VolumeID); ok {
		return h.connectTestInstance(ctx, &disk) //mutant:twin-connected-to-the-volume
	}

	// No driver is open while Cinder may use the storage. No failover runs then either, so the stored connection
	// info can be returned without passing the gate.
	if w.checkNotPaused() != nil {
		if kept, ok := w.connections.keptInfo(ctx, c); ok {
			return kept, nil
		}
	}

	err = w.requests.queryDriver(ctx, func(ctx context.Context, driver driverhost.Driver, token driverhost.Token) (err error) {
		if c.Ends && c.All {
			return w.connections.disconnectAll(ctx, driver, token, c.VolumeID)
		}
		info, err = w.connections.connect(ctx, driver, token, c)
		return err
	})
	return info, err
}

// volumeConnector gives instances access to volumes, and takes it away.
type volumeConnector struct {
	*member

	status       *conditionReporter
	records      *recordConverter
	measurements *measurementStore
}

func (vc *volumeConnector) connect(
	ctx context.Context, driver driverhost.Driver, token driverhost.Token, c Connection,
) (json.RawMessage, error) {
	if err := vc.measurements.refuseSwitched(c.VolumeID); err != nil && !c.Ends {
		return nil, err
	}
	exporter, exports := driver.(driverhost.Exporter)
	exports = exports && driver.Capabilities().Export
	if exports && c.Ends && c.Renews {
		return nil, nil
	}
	kept, isKept := vc.keptInfo(ctx, c)
	if isKept && (exports || !c.Renews) {
		return kept, nil
	}
	if exports && vc.records.keepsSecrets() {
		return vc.export(ctx, driver, exporter, token, c)
	}

	req, due, err := vc.records.describer(ctx, driver).connection(token, c)
	switch {
	case !due:
		return nil, err
	case c.Ends:
		return nil, driver.TerminateConnection(ctx, req)
	}
	info, err := driver.InitializeConnection(ctx, req)
	if err == nil {
		err = driverhost.CheckConnection(info)
	}
	if err != nil || bytes.Equal(info, kept) {
		return info, err
	}
	return info, vc.keepForReads(ctx, token, c, info)
}

// keepForReads commits the answer of a driver that is no [driverhost.Exporter], so that any node can show the attachment
// while no member runs. The log takes no such change during a move from or to Cinder.
func (vc *volumeConnector) keepForReads(ctx context.Context, token driverhost.Token, c Connection, info json.RawMessage) error {
	if !vc.records.keepsSecrets() || vc.cfg.State.Applied().Move().Phase != "" {
		return nil
	}
	return vc.keepExport(ctx, token, c, driverhost.Export{Info: info})
}

// disconnectAll ends the recorded connections of a volume and, if the driver can, all others.
func (vc *volumeConnector) disconnectAll(ctx context.Context, driver driverhost.Driver, token driverhost.Token, volume string) error {
	s := vc.records.describer(ctx, driver)
	req, due, err := s.connection(token, Connection{VolumeID: volume, Ends: true})
	if !due {
		return err
	}
	recorded := vc.disconnectRecorded(ctx, driver, s, req)
	if disconnecter, ok := driver.(driverhost.Disconnecter); ok && driver.Capabilities().Disconnect {
		err := disconnecter.DisconnectVolume(ctx, driverhost.VolumeRequest{Token: token, Volume: req.Volume})
		if !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return recorded
}

func (vc *volumeConnector) disconnectRecorded(
	ctx context.Context, driver driverhost.Driver, s describer, req driverhost.ConnectionRequest,
) error {
	volume := req.Volume.ID
	for _, a := range s.Attachments(volume) {
		if a.Connector == "" {
			continue
		}
		req.AttachmentID = a.ID
		req.Connector = json.RawMessage(a.Connector)
		// Access must end even without the key.
		req.InitiatorData, _ = vc.initiatorData(ctx, s.State, Connection{VolumeID: volume, Connector: req.Connector})
		if err := driver.TerminateConnection(ctx, req); err != nil {
			return fmt.Errorf("attachment %s: %w", a.ID, err)
		}
		if d := req.Volume.Details; d != nil { // drivers keep a host's mapping until its last attachment ends
			d.Attachments = slices.DeleteFunc(d.Attachments, func(o driverhost.Attachment) bool { return o.ID == a.ID })
		}
	}
	return nil
}

// connection returns the request for a connection, and whether a driver must get it.
func (d describer) connection(token driverhost.Token, c Connection) (req driverhost.ConnectionRequest, due bool, err error) {
	v, ok := d.Volume(c.VolumeID)
	site, lost := d.LostAt(c.VolumeID)
	switch {
	case c.Ends && (!ok || lost): // the active site has no such connection
		return req, false, nil
	case !ok:
		return req, false, fmt.Errorf("volume %s: %w", c.VolumeID, fsm.ErrNotFound)
	case lost:
		return req, false, fmt.Errorf("volume %s is at site %q, which is out of reach: %w",
			c.VolumeID, site, fsm.ErrConflict)
	}

	// The API has refused a new connection for the two exceptions, and an existing one may be shown again.
	if err := d.Refuse(v.ID, fsm.UseConnect, fsm.ConditionMaintenance, fsm.ConditionIncomplete); err != nil && !c.Ends {
		return req, false, err
	}

	req = driverhost.ConnectionRequest{
		Token:        token,
		Volume:       d.volume(v),
		AttachmentID: c.AttachmentID,
		Connector:    c.Connector,
		ReadOnly:     c.ReadOnly,
	}
	if _, recorded := d.Attachment(c.AttachmentID); c.Ends && c.AttachmentID != "" && !recorded && d.whole {
		// Drivers take a host's mapping away if the list has only one attachment on that host.
		ended := driverhost.Attachment{
			ID:        c.AttachmentID,
			Host:      connectorOf(c).Host,
			Status:    string(fsm.AttachAttached),
			Connector: c.Connector,
		}
		req.Volume.Details.Attachments = append(req.Volume.Details.Attachments, ended) //mutant:repeated-detach-cuts-off-another-server
	}
	return req, true, nil
}

// connector is what the agent reads of a connector.
type connector struct {
	Host      string `json:"host"`
	Initiator string `json:"initiator"`
}

func connectorOf(c Connection) (about connector) {
	_ = json.Unmarshal(c.Connector, &about) // a field of another type is the driver's to refuse
	return about
}
