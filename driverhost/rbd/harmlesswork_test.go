//go:build ceph

package rbd_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

const (
	betweenRounds = 10 * time.Second
	// roundWithin is how long the test waits for one round. It then begins another.
	roundWithin = 3 * time.Minute
)

var errUnfinished = errors.New("it has not finished")

// backgroundWork is one kind of work, which the test repeats or observes. A round may fail during a fault.
type backgroundWork struct {
	name  string
	round func(context.Context) error

	succeeded, failed atomic.Int64
}

func (h *harmlessLab) startBackgroundWork() {
	h.work = []*backgroundWork{
		{name: "points", round: h.observePoint},
		{name: "pruning", round: h.observePruning},
		{name: "verification", round: h.verify},
		{name: "drills", round: h.drill},
		{name: "backups", round: h.backUp},
		{name: "Nova's disks", round: h.tendNovaDisk},
	}
	var workers sync.WaitGroup
	h.Cleanup(workers.Wait)
	for _, w := range h.work {
		workers.Go(func() { w.repeat(h) })
	}
}

func (w *backgroundWork) repeat(h *harmlessLab) {
	for {
		ctx, cancel := context.WithTimeout(h.Context(), roundWithin)
		err := w.round(ctx)
		cancel()
		switch {
		case h.Context().Err() != nil:
			return
		case err != nil:
			w.failed.Add(1)
			fmt.Printf("%s %s: %v\n", time.Now().Format(time.TimeOnly), w.name, err)
		default:
			w.succeeded.Add(1)
		}
		_ = sleep.For(h.Context(), betweenRounds) // the next round notices the end of the test
	}
}

func (h *harmlessLab) awaitEachKindOfWork() {
	before := map[string]int64{}
	for _, w := range h.work {
		before[w.name] = w.succeeded.Load()
	}
	h.await("each kind of work succeeded", func() (left int, example string) {
		for _, w := range h.work {
			if w.succeeded.Load() == before[w.name] {
				left++
				example += w.name + " "
			}
		}
		return left, strings.TrimSpace(example)
	})
	for _, w := range h.work {
		h.progressf("%s: %d rounds succeeded, %d failed", w.name, w.succeeded.Load(), w.failed.Load())
	}
}

func (h *harmlessLab) failedWork() (rounds int64) {
	for _, w := range h.work {
		rounds += w.failed.Load()
	}
	return rounds
}

// untilFinished repeats check for as long as it returns [errUnfinished].
func untilFinished(ctx context.Context, check func() error) error {
	for {
		if err := check(); !errors.Is(err, errUnfinished) {
			return err
		}
		if err := sleep.For(ctx, 2*time.Second); err != nil {
			return errors.Join(errUnfinished, err)
		}
	}
}

// observePoint waits until each instance has a new point at both sites.
func (h *harmlessLab) observePoint(ctx context.Context) error {
	began := time.Now()
	isNew := func(p client.Point) bool { return p.Since().After(began) && len(p.Sites) == 2 }
	return untilFinished(ctx, func() error {
		for _, instance := range h.instances {
			found, err := h.api.Points(ctx, instance)
			if err != nil {
				return err
			}
			if len(found.Histories) == 0 || !slices.ContainsFunc(found.Histories[0].Points, isNew) {
				return errUnfinished
			}
		}
		return nil
	})
}

// observePruning waits until a volume has lost the snapshot of a point.
func (h *harmlessLab) observePruning(ctx context.Context) error {
	var seen []ceph.SnapInfo
	return untilFinished(ctx, func() error {
		return openAll(ceph.OpenImageReadOnly, h.pools["default"], h.volumes[:1], func(i *ceph.Image) error {
			present, err := i.GetSnapshotNames()
			isPruned := func(s ceph.SnapInfo) bool {
				return strings.HasPrefix(s.Name, pointPrefix) && !slices.Contains(present, s)
			}
			if err != nil || slices.ContainsFunc(seen, isPruned) {
				return err
			}
			seen = present
			return errUnfinished
		})
	})
}

// verify has one replica compared in full.
func (h *harmlessLab) verify(ctx context.Context) error {
	id := h.nextVolume().ID
	requested := time.Now().Truncate(time.Second)
	if err := h.api.StartVerification(ctx, clusterName, client.VerificationRequest{Volumes: []string{id}}); err != nil {
		return err
	}
	return untilFinished(ctx, func() error {
		protection, err := h.api.WholeProtection(ctx, client.ProtectionQuery{Cluster: clusterName, All: true}, time.Second)
		if err != nil {
			return err
		}
		for _, v := range protection.Volumes {
			if v.ID == id && v.Verification == "verified" && !v.VerifiedAt.Before(requested) {
				return nil
			}
		}
		return errUnfinished
	})
}

func (h *harmlessLab) drill(ctx context.Context) error {
	run, err := h.api.RequestDrill(ctx, client.DrillRequest{Cluster: clusterName, Sample: 1}, "")
	if err != nil {
		return err
	}
	return untilFinished(ctx, func() error {
		run, err = h.api.Run(ctx, run.ID)
		switch {
		case err != nil:
			return err
		case !run.Finished():
			return errUnfinished
		case !run.Drill.Passed:
			return fmt.Errorf("%d of %d volumes have failed", run.Drill.Failed, run.Drill.Chosen)
		}
		return nil
	})
}

func (h *harmlessLab) backUp(ctx context.Context) error {
	id, err := h.api.CreateVolumeBackup(ctx, client.VolumeBackupRequest{VolumeID: h.nextVolume().ID, Force: true})
	if err != nil {
		return err
	}
	return untilFinished(ctx, func() error {
		backup, err := h.api.VolumeBackup(ctx, id)
		switch {
		case err != nil:
			return err
		case backup.Status == "creating":
			return errUnfinished
		case backup.Status != "available":
			return fmt.Errorf("the backup is %s: %s", backup.Status, backup.FailReason)
		}
		return nil
	})
}

func (h *harmlessLab) nextVolume() driverhost.Volume {
	return h.volumes[int(h.turns.Add(1))%len(h.volumes)]
}

// tendNovaDisk gives the disk a new label, as the agent does after each change of its instance.
func (h *harmlessLab) tendNovaDisk(ctx context.Context) error {
	ctx = driverhost.WithDeadline(ctx, hour{})
	req := h.nova.requestFor(h.novaDisk)
	req.Label = uuid.NewString()
	return untilFinished(ctx, func() error {
		result, err := h.nova.replicator().ReplicateDisks(ctx, req)
		if err == nil && !result.Arrived {
			return errUnfinished
		}
		return err
	})
}
