//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// positionEvery is how often a wait for data checks that they still flow.
const positionEvery = 10 * time.Second

// dataWait is a wait for the mirror daemon, which lasts as long as the data take.
type dataWait struct {
	position string    // changes whenever data arrive
	checked  time.Time // when position was read
	advanced time.Time // when position last changed
}

// continues reports whether data of the images have arrived at a site within the stall time.
func (w *dataWait) continues(ctx context.Context, replicas *pool, images []string, stall time.Duration) bool {
	if time.Since(w.checked) < positionEvery {
		return true
	}
	position := strings.Join(inParallel(images, replicas.copyPosition), "\n")
	w.checked = time.Now()
	if position != w.position || w.advanced.IsZero() {
		w.position = position
		w.advanced = w.checked
		driverhost.ReportProgress(ctx)
	}
	return w.checked.Sub(w.advanced) < stall
}

// copyPosition returns a value that changes whenever a replica receives data. Whatever cannot be
// read counts as unchanged: the wait then ends, with the error of the replica.
func (p *pool) copyPosition(name string) string {
	var position []any
	_ = p.viewImage(name, func(i *rbd.Image) error {
		id, err := i.GetId()
		if err != nil {
			return err
		}
		journal, _ := p.classes().Journal(id)
		snapshots, _ := p.classes().Snapshots(id)
		position = append(position, journal.Image)
		for _, s := range snapshots {
			position = append(position, s.SourceID, s.CopiedObjects)
		}

		// The first copy of an image with a journal shows its percentage only in the status.
		if status := localStatus(i); status.State == cls.StateSyncing {
			position = append(position, status.Description)
		}
		return nil
	})
	return fmt.Sprint(position)
}

// keepWaiting is [dataWait.continues] for a wait that spans repeated calls. The first call with an id begins it.
func (d *Driver) keepWaiting(ctx context.Context, id string, replicas *site, images []string, stall time.Duration) (continues bool) {
	d.mu.Lock()
	wait := d.waits[id]
	d.mu.Unlock()
	err := replicas.withPool(ctx, func(p *pool) error {
		continues = wait.continues(ctx, p, images, stall)
		return nil
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	d.waits[id] = wait
	return err == nil && continues
}

func (d *Driver) endWait(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.waits, id)
}
