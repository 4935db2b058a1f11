//go:build ceph

package rbd_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

// compared is how much of each volume the test reads. It covers three of Ceph's objects.
const compared = 12 << 20

type imageDriver interface {
	driverhost.Driver
	driverhost.ImageCopier
	driverhost.ImageCloner
	driverhost.Reverter
	driverhost.SnapshotAdopter
}

// imaged are the volumes that one driver fills in one mode of mirroring.
type imaged struct {
	*lab

	name string
	d    imageDriver
	b    *rados.IOContext
	mode rbd.Mirroring

	cloned, reimaged, reverted driverhost.Volume
	torn, repeated             driverhost.Volume // their reimage breaks off
	want                       map[string][]byte // by the id of the volume
}

// Both modes share one outage, which takes most of the time.
func TestVolumesKeepImagesAndRevertsThroughAFailover(t *testing.T) {
	l := newLab(t)
	ctx := driverhost.WithDeadline(t.Context(), hour{})
	all := []*imaged{l.imaged(tested(), rbd.Journal), l.imaged(tested(), rbd.Snapshot)}
	for _, step := range []func(*imaged, context.Context){(*imaged).create, (*imaged).arrive, (*imaged).change, (*imaged).arrive} {
		for _, one := range all {
			step(one, ctx)
		}
	}
	l.control("kill a")
	defer l.control("start a")
	for _, one := range all {
		one.failOver(ctx)
	}
}

func (l *lab) imaged(driver program, mode rbd.Mirroring) *imaged {
	configured := bytes.Replace(driver.options(l.dir), []byte(secretUUID), nil, 1)
	driver.options = func(string) []byte { return configured }
	d, ok := l.open(driver, "default").(imageDriver)
	if !ok {
		l.Fatalf("%s lacks a call", driver.name)
	}
	v := volumes(5)
	for i := range v {
		v[i].Type = typeWith(mode)
		v[i].Type.QoS = map[string]string{"total_iops_sec": "5000"}
	}
	return &imaged{
		lab: l, name: fmt.Sprintf("%s, %s", driver.name, mode), d: d, b: l.client("b"), mode: mode,
		cloned: v[0], reimaged: v[1], reverted: v[2], torn: v[3], repeated: v[4], want: map[string][]byte{},
	}
}

func (m *imaged) must(_ any, err error) {
	m.Helper()
	if err != nil {
		m.Fatalf("%s: %v", m.name, err)
	}
}

// staged returns the request for a new image, and expects it in the volume from now on.
func (m *imaged) staged(v driverhost.Volume, size int) driverhost.ImageRequest {
	content, path := make([]byte, compared), filepath.Join(m.TempDir(), "image")
	m.must(rand.Read(content[:size]))
	m.must(nil, os.WriteFile(path, content[:size], 0o600))
	m.want[v.ID] = content
	image := driverhost.Image{ID: uuid.NewString(), DiskFormat: "raw", ContainerFormat: "bare", Size: int64(size)}
	return driverhost.ImageRequest{Token: m.token(), Volume: v, Image: image, Path: path}
}

func (m *imaged) reimage(ctx context.Context, v driverhost.Volume, size int) {
	req := m.staged(v, size)
	req.Replace = true
	m.must(m.d.WriteImage(ctx, req))
}

func (m *imaged) create(ctx context.Context) {
	m.must(m.d.WriteImage(ctx, m.staged(m.reimaged, 5<<20)))
	for _, v := range []driverhost.Volume{m.reverted, m.torn, m.repeated} {
		m.must(m.d.WriteImage(ctx, m.staged(v, 1000)))
	}

	req := m.staged(m.cloned, 1<<20)
	parent := "volumes/" + req.Image.ID
	m.tool("rbd", "import", req.Path, parent)
	m.tool("rbd", "snap", "create", parent+"@snap")
	m.tool("rbd", "snap", "protect", parent+"@snap")
	req.Path, req.Locations = "", []string{"rbd://" + uuid.NewString() + "/" + parent + "/snap", "rbd://" + m.fsid("a") + "/" + parent + "/snap"}
	elsewhere, misnamed := req, req
	elsewhere.Locations, misnamed.Image.ID = req.Locations[:1], uuid.NewString()
	for _, refused := range []driverhost.ImageRequest{elsewhere, misnamed} {
		if _, err := m.d.CloneImage(ctx, refused); !errors.Is(err, errors.ErrUnsupported) {
			m.Errorf("%s: image %s at %s: got %v, want a refusal", m.name, refused.Image.ID, refused.Locations, err)
		}
	}
	m.must(m.d.CloneImage(ctx, req))
	m.tool("rbd", "snap", "unprotect", parent+"@snap") // fails if the volume depends on it
}

func (m *imaged) fsid(site string) string {
	conn, _, err := connect(filepath.Join(m.dir, site))
	m.must(nil, err)
	defer conn.Shutdown()
	fsid, err := conn.GetFSID()
	m.must(nil, err)
	return fsid
}

func TestSnapshotsOfMirroringAndDrillsCannotBeAdopted(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		t.Helper()
		m, ctx := newLab(t).imaged(driver, rbd.Journal), driverhost.WithDeadline(t.Context(), hour{})
		image := "volume-" + m.cloned.ID
		m.tool("rbd", "create", "--size=1G", "volumes/"+image)
		defer m.tool("rbd", "rm", "volumes/"+image)
		defer m.tool("rbd", "snap", "purge", "volumes/"+image)
		m.tool("rbd", "snap", "create", "volumes/"+image+"@by-hand")
		for _, name := range []string{".rbd-mirror.first-copy", "lockstep-drill-1", "copy-1", "volume-1.clone_snap", "backup.1.snap.2"} {
			m.tool("rbd", "snap", "create", "volumes/"+image+"@"+name)
			req := driverhost.ManageSnapshotRequest{Token: m.token(), Snapshot: driverhost.Snapshot{ID: uuid.NewString(), Volume: m.cloned}, Reference: name}
			if _, err := m.d.ManageSnapshot(ctx, req); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("adopt %s: got %v, want %v", name, err, fs.ErrNotExist)
			}
		}
		listed, err := m.d.ManageableSnapshots(ctx, driverhost.ManageableSnapshotsRequest{Limit: 1000})
		listed = slices.DeleteFunc(listed, func(s driverhost.ManageableSnapshot) bool { return s.Source != image })
		if len(listed) != 1 || listed[0].Reference != "by-hand" {
			t.Errorf("got %v, %v; want only by-hand", listed, err)
		}
	})
}

// change replaces data that the other site has already.
func (m *imaged) change(ctx context.Context) {
	before, snapshot := m.want[m.reverted.ID], driverhost.Snapshot{ID: uuid.NewString(), SizeGiB: 1, Volume: m.reverted}
	m.tool("rbd", "snap", "create", "volumes/volume-"+m.reverted.ID+"@by-hand")
	listed, err := m.d.ManageableSnapshots(ctx, driverhost.ManageableSnapshotsRequest{After: "b", Limit: 100})
	if !slices.Contains(listed, driverhost.ManageableSnapshot{Reference: "by-hand", Source: "volume-" + m.reverted.ID, SizeGiB: 1}) {
		m.Errorf("%s: got %v, %v; want the snapshot by-hand", m.name, listed, err)
	}
	for range 2 {
		m.must(m.d.ManageSnapshot(ctx, driverhost.ManageSnapshotRequest{Token: m.token(), Snapshot: snapshot, Reference: "by-hand"}))
	}
	m.reimage(ctx, m.reverted, 5<<20)
	m.arrive(ctx)
	m.must(nil, onAll(m.client("a"), []driverhost.Volume{m.reverted}, func(i *ceph.Image) error {
		_, locked := i.WriteAt([]byte("keeps the lock, as rbd-mirror may"), 0)
		flushed := i.Flush()
		_, err := m.d.RevertVolume(ctx, driverhost.SnapshotRequest{Token: m.token(), Snapshot: snapshot})
		return errors.Join(locked, flushed, err)
	}))
	m.want[m.reverted.ID] = before
	m.reimage(ctx, m.reimaged, 1000)

	for _, v := range []driverhost.Volume{m.torn, m.repeated} {
		unreadable := m.staged(v, 0)
		unreadable.Path, unreadable.Replace = filepath.Dir(unreadable.Path), true
		if _, err := m.d.WriteImage(ctx, unreadable); err == nil {
			m.Fatalf("%s has read a folder", m.name)
		}
		m.want[v.ID] = nil
		if m.mode == rbd.Snapshot { // as a schedule would
			m.tool("rbd", "mirror", "image", "snapshot", "volumes/volume-"+v.ID)
		}
	}
}

func (m *imaged) arrive(context.Context) {
	for id := range m.want {
		m.eventually(3*time.Minute, m.name+": replicated", func() error { return m.atTarget(id) })
	}
}

// atTarget returns an error unless the target has the wanted bytes of a volume, or knows that it is torn.
func (m *imaged) atTarget(id string) error {
	image, err := ceph.OpenImageReadOnly(m.b, "volume-"+id, ceph.NoSnapshot)
	if err != nil {
		return err
	}
	defer image.Close()
	want, got := m.want[id], make([]byte, len(m.want[id]))
	if whole, err := image.GetMetadata(wholeKey); err != nil || (whole == "true") != (want != nil) {
		return errors.Join(fmt.Errorf("%s of volume %s is %q", wholeKey, id, whole), err)
	}
	if _, err := image.ReadAt(got, 0); err != nil || !bytes.Equal(got, want) {
		return errors.Join(fmt.Errorf("volume %s has other bytes", id), err)
	}
	if _, err := image.GetMetadata("conf_rbd_qos_iops_limit"); err != nil {
		return fmt.Errorf("limit of volume %s: %w", id, err)
	}
	return m.snapshotsCopied(id)
}

// snapshotsCopied returns an error while the target copies a mirror snapshot, which a forced promotion would undo.
func (m *imaged) snapshotsCopied(id string) error {
	if m.mode == rbd.Snapshot && strings.Contains(m.toolAt("b", "rbd", "snap", "ls", "--all", "--format=json", "volumes/volume-"+id), `"complete":false`) {
		return fmt.Errorf("a mirror snapshot of volume %s is on its way", id)
	}
	return nil
}

func (m *imaged) failOver(ctx context.Context) {
	m.repeated.Rewriting = true
	whole := []driverhost.Volume{m.cloned, m.reimaged, m.reverted, m.repeated}
	result, err := m.d.Failover(ctx, driverhost.FailoverRequest{Token: m.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: append(whole, m.torn)})
	failed := slices.DeleteFunc(result.Volumes, func(v driverhost.VolumeResult) bool { return !v.Failed })
	if err != nil || len(failed) != 1 || failed[0].VolumeID != m.torn.ID {
		m.Errorf("%s: got %+v, %v; want that only the torn volume stays behind", m.name, failed, err)
	}
	m.must(nil, m.d.FailoverCompleted(ctx, driverhost.FailoverCompletedRequest{Token: m.token(), ActiveBackendID: target}))
	m.reimage(ctx, m.repeated, 1000)
	for _, v := range whole {
		m.must(nil, m.atTarget(v.ID))
	}

	want := m.want[m.cloned.ID]
	req := m.staged(m.cloned, 0)
	m.must(nil, m.d.ReadImage(ctx, req))
	m.must(nil, os.Truncate(req.Path, compared))
	if got, err := os.ReadFile(req.Path); err != nil || !bytes.Equal(got, want) {
		m.Errorf("%s: the upload has other bytes than the image: %v", m.name, err)
	}
	info, err := m.d.InitializeConnection(ctx, driverhost.ConnectionRequest{Token: m.token(), Volume: m.cloned, Connector: []byte("{}")})
	if !bytes.Contains(info, []byte(m.fsid("b"))) {
		m.Errorf("%s: got %s, %v; want the target's fsid as secret_uuid", m.name, info, err)
	}
}
