//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// If the monitors are away while the driver creates or removes a snapshot, librbd writes the timeout into the
// image's journal. rbd-mirror fails at that entry, and again after each restart. Ceph's only remedy is a resync.
// So the driver replaces the result in the entry by one that rbd-mirror accepts.

// repairJournalsEvery exceeds the time that rbd-mirror needs to restart an image, and to report that.
const repairJournalsEvery = time.Minute

// journalRepairs finds the journals of a site that need a repair.
type journalRepairs struct {
	mu      sync.Mutex
	stopped []string // ids of the images at whose journals rbd-mirror has failed
	lastAt  time.Time
}

// observe notes the reports of the other site's mirror daemon.
func (r *journalRepairs) observe(images map[string]mirroredImage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = nil
	for _, image := range images {
		if image.primary && image.Remote.FailsAtJournalEvent() {
			r.stopped = append(r.stopped, image.ID)
		}
	}
}

// due returns the images to repair now.
func (r *journalRepairs) due() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.stopped) == 0 || time.Since(r.lastAt) < repairJournalsEvery {
		return nil
	}
	r.lastAt = time.Now()
	return r.stopped
}

// repairJournals repairs the journals at which the last measurement has found rbd-mirror stopped.
func (d *Driver) repairJournals(ctx context.Context, token driverhost.Token) error {
	var errs []error
	for _, s := range d.sites {
		for _, id := range s.journalRepairs.due() {
			_, err := runCancellable(ctx, func() (struct{}, error) {
				return struct{}{}, s.withToken(ctx, token, func(p *pool) error {
					return p.repairJournal(id, cls.JournalLayout.OldestObjects)
				})
			})
			if err != nil && cephCode(err) != codeNotFound {
				errs = append(errs, fmt.Errorf("site %s: %w", s.id, err))
				break
			}
			driverhost.ReportProgress(ctx)
		}
	}
	return errors.Join(errs...)
}

// journalPart chooses some objects of a journal.
type journalPart func(layout cls.JournalLayout, imagePoolID int64, imageID string) []string

// repairJournal repairs the entries in a part of an image's journal.
func (p *pool) repairJournal(imageID string, part journalPart) error {
	// A timeout hits many images at once, but only one object of a journal may be in memory.
	p.standard().repairing.Lock()
	defer p.standard().repairing.Unlock()

	err := p.withJournalObjects(imageID, func(io *rados.IOContext, layout cls.JournalLayout) error {
		var found cls.TimedOutOperations
		for _, object := range part(layout, p.io.GetPoolID(), imageID) {
			data, err := readEnd(io, object, math.MaxUint64)
			if err != nil {
				return err
			}
			found.Add(object, data)
		}

		for _, patch := range found.Patches() {
			if err := patchJournal(io, patch); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("repair %s: %w", cls.JournalHeader(imageID), err)
	}
	return nil
}

func patchJournal(io *rados.IOContext, patch cls.JournalPatch) error {
	op := rados.CreateWriteOp()
	defer op.Release()
	op.AssertExists() // or it would bring back an object that Ceph has trimmed
	op.Write(patch.Data, uint64(patch.Offset))
	return op.Operate(io, patch.Object, rados.OperationNoFlag)
}
