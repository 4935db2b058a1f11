//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// The primary site is lost while a full volume becomes replicated. Ceph would promote the part
// that has arrived. The only whole image must survive the failover and the resync, also if the
// log has not learned that the volume is replicated.
func TestSiteIsLostDuringAFirstCopy(t *testing.T) { withEach(t, lostDuringAFirstCopy) }

func lostDuringAFirstCopy(t *testing.T, driver program) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	d, token := l.primary()
	whole, late := volumes(2), volumes(1)
	late[0].Replicated = false
	l.create(d, token, slices.Concat(whole, late))
	l.writeAll(a, whole, "replicated in time")
	l.replicated(b, whole, l.sums(a, whole))
	if err := onAll(a, late, fill); err != nil {
		t.Fatal(err)
	}
	want, hosting := l.sums(a, late), l.open(driver, "default")
	if _, err := d.RetypeVolume(t.Context(), driverhost.RetypeVolumeRequest{Token: l.token(), Volume: late[0], Replicated: true}); err != nil {
		t.Fatal(err)
	}
	l.eventually(time.Minute, "first copy begun", func() error { _, err := sizeOf(b, late[0]); return err })
	l.control("kill a")

	ctx := driverhost.WithDeadline(t.Context(), hour{})
	req := driverhost.FailoverRequest{Token: l.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: slices.Concat(whole, late)}
	result, err := hosting.Failover(ctx, req)
	failed := slices.DeleteFunc(result.Volumes, func(v driverhost.VolumeResult) bool { return !v.Failed })
	if err != nil || len(failed) != 1 || failed[0].VolumeID != late[0].ID || !strings.Contains(failed[0].Error, "first copy is incomplete") {
		t.Errorf("got %+v, %v; want that only the incomplete volume fails", failed, err)
	}
	l.reopens(hosting, whole)
	retyped := whole[1] // it stops being replicated, so its old copy must go
	if _, err := l.driver(target).RetypeVolume(t.Context(), driverhost.RetypeVolumeRequest{Token: l.token(), Volume: retyped}); err != nil {
		t.Fatal(err)
	}

	l.control("start a")
	old := driverhost.SiteRequest{Token: l.token(), BackendID: "default", ActiveBackendID: target, Volumes: whole[:1], Others: append(late, retyped)}
	if err := hosting.CloseSite(ctx, old); err != nil {
		t.Fatal(err)
	}
	if _, err := hosting.ResyncSite(ctx, old); err != nil {
		t.Fatal(err)
	}
	if got := l.sums(l.client("a"), late); got != want {
		t.Errorf("after the resync has begun, the old site has %s, want %s", got, want)
	}
	if _, err := sizeOf(l.client("a"), retyped); !errors.Is(err, ceph.ErrNotFound) {
		t.Errorf("open the outdated copy: got %v, want %v", err, ceph.ErrNotFound)
	}

	// The owner can still delete the volume, although its image at the active site is read-only.
	if err := l.open(driver, target).DeleteVolume(ctx, driverhost.VolumeRequest{Token: l.token(), Volume: late[0]}); err != nil {
		t.Errorf("delete the volume with the incomplete replica: %v", err)
	}
	if _, err := sizeOf(b, late[0]); !errors.Is(err, ceph.ErrNotFound) {
		t.Errorf("open the incomplete replica: got %v, want %v", err, ceph.ErrNotFound)
	}
}

func TestAResyncDoesNotWaitForNewerVolumes(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		l := newLab(t)
		hosting := l.open(driver, "default")
		d, token := l.primary()
		wantLeft := func(want uint64, existing []driverhost.Volume) {
			t.Helper()
			req := driverhost.SiteRequest{Token: token, BackendID: target, ActiveBackendID: "default", Volumes: existing}
			got, err := hosting.ResyncSite(driverhost.WithDeadline(t.Context(), hour{}), req)
			if err != nil || got.Left != want {
				t.Errorf("got %+v, %v; want %d left", got, err, want)
			}
		}
		resume := l.stall("b", "mirror", time.Hour)
		defer resume()
		all := volumes(2)
		l.create(d, token, all)

		wantLeft(1, all[:1])
		wantLeft(1, all)
		wantLeft(0, all[1:]) // the only initial volume is gone
		wantLeft(1, all[1:]) // another resync begins
	})
}

func TestAResyncSkipsAnImageThatHasLeftTheMirror(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	all := volumes(1)
	l.create(d, token, all)
	pool := l.client("a")
	name := "volume-" + all[0].ID
	image, err := ceph.OpenImage(pool, name, ceph.NoSnapshot)
	l.check(err)
	l.check(image.MirrorDisable(true)) // as rbd-mirror does before it removes a replica
	l.check(image.Close())

	if err := d.RemoveListedReplica(driverhost.WithDeadline(t.Context(), hour{}), pool, name); err != nil {
		t.Errorf("got %v, want the resync to continue", err)
	}
	if _, err := sizeOf(pool, all[0]); err != nil {
		t.Errorf("the image was not left alone: %v", err)
	}
}

// fill writes so much that the first copy takes seconds.
func fill(image *ceph.Image) error {
	data := bytes.Repeat([]byte("data"), 1<<20)
	for at := 0; at < 400<<20; at += len(data) {
		if _, err := image.WriteAt(data, int64(at)); err != nil {
			return err
		}
	}
	return image.Flush()
}

// reopens forces a failover to site b, which is in use already, while the other one is lost. A
// server there must keep its volume.
func (l *lab) reopens(d driverhost.Driver, all []driverhost.Volume) {
	l.Helper()
	user, err := ceph.OpenImage(l.client("b"), "volume-"+all[0].ID, ceph.NoSnapshot)
	if err != nil {
		l.Fatal(err)
	}
	defer user.Close()
	write := func(when string) {
		if _, err := user.WriteAt([]byte(when), 0); err != nil || user.Flush() != nil {
			l.Errorf("write %s: %v", when, err)
		}
	}
	write("before the site is reopened")
	req := driverhost.FailoverRequest{Token: l.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: all}
	if err := failOverWith(driverhost.WithDeadline(l.Context(), hour{}), d, req); err != nil {
		l.Error(err)
	}
	write("after the site was reopened")
}

// An adopted image is replicated if its type says so. RBDDriver alone only renames it.
func TestAdoptedImageIsReplicated(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		l := newLab(t)
		a, name, all := l.client("a"), "legacy-"+uuid.NewString(), volumes(1)
		if _, err := ceph.Create2(a, name, 1<<30, ceph.FeatureLayering, 22); err != nil {
			t.Fatal(err)
		}
		all[0].Type = driverhost.VolumeType{Name: "replicated", ExtraSpecs: map[string]string{"replication_enabled": "<is> True"}}
		d, ctx := l.open(driver, "default"), driverhost.WithDeadline(t.Context(), hour{})
		l.twice("manage", func() error {
			_, err := d.ManageVolume(ctx, driverhost.ManageVolumeRequest{Token: l.token(), Volume: all[0], Reference: name})
			return err
		})
		l.writeAll(a, all, "adopted")
		l.replicated(l.client("b"), all, l.sums(a, all))
	})
}
