//go:build ceph

package rbd_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

const pointPrefix = "backup.lockstep-point.snap."

// pointLab has an instance with a root disk and volumes. The tests do what the agent would.
type pointLab struct {
	*novaLab

	disks     []driverhost.Volume   // the root disk comes first
	snapshots []driverhost.Snapshot // of tenants
}

// withPoints runs a test in both modes of mirroring.
func withPoints(t *testing.T, volumeCount int, test func(*pointLab)) {
	t.Helper()
	withNova(t, func(n *novaLab) { test(newPointLab(n, volumeCount)) })
}

func newPointLab(n *novaLab, volumeCount int) *pointLab {
	n.Helper()
	p := &pointLab{novaLab: n, disks: append(n.boot(""), n.filled(volumeCount)...)}
	p.token()
	return p
}

func (p *pointLab) keeper() driverhost.PointKeeper {
	keeper, _ := p.driver.(driverhost.PointKeeper)
	return keeper
}

func (p *pointLab) pointRequest(id string) driverhost.PointRequest {
	return driverhost.PointRequest{Token: driverhost.Token{Epoch: p.epoch, Claim: 1}, ID: id, Site: p.active, Target: p.standby(), Volumes: p.disks}
}

// take takes a point. Each attempt has its own id.
func (p *pointLab) take() (id string) {
	p.Helper()
	p.eventually(2*time.Minute, "point taken", func() error {
		id = uuid.NewString()
		err := p.keeper().TakePoint(p.leased(), p.pointRequest(id))
		if _, again := driverhost.RetryDelay(err); !again {
			p.must(err)
		}
		if err != nil {
			p.Log(err)
		}
		return err
	})
	return id
}

// awaitVerdict waits until a point is usable, or never will be.
func (p *pointLab) awaitVerdict(id string) (check driverhost.PointCheck) {
	p.Helper()
	p.eventually(3*time.Minute, "point checked", func() (err error) {
		check, err = p.keeper().CheckPoint(p.leased(), p.pointRequest(id))
		if err == nil && check == (driverhost.PointCheck{}) {
			return errors.New("it has not arrived")
		}
		return err
	})
	return check
}

func (p *pointLab) usablePoint() string {
	p.Helper()
	id := p.take()
	if check := p.awaitVerdict(id); !check.Usable {
		p.Fatal(check.Problem)
	}
	return id
}

func (p *pointLab) prune(keep []string, discard ...string) {
	p.Helper()
	req := driverhost.PruneRequest{Token: p.pointRequest("").Token, Site: p.active}
	for _, v := range p.disks {
		req.Volumes = append(req.Volumes, driverhost.PrunedVolume{Volume: v, Keep: keep, Discard: discard})
	}
	p.must(p.keeper().PrunePoints(p.leased(), req))
}

// expectChanged compares the result of InspectPoint with one letter for each disk: c if it has changed, else a hyphen.
func (p *pointLab) expectChanged(id, want string) {
	p.Helper()
	results, err := p.keeper().InspectPoint(p.leased(), p.pointRequest(id))
	p.must(err)
	var got string
	for _, result := range results {
		switch {
		case result.Missing:
			got += "m"
		case result.Changed:
			got += "c"
		default:
			got += "-"
		}
	}
	if got != want {
		p.Errorf("the disks are %q, want %q", got, want)
	}
}

func (p *pointLab) returnRequest(id, keepAs string) driverhost.PointRequest {
	req := p.pointRequest(id)
	req.KeepAs = keepAs
	return req
}

// view calls do with a disk, or with its snapshot in a point.
func (p *pointLab) view(site string, v driverhost.Volume, point string, do func(*ceph.Image) error) {
	p.Helper()
	snapshot := ceph.NoSnapshot
	if point != "" {
		snapshot = pointPrefix + point
	}
	image, err := ceph.OpenImageReadOnly(p.poolAt(site, v), imageName(v), snapshot)
	p.must(err)
	defer image.Close()
	p.must(do(image))
}

func (p *pointLab) change(v driverhost.Volume, do func(*ceph.Image) error) {
	p.Helper()
	p.must(onAll(p.poolAt(p.active, v), []driverhost.Volume{v}, do))
}

// numbers returns the last record of an [orderedWriter] in each disk.
func (p *pointLab) numbers(site, point string) (numbers []uint64) {
	p.Helper()
	for _, v := range p.disks {
		p.view(site, v, point, func(i *ceph.Image) error {
			record := make([]byte, 8)
			_, err := i.ReadAt(record, recordAt)
			numbers = append(numbers, binary.BigEndian.Uint64(record))
			return err
		})
	}
	return numbers
}

// expectOneMoment checks that a power loss could have left the numbers.
func (p *pointLab) expectOneMoment(numbers []uint64) {
	p.Helper()
	ascending := slices.Clone(numbers)
	slices.Reverse(ascending)
	if !slices.IsSorted(ascending) || numbers[0]-ascending[0] > 1 {
		p.Errorf("the disks have the records %d, which are not of one moment", numbers)
	}
}

func (p *pointLab) pointsOf(site string, v driverhost.Volume) (ids []string) {
	p.Helper()
	p.view(site, v, "", func(i *ceph.Image) error {
		all, err := i.GetSnapshotNames()
		for _, s := range all {
			if id, found := strings.CutPrefix(s.Name, pointPrefix); found {
				ids = append(ids, id)
			}
		}
		return err
	})
	return ids
}

// sendAll does what the schedule of mirror snapshots would.
func (p *pointLab) sendAll(disks ...driverhost.Volume) {
	p.Helper()
	for _, v := range disks {
		p.eventually(time.Minute, "sent", func() error { return onAll(p.poolAt(p.active, v), []driverhost.Volume{v}, p.sendOne) })
	}
}

// deleteInstance deletes the disks as Nova and the agent do.
func (p *pointLab) deleteInstance() {
	p.Helper()
	p.remove(p.disks[0])
	for _, snapshot := range p.snapshots {
		p.must(p.driver.DeleteSnapshot(p.leased(), driverhost.SnapshotRequest{Token: p.pointRequest("").Token, Snapshot: snapshot}))
	}
	for _, v := range p.disks[1:] {
		p.must(p.driver.DeleteVolume(p.leased(), driverhost.VolumeRequest{Token: p.pointRequest("").Token, Volume: v}))
	}
}

// recordAt is the offset of an [orderedWriter]'s records. The function write leaves it alone.
const recordAt = 8 << 20

// orderedWriter writes 1, 2, 3 and so on to each disk in turn, and waits for each write. Like QEMU, it has one
// connection for each disk.
type orderedWriter struct {
	stop func() // fails the test if a write has failed

	mu      sync.Mutex
	rounds  uint64
	longest time.Duration // of a write
}

func (p *pointLab) startWriter() *orderedWriter {
	p.Helper()
	var images []*ceph.Image
	for _, v := range p.disks {
		conn, _ := p.connection(poolsOf[p.active])
		pool, err := conn.OpenIOContext(poolOf(v))
		p.must(err)
		image, err := ceph.OpenImage(pool, imageName(v), ceph.NoSnapshot)
		p.must(err)
		images = append(images, image)
	}

	w := &orderedWriter{}
	stopped := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for n := uint64(1); !isClosed(stopped); n++ {
			if err := w.writeRound(images, n); err != nil {
				p.Errorf("a write of the guest has failed: %v", err)
				return
			}
		}
	})
	w.stop = sync.OnceFunc(func() {
		close(stopped)
		running.Wait()
		for _, image := range images {
			_ = image.Close()
		}
	})
	p.Cleanup(w.stop)
	p.awaitRounds(w)
	return w
}

func (w *orderedWriter) writeRound(images []*ceph.Image, n uint64) error {
	var longest time.Duration
	for _, image := range images {
		began := time.Now()
		_, err := image.WriteAt(binary.BigEndian.AppendUint64(nil, n), recordAt)
		if err := errors.Join(err, image.Flush()); err != nil { // a cache may hide the error of the write
			return err
		}
		longest = max(longest, time.Since(began))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rounds = n
	w.longest = max(w.longest, longest)
	return nil
}

func (w *orderedWriter) count() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.rounds
}

// awaitRounds waits until the writer has written to all disks again. It returns the longest write since the last call.
func (p *pointLab) awaitRounds(w *orderedWriter) time.Duration {
	p.Helper()
	want := w.count() + 2
	p.eventually(2*time.Minute, "the guest writes", func() error {
		if got := w.count(); got < want {
			return fmt.Errorf("got %d rounds, want %d", got, want)
		}
		return nil
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	longest := w.longest
	w.longest = 0
	return longest
}

// openPools returns a driver for both pools in the test's process.
func (p *pointLab) openPools(driver program) driverhost.PointKeeper {
	p.Helper()
	d, err := rbd.OpenPools(driver.options(p.dir), driverhost.OpenRequest{ActiveBackendID: p.active})
	p.must(err)
	p.Cleanup(func() { _ = d.Close() })
	keeper, _ := d.(driverhost.PointKeeper)
	return keeper
}
