package driverhost

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Save is a change of one record that a driver makes in the middle of a call. Nil fields stay as
// they are. driver.proto says which fields each kind of record has.
type Save struct {
	Token Token // of that call

	VolumeID, SnapshotID, GroupID, AttachmentID string

	Name, Description       *string
	Update                  VolumeUpdate
	Metadata, AdminMetadata PairChanges
	Bootable                *bool

	Info, Connector json.RawMessage
	Mountpoint      *string

	AwaitAssist bool // the driver is about to ask Nova for help with the snapshot
}

// PairChanges change some keys of metadata.
type PairChanges struct {
	Set  map[string]string
	Drop []string
}

// Saved is the present state of the snapshot that a [Save] names. It is zero for other records.
type Saved struct {
	Snapshot   *Snapshot
	Assistable bool   // it is being created or deleted on its own, so Nova can report on it
	Assist     string // empty, "awaited", "done" or "failed"
}

// recordSaver commits the changes that a driver makes in the middle of a call.
type recordSaver struct {
	*member

	records *recordConverter
}

// save implements [OpenRequest.Save]. It passes no gate: its call has, and the storage has the
// change even if that call is cancelled.
func (rs *recordSaver) save(ctx context.Context, change Save) (Saved, error) {
	if rs.cfg.Sealer == nil || !rs.supports(fsm.SaveRecord{}) {
		return Saved{}, fmt.Errorf("the log's format cannot hold it: finalize the upgrade: %w", errors.ErrUnsupported)
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	if !reflect.DeepEqual(change, Save{Token: change.Token, SnapshotID: change.SnapshotID}) {
		if err := rs.commitSave(ctx, change); err != nil {
			return Saved{}, err
		}
	}
	d := rs.records.wholeDescriber(ctx)
	if _, ok := d.Snapshot(change.SnapshotID); !ok {
		return Saved{}, nil
	}
	assist, assistable := d.AssistOf(change.SnapshotID)
	return Saved{Snapshot: new(d.snapshot(change.SnapshotID)), Assistable: assistable, Assist: string(assist)}, nil
}

func (rs *recordSaver) commitSave(ctx context.Context, c Save) error {
	cmd := fsm.SaveRecord{
		Host:          rs.svc.Host,
		VolumeID:      c.VolumeID,
		SnapshotID:    c.SnapshotID,
		GroupID:       c.GroupID,
		AttachmentID:  c.AttachmentID,
		Name:          c.Name,
		Description:   c.Description,
		Metadata:      changesForLog(c.Metadata),
		AdminMetadata: changesForLog(c.AdminMetadata),
		Bootable:      c.Bootable,
		Connector:     storable(new(string(c.Connector))),
		Mountpoint:    c.Mountpoint,
		AwaitAssist:   c.AwaitAssist,
	}
	// A promotion has the next epoch's token.
	rs.state.View(func(s *fsm.State) { cmd.Epoch = min(c.Token.Epoch, tokenOf(s, rs.svc.Host).Epoch) })
	var errs [3]error
	if len(c.Info) > 0 {
		errs[0] = CheckConnection(c.Info)
	}
	cmd.Update, errs[1] = rs.records.updateOf(ctx, c.Update)
	cmd.Info, errs[2] = rs.records.seal(ctx, string(c.Info))
	if err := cmp.Or(errs[:]...); err != nil {
		return err
	}
	_, err := rs.cfg.Proposer.Propose(ctx, uuid.NewString(), cmd)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fsm.ErrStale):
		return fmt.Errorf("%s: %w", explain.Error(err), ErrFenced)
	case errors.Is(err, fsm.ErrNotFound):
		return fmt.Errorf("%s: %w", explain.Error(err), fs.ErrNotExist)
	}
	return errors.New(explain.Error(err))
}

func changesForLog(c PairChanges) fsm.PairChanges {
	out := fsm.PairChanges{Drop: c.Drop}
	for _, key := range slices.Sorted(maps.Keys(c.Set)) {
		out.Set = append(out.Set, fsm.KeyValue{Key: key, Value: c.Set[key]})
	}
	return out
}
