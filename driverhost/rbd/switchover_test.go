//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// The pool has a client that writes until it is refused, and a deletion that the drain has interrupted.
func TestG17_SwitchoverUnderLoadLosesNoWrite(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		d := newDrilled(t, driver)
		all := volumes(2)
		d.create(d.driverWith("default", snapshotMode), d.token(), all[:1])
		all[1].Deleting = true
		all[1].Site = "default"
		d.replicated(d.b, all[:1], d.sums(d.a, all[:1]))

		image, err := ceph.OpenImage(d.client("a"), "volume-"+all[0].ID, ceph.NoSnapshot)
		d.must(err)
		acknowledged := "nothing"
		var writer sync.WaitGroup
		t.Cleanup(writer.Wait)
		writer.Go(func() {
			defer image.Close()
			pace := time.Tick(50 * time.Millisecond)
			for n := 0; t.Context().Err() == nil; n++ {
				text := fmt.Sprintf("%08d", n)
				_, err := image.WriteAt([]byte(text), 0)
				if errors.Join(err, image.Flush()) != nil {
					return
				}
				acknowledged = text
				<-pace // so that the next write can fall within the demotion
			}
		})

		req := driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: "default", Target: target, Planned: true, Volumes: all}

		// An earlier executor has crashed between its mark and the mirror snapshot that carries the mark.
		d.must(onAll(d.a, all[:1], func(i *ceph.Image) error { return i.SetMetadata("lockstep.failover", req.ID) }))
		d.must(failOverWith(d.leased(), d.driver, req))
		writer.Wait()
		got := make([]byte, 8)
		d.must(onAll(d.b, all[:1], func(i *ceph.Image) error { _, err := i.ReadAt(got, 0); return err }))
		if string(got) < acknowledged {
			t.Errorf("the volume ends at write %s, but %s was acknowledged", got, acknowledged)
		}
		if d.sums(d.a, all[:1]) != d.sums(d.b, all[:1]) {
			t.Error("the former primary differs from the volume")
		}
	})
}

func TestFailbackFindsAVolumeWhoseMirroringWasTurnedOff(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		d := newDrilled(t, driver)
		all := d.filled(1)
		want := d.sums(d.a, all)
		d.tool("rbd", "mirror", "image", "disable", "volumes/volume-"+all[0].ID)
		all[0].Missed = true
		all[0].Site = "default"
		req := driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: target, Target: "default", Planned: true, Volumes: all}
		_, err := d.driver.Failover(d.leased(), req)
		d.must(err)
		d.has(d.a, all, want)
	})
}
