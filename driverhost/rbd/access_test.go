//go:build ceph

package rbd_test

import (
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestADataPoolWithoutACapabilityIsNamed(t *testing.T) {
	l := newLab(t)
	defer l.tool("rbd", "config", "pool", "remove", "volumes", "rbd_default_data_pool")
	allow := func(osd string) {
		l.tool("ceph", "auth", "caps", "client.lockstep", "mon", "profile rbd", "mgr", "profile rbd", "osd", osd)
	}

	withEach(t, func(t *testing.T, driver program) {
		// Only the first creation of an image writes to its data pool.
		dataPool := "data-" + uuid.NewString()
		l.tool("ceph", "osd", "pool", "create", dataPool, "1")
		l.tool("rbd", "config", "pool", "set", "volumes", "rbd_default_data_pool", dataPool)
		capability := "profile rbd pool=" + dataPool
		d := newDrilled(t, driver)
		req := driverhost.VolumeRequest{Token: d.token(), Volume: plainVolume()}
		_, err := d.driver.CreateVolume(d.leased(), req)
		if err == nil || !strings.Contains(err.Error(), capability) {
			t.Fatalf("got %v, want an error that names the capability", err)
		}
		t.Log(err)

		allow("profile rbd pool=volumes, " + capability)
		defer allow("profile rbd pool=volumes")
		restarted := d.open(driver, "default")
		req.Token = d.token()
		_, err = restarted.CreateVolume(d.leased(), req)
		d.must(err)
		d.must(restarted.DeleteVolume(d.leased(), req))
	})
}

func TestAPoolWithoutACapabilityIsNamedAndWorksOnceItIsGranted(t *testing.T) {
	l := newLab(t)
	allow := func(osd string) {
		l.tool("ceph", "auth", "caps", "client.lockstep", "mon", "profile rbd", "mgr", "profile rbd", "osd", osd)
	}
	const capability = "profile rbd pool=volumes"
	d := newDrilled(t, ours)
	allow("profile rbd pool=another")
	defer allow(capability)

	denied := d.startDriver(ours, "default")
	use := driverhost.FailoverCompletedRequest{Token: d.token(), ActiveBackendID: "default"}
	for range 2 {
		if err := denied.FailoverCompleted(d.leased(), use); err == nil || !strings.Contains(err.Error(), capability) {
			t.Fatalf("got %v, want an error that names the capability", err)
		}
	}

	allow(capability)
	d.must(denied.FailoverCompleted(d.leased(), use))
	req := driverhost.VolumeRequest{Token: d.token(), Volume: plainVolume()}
	_, err := denied.CreateVolume(d.leased(), req)
	d.must(err)
	d.must(denied.DeleteVolume(d.leased(), req))
}

func TestDisksOfAGlancePoolWithoutACapabilityAreNamed(t *testing.T) {
	n := newNovaLab(newLab(t), ours)
	root := n.cloneRoot()
	n.tool("ceph", "auth", "caps", "client.lockstep", "mon", "profile rbd", "mgr", "profile rbd", "osd", "profile rbd pool=volumes, profile rbd pool=vms")
	defer n.setUpNovaPool()
	n.driver = n.open(n.program, "default")

	_, err := n.replicator().InspectDisks(n.leased(), n.requestFor(root))
	if err == nil || !strings.Contains(err.Error(), "profile rbd-read-only") {
		t.Fatalf("got %v, want an error that names the capability", err)
	}
}
