package disks

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// retryFlatten is the pause after the flattening of a disk has failed. Other instances go first meanwhile.
const retryFlatten = time.Minute

// flattener flattens one disk at a time. The storage copies a disk at its own speed, so the flattener keeps
// the average rate by a pause after each. Only the tracker's goroutine changes it, between its rounds.
type flattener struct {
	ended    chan flattening // has room for the one that runs
	running  bool
	nextAt   time.Time             // when the rate allows the next disk
	outcomes map[string]flattening // by instance: the last one, while it has disks to flatten
}

// flattening is the flattening of one disk.
type flattening struct {
	instance string
	endedAt  time.Time
	err      error
}

func newFlattener() flattener {
	return flattener{ended: make(chan flattening, 1), outcomes: map[string]flattening{}}
}

// beginNext starts to flatten the next disk that the log lists, if one is due.
func (f *flattener) beginNext(ctx context.Context, state *fsm.State, cl *fsm.Cluster, storage driverhost.DiskReplicator) {
	waiting := map[string]flattening{}
	var next *fsm.Volume
	for v := range state.Disks() {
		owner := v.Disk.Owner
		if v.ClusterName() != cl.Name || owner.Stage != fsm.DisksFlattening || v.Disk.SharedBytes == 0 || v.Site != cl.ActiveBackendID {
			continue
		}
		last := f.outcomes[owner.ID]
		waiting[owner.ID] = last
		if next == nil && time.Since(last.endedAt) >= retryFlatten {
			next = &v
		}
	}
	f.outcomes = waiting
	if next == nil || f.running || cl.Frozen || time.Now().Before(f.nextAt) {
		return
	}

	seconds := float64(next.Disk.SharedBytes) / float64(cl.Disks.FlattenRate())
	f.nextAt = time.Now().Add(time.Duration(seconds * float64(time.Second)))
	f.running = true
	req := driverhost.DisksRequest{Instance: next.Disk.Owner.ID, Names: []string{next.Name}}
	go func() {
		err := storage.FlattenDisk(ctx, req)
		f.ended <- flattening{instance: req.Instance, endedAt: time.Now(), err: err}
	}()
}

// pause waits for the next round. That comes early if a disk is flat, or if the rate allows the next one.
func (f *flattener) pause(ctx context.Context, interval time.Duration) {
	if untilNext := time.Until(f.nextAt); untilNext > 0 && len(f.outcomes) > 0 {
		interval = min(interval, untilNext)
	}
	select {
	case outcome := <-f.ended:
		f.running = false
		f.outcomes[outcome.instance] = outcome
	case <-time.After(interval):
	case <-ctx.Done():
	}
}

// wait returns when no call is running. The context of beginNext must have ended.
func (f *flattener) wait() {
	if f.running {
		<-f.ended
	}
}

// outcomeOf returns a value that changes whenever a flattening for an instance has ended.
func (f *flattener) outcomeOf(instance string) int64 { return f.outcomes[instance].endedAt.UnixNano() }

// problemOf returns why the last flattening for an instance has failed, or "".
func (f *flattener) problemOf(instance string) string {
	if err := f.outcomes[instance].err; err != nil {
		return fmt.Sprintf("flattening has failed, and is retried: %v", err)
	}
	return ""
}
