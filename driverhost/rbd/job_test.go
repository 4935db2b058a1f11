//go:build ceph

package rbd_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

type blockDriver interface {
	imageDriver
	driverhost.BlockDriver
}

// chain is a volume with incremental backups of its first bytes.
type chain struct {
	*lab

	ctx    context.Context //nolint:containedctx // of the test, with a lease
	d      blockDriver
	io     *rados.IOContext
	at     driverhost.Token
	v      driverhost.Volume
	source *rand.ChaCha8
	last   string // job
	backup []byte
}

func (l *lab) blockDriver(p program) blockDriver {
	d, ok := l.open(p, "default").(blockDriver)
	if !ok || !d.Capabilities().Blocks {
		l.Fatalf("%s lacks blocks", p.name)
	}
	return d
}

// chain returns a volume that does not exist yet.
func (l *lab) chain(t *testing.T, d blockDriver) *chain {
	return &chain{
		lab: &lab{TB: t, dir: l.dir}, ctx: driverhost.WithDeadline(t.Context(), hour{}), d: d, io: l.client("a"), at: l.token(),
		v: driverhost.Volume{ID: uuid.NewString(), SizeGiB: 1}, source: rand.NewChaCha8([32]byte{1}), backup: make([]byte, compared),
	}
}

func (c *chain) must(_ any, err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *chain) request() driverhost.VolumeRequest {
	return driverhost.VolumeRequest{Token: c.at, Volume: c.v}
}

func (c *chain) part(job driverhost.BlocksJob, offset, length int64) driverhost.BlocksRequest {
	return driverhost.BlocksRequest{Token: job.Token, Job: job.Job, Offset: offset, Length: length}
}

func (c *chain) noise(length int64) []byte {
	data := make([]byte, length)
	c.must(c.source.Read(data))
	return data
}

// serve uses the volume as a server does.
func (c *chain) serve(use func(*ceph.Image)) {
	image, err := ceph.OpenImage(c.io, "volume-"+c.v.ID, ceph.NoSnapshot)
	c.must(nil, err)
	defer image.Close()
	use(image)
}

func (c *chain) content() []byte {
	data := make([]byte, compared)
	c.serve(func(i *ceph.Image) { c.must(i.ReadAt(data, 0)) })
	return data
}

func (c *chain) marks() (names []string) {
	c.serve(func(i *ceph.Image) {
		all, err := i.GetSnapshotNames()
		c.must(nil, err)
		for _, s := range all {
			names = append(names, s.Name)
		}
	})
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, "backup.") })
}

// restore fills the volume by concurrent writes, zeroes odd ranges, and leaves its job open.
func (c *chain) restore() (job driverhost.BlocksJob, want []byte) {
	job, want = driverhost.BlocksJob{Token: c.at, Job: uuid.NewString(), Volume: c.v, Write: true}, c.noise(compared)
	c.must(c.d.OpenBlocks(c.ctx, job))
	var wg sync.WaitGroup
	for at := int64(0); at < compared; at += driverhost.MaxBlocks {
		wg.Go(func() {
			if err := c.d.WriteBlocks(c.ctx, c.part(job, at, driverhost.MaxBlocks), want[at:][:driverhost.MaxBlocks]); err != nil {
				c.Error(err)
			}
		})
	}
	wg.Wait()
	for _, e := range [][2]int64{{7, 1001}, {4<<20 - 5, 4<<20 + 4096}} {
		clear(want[e[0]:][:e[1]])
		c.must(nil, c.d.ZeroBlocks(c.ctx, c.part(job, e[0], e[1])))
	}
	c.must(nil, c.d.FlushBlocks(c.ctx, c.part(job, 0, 0)))
	return job, want
}

// backUp applies the changed extents to the backup, while a server writes. It returns their length.
func (c *chain) backUp(after string) (length int64) {
	c.Helper()
	want := c.content()
	job := driverhost.BlocksJob{Token: c.at, Job: uuid.NewString(), Volume: c.v, Freeze: true, Track: true, Since: c.last}
	c.must(c.d.OpenBlocks(c.ctx, job))
	c.serve(func(i *ceph.Image) { c.must(i.WriteAt(c.noise(512), 0)) })
	job.Resume = true
	c.must(c.d.OpenBlocks(c.ctx, job))
	changed, err := c.d.ChangedExtents(c.ctx, c.part(job, 0, compared))
	c.must(nil, err)
	for _, e := range changed {
		length += e.Length
		clear(c.backup[e.Offset:e.End()])
		for at := e.Offset; at < e.End(); at += driverhost.MaxBlocks {
			used, err := c.d.Extents(c.ctx, c.part(job, at, min(driverhost.MaxBlocks, e.End()-at)))
			c.must(nil, err)
			for _, u := range used {
				c.must(nil, c.d.ReadBlocks(c.ctx, c.part(job, u.Offset, u.Length), c.backup[u.Offset:u.End()]))
			}
		}
	}
	c.must(nil, c.d.CloseBlocks(c.ctx, job))
	if c.last = job.Job; !bytes.Equal(c.backup, want) {
		c.Errorf("after %s, the changes %v give other bytes", after, changed)
		c.backup = want
	}
	return length
}

func TestBlocks(t *testing.T) {
	l := newLab(t)
	withEach(t, func(t *testing.T, p program) {
		d := l.blockDriver(p)
		for name, test := range map[string]func(*chain){
			"changes are complete": (*chain).changes, "a clone shows its parent": (*chain).clone, "snapshots end": (*chain).snapshotsEnd,
		} {
			t.Run(name, func(t *testing.T) {
				c := l.chain(t, d)
				c.must(d.CreateVolume(c.ctx, c.request()))
				test(c)
				c.must(nil, d.DeleteVolume(c.ctx, c.request()))
				if _, err := sizeOf(c.io, c.v); err == nil {
					t.Error("the image is left")
				}
			})
		}
	})
}

func (c *chain) changes() {
	if _, want := c.restore(); !bytes.Equal(c.content(), want) {
		c.Error("a server reads other bytes than the job has written")
	}
	c.backUp("a restore")
	if n := c.backUp("a small write"); n > 4096 {
		c.Errorf("%d bytes count as changed", n)
	}
	snapshot := driverhost.SnapshotRequest{Token: c.at, Snapshot: driverhost.Snapshot{ID: uuid.NewString(), SizeGiB: 1, Volume: c.v}}
	c.must(c.d.CreateSnapshot(c.ctx, snapshot))
	random := rand.New(c.source)
	for _, discard := range [][2]uint64{{3 << 20, 1 << 20}, {8 << 20, 4 << 20}, {1 << 20, 1 << 18}} {
		c.serve(func(i *ceph.Image) {
			c.must(i.Discard(discard[0], discard[1]))
			c.must(i.WriteAt(c.noise(5000), int64(discard[0]+random.Uint64N(discard[1]/2))))
			c.must(i.WriteAt(c.noise(5000), random.Int64N(compared-5000)))
		})
		c.backUp("a discard")
	}
	c.must(c.d.RevertVolume(c.ctx, snapshot))
	c.backUp("a revert")
	c.serve(func(i *ceph.Image) { c.must(i.Discard(2<<20, 10<<20)) })
	c.must(nil, c.d.DeleteSnapshot(c.ctx, snapshot))
	c.backUp("a truncation")
	c.must(c.d.ExtendVolume(c.ctx, driverhost.ExtendVolumeRequest{Token: c.at, Volume: c.v, NewSizeGiB: 2}))
	if n := c.backUp("an extension"); n != compared || len(c.marks()) != 1 {
		c.Errorf("%d bytes count as changed, and the marks are %q", n, c.marks())
	}
	c.restore() // its open job must not stop the deletion
}

func (c *chain) clone() {
	name, parent := "volumes/volume-"+c.v.ID, "volumes/"+uuid.NewString()
	c.serve(func(i *ceph.Image) { c.must(i.WriteAt(c.noise(compared), 0)) })
	c.tool("rbd", "rename", name, parent)
	c.tool("rbd", "snap", "create", parent+"@snap")
	c.tool("rbd", "snap", "protect", parent+"@snap")
	c.tool("rbd", "clone", parent+"@snap", name)
	c.backUp("cloning")
	c.serve(func(i *ceph.Image) { c.must(i.Discard(4<<20, 5<<20)) })
	c.backUp("a discard in a clone")
}

func (c *chain) snapshotsEnd() {
	inherited := uuid.NewString()
	c.serve(func(i *ceph.Image) { c.must(i.CreateSnapshot("backup." + inherited + ".snap.1700000000.25")) })
	c.last = inherited
	if n := c.backUp("an import"); n != compared || len(c.marks()) != 2 {
		c.Errorf("%d bytes count as changed, and the marks are %q", n, c.marks())
	}
	for _, id := range []string{inherited, c.last} {
		c.must(nil, c.d.CloseBlocks(c.ctx, driverhost.BlocksJob{Token: c.at, Job: id, Volume: c.v}))
	}
	job := driverhost.BlocksJob{Token: c.at, Job: uuid.NewString(), Volume: c.v, Freeze: true}
	c.must(c.d.OpenBlocks(c.ctx, job))
	marks := c.marks()
	if len(marks) != 1 {
		c.Fatalf("the marks are %q", marks)
	}
	c.must(nil, c.d.ReadBlocks(c.ctx, c.part(job, 0, 1), []byte{0}))
	c.serve(func(i *ceph.Image) { c.must(nil, i.GetSnapshot(marks[0]).Remove()) })
	if c.d.ReadBlocks(c.ctx, c.part(job, 0, 1), []byte{0}) == nil {
		c.Error("a removed snapshot was read")
	}
}

func TestBlocksFollowAPlannedFailoverWithOpenJobs(t *testing.T) {
	l := newLab(t)
	d := l.blockDriver(ours)
	chains := []*chain{l.chain(t, d), l.chain(t, d)}
	token := l.token()
	var all []driverhost.Volume
	var frozen, writing [2]driverhost.BlocksJob
	var want [2][]byte
	for i, mode := range []rbd.Mirroring{rbd.Journal, rbd.Snapshot} {
		c := chains[i]
		c.at, c.v.Replicated, c.v.Type = token, true, typeWith(mode)
		c.must(d.CreateVolume(c.ctx, c.request()))
		c.backUp("the creation")
		all, frozen[i] = append(all, c.v), driverhost.BlocksJob{Token: token, Job: uuid.NewString(), Volume: c.v, Freeze: true}
		c.must(d.OpenBlocks(c.ctx, frozen[i]))
		writing[i], want[i] = c.restore()
	}
	l.planned(l.driver("default"), "default", target, all)
	token = l.token()
	for i, c := range chains {
		if err := d.WriteBlocks(c.ctx, c.part(writing[i], 0, 1), []byte{1}); !errors.Is(err, driverhost.ErrFenced) {
			t.Errorf("a write at the old site: %v", err)
		}
	}
	for i, c := range chains {
		c.must(nil, d.FailoverCompleted(c.ctx, driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: target}))
		c.at, c.io, frozen[i].Token, frozen[i].Resume = token, l.client("b"), token, true
		if _, err := d.OpenBlocks(c.ctx, frozen[i]); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a replica's frozen copy: %v", err)
		}
		c.must(nil, d.CloseBlocks(c.ctx, frozen[i]))
		if n := c.backUp("a failover"); n != compared || !bytes.Equal(c.backup, want[i]) || len(c.marks()) != 1 {
			t.Errorf("volume %d: %d bytes count as changed, the marks are %q, or bytes are lost", i, n, c.marks())
		}
		c.must(nil, d.DeleteVolume(c.ctx, c.request()))
	}
}
