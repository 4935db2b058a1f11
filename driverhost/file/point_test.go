package file_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// pointed is a backend with two volumes, which have the patterns 1 and 2 in the usable point "p".
type pointed struct {
	*backend

	d   *file.Driver
	req driverhost.PointRequest
}

func newPointed(t *testing.T) *pointed {
	t.Helper()
	return newPointedIn(t, newBackend(t, secondary))
}

func newPointedIn(t *testing.T, b *backend) *pointed {
	t.Helper()
	p := &pointed{backend: b, d: b.quiet()}
	p.req = driverhost.PointRequest{
		Token: epoch(1), ID: "p", Site: primary, Target: secondary, KeepAs: "kept-1", Volumes: []driverhost.Volume{replicated("v1"), replicated("v2")},
	}
	use(t, primary, epoch(1), p.d)
	for i, v := range p.req.Volumes {
		create(t, p.d, epoch(1), v)
		write(t, b.volume(primary, v.ID), 0, pattern(byte(i+1)))
	}
	p.rest()
	must(t, p.d.TakePoint(t.Context(), p.req))
	p.replicate()
	p.wantUsable(true)
	return p
}

// rest waits until the times of the volumes show the next write.
func (p *pointed) rest() {
	since := time.Now()
	eventually(p.t, "a tick has passed", func() bool { return time.Since(since) > 25*time.Millisecond })
}

func (p *pointed) replicate() {
	p.t.Helper()
	must(p.t, p.d.Round(p.t.Context(), p.req.Site, p.req.Target, p.req.Token))
	p.d.ReplicatePoints(p.t.Context(), p.req.Target)
}

func (p *pointed) wantUsable(want bool) { //nolint:revive // the flag is the expected value
	p.t.Helper()
	if got, err := p.d.CheckPoint(p.t.Context(), p.req); err != nil || got != (driverhost.PointCheck{Usable: want}) {
		p.t.Fatalf("got %+v, %v, want usable %v", got, err, want)
	}
}

func (p *pointed) wantChanged(want ...bool) {
	p.t.Helper()
	found, err := p.d.InspectPoint(p.t.Context(), p.req)
	must(p.t, err)
	for i, v := range found {
		if v != (driverhost.PointVolume{Changed: want[i]}) {
			p.t.Fatalf("got %+v, want changed %v", found, want)
		}
	}
}

// lose fails over without the primary, and returns the function that brings it back.
func (p *pointed) lose() (back func()) {
	p.t.Helper()
	back = p.vanish(primary)
	res, err := failover(p.t.Context(), p.d, epoch(2), secondary, p.req.Volumes...)
	noneFailed(p.t, res, err)
	if slices.ContainsFunc(res.Volumes, func(v driverhost.VolumeResult) bool { return v.HasAllWrites }) {
		p.t.Errorf("without the old site: %+v", res.Volumes)
	}
	p.req.Token = epoch(2)
	p.req.Site = secondary
	p.req.Target = primary
	return back
}

func (p *pointed) prune(keep []string, discard ...string) {
	p.t.Helper()
	req := driverhost.PruneRequest{Token: p.req.Token, Site: p.req.Site}
	for _, v := range append(p.req.Volumes, replicated("unknown")) {
		req.Volumes = append(req.Volumes, driverhost.PrunedVolume{Volume: v, Keep: keep, Discard: discard})
	}
	must(p.t, p.d.PrunePoints(p.t.Context(), req))
}

func (p *pointed) wantFiles(want int, site string, elem ...string) {
	p.t.Helper()
	if got, _ := filepath.Glob(p.path(site, append([]string{"points"}, elem...)...)); len(got) != want {
		p.t.Fatalf("got %q, want %d", got, want)
	}
}

// copyOf returns the path of a new volume with the data that another has in a point.
func copyOf(t *testing.T, d *file.Driver, token driverhost.Token, source driverhost.Volume, point string) string {
	t.Helper()
	v := driverhost.Volume{ID: source.ID + "-" + point, SizeGiB: 1}
	update, err := d.CopyPoint(t.Context(), driverhost.CopyPointRequest{Token: token, Volume: v, Source: source, Point: point})
	must(t, err)
	return *update.ProviderLocation
}

func TestForcedFailoverReturnsToAPointAndKeepsLaterWrites(t *testing.T) {
	t.Parallel()
	p := newPointed(t)
	write(t, p.volume(primary, "v1"), 0, pattern(7))
	write(t, p.volume(primary, "v2"), 0, pattern(8))
	p.replicate()
	p.req.Volumes[1].SizeGiB = 2
	back := p.lose()

	p.wantChanged(true, true)
	must(t, p.d.ReturnToPoint(t.Context(), p.req))
	checkVolume(t, p.volume(secondary, "v1"), gib, 1)
	checkVolume(t, p.volume(secondary, "v2"), 2*gib, 2)
	use(t, secondary, epoch(2), p.d)
	checkVolume(t, copyOf(t, p.d, epoch(2), p.req.Volumes[0], "kept-1"), gib, 7)

	// The old site follows, and gets the kept writes. They end only with a discard.
	back()
	must(t, p.d.LookAt(t.Context(), secondary, primary))
	p.replicate()
	p.wantUsable(true)
	checkVolume(t, p.replica(primary, "v1"), gib, 1)
	p.prune(nil)
	p.replicate()
	p.wantFiles(2, primary, "*", "kept-1.point")
	p.prune(nil, "kept-1")
	p.replicate()
	for _, site := range []string{primary, secondary} {
		p.wantFiles(0, site, "*", "*.point")
		p.wantFiles(0, site, "*", "blocks", "*")
	}
}

func TestKeptWritesThatOnlyTheOldSiteHasSurviveItsReturn(t *testing.T) {
	t.Parallel()
	p := newPointed(t)
	must(t, p.d.ReturnToPoint(t.Context(), p.req))
	p.lose()()
	use(t, secondary, epoch(2), p.d)
	must(t, p.d.LookAt(t.Context(), secondary, primary))
	p.replicate()
	p.wantFiles(2, primary, "*", "kept-1.point")
}

func TestAPointIsUsableOnlyAfterItsReplicasAndBlocks(t *testing.T) {
	t.Parallel()
	p := newPointed(t)
	write(t, p.volume(primary, "v1"), 0, pattern(7))
	p.req.ID = "q"
	must(t, p.d.TakePoint(t.Context(), p.req))
	p.wantUsable(false)
	p.d.ReplicatePoints(t.Context(), secondary)
	p.wantUsable(false) // the replica is older than the point
	p.replicate()
	p.wantUsable(true)
	p.wantFiles(3, secondary, "*", "blocks", "*") // v2 has not changed

	blocks, _ := filepath.Glob(p.path(secondary, "points", "volume-v2", "blocks", "*"))
	must(t, os.Remove(blocks[0]))
	p.wantUsable(false)
	p.replicate()
	p.wantUsable(true)

	p.req.ID = "unknown"
	if got, err := p.d.CheckPoint(t.Context(), p.req); err != nil || got.Problem == "" {
		t.Errorf("an unknown point: %+v, %v", got, err)
	}
}

func TestAReturnThatIsRefusedChangesNothing(t *testing.T) {
	t.Parallel()
	p := newPointed(t)
	write(t, p.volume(primary, "v1"), 0, pattern(7))
	server, err := os.OpenFile(p.volume(primary, "v2"), os.O_WRONLY, 0)
	must(t, err)
	wantErr(t, p.d.ReturnToPoint(t.Context(), p.req), driverhost.ErrBusy)
	must(t, server.Close())

	unknown := p.req
	unknown.ID = "unknown"
	wantErr(t, p.d.ReturnToPoint(t.Context(), unknown), fs.ErrNotExist)
	old := p.req
	old.Token = driverhost.Token{}
	wantErr(t, p.d.ReturnToPoint(t.Context(), old), driverhost.ErrFenced)

	blocks, _ := filepath.Glob(p.path(primary, "points", "volume-v1", "blocks", "*"))
	write(t, blocks[0], 0, []byte("rot"))
	if err := p.d.ReturnToPoint(t.Context(), p.req); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("with a damaged block: %v", err)
	}
	checkVolume(t, p.volume(primary, "v1"), gib, 7)
}

func TestPointsEndWithTheReplicationOfTheirVolume(t *testing.T) {
	t.Parallel()
	v := driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v1")}
	for name, end := range map[string]func(context.Context, *file.Driver) error{
		"delete":   func(ctx context.Context, d *file.Driver) error { return d.DeleteVolume(ctx, v) },
		"unmanage": func(ctx context.Context, d *file.Driver) error { return d.UnmanageVolume(ctx, v) },
		"retype": func(ctx context.Context, d *file.Driver) error {
			return failure(d.RetypeVolume(ctx, driverhost.RetypeVolumeRequest{Token: v.Token, Volume: v.Volume}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPointed(t)
			must(t, end(t.Context(), p.d))
			p.replicate()
			for _, site := range []string{primary, secondary} {
				p.wantFiles(0, site, "volume-v1*")
				p.wantFiles(1, site, "volume-v2", "p.point")
			}
		})
	}
}

func TestADrillCopiesAPoint(t *testing.T) {
	t.Parallel()
	p := newPointed(t)
	write(t, p.volume(primary, "v1"), 0, pattern(7))
	p.replicate()
	copies, err := p.d.BeginDrill(t.Context(), driverhost.DrillRequest{
		Token: epoch(1), ID: "d", Target: secondary, Volumes: p.req.Volumes[:1], Points: map[string]string{"v1": "p"},
	})
	must(t, err)
	if c := copies[0]; c.Problem != "" || !c.Follows || !c.Equal || !c.Writable {
		t.Fatalf("%+v", c)
	}
	checkVolume(t, copies[0].Location, gib, 1)
}

func TestALastCopyHasAllWritesOfVolumesThatRest(t *testing.T) {
	t.Parallel()
	p := newPointed(t)
	write(t, p.volume(primary, "v1"), 0, pattern(7))
	server, err := os.OpenFile(p.volume(primary, "v2"), os.O_WRONLY, 0)
	must(t, err)
	defer server.Close()
	p.d.OnSync(func(f *os.File) error {
		if filepath.Base(f.Name()) != "maps" {
			return nil
		}
		return failure(server.WriteAt(pattern(8), 0))
	})
	for range 2 { // the repeated call copies nothing
		res, err := failover(t.Context(), p.d, epoch(2), secondary, p.req.Volumes...)
		noneFailed(t, res, err)
		if !res.Volumes[0].HasAllWrites || res.Volumes[1].HasAllWrites {
			t.Errorf("only v1 has all writes: %+v", res.Volumes)
		}
	}
}

// count writes a growing number to each file in turn, until stop is called.
func count(t *testing.T, pause func(n uint64), paths ...string) (stop func()) {
	t.Helper()
	var files []*os.File
	for _, path := range paths {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		must(t, err)
		files = append(files, f)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := uint64(1); ctx.Err() == nil; n++ {
			for _, f := range files {
				if _, err := f.WriteAt(binary.BigEndian.AppendUint64(nil, n), 0); err != nil {
					t.Error(err)
				}
				pause(n)
			}
		}
	})
	return func() {
		cancel()
		writer.Wait()
		for _, f := range files {
			must(t, f.Close())
		}
	}
}

// The volumes are in a replication group and outside it, and replication runs by itself.
func TestPointsOfVolumesInUseShowOneMoment(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	grouped := replicated("v2")
	grouped.Group = "g"
	grouped.Site = primary
	req := driverhost.PointRequest{Token: epoch(1), Site: primary, Target: secondary, Volumes: []driverhost.Volume{replicated("v1"), grouped}}
	for _, v := range req.Volumes {
		create(t, d, epoch(1), v)
	}

	// A point needs a pause in the writes. How long that must be depends on the machine's load.
	var refusals atomic.Int64
	stop := count(t, func(n uint64) {
		if n%50 == 0 {
			time.Sleep(30 * time.Millisecond << min(refusals.Load(), 5))
		}
		time.Sleep(100 * time.Microsecond)
	}, b.volume(primary, "v1"), b.path(primary, "groups", "g", "volumes", "volume-v2"))
	defer stop()

	for i := range 10 {
		req.ID = fmt.Sprint("p", i)
		eventually(t, "a point is taken", func() bool {
			err := d.TakePoint(t.Context(), req)
			if errors.Is(err, driverhost.ErrBusy) {
				refusals.Add(1)
				return false
			}
			must(t, err)
			return true
		})
		first := binary.BigEndian.Uint64(readBlock(t, copyOf(t, d, epoch(1), req.Volumes[0], req.ID), 0))
		second := binary.BigEndian.Uint64(readBlock(t, copyOf(t, d, epoch(1), grouped, req.ID), 0))
		if first != second && first != second+1 {
			t.Fatalf("point %s has the numbers %d and %d", req.ID, first, second)
		}
	}
	eventually(t, "the point is usable", func() bool {
		check, _ := d.CheckPoint(t.Context(), req)
		return check.Usable
	})
}

func TestWritesWithoutAPauseGiveNoPoint(t *testing.T) {
	t.Parallel()
	p := newPointed(t)
	p.req.ID = "q"
	write(t, p.volume(primary, "v1"), 0, pattern(7))

	// Each block that is read is followed by a write to the other volume.
	var n uint64
	busy := driverhost.WithProgress(t.Context(), func() {
		n++
		write(t, p.volume(primary, "v2"), 0, binary.BigEndian.AppendUint64(nil, n))
		time.Sleep(10 * time.Millisecond)
	})
	err := p.d.TakePoint(busy, p.req)
	if _, again := driverhost.RetryDelay(err); !again || !strings.Contains(err.Error(), "never paused") {
		t.Fatalf("got %v", err)
	}
	p.prune([]string{"p"})
	p.wantFiles(2, primary, "*", "*.point")
	p.wantFiles(2, primary, "*", "blocks", "*")
}

// The first volume is written after it was read, and the second one after that.
func TestAWriteBetweenTwoVolumesIsNoticed(t *testing.T) {
	t.Parallel()
	p := newPointed(t)
	p.req.ID = "q"
	write(t, p.volume(primary, "v1"), 0, pattern(3))
	p.rest()
	ctx := driverhost.WithProgress(t.Context(), sync.OnceFunc(func() {
		write(t, p.volume(primary, "v1"), 0, pattern(7))
		write(t, p.volume(primary, "v2"), 0, make([]byte, block))
	}))
	must(t, p.d.TakePoint(ctx, p.req))
	checkVolume(t, copyOf(t, p.d, epoch(1), p.req.Volumes[0], "q"), gib, 7)
	if got := readBlock(t, copyOf(t, p.d, epoch(1), p.req.Volumes[1], "q"), 0); !bytes.Equal(got, make([]byte, block)) {
		t.Error("the second volume is older than the first")
	}
}

//race:slow It repeats its work on real files many times.
func TestPowerLostDuringAReturnToAPoint(t *testing.T) {
	t.Parallel()
	p := newPointed(t)
	write(t, p.volume(primary, "v1"), 0, pattern(7))
	write(t, p.volume(primary, "v2"), 0, pattern(8))
	cut := newPowerCut(t, p.root())
	p.d.OnSync(cut.sync)
	must(t, p.d.ReturnToPoint(t.Context(), p.req))
	cut.eachLeft(func(t *testing.T, s diskState, returned bool) {
		left := p.at(t, s)
		d := left.quiet()
		if !returned {
			must(t, d.ReturnToPoint(t.Context(), p.req))
		}
		for i, v := range p.req.Volumes {
			checkVolume(t, left.volume(primary, v.ID), gib, byte(i+1))
			checkVolume(t, copyOf(t, d, epoch(1), v, "kept-1"), gib, byte(i+7))
		}
	})
}
