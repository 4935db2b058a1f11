//go:build ceph

package rbd_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// The log has not heard that a clone and an empty volume are complete, so the failover leaves out their replicas.
func TestCreationIsRepeatedBesideItsReplica(t *testing.T) {
	for _, mode := range []string{"planned", "forced"} {
		t.Run(mode, func(t *testing.T) {
			withEach(t, func(t *testing.T, driver program) { newDrilled(t, driver).repeatsCreations(mode) })
		})
	}
}

func (d *drilled) repeatsCreations(mode string) {
	source, fresh := d.filled(1), replicatedVolumes(2)
	create := func(token driverhost.Token) {
		d.repeatClones(token, source[0], fresh[:1])
		_, err := d.driver.CreateVolume(d.leased(), driverhost.VolumeRequest{Token: token, Volume: fresh[1]})
		d.must(err)
	}
	create(d.token())
	want := d.sums(d.a, fresh)
	d.replicated(d.b, fresh, want)
	req := driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: source, Planned: mode == "planned"}
	if !req.Planned {
		d.control("kill a")
	}
	d.must(failOverWith(d.leased(), d.driver, req))
	token := d.tell(target, nil)

	settled := fresh[1]
	settled.Status = "available"
	if _, err := d.driver.CreateVolume(d.leased(), driverhost.VolumeRequest{Token: token, Volume: settled}); d.lost(target)[settled.ID] != "" {
		d.Errorf("got %v, and the replica of an available volume is set aside", err)
	}
	create(token)
	d.has(d.b, fresh, want)
	d.writeAll(d.b, fresh, "at the new site")
	if kept := d.lost(target)[fresh[0].ID]; !strings.HasPrefix(kept, "aside-") {
		d.Errorf("got %q, want the first replica set aside", kept)
	}
	if !req.Planned {
		d.control("start a")
		d.a = d.client("a")
	}
	old := driverhost.SiteRequest{Token: token, BackendID: "default", ActiveBackendID: target, Volumes: slices.Concat(source, fresh)}
	d.eventually(time.Minute, "closed", func() error { return d.driver.CloseSite(d.leased(), old) }) // also the volumes of earlier tests
	if !req.Planned {
		d.resyncs(old)
	}
	d.replicated(d.a, fresh, d.sums(d.b, fresh))
	d.discards(target, fresh)
	if req.Planned {
		d.discards("default", fresh)
	}
}

func TestCreationIsRepeatedAfterACrashBeforeTheHeader(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	pool := l.client("a")
	all := volumes(1)
	all[0].Replicated = false
	l.create(d, token, all)
	var id string
	err := onAll(pool, all, func(i *ceph.Image) (err error) {
		id, err = i.GetId()
		return err
	})
	if err = errors.Join(err, pool.Delete("rbd_header."+id)); err != nil {
		t.Fatal(err)
	}
	l.create(d, token, all)
	l.writeAll(pool, all, "created again")
}
