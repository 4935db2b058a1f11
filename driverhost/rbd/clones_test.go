//go:build ceph

package rbd_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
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

// cloneLab makes clones with one driver, and tracks the bytes that each volume must have.
type cloneLab struct {
	*lab

	d    imageDriver
	conn *rados.Conn
	pool *rados.IOContext
	want map[string][]byte // by the id of a volume, a snapshot or a Glance image
}

// cinderAlone returns RBDDriver without Lockstep's additions, as after a rollback to Cinder.
func cinderAlone() program {
	return program{name: "RBDDriver alone", path: "../driverhost/cinder/driver.py", options: hosted.options}
}

func withOption(p program, option string) program {
	plain := p.options
	p.options = func(dir string) []byte { return fmt.Appendf(nil, "{%s, %s", option, plain(dir)[1:]) }
	return p
}

func newCloneLab(tb testing.TB, driver program) *cloneLab {
	tb.Helper()
	c := &cloneLab{lab: newLab(tb), want: map[string][]byte{}}
	c.conn, c.pool = c.connection("a")

	// The driver may only read Glance's pool, as in a real cloud.
	if _, err := c.conn.GetPoolByName("images"); err != nil {
		c.tool("ceph", "osd", "pool", "create", "images", "1")
		c.tool("rbd", "pool", "init", "images")
		c.tool("ceph", "auth", "caps", "client.lockstep", "mon", "profile rbd", "mgr", "profile rbd",
			"osd", "profile rbd pool=volumes, profile rbd-read-only pool=images")
	}
	c.use(driver)
	return c
}

func (c *cloneLab) use(driver program) {
	d, ok := c.open(driver, "default").(imageDriver)
	if !ok {
		c.Fatalf("%s lacks a call", driver.name)
	}
	c.d = d
}

func (c *cloneLab) leased() context.Context { return driverhost.WithDeadline(c.Context(), hour{}) }

func (c *cloneLab) must(_ any, err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func plainVolume() driverhost.Volume {
	return driverhost.Volume{ID: uuid.NewString(), SizeGiB: 1, Status: "creating"}
}

// glanceImage stores random bytes as Glance does, and returns a request that lacks the volume.
func (c *cloneLab) glanceImage(size int) driverhost.ImageRequest {
	id := uuid.NewString()
	path := filepath.Join(c.TempDir(), id)
	content := make([]byte, max(size, compared))
	c.must(rand.Read(content[:size]))
	c.must(nil, os.WriteFile(path, content[:size], 0o600))
	c.want[id] = bytes.Clone(content[:compared])

	c.tool("rbd", "import", "--object-size=8M", path, "images/"+id)
	c.tool("rbd", "snap", "create", "images/"+id+"@snap")
	c.tool("rbd", "snap", "protect", "images/"+id+"@snap")
	fsid, err := c.conn.GetFSID()
	c.must(nil, err)
	return driverhost.ImageRequest{
		Image:     driverhost.Image{ID: id, DiskFormat: "raw", ContainerFormat: "bare", Size: int64(size)},
		Locations: []string{"rbd://" + fsid + "/images/" + id + "/snap"},
	}
}

// deleteGlanceImage fails the test if a clone still depends on the image.
func (c *cloneLab) deleteGlanceImage(req driverhost.ImageRequest) {
	c.Helper()
	name := "images/" + req.Image.ID
	c.tool("rbd", "snap", "unprotect", name+"@snap")
	c.tool("rbd", "snap", "purge", name)
	c.tool("rbd", "rm", name)
}

func (c *cloneLab) fromImage(req driverhost.ImageRequest) driverhost.Volume {
	c.Helper()
	req.Token = c.token()
	req.Volume = plainVolume()
	for range 2 { // as after a lost answer
		c.must(c.d.CloneImage(c.leased(), req))
	}
	c.want[req.Volume.ID] = c.want[req.Image.ID]
	return req.Volume
}

func (c *cloneLab) from(sourceID string, req driverhost.CopyRequest) driverhost.Volume {
	c.Helper()
	req.Token = c.token()
	req.Volume = plainVolume()
	for range 2 { // as after a lost answer
		c.must(c.d.CreateVolumeFrom(c.leased(), req))
	}
	c.want[req.Volume.ID] = c.want[sourceID]
	return req.Volume
}

func (c *cloneLab) fromVolume(v driverhost.Volume) driverhost.Volume {
	c.Helper()
	return c.from(v.ID, driverhost.CopyRequest{Source: &v})
}

func (c *cloneLab) fromSnapshot(s driverhost.Snapshot) driverhost.Volume {
	c.Helper()
	return c.from(s.ID, driverhost.CopyRequest{Snapshot: &s})
}

// original returns a volume that has data, and no parent.
func (c *cloneLab) original() driverhost.Volume {
	v := plainVolume()
	c.must(c.d.CreateVolume(c.leased(), driverhost.VolumeRequest{Token: c.token(), Volume: v}))
	c.want[v.ID] = make([]byte, compared)
	c.writeAt(v, 0)
	return v
}

func (c *cloneLab) writeAt(v driverhost.Volume, offset int64) {
	c.Helper()
	data := []byte(rand.Text())
	c.must(nil, onAll(c.pool, []driverhost.Volume{v}, func(i *ceph.Image) error {
		_, err := i.WriteAt(data, offset)
		return errors.Join(err, i.Flush())
	}))
	c.want[v.ID] = bytes.Clone(c.want[v.ID])
	copy(c.want[v.ID][offset:], data)
}

func (c *cloneLab) snapshot(v driverhost.Volume) driverhost.Snapshot {
	c.Helper()
	s := driverhost.Snapshot{ID: uuid.NewString(), SizeGiB: 1, Volume: v}
	c.must(c.d.CreateSnapshot(c.leased(), driverhost.SnapshotRequest{Token: c.token(), Snapshot: s}))
	c.want[s.ID] = c.want[v.ID]
	return s
}

func (c *cloneLab) deleteSnapshot(s driverhost.Snapshot) {
	c.Helper()
	c.twice("delete a snapshot", func() error {
		return c.d.DeleteSnapshot(c.leased(), driverhost.SnapshotRequest{Token: c.token(), Snapshot: s})
	})
}

func (c *cloneLab) deleteVolumes(all ...driverhost.Volume) {
	c.Helper()
	for _, v := range all {
		c.twice("delete a volume", func() error {
			return c.d.DeleteVolume(c.leased(), driverhost.VolumeRequest{Token: c.token(), Volume: v})
		})
	}
}

func (c *cloneLab) replicate(v *driverhost.Volume, mode rbd.Mirroring) {
	c.Helper()
	req := driverhost.RetypeVolumeRequest{Token: c.token(), Volume: *v, Type: typeWith(mode), Replicated: true}
	c.must(c.d.RetypeVolume(c.leased(), req))
	v.Replicated = true
	v.Type = req.Type
}

// inspect checks the size and the bytes of a volume, and reports whether the volume has a parent.
func (c *cloneLab) inspect(v driverhost.Volume) bool {
	c.Helper()
	image, err := ceph.OpenImageReadOnly(c.pool, "volume-"+v.ID, ceph.NoSnapshot)
	c.must(nil, err)
	defer image.Close()
	if size, err := image.GetSize(); size != 1<<30 {
		c.Errorf("volume %s has %d bytes, %v; want 1 GiB", v.ID, size, err)
	}
	got := make([]byte, compared)
	c.must(image.ReadAt(got, 0))
	if !bytes.Equal(got, c.want[v.ID]) {
		c.Errorf("volume %s has the wrong bytes", v.ID)
	}
	_, err = image.GetParent()
	return err == nil
}

func (c *cloneLab) wantClones(all ...driverhost.Volume) {
	c.Helper()
	for i, v := range all {
		if !c.inspect(v) {
			c.Errorf("volume %d is a full copy, want a clone", i)
		}
	}
}

func (c *cloneLab) wantFullCopies(all ...driverhost.Volume) {
	c.Helper()
	for i, v := range all {
		if c.inspect(v) {
			c.Errorf("volume %d is a clone, want a full copy", i)
		}
	}
}

func (c *cloneLab) wantNothingLeft() {
	c.Helper()
	left := c.tool("rbd", "ls", "volumes") + c.tool("rbd", "trash", "ls", "--all", "volumes")
	for id := range c.want {
		if strings.Contains(left, id) {
			c.Errorf("volume %s is left in the pool or its trash", id)
		}
	}
}

func TestClonesShareDataAndOutliveTheirParents(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		c := newCloneLab(t, driver)
		image := c.glanceImage(9<<20 + 512)
		boot := c.fromImage(image)
		snapshot := c.snapshot(boot)
		c.writeAt(boot, 100)
		restored := c.fromSnapshot(snapshot)
		child := c.fromVolume(boot)
		c.writeAt(child, 200)
		grandchild := c.fromVolume(child)
		c.writeAt(boot, 300)
		c.wantClones(boot, restored, child, grandchild)

		// Neither a server on a clone nor the mark of a backup prevents the deletion of a parent.
		attached, err := ceph.OpenImage(c.pool, "volume-"+grandchild.ID, ceph.NoSnapshot)
		c.must(nil, err)
		c.must(attached.WriteAt(c.want[grandchild.ID][:1], 0))
		c.tool("rbd", "snap", "create", "volumes/volume-"+boot.ID+"@backup."+uuid.NewString()+".snap.1.5")
		c.deleteSnapshot(snapshot)
		c.deleteVolumes(boot, child)
		c.must(nil, attached.Close())
		c.wantClones(restored, grandchild)

		c.deleteVolumes(restored, grandchild)
		c.wantNothingLeft()
		c.deleteGlanceImage(image)
	})
}

func TestClonesCanBeTurnedOff(t *testing.T) {
	for _, driver := range []program{withOption(ours, `"full_copies": true`), withOption(hosted, `"rbd_max_clone_depth": 0`)} {
		t.Run(driver.name, func(t *testing.T) {
			c := newCloneLab(t, driver)
			image := c.glanceImage(1 << 20)
			boot := c.fromImage(image)
			c.deleteGlanceImage(image)
			c.wantFullCopies(boot, c.fromVolume(boot), c.fromSnapshot(c.snapshot(boot)))
		})
	}
}

func TestClonesFallBackToACopyOfAnImageThatCephCannotClone(t *testing.T) {
	c := newCloneLab(t, ours)
	image := c.glanceImage(1 << 20)
	c.tool("rbd", "snap", "unprotect", "images/"+image.Image.ID+"@snap")
	boot := c.fromImage(image)
	c.wantFullCopies(boot)
	c.deleteVolumes(boot)
	c.wantNothingLeft()
}

func TestClonesHaveBoundedDepthEvenIfAncestorsAreDeleted(t *testing.T) {
	c := newCloneLab(t, ours)
	last := c.original()
	for range 5 {
		next := c.fromVolume(last)
		c.deleteVolumes(last)
		c.wantClones(next)
		last = next
	}

	// A purge of Ceph's trash cannot remove the deleted ancestors.
	trash, err := ceph.GetTrashList(c.pool)
	c.must(nil, err)
	for _, entry := range trash {
		_, isAncestor := c.want[strings.TrimPrefix(entry.Name, "volume-")]
		if isAncestor && ceph.TrashRemove(c.pool, entry.Id, true) == nil {
			t.Errorf("Ceph has removed %s", entry.Name)
		}
	}

	tooDeep := c.fromVolume(last)
	c.wantFullCopies(tooDeep)
	c.deleteVolumes(last, tooDeep)
	c.wantNothingLeft()
}

func TestClonesInTheTrashDoNotPreventADeletion(t *testing.T) {
	for _, maker := range []program{ours, cinderAlone()} { // clone formats 2 and 1
		t.Run(maker.name, func(t *testing.T) {
			c := newCloneLab(t, maker)
			parent := c.original()
			child := c.fromVolume(parent)
			name := "volume-" + child.ID
			c.must(nil, ceph.GetImage(c.pool, name).Trash(time.Hour))
			c.use(ours)
			c.deleteVolumes(parent)

			trash, err := ceph.GetTrashList(c.pool)
			c.must(nil, err)
			i := slices.IndexFunc(trash, func(entry ceph.TrashInfo) bool { return entry.Name == name })
			if i < 0 {
				t.Fatal("the clone is no longer in the trash")
			}
			c.must(nil, ceph.TrashRestore(c.pool, trash[i].Id, name))
			c.inspect(child)
			c.deleteVolumes(child)
			c.wantNothingLeft()
		})
	}
}

func TestClonesAndParentsAreRevertedReimagedAndUploadedIndependently(t *testing.T) {
	c := newCloneLab(t, ours)
	parent := c.fromImage(c.glanceImage(compared))
	child := c.fromVolume(parent)
	small := c.glanceImage(1000)
	for _, v := range []driverhost.Volume{child, parent} {
		upload := driverhost.ImageRequest{Token: c.token(), Volume: v, Path: filepath.Join(t.TempDir(), "upload")}
		c.must(nil, os.WriteFile(upload.Path, nil, 0o600))
		c.must(nil, c.d.ReadImage(c.leased(), upload))
		if got, err := os.ReadFile(upload.Path); !bytes.Equal(got, c.want[v.ID]) {
			t.Errorf("the upload lacks the bytes of an ancestor: %v", err)
		}

		// Past the end of the new image, the old image must not show through.
		before := c.snapshot(v)
		reimage := driverhost.ImageRequest{Token: c.token(), Volume: v, Image: small.Image, Locations: small.Locations, Replace: true}
		c.must(c.d.CloneImage(c.leased(), reimage))
		c.want[v.ID] = c.want[small.Image.ID]
		c.wantClones(parent, child)

		c.must(c.d.RevertVolume(c.leased(), driverhost.SnapshotRequest{Token: c.token(), Snapshot: before}))
		c.want[v.ID] = c.want[before.ID]
		c.wantClones(parent, child)
	}
}

func TestClonesWorkUnderCinderAfterARollback(t *testing.T) {
	c := newCloneLab(t, ours)
	deleted := c.original()
	parent := c.fromVolume(deleted)
	child := c.fromVolume(parent)
	c.deleteVolumes(deleted)

	c.use(cinderAlone())
	grandchild := c.fromVolume(child)
	c.deleteVolumes(parent)
	c.wantClones(child, grandchild)
	c.deleteVolumes(grandchild, child)
	c.tool("rbd", "trash", "purge", "volumes") // Cinder moves parents there, and relies on a purge schedule
	c.wantNothingLeft()
}

// A resync replaces a replicated image, so no volume may depend on one.
func TestClonesNeverDependOnAReplicatedVolume(t *testing.T) {
	for _, test := range []struct {
		driver program
		mode   rbd.Mirroring
	}{{ours, rbd.Journal}, {ours, rbd.Snapshot}} {
		t.Run(fmt.Sprint(test.driver.name, ", ", test.mode), func(t *testing.T) {
			c := newCloneLab(t, test.driver)
			image := c.glanceImage(1 << 20)
			v := c.fromImage(image)
			snapshot := c.snapshot(v)
			restored := c.fromSnapshot(snapshot)
			deleted := c.fromVolume(v)
			grandchild := c.fromVolume(deleted)
			c.deleteVolumes(deleted)

			c.replicate(&v, test.mode)
			snapshot.Volume = v
			c.deleteGlanceImage(image)
			copies := []driverhost.Volume{restored, c.fromVolume(v), c.fromSnapshot(snapshot)}
			c.wantFullCopies(copies...)
			c.wantFullCopies(v)
			if children := c.tool("rbd", "children", "--all", "volumes/volume-"+v.ID); children != "" {
				t.Errorf("the replicated volume has the clones %s", children)
			}
			mirrored := []driverhost.Volume{v}
			c.replicated(c.client("b"), mirrored, c.sums(c.pool, mirrored))

			c.deleteSnapshot(snapshot)
			c.deleteVolumes(v)
			c.inspect(grandchild)
			c.deleteVolumes(append(copies, grandchild)...)
			c.wantNothingLeft()
		})
	}
}

func TestClonesStayReadableForAServerWhileAncestorsAreFlattened(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		c := newCloneLab(t, cinderAlone()) // the driver flattens Cinder's clones to delete a parent
		root := c.original()
		child := c.fromVolume(root)
		grandchild := c.fromVolume(child)
		attached, err := ceph.OpenImage(c.pool, "volume-"+grandchild.ID, ceph.NoSnapshot)
		c.must(nil, err)
		defer attached.Close()
		c.must(attached.WriteAt([]byte("takes the lock"), compared))

		c.use(driver)
		c.deleteVolumes(root)
		got := make([]byte, compared)
		c.must(attached.ReadAt(got, 0))
		if !bytes.Equal(got, c.want[root.ID]) {
			t.Error("the server no longer reads the data of the deleted ancestor")
		}
	})
}

func TestClonesAreNeverBackedUpFromAFormerParent(t *testing.T) {
	c := newCloneLab(t, ours)
	blocks, _ := c.primary()
	parent := c.original()
	child := c.fromVolume(parent)
	c.deleteVolumes(parent)
	job := driverhost.BlocksJob{Token: c.token(), Job: uuid.NewString(), Volume: child, Freeze: true}
	read := func() error {
		got := make([]byte, 100)
		req := driverhost.BlocksRequest{Token: job.Token, Job: job.Job, Length: 100}
		err := blocks.ReadBlocks(c.leased(), req, got)
		if err == nil && !bytes.Equal(got, c.want[child.ID][:100]) {
			t.Error("the backup has the wrong bytes")
		}
		return err
	}
	c.must(blocks.OpenBlocks(c.leased(), job))
	c.must(nil, read())

	c.must(nil, onAll(c.pool, []driverhost.Volume{child}, (*ceph.Image).Flatten))
	if read() == nil {
		t.Error("the job has not noticed the flatten")
	}
	c.must(blocks.OpenBlocks(c.leased(), job))
	c.must(nil, read())
	c.must(nil, blocks.CloseBlocks(c.leased(), job))
	c.deleteVolumes(child)
	c.wantNothingLeft()
}

func TestCapacityIsThatOfTheDataPool(t *testing.T) {
	l := newLab(t)
	l.tool("ceph", "osd", "pool", "create", "data", "1")
	l.tool("ceph", "osd", "pool", "set-quota", "data", "max_bytes", "1G")
	for level, name := range map[string]string{"pool": "volumes", "global": "client.lockstep"} {
		func() {
			l.tool("rbd", "config", level, "set", name, "rbd_default_data_pool", "data")
			defer l.tool("rbd", "config", level, "remove", name, "rbd_default_data_pool")
			d, _ := l.primary()
			l.eventually(30*time.Second, "capacity with a "+level+" setting", func() error { // Ceph lists a new pool late
				stats, err := d.Stats(t.Context())
				if err == nil && stats.TotalCapacityGiB != 1 {
					return fmt.Errorf("got %v GiB, want 1", stats.TotalCapacityGiB)
				}
				return err
			})
		}()
	}
}
