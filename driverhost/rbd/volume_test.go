//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

// primary returns a driver that was told to use the primary site, and its token.
func (l *lab) primary() (*rbd.Driver, driverhost.Token) {
	l.Helper()
	d, token := l.driver("default"), l.token()
	if err := d.FailoverCompleted(l.Context(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: "default"}); err != nil {
		l.Fatal(err)
	}
	return d, token
}

// twice makes a call two times, as after a lost answer.
func (l *lab) twice(what string, call func() error) {
	l.Helper()
	for i := range 2 {
		if err := call(); err != nil {
			l.Fatalf("%s, call %d: %v", what, i+1, err)
		}
	}
}

func sizeOf(io *rados.IOContext, v driverhost.Volume) (gib uint64, err error) {
	image, err := ceph.OpenImageReadOnly(io, "volume-"+v.ID, ceph.NoSnapshot)
	if err != nil {
		return 0, err
	}
	defer image.Close()
	size, err := image.GetSize()
	return size >> 30, err
}

func TestVolumes(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	io, ctx := l.client("a"), t.Context()
	v := volumes(1)[0]
	req := driverhost.VolumeRequest{Token: token, Volume: v}
	l.twice("create", func() error { _, err := d.CreateVolume(ctx, req); return err })
	l.writeAll(io, []driverhost.Volume{v}, "original")
	want, err := sum(io, v)
	if err != nil {
		t.Fatal(err)
	}
	l.twice("extend", func() error {
		_, err := d.ExtendVolume(ctx, driverhost.ExtendVolumeRequest{Token: token, Volume: v, NewSizeGiB: 2})
		return err
	})
	if size, err := sizeOf(io, v); size != 2 || err != nil {
		t.Errorf("the volume has %d GiB, %v; want 2", size, err)
	}
	snap := driverhost.SnapshotRequest{Token: token, Snapshot: driverhost.Snapshot{ID: uuid.NewString(), Volume: v}}
	l.twice("snapshot", func() error { _, err := d.CreateSnapshot(ctx, snap); return err })
	l.writeAll(io, []driverhost.Volume{v}, "changed")

	fromSnapshot := driverhost.Volume{ID: uuid.NewString(), SizeGiB: 3, Replicated: true}
	l.twice("copy a snapshot", func() error {
		_, err := d.CreateVolumeFrom(ctx, driverhost.CopyRequest{Token: token, Volume: fromSnapshot, Snapshot: &snap.Snapshot})
		return err
	})
	if got, err := sum(io, fromSnapshot); got != want {
		t.Errorf("the copy of the snapshot has %s, %v; want %s", got, err, want)
	}
	if size, err := sizeOf(io, fromSnapshot); size != 3 || err != nil {
		t.Errorf("the copy has %d GiB, %v; want 3", size, err)
	}
	fromVolume := driverhost.Volume{ID: uuid.NewString(), SizeGiB: 2}
	l.create(d, token, []driverhost.Volume{fromVolume}) // empty, as after a driver was killed in the middle of a clone
	l.twice("copy a volume", func() error {
		_, err := d.CreateVolumeFrom(ctx, driverhost.CopyRequest{Token: token, Volume: fromVolume, Source: &v})
		return err
	})
	failed := driverhost.Volume{ID: uuid.NewString(), SizeGiB: 2, Replicated: true, Type: typeWith("unknown")}
	if _, err := d.CreateVolumeFrom(ctx, driverhost.CopyRequest{Token: token, Volume: failed, Source: &v}); !errors.Is(err, fs.ErrInvalid) {
		t.Errorf("copy to a type with an unknown mode: got %v, want %v", err, fs.ErrInvalid) // the source must be deleted below
	}
	if want, _ = sum(io, v); want == "" {
		t.Fatal("the source cannot be read")
	}

	if err := d.DeleteVolume(ctx, req); !errors.Is(err, driverhost.ErrBusy) {
		t.Errorf("delete a volume with a snapshot: got %v, want %v", err, driverhost.ErrBusy)
	}
	l.twice("delete the snapshot", func() error { return d.DeleteSnapshot(ctx, snap) })
	l.twice("delete the source", func() error { return d.DeleteVolume(ctx, req) })
	l.twice("copy a volume that is deleted meanwhile", func() error {
		_, err := d.CreateVolumeFrom(ctx, driverhost.CopyRequest{Token: token, Volume: fromVolume, Source: &v})
		return err
	})
	if _, err := d.CreateSnapshot(ctx, snap); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("snapshot of a deleted volume: got %v, want %v", err, fs.ErrNotExist)
	}
	if got, err := sum(io, fromVolume); got != want {
		t.Errorf("without its source, the copy has %s, %v; want %s", got, err, want)
	}
	for _, v := range []driverhost.Volume{fromSnapshot, fromVolume, failed} {
		if err := d.DeleteVolume(ctx, driverhost.VolumeRequest{Token: token, Volume: v}); err != nil {
			t.Error(err)
		}
	}
}

// typeWith returns a volume type that asks for a mode of mirroring.
func typeWith(mode rbd.Mirroring) driverhost.VolumeType {
	return driverhost.VolumeType{Name: string(mode), ExtraSpecs: map[string]string{"rbd:mirroring": string(mode)}}
}

// The type decides how a volume is mirrored. With snapshots, the lag is the age of the last one
// that has arrived, however young the report is.
func TestMirroringByType(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	io, all := l.client("a"), volumes(1)
	all[0].Type = typeWith(rbd.Snapshot)
	l.create(d, token, all)
	for mode, want := range map[rbd.Mirroring]error{"": nil, rbd.Journal: errors.ErrUnsupported} { // neither may drop the copy
		_, err := d.RetypeVolume(t.Context(), driverhost.RetypeVolumeRequest{Token: token, Volume: all[0], Type: typeWith(mode), Replicated: true})
		if !errors.Is(err, want) {
			t.Errorf("retype to mode %q: got %v, want %v", mode, err, want)
		}
	}
	retyped := time.Now()
	err := onAll(io, all, func(i *ceph.Image) error {
		mode, err := i.GetImageMirrorMode()
		if mode != ceph.ImageMirrorModeSnapshot {
			t.Errorf("the mode is %v", mode)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	l.eventually(2*time.Minute, "reported long after the snapshot", func() error {
		stats, err := d.Stats(t.Context())
		if err != nil || stats.Targets[0].LastSync.IsZero() || stats.Targets[0].ObservedAt.Before(retyped.Add(5*time.Second)) {
			return fmt.Errorf("got %+v, %w", stats, err)
		}
		if synced := stats.Targets[0].LastSync; synced.After(retyped) {
			t.Errorf("the target has all writes up to %v, but the last snapshot is from before %v", synced, retyped)
		}
		return nil
	})
	if err := d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: token, Volume: all[0]}); err != nil {
		t.Error(err)
	}
}

func TestManage(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	io, ctx := l.client("a"), t.Context()
	name := "legacy-" + uuid.NewString()
	options := ceph.NewRbdImageOptions()
	defer options.Destroy()
	if err := ceph.CreateImage(io, name, 1<<30+1, options); err != nil {
		t.Fatal(err)
	}
	listed := func() (m driverhost.Manageable) {
		page, err := d.ManageableVolumes(ctx, driverhost.ManageableRequest{After: name[:len(name)-1], Limit: 1}) // the next name is the image's
		if err != nil {
			t.Fatal(err)
		}
		for _, one := range page {
			if one.Reference == name {
				m = one
			}
		}
		return m
	}
	if m := listed(); m.SizeGiB != 2 || m.Unsafe != "" {
		t.Errorf("got %+v, want 2 GiB that may be adopted", m)
	}
	user, err := ceph.OpenImage(io, name, ceph.NoSnapshot)
	if err != nil {
		t.Fatal(err)
	}
	v := driverhost.Volume{ID: uuid.NewString(), Replicated: true}
	manage := func() error {
		m, err := d.ManageVolume(ctx, driverhost.ManageVolumeRequest{Token: token, Volume: v, Reference: name})
		if err == nil && m.SizeGiB != 2 {
			err = fmt.Errorf("got %d GiB, want 2", m.SizeGiB)
		}
		return err
	}
	if err := manage(); err == nil || listed().Unsafe == "" {
		t.Errorf("adopted an image while a client uses it")
	}
	_ = user.Close()
	l.twice("manage", manage)
	if m := listed(); m.Reference != "" {
		t.Errorf("the image is still listed: %+v", m)
	}
	l.twice("unmanage", func() error { return d.UnmanageVolume(ctx, driverhost.VolumeRequest{Token: token, Volume: v}) })
	if m := listed(); m.SizeGiB != 2 {
		t.Errorf("got %+v, want the image under its old name", m)
	}
	if err := ceph.RemoveImage(io, name); err != nil {
		t.Error(err)
	}
}

// After the log was lost, the volumes that it knew can be adopted. The other site keeps
// following them.
func TestManageAVolumeOfALostLog(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	io, ctx := l.client("a"), t.Context()
	old, v := volumes(1)[0], volumes(1)[0]
	l.create(d, token, []driverhost.Volume{old})
	l.writeAll(io, []driverhost.Volume{old}, "kept")
	want, err := sum(io, old)
	if err != nil {
		t.Fatal(err)
	}
	l.replicated(l.client("b"), []driverhost.Volume{old}, want)
	reference := "volume-" + old.ID
	page, err := d.ManageableVolumes(ctx, driverhost.ManageableRequest{After: reference[:len(reference)-1], Limit: 1})
	if err != nil || len(page) != 1 || page[0] != (driverhost.Manageable{Reference: reference, SizeGiB: old.SizeGiB}) {
		t.Errorf("got %+v, %v; want the volume", page, err)
	}
	l.twice("manage", func() error {
		_, err := d.ManageVolume(ctx, driverhost.ManageVolumeRequest{Token: token, Volume: v, Reference: reference})
		return err
	})
	if got, err := sum(io, v); got != want {
		t.Errorf("the adopted volume has %s, %v; want %s", got, err, want)
	}
	l.replicated(l.client("b"), []driverhost.Volume{v}, want)
	l.twice("unmanage", func() error { return d.UnmanageVolume(ctx, driverhost.VolumeRequest{Token: token, Volume: v}) })
	if err := ceph.RemoveImage(io, "unmanaged-"+v.ID); err != nil {
		t.Errorf("the released image: %v", err)
	}
}

func TestRetype(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	b, ctx := l.client("b"), t.Context()
	v := volumes(1)[0]
	v.Replicated = false
	l.create(d, token, []driverhost.Volume{v})
	for _, replicated := range []bool{true, false} {
		l.twice("retype", func() error {
			_, err := d.RetypeVolume(ctx, driverhost.RetypeVolumeRequest{Token: token, Volume: v, Replicated: replicated})
			return err
		})
		l.eventually(time.Minute, fmt.Sprintf("replicated is %t at site b", replicated), func() error {
			_, err := sizeOf(b, v)
			if !replicated && err == nil {
				return errors.New("the image exists")
			}
			if !replicated {
				return nil
			}
			return err
		})
	}
	if err := d.DeleteVolume(ctx, driverhost.VolumeRequest{Token: token, Volume: v}); err != nil {
		t.Error(err)
	}
}

func TestSitesAndStats(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	all := volumes(2)
	l.create(d, token, all)
	l.eventually(2*time.Minute, "the target has all data", func() error {
		stats, err := d.Stats(t.Context())
		if err != nil || len(stats.Targets) != 1 {
			return fmt.Errorf("got %+v, %w", stats, err)
		}
		if stats.ProvisionedGiB < 2 || !stats.Thin {
			return fmt.Errorf("got %+v, want two volumes, thin", stats)
		}
		if s := stats.Targets[0]; !s.Healthy || s.Unknown || s.Volumes < 2 || s.Unhealthy != 0 || s.Lag < 0 || stats.FreeCapacityGiB <= 0 || stats.FreeCapacityGiB > stats.TotalCapacityGiB {
			return fmt.Errorf("got %+v", stats)
		}
		return nil
	})
	for _, v := range all {
		if err := d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: token, Volume: v}); err != nil {
			t.Error(err)
		}
	}

	read := func(what string) []driverhost.SiteReport {
		begin := time.Now()
		reports, err := d.Sites(t.Context())
		took := time.Since(begin)
		if err != nil || len(reports) != 2 || took > 2*time.Second {
			t.Fatalf("%s: got %+v, %v after %v", what, reports, err, took)
		}
		t.Logf("%s: %v", what, took.Round(time.Millisecond))
		return reports
	}
	before := read("both sites")
	if before[0].Identity == "" || before[1].Identity == "" || before[0].Identity == before[1].Identity || !before[0].InUse {
		t.Errorf("got %+v, want two identities, and the first site in use", before)
	}
	l.control("kill b")
	defer l.control("start b")
	read("one site lost")
	after := read("one site lost for longer")
	if after[0].Identity != before[0].Identity || after[1].Identity != "" || after[1].Error == "" {
		t.Errorf("got %+v, want an error for the lost site alone", after)
	}
	if reports, _ := d.Sites(t.Context()); strings.Contains(fmt.Sprint(reports), "key") {
		t.Errorf("an error shows the keyring: %+v", reports)
	}
}

// A creation that is repeated after a failover finds the copy that mirroring brought. No
// failover has promoted it, so it must not count as a volume.
func TestVolumesAreNotCreatedOnCopies(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	all := volumes(1)
	l.create(d, token, all)
	b := l.client("b")
	l.eventually(2*time.Minute, "replicated", func() error {
		_, err := sum(b, all[0])
		return err
	})
	l.failOver(d, driverhost.FailoverRequest{Token: l.token(), ID: "f1", From: "default", Target: target}, driverhost.OldSiteFenced)
	token = l.token()
	if err := d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: target}); err != nil {
		t.Fatal(err)
	}
	if _, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: token, Volume: all[0]}); err == nil {
		t.Error("the volume counts as created, and nothing can write to it")
	}
}
