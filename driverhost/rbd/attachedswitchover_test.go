//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// The mark has arrived, so nothing breaks the dead server's lock before the first comparison.
func TestG17_SwitchoverOutlastsAServerThatCrashesAfterTheMark(t *testing.T) {
	g := newGuest(newDrilled(t, ours))
	crashed := g.server("a", g.volume)
	req := driverhost.FailoverRequest{Token: g.token(), ID: uuid.NewString(), From: g.site, Target: g.other, Volumes: g.all(), Planned: true}
	preparer, _ := g.driver.(driverhost.Preparer)
	g.eventually(time.Minute, "marked", func() error { return preparer.Prepare(g.leased(), demotion(req)) })
	g.must(crashed.cmd.Process.Kill())
	g.plant(g.there, 2, 7) // as a write that has reached only the journal

	g.must(failOverWith(g.leased(), g.driver, req))
	if !bytes.Equal(g.read(g.there, ""), g.read(g.here, "")) {
		t.Error("the volume has other bytes")
	}
}

// A busy replica always lags. A wait for it after each batch of objects would take hours with a large volume.
func TestG17_SwitchoverDoesNotWaitForTheReplicaOfABusyServer(t *testing.T) {
	const objects = 256
	g := newGuest(newDrilled(t, ours))
	image, _ := g.attach()
	written := map[int64]byte{} // by offset
	write := func(object int64, value byte) error {
		offset := object*objectBytes + int64(value)*4096
		_, err := image.WriteAt([]byte{value}, offset)
		if err := errors.Join(err, image.Flush()); err != nil {
			return err
		}
		written[offset] = value
		return nil
	}
	for object := range int64(objects) {
		g.must(write(object, 1))
	}

	// The server writes until the demotion cuts it off.
	var server sync.WaitGroup
	server.Go(func() {
		random := rand.New(rand.NewPCG(1, 2))
		var err error
		for err == nil && t.Context().Err() == nil {
			err = write(random.Int64N(objects), byte(1+random.IntN(255)))
		}
	})
	t.Cleanup(server.Wait)
	probe := func() string {
		value, _ := image.GetMetadata("lockstep.probe") // the image may have had none
		return value
	}
	before := probe()
	began := time.Now()
	g.move(client.Planned, server.Wait)
	t.Logf("the switchover took %v", time.Since(began))

	g.do(func(promoted *ceph.Image) error {
		if after, _ := promoted.GetMetadata("lockstep.probe"); after != before {
			t.Error("the comparison has waited for the replica while the server wrote")
		}
		var errs []error
		for offset, want := range written {
			got := make([]byte, 1)
			_, err := promoted.ReadAt(got, offset)
			errs = append(errs, err)
			if got[0] != want {
				t.Errorf("byte %d is %d, want %d", offset, got[0], want)
			}
		}
		return errors.Join(errs...)
	})
}
