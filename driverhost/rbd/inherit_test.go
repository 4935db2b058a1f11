//go:build ceph

package rbd_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

// estate is what Cinder's RBDDriver has made without any help, under names of the cloud's own.
type estate struct {
	*lab

	suffix   string // of the names of its images
	cinder   driverhost.Driver
	migrated driverhost.Volume // it has a name_id
	snapshot driverhost.Snapshot
	restored driverhost.Volume // a clone of that snapshot
	clone    driverhost.Volume // of migrated
	orphan   driverhost.Volume // a clone of a deleted volume
}

func newEstate(t *testing.T) *estate {
	t.Helper()
	all := volumes(5)
	all[0].NameID = uuid.NewString()
	e := &estate{lab: newLab(t), suffix: "-" + uuid.NewString()[:8], migrated: all[0], restored: all[1], clone: all[2], orphan: all[3]}
	e.cinder = e.open(e.named(cinderAlone()), "default")
	for _, site := range []string{"a", "b"} {
		pool := e.client(site)
		t.Cleanup(func() { _ = ceph.RemovePoolMetadata(pool, "lockstep.inherited") })
	}
	deleted := all[4]
	for _, v := range []driverhost.Volume{e.migrated, deleted} {
		e.made(e.cinder.CreateVolume(e.leased(), driverhost.VolumeRequest{Volume: v}))
	}
	e.writeAll(e.client("a"), e.stored(e.migrated, deleted), "under Cinder")
	e.snapshot = e.snap(e.cinder, e.migrated)
	for _, req := range []driverhost.CopyRequest{
		{Volume: e.restored, Snapshot: &e.snapshot}, {Volume: e.clone, Source: &e.migrated}, {Volume: e.orphan, Source: &deleted},
	} {
		e.made(e.cinder.CreateVolumeFrom(e.leased(), req))
	}
	e.remove(e.cinder, deleted)
	return e
}

// named gives a driver the templates of the estate.
func (e *estate) named(p program) program {
	more := fmt.Sprintf(`"volume_name_template": "volume-%%s%s", "snapshot_name_template": "at-%%s"`, e.suffix)
	if p.name != ours.name {
		more = `"sections": {"DEFAULT": {` + more + `}}`
	}
	return withOption(p, more)
}

func (e *estate) all() []driverhost.Volume {
	return []driverhost.Volume{e.migrated, e.restored, e.clone, e.orphan}
}

// stored returns volumes by which the lab finds the images.
func (e *estate) stored(all ...driverhost.Volume) (found []driverhost.Volume) {
	for _, v := range all {
		found = append(found, driverhost.Volume{ID: v.StorageID() + e.suffix})
	}
	return found
}

func (e *estate) spec(v driverhost.Volume) string {
	return "volumes/volume-" + v.StorageID() + e.suffix
}

func (e *estate) leased() context.Context { return driverhost.WithDeadline(e.Context(), hour{}) }

func (e *estate) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

func (e *estate) made(_ any, err error) {
	e.Helper()
	e.must(err)
}

func (e *estate) snap(d driverhost.Driver, v driverhost.Volume) driverhost.Snapshot {
	e.Helper()
	s := driverhost.Snapshot{ID: uuid.NewString(), SizeGiB: 1, Volume: v}
	e.made(d.CreateSnapshot(e.leased(), driverhost.SnapshotRequest{Token: e.token(), Snapshot: s}))
	return s
}

func (e *estate) remove(d driverhost.Driver, all ...driverhost.Volume) {
	e.Helper()
	for _, v := range all {
		e.must(d.DeleteVolume(e.leased(), driverhost.VolumeRequest{Token: e.token(), Volume: v}))
	}
}

// finds makes the check of an import, and compares the kinds of its flaws, in the order of the records.
func (e *estate) finds(d driverhost.Driver, site string, all []driverhost.Volume, snapshots []driverhost.Snapshot, want ...driverhost.FlawKind) {
	e.Helper()
	heir, ok := d.(driverhost.Inheritor)
	if !ok || !d.Capabilities().Inherit || !d.Capabilities().NameID {
		e.Fatalf("the driver has only %+v", d.Capabilities())
	}
	req := driverhost.InheritRequest{Token: e.token(), Volumes: all, Snapshots: snapshots}
	e.must(d.FailoverCompleted(e.leased(), driverhost.FailoverCompletedRequest{Token: req.Token, ActiveBackendID: site, Inherited: true}))
	var flaws []driverhost.Flaw
	e.must(patient(func() (err error) {
		flaws, err = heir.Inherit(e.leased(), req)
		return err
	}))
	if !slices.EqualFunc(flaws, want, func(f driverhost.Flaw, kind driverhost.FlawKind) bool { return f.Kind == kind }) {
		e.Fatalf("got %+v, want %q", flaws, want)
	}
}

// end ends a server, and takes its lock away.
func (e *estate) end(s *server, v driverhost.Volume) {
	e.Helper()
	e.must(s.cmd.Process.Kill())
	<-s.ended
	e.unlock(v)
}

func (e *estate) unlock(v driverhost.Volume) {
	e.Helper()
	e.must(onAll(e.client("a"), e.stored(v), func(i *ceph.Image) error {
		_, owners, err := i.ListLockers()
		for _, o := range owners {
			e.tool("ceph", "osd", "blocklist", "add", o.Addr)
			err = errors.Join(err, i.BreakLock(o.Client, o.Cookie))
		}
		return err
	}))
}

func TestVolumesOfCinderMoveInAndOut(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		e := newEstate(t)
		e.previews(e.named(driver))
		d := e.open(e.named(driver), "default")
		if stats, err := d.Stats(e.leased()); err != nil || stats.Targets[0].Unhealthy != 4 {
			t.Errorf("before the check: got %+v, %v; want that no volume follows", stats, err)
		}
		e.checksUnderAServer(d)
		e.findsWrongRecords(d)
		e.deletesSources(d)
		e.goesBack(d)
		if left := e.tool("rbd", "ls", "volumes"); strings.Contains(left, e.suffix) {
			t.Errorf("images with %s are left:\n%s", e.suffix, left)
		}
	})
}

// previews finds wrong records while Cinder owns the pool, and leaves no trace there.
func (e *estate) previews(p program) {
	preview, err := process.NewPreviewer(process.Config{
		Command: []string{e.path(p.path)}, Options: p.options(e.dir), Lock: filepath.Join(e.TempDir(), "lock"), Kill: 2 * time.Second,
	})
	e.must(err)
	finds := func(site string, all []driverhost.Volume, sn driverhost.Snapshot, want ...driverhost.FlawKind) error {
		flaws, err := preview(e.Context(), driverhost.PreviewRequest{ActiveBackendID: site, Shared: true, Volumes: all, Snapshots: []driverhost.Snapshot{sn}})
		if err == nil && !slices.EqualFunc(flaws, want, func(f driverhost.Flaw, kind driverhost.FlawKind) bool { return f.Kind == kind }) {
			return fmt.Errorf("got %+v, want %q", flaws, want)
		}
		return err
	}
	traces := func() string {
		return e.tool("rbd", "image-meta", "list", e.spec(e.migrated)) + e.tool("rbd", "config", "pool", "list", "volumes")
	}
	before := traces()
	e.eventually(2*time.Minute, "the replicas are found", func() error { return finds("default", e.all(), e.snapshot) })
	wrong := e.all()
	wrong[0].NameID, wrong[1].SizeGiB, wrong[2].Replicated = "", 2, false
	e.must(finds("default", wrong[:3], driverhost.Snapshot{ID: uuid.NewString(), SizeGiB: 1, Volume: e.migrated},
		driverhost.FlawMissing, driverhost.FlawSize, driverhost.FlawNotFollowing, driverhost.FlawMissing))
	if after := traces(); after != before {
		e.Errorf("the preview has changed the pool from\n%s\nto\n%s", before, after)
	}
}

func (e *estate) checksUnderAServer(d driverhost.Driver) {
	user := e.server("a", e.stored(e.migrated)[0])
	owner := e.tool("rbd", "lock", "ls", e.spec(e.migrated))
	e.finds(d, "default", e.all(), []driverhost.Snapshot{e.snapshot})
	checked := time.Now()
	e.must(onAll(e.client("b"), e.stored(e.all()...), func(i *ceph.Image) error { _, err := i.GetMetadata(wholeKey); return err }))
	e.eventually(time.Minute, "server writes on", func() error {
		if user.since(checked) == 0 {
			return errors.New("no write was acknowledged")
		}
		return nil
	})
	if now := e.tool("rbd", "lock", "ls", e.spec(e.migrated)); now != owner {
		e.Errorf("the lock has changed from %s to %s", owner, now)
	}
	e.end(user, e.migrated)
}

func (e *estate) findsWrongRecords(d driverhost.Driver) {
	e.finds(d, target, e.all()[:1], nil, driverhost.FlawMissing) // a stale copy
	wrong := e.all()
	wrong[0].NameID, wrong[1].SizeGiB, wrong[2].Replicated = "", 2, false
	e.finds(d, "default", wrong[:3], []driverhost.Snapshot{{ID: uuid.NewString(), SizeGiB: 1, Volume: e.migrated}},
		driverhost.FlawMissing, driverhost.FlawSize, driverhost.FlawNotFollowing, driverhost.FlawMissing)

	larger := driverhost.Volume{ID: uuid.NewString(), SizeGiB: 1}
	e.tool("rbd", "create", "--size", "3G", e.spec(larger))
	copied := driverhost.Volume{ID: uuid.NewString(), SizeGiB: 2}
	e.made(d.CreateVolumeFrom(e.leased(), driverhost.CopyRequest{Token: e.token(), Volume: copied, Source: &larger}))
	if size, err := sizeOf(e.client("a"), e.stored(copied)[0]); size != 3 {
		e.Errorf("the copy of an image that is larger than its record has %d GiB, %v; want 3", size, err)
	}
	e.remove(d, larger, copied)

	e.tool("rbd", "lock", "add", e.spec(e.orphan), "auto 1") // its client ends at once
	e.finds(d, "default", wrong[3:], nil, driverhost.FlawNotFollowing)
	if !strings.Contains(e.tool("rbd", "lock", "ls", e.spec(e.orphan)), "auto 1") {
		e.Error("the check has broken the lock of a silent client")
	}
	e.unlock(e.orphan)
}

func (e *estate) deletesSources(d driverhost.Driver) {
	a, copies := e.client("a"), e.stored(e.restored, e.clone)
	want := e.sums(a, copies)
	e.must(d.DeleteSnapshot(e.leased(), driverhost.SnapshotRequest{Token: e.token(), Snapshot: e.snapshot}))
	e.remove(d, e.migrated, e.orphan)
	if got := e.sums(a, copies); got != want {
		e.Errorf("without their source, the copies have %s, want %s", got, want)
	}
	e.replicated(e.client("b"), copies, want)
}

// goesBack has Cinder work on what a driver has made, with the fields that an export fills in.
func (e *estate) goesBack(d driverhost.Driver) {
	ctx, all := e.leased(), volumes(4)
	for i := 1; i < len(all); i++ {
		all[i].Replicated = false
	}
	all[1].Multiattach, all[1].Type.ExtraSpecs = true, map[string]string{"multiattach": "<is> True"}
	for _, v := range all[:2] {
		e.made(d.CreateVolume(ctx, driverhost.VolumeRequest{Token: e.token(), Volume: v}))
	}
	all[0].ReplicationDriverData, all[1].ProviderLocation = `{"had_exclusive_lock":true,"had_journaling":true}`, `{"saved_features":61}`
	snapshots := []driverhost.Snapshot{e.snap(d, all[0]), e.snap(e.cinder, all[0])}
	e.made(e.cinder.CreateVolumeFrom(ctx, driverhost.CopyRequest{Volume: all[2], Snapshot: &snapshots[0]}))
	e.made(e.cinder.CreateVolumeFrom(ctx, driverhost.CopyRequest{Volume: all[3], Source: &all[0]}))
	e.finds(d, "default", all, snapshots) // it can move in again
	for _, v := range all[:2] {
		e.made(e.cinder.RetypeVolume(ctx, driverhost.RetypeVolumeRequest{Volume: v}))
	}
	e.remove(e.cinder, all[1:]...)
	for _, s := range snapshots {
		e.must(e.cinder.DeleteSnapshot(ctx, driverhost.SnapshotRequest{Snapshot: s}))
	}
	e.remove(e.cinder, all[0], e.restored, e.clone)
}

// A forced failover of Cinder leaves the images writable at both sites.
func TestCinderHasForcedAFailover(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		e := newEstate(t)
		d, all, ctx := e.open(e.named(driver), "default"), e.all(), e.leased()
		e.finds(d, "default", all, nil) // by an earlier deployment
		for _, v := range all {
			e.toolAt("b", "rbd", "mirror", "image", "promote", "--force", e.spec(v))
		}
		user := e.server("a", e.stored(e.migrated)[0])
		e.finds(d, target, all[:1], nil, driverhost.FlawNotFollowing)
		e.end(user, e.migrated)
		e.finds(d, "default", all[:1], nil, driverhost.FlawNotFollowing)
		e.finds(d, target, all, nil, slices.Repeat([]driverhost.FlawKind{driverhost.FlawUnchecked}, len(all))...)
		e.writeAll(e.client("b"), e.stored(e.migrated), "after the failover")
		want := e.sums(e.client("b"), e.stored(all...))

		old := driverhost.SiteRequest{Token: e.token(), BackendID: "default", ActiveBackendID: target, Volumes: all}
		e.must(d.CloseSite(ctx, old))
		e.eventually(5*time.Minute, "old site follows", func() error {
			left, err := d.ResyncSite(ctx, old)
			if left.Left > 0 {
				return fmt.Errorf("%d volumes are left", left.Left)
			}
			return err
		})
		back := driverhost.FailoverRequest{Token: e.token(), ID: uuid.NewString(), From: target, Target: "default", Planned: true, Volumes: all}
		e.must(failOverWith(ctx, d, back))
		if got := e.sums(e.client("a"), e.stored(all...)); got != want {
			t.Errorf("after the failback: got %s, want %s", got, want)
		}
	})
}

func TestCinderFailsOverWhatOurDriverHasMade(t *testing.T) {
	e, all := newEstate(t), volumes(2)
	d := e.open(e.named(ours), "default")
	all[1].Type = typeWith(rbd.Snapshot)
	for _, v := range all {
		e.made(d.CreateVolume(e.leased(), driverhost.VolumeRequest{Token: e.token(), Volume: v}))
	}
	e.finds(d, "default", all, nil)
	e.must(failOverWith(e.leased(), e.cinder, driverhost.FailoverRequest{ID: uuid.NewString(), From: "default", Target: target, Volumes: all}))
	e.writeAll(e.client("b"), e.stored(all...), "under Cinder again")
}
