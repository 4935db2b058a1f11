//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"strings"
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

// A mirror daemon that has not seen a replica before its promotion takes that for a split brain.
func TestSwitchoverToADivergedReplicaNamesTheCause(t *testing.T) {
	d := newDrilled(t, ours)
	d.control("kill a mirror")
	all := d.filled(1)
	away := driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: all}
	d.must(failOverWith(d.leased(), d.driver, away))
	d.control("mirror a")

	back := driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: target, Target: "default", Planned: true, Volumes: all}
	err := failOverWith(d.leased(), d.driver, back)
	want := "split-brain for volume-" + all[0].ID
	if !errors.Is(err, driverhost.ErrNotBegun) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want a refusal with %q", err, want)
	}
	d.writeAll(d.b, all, "after the refusal")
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

		// Later tests share the pool, and would find a broken replica.
		d.must(d.driver.DeleteVolume(d.leased(), driverhost.VolumeRequest{Token: req.Token, Volume: all[0]}))
	})
}
