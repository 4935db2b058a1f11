package worker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// export makes or ends a connection whose results are kept.
func (vc *volumeConnector) export(
	ctx context.Context, driver driverhost.Driver, exporter driverhost.Exporter, token driverhost.Token, c Connection,
) (json.RawMessage, error) {
	unlock, err := vc.lockConnection(ctx, c)
	if err != nil {
		return nil, err
	}
	defer unlock()

	if info, ok := vc.keptInfo(ctx, c); ok {
		return info, nil
	}

	d := vc.records.describer(ctx, driver)
	req, due, err := d.connection(token, c)
	if !due {
		return nil, err
	}
	req.InitiatorData, err = vc.initiatorData(ctx, d.State, c)
	switch {
	case c.Ends: // access must end even without the key
		return nil, driver.TerminateConnection(ctx, req)
	case err != nil:
		return nil, err
	}

	// Keep what the driver has reported even after an error, because the storage may have new passwords by now.
	made, err := exporter.Export(ctx, req)
	err = cmp.Or(err, driverhost.CheckConnection(made.Info))
	if err != nil {
		made.Info = nil
	}
	return made.Info, errors.Join(err, vc.keepExport(ctx, token, c, made))
}

// keptInfo returns the info that is kept for a connection: the driver's last answer, or the one that Cinder
// gave to the server. Info whose key is missing counts as absent, because the driver can make new one.
func (vc *volumeConnector) keptInfo(ctx context.Context, c Connection) (json.RawMessage, bool) {
	s := vc.cfg.State.Applied()
	a, _ := s.Attachment(c.AttachmentID)
	sealed, ok := s.Exported(&a)
	if _, lost := s.LostAt(c.VolumeID); c.Ends || lost || !ok || a.Connector != string(c.Connector) {
		return nil, false
	}
	info, err := vc.records.unseal(ctx, sealed)
	return json.RawMessage(info), err == nil //mutant:read-exports-again
}

// lockConnection keeps two members from making up different passwords for one volume or one
// initiator. Taking a lock is a commit, so the state then has every attachment.
func (vc *volumeConnector) lockConnection(ctx context.Context, c Connection) (unlock func(), err error) {
	ofVolume, err := vc.status.acquireLock(ctx, "lockstep volume "+c.VolumeID)
	initiator := connectorOf(c).Initiator
	if err != nil || initiator == "" {
		return ofVolume, err
	}
	ofInitiator, err := vc.status.acquireLock(ctx, sanitizeLabel("lockstep initiator "+initiator))
	if err != nil {
		ofVolume()
		return nil, err
	}
	return func() {
		ofInitiator()
		ofVolume()
	}, nil
}

// initiatorData returns the data of a connection's initiator. It fails if they or the volume's
// credentials cannot be read: the driver would replace them, and lock other servers out.
func (vc *volumeConnector) initiatorData(ctx context.Context, s *fsm.State, c Connection) (string, error) {
	v, _ := s.Volume(c.VolumeID)
	_, unread := vc.records.unseal(ctx, v.ProviderAuth)
	data, err := vc.records.unseal(ctx, s.InitiatorData(vc.clusterName(s), connectorOf(c).Initiator))
	if err = cmp.Or(unread, err); err != nil { //mutant:connected-without-the-key
		return "", fmt.Errorf("credentials of volume %s: %w", c.VolumeID, err)
	}
	return data, nil
}

// keepWithin is how long a member tries to commit a late answer. It covers slow syncs, and delays a drain.
const keepWithin = 10 * time.Second

// keepExport commits what the driver has reported. The storage has the new passwords even if the
// client has given up.
func (vc *volumeConnector) keepExport(ctx context.Context, token driverhost.Token, c Connection, made driverhost.Export) error {
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), keepWithin)
		defer cancel()
	}

	// The connection info and the initiator's data may hold secrets, so the log gets them sealed.
	keep := fsm.KeepExport{Host: vc.svc.Host, Epoch: token.Epoch, VolumeID: c.VolumeID}
	var errs [3]error
	keep.Update, errs[0] = vc.records.updateOf(ctx, made.VolumeUpdate)
	if c.AttachmentID != "" {
		keep.AttachmentID = c.AttachmentID
		keep.Connector = string(c.Connector)
		keep.Info, errs[1] = vc.records.seal(ctx, string(made.Info))
	}
	keep.Initiator = connectorOf(c).Initiator
	if keep.Initiator != "" {
		keep.InitiatorData, errs[2] = vc.records.seal(ctx, made.InitiatorData)
	}

	err := cmp.Or(errs[:]...)
	if err == nil && (keep.Update != fsm.VolumeUpdate{} || keep.Info != "" || keep.InitiatorData != "") {
		_, err = vc.cfg.Proposer.Propose(ctx, uuid.NewString(), keep)
	}
	if err != nil {
		return fmt.Errorf("keep the connection of volume %s: %w", c.VolumeID, err)
	}
	return nil
}
