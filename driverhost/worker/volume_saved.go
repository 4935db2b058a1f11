package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// recordSaver commits the changes that a driver makes in the middle of a call.
type recordSaver struct {
	*member

	records *recordConverter
}

// save implements [driverhost.OpenRequest.Save]. It passes no gate: its call has, and the storage has the
// change even if that call is cancelled.
func (rs *recordSaver) save(ctx context.Context, change driverhost.Save) (driverhost.Saved, error) {
	if rs.cfg.Sealer == nil {
		return driverhost.Saved{}, fmt.Errorf("this host has no keys for the secrets of drivers: %w", errors.ErrUnsupported)
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	if !reflect.DeepEqual(change, driverhost.Save{Token: change.Token, SnapshotID: change.SnapshotID}) {
		if err := rs.commitSave(ctx, change); err != nil {
			return driverhost.Saved{}, err
		}
	}
	d := rs.records.wholeDescriber(ctx)
	if _, ok := d.Snapshot(change.SnapshotID); !ok {
		return driverhost.Saved{}, nil
	}
	assist, assistable := d.AssistOf(change.SnapshotID)
	return driverhost.Saved{Snapshot: new(d.snapshot(change.SnapshotID)), Assistable: assistable, Assist: string(assist)}, nil
}

func (rs *recordSaver) commitSave(ctx context.Context, c driverhost.Save) error {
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
		errs[0] = driverhost.CheckConnection(c.Info)
	}
	cmd.Update, errs[1] = rs.records.updateOf(ctx, c.Update)
	cmd.Info, errs[2] = rs.records.seal(ctx, string(c.Info))
	if err := cmp.Or(errs[:]...); err != nil {
		return err
	}

	// Translate a refusal into the errors that a driver knows.
	_, err := rs.cfg.Proposer.Propose(ctx, uuid.NewString(), cmd)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fsm.ErrStale):
		return fmt.Errorf("%s: %w", explain.Error(err), driverhost.ErrFenced)
	case errors.Is(err, fsm.ErrNotFound):
		return fmt.Errorf("%s: %w", explain.Error(err), fs.ErrNotExist)
	}
	return errors.New(explain.Error(err))
}

func changesForLog(c driverhost.PairChanges) fsm.PairChanges {
	out := fsm.PairChanges{Drop: c.Drop}
	for _, key := range slices.Sorted(maps.Keys(c.Set)) {
		out.Set = append(out.Set, fsm.KeyValue{Key: key, Value: c.Set[key]})
	}
	return out
}
