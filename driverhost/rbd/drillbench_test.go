//go:build ceph

package rbd_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// BenchmarkDrill times the copies of a drill and their removal, in turns with the same snapshots
// and clones through librbd alone. Meanwhile it measures how long a write to another volume takes
// to reach its replica.
func BenchmarkDrill(b *testing.B) {
	for _, p := range []program{ours, oursWithSnapshots} {
		b.Run(p.name, func(b *testing.B) {
			d := newDrilled(b, p)
			all := d.filled(*count + 1)
			probe, all := all[0], all[1:]
			d.timed(probe, "no drill", func() { <-time.After(10 * time.Second) })
			for range 2 {
				var name string
				d.timed(probe, "librbd copies", func() { name = d.cloneAlone(all) })
				d.timed(probe, "librbd cleans", func() { d.removeAlone(all, name) })
				d.timed(probe, "drill copies", func() {
					copies, err := d.driller().BeginDrill(d.leased(), d.request(all, 5*time.Minute))
					if d.must(err); slices.ContainsFunc(copies, func(c driverhost.DrillCopy) bool { return c.Problem != "" }) {
						b.Errorf("got %+v", copies)
					}
				})
				d.timed(probe, "drill cleans", func() { d.must(d.driller().EndDrill(d.leased(), d.request(nil, 5*time.Minute))) })
			}
		})
	}
}

// timed prints how long some work takes, and the lag of a volume meanwhile.
func (d *drilled) timed(probe driverhost.Volume, what string, work func()) {
	ctx, stop := context.WithCancel(d.Context())
	defer stop()
	measured := make(chan []time.Duration, 1)
	go func() { measured <- d.lags(ctx, []driverhost.Volume{probe}) }()
	began := time.Now()
	work()
	took := time.Since(began)
	stop()
	lags := <-measured
	slices.Sort(lags)
	fmt.Printf("%s, %d volumes, %s: %.1f s; lag of %d writes: median %.1f s, longest %.1f s\n",
		d.program.name, *count, what, took.Seconds(), len(lags), lags[len(lags)/2].Seconds(), lags[len(lags)-1].Seconds())
}

func (d *drilled) lags(ctx context.Context, probe []driverhost.Volume) (all []time.Duration) {
	for len(all) == 0 || ctx.Err() == nil {
		d.writeAll(d.a, probe, uuid.NewString())
		began, want := time.Now(), d.sums(d.a, probe)
		d.send(probe)
		for d.sums(d.b, probe) != want && time.Since(began) < time.Minute {
			<-time.After(250 * time.Millisecond)
		}
		all = append(all, time.Since(began))
	}
	return all
}

// until repeats a look at a replica.
func until(pool *rados.IOContext, name string, holds func(*ceph.Image) bool) error {
	for end := time.Now().Add(5 * time.Minute); time.Now().Before(end); <-time.After(100 * time.Millisecond) {
		image, err := ceph.OpenImageReadOnly(pool, name, ceph.NoSnapshot)
		if err != nil {
			return err
		}
		if ok := holds(image); image.Close() == nil && ok {
			return nil
		}
	}
	return errors.New("the replica does not follow")
}

// cloneAlone makes only the calls without which Ceph has no whole copy. It returns the name of the snapshots.
func (d *drilled) cloneAlone(all []driverhost.Volume) string {
	snapshot := "floor-" + uuid.NewString()
	d.must(onAll(d.a, all, func(i *ceph.Image) error {
		_, err := i.CreateSnapshot(snapshot)
		return errors.Join(err, i.SetMetadata("floor", snapshot), d.sendOne(i))
	}))
	d.must(eachName(all, func(name string) error {
		return until(d.b, name, func(i *ceph.Image) bool { has, _ := i.GetMetadata("floor"); return has == snapshot })
	}))
	d.must(eachName(all, func(name string) error {
		o := ceph.NewRbdImageOptions()
		defer o.Destroy()
		err := errors.Join(o.SetUint64(ceph.ImageOptionCloneFormat, 2), o.SetUint64(ceph.ImageOptionFeaturesClear, ceph.FeatureJournaling))
		return errors.Join(err, ceph.CloneImage(d.b, name, snapshot, d.b, "floor-"+name, o))
	}))
	return snapshot
}

func (d *drilled) removeAlone(all []driverhost.Volume, snapshot string) {
	d.must(eachName(all, func(name string) error { return ceph.RemoveImage(d.b, "floor-"+name) }))
	d.must(onAll(d.a, all, func(i *ceph.Image) error { return errors.Join(i.GetSnapshot(snapshot).Remove(), d.sendOne(i)) }))
	d.must(eachName(all, func(name string) error {
		return until(d.b, name, func(i *ceph.Image) bool {
			left, err := i.GetSnapshotNames()
			return err == nil && !slices.ContainsFunc(left, func(s ceph.SnapInfo) bool { return strings.HasPrefix(s.Name, "floor-") })
		})
	}))
}
