//go:build ceph

package rbd_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// osdWork is what the OSD of a site has done since its start.
type osdWork struct {
	Requests  int `json:"op"`
	SentBytes int `json:"op_out_bytes"`
}

func (l *lab) workOfOSD(conn *rados.Conn) osdWork {
	l.Helper()
	raw, _, err := conn.OsdCommand(0, [][]byte{[]byte(`{"prefix": "perf dump", "logger": "osd", "format": "json"}`)})
	l.check(err)
	var counters struct {
		OSD osdWork `json:"osd"`
	}
	l.check(json.Unmarshal(raw, &counters))
	return counters.OSD
}

// loseSite fails over by force, once the target has all writes.
func (p *pointLab) loseSite() {
	p.Helper()
	for _, v := range p.disks {
		p.change(v, func(i *ceph.Image) error { return errors.Join(i.SetMetadata("sent", "last"), p.sendOne(i)) })
		p.eventually(2*time.Minute, "arrived", func() error { return hasSentMark(p.poolAt(target, v), v, "last") })
	}
	p.control("kill a")
	p.forcedFailover(p.failoverOf(false, p.disks))
	p.active = target
}

func TestReturnReadsLittleMoreThanWhatHasChanged(t *testing.T) {
	withPoints(t, 1, func(p *pointLab) {
		const objects, limit = 4, 1 << 20
		for _, v := range p.disks {
			p.change(v, fillRange('P', 0, objects*objectSize))
		}
		id := p.usablePoint()
		want := p.content("default", id)
		for _, v := range p.disks {
			for object := range int64(objects) {
				p.change(v, fillRange('N', object*objectSize+1<<20, 4096))
			}
		}
		p.loseSite()
		defer p.control("start a")

		conn, _ := p.connection("b")
		before := p.workOfOSD(conn)
		p.must(p.keeper().ReturnToPoint(p.leased(), p.returnRequest(id, "kept-1")))
		after := p.workOfOSD(conn)
		sent := after.SentBytes - before.SentBytes
		p.Logf("%d requests, %d KiB read", after.Requests-before.Requests, sent>>10)
		if got := p.content(target, ""); got != want || sent > limit {
			p.Errorf("got %s after reading %d bytes, want %s after at most %d", got, sent, want, limit)
		}
	})
}

// changeAtRandom writes and discards in the first objects of an image. A range often begins or ends with an object.
func changeAtRandom(chance *rand.Rand, changes int) func(*ceph.Image) error {
	const objects, sector = 6, 512
	return func(i *ceph.Image) (err error) {
		for range changes {
			length := (1 + chance.Uint64N(400)) * sector
			start := chance.Uint64N(objects*objectSize/sector) * sector
			objectStart := start - start%objectSize
			var failed error
			switch chance.IntN(8) {
			case 0:
				_, failed = i.Discard(objectStart, objectSize)
			case 1:
				_, failed = i.Discard(start, objectStart+objectSize-start)
			case 2:
				_, failed = i.Discard(start, 4*length)
			case 3:
				failed = fillRange(0, int64(start), int(length))(i)
			default:
				failed = fillRange(byte(1+chance.IntN(255)), int64(start), int(length))(i)
			}
			err = errors.Join(err, failed)
		}
		return errors.Join(err, i.Flush())
	}
}

func takeSnapshotNamed(name string) func(*ceph.Image) error {
	return func(i *ceph.Image) error {
		_, err := i.CreateSnapshot(name)
		return err
	}
}

// expectReturn returns the disks to a point, and compares them with it.
func (p *pointLab) expectReturn(id, keepAs string) {
	p.Helper()
	want := p.content(p.active, id)
	p.must(p.keeper().ReturnToPoint(p.leased(), p.returnRequest(id, keepAs)))
	if got := p.content(p.active, ""); got != want {
		p.Errorf("point %s: got %s, want %s", id, got, want)
	}
}

// The images are not mirrored, so the test can give them layouts that only an import brings.
func TestReturnGivesTheRightBytesInAnyLayout(t *testing.T) {
	p := &pointLab{novaLab: newNovaLab(newLab(t), ours), disks: volumes(5)}
	p.token()
	chance := rand.New(rand.NewPCG(1, 2))
	plain := p.disks[0]
	striped := p.disks[1]
	unmapped := p.disks[2]
	clone := p.disks[3]
	flattened := p.disks[4]

	create := func(v driverhost.Volume, settings map[ceph.ImageOption]uint64) {
		options := ceph.NewRbdImageOptions()
		defer options.Destroy()
		for option, value := range settings {
			p.must(options.SetUint64(option, value))
		}
		if v.ID == clone.ID || v.ID == flattened.ID {
			p.must(ceph.CloneImage(p.a, imageName(plain), "parent", p.a, imageName(v), options))
			return
		}
		p.must(ceph.CreateImage(p.a, imageName(v), diskBytes, options))
	}
	create(plain, nil)
	p.change(plain, changeAtRandom(chance, 60))
	p.change(plain, takeSnapshotNamed("parent"))
	create(striped, map[ceph.ImageOption]uint64{ceph.ImageOptionStripeUnit: 64 << 10, ceph.ImageOptionStripeCount: 3})
	create(unmapped, map[ceph.ImageOption]uint64{ceph.ImageOptionFeatures: ceph.FeatureLayering | ceph.FeatureExclusiveLock})
	create(clone, map[ceph.ImageOption]uint64{ceph.ImageOptionCloneFormat: 2})
	create(flattened, map[ceph.ImageOption]uint64{ceph.ImageOptionCloneFormat: 2})

	const rounds = 6
	for round := range rounds {
		id := fmt.Sprint("round-", round)
		for _, v := range p.disks {
			p.change(v, func(i *ceph.Image) error {
				return errors.Join(changeAtRandom(chance, 2*round)(i), takeSnapshotNamed(pointPrefix+id)(i),
					changeAtRandom(chance, 5)(i), takeSnapshotNamed("between")(i),
					changeAtRandom(chance, 5)(i), i.GetSnapshot("between").Remove())
			})
		}
		switch round {
		case 1:
			p.change(flattened, (*ceph.Image).Flatten)
		case 2:
			p.change(plain, func(i *ceph.Image) error { return errors.Join(i.Resize(objectSize+8192), i.Resize(diskBytes)) })
		case 3:
			p.change(striped, func(i *ceph.Image) error { return i.Resize(objectSize + 8192) })
		}
		p.expectReturn(id, "kept-"+id)
	}
	p.expectReturn("round-0", "kept-last")
	p.expectReturn("kept-round-4", "kept-again")
}

func TestReturnOfAKilledDriverEndsOnThePointAfterASiteLoss(t *testing.T) {
	withPoints(t, 1, func(p *pointLab) {
		chance := rand.New(rand.NewPCG(3, 4))
		for _, v := range p.disks {
			p.change(v, fillRange('P', 0, 5*objectSize))
		}
		id := p.usablePoint()
		for range 3 {
			for _, v := range p.disks {
				p.change(v, changeAtRandom(chance, 15))
			}
			p.sendAll(p.disks...)
		}
		p.change(p.disks[1], func(i *ceph.Image) error { return errors.Join(i.Resize(2<<30), fillRange('G', 1<<30, 512)(i)) })
		p.loseSite()
		defer p.control("start a")
		newest := p.content(target, "")

		// The driver is killed when it has begun to write.
		process, _ := p.driver.(driverhost.Process)
		var call sync.WaitGroup
		call.Go(func() { _ = p.keeper().ReturnToPoint(p.leased(), p.returnRequest(id, "kept-1")) })
		p.eventually(time.Minute, "begun", func() error {
			if !slices.Contains(p.pointsOf(target, p.disks[0]), "kept-1") {
				return errors.New("not yet")
			}
			return nil
		})
		process.Kill()
		call.Wait()
		_ = process.Close() // it may report the kill

		p.driver = p.open(p.program, target)
		for range 2 {
			p.expectReturn(id, "kept-1")
		}
		if got := p.content(target, "kept-1"); got != newest {
			p.Errorf("the kept point has %s, want %s", got, newest)
		}
	})
}

// quotaUsage returns how many bytes count against the quota of the pool of volumes.
func (l *lab) quotaUsage(conn *rados.Conn) uint64 {
	l.Helper()
	raw, _, err := conn.MonCommand([]byte(`{"prefix": "osd pool get-quota", "pool": "volumes", "format": "json"}`))
	l.check(err)
	var quota struct {
		Bytes uint64 `json:"current_num_bytes"`
	}
	l.check(json.Unmarshal(raw, &quota))
	return quota.Bytes
}

// awaitStatistics returns the usage of the quota once it has stayed the same for longer than Ceph delays it.
func (l *lab) awaitStatistics(conn *rados.Conn) (used uint64) {
	l.Helper()
	const delay, noise = 12 * time.Second, 1 << 20
	since := time.Now()
	l.eventually(3*time.Minute, "the statistics are current", func() error {
		if now := l.quotaUsage(conn); max(now, used)-min(now, used) > noise {
			used = now
			since = time.Now()
		}
		if time.Since(since) < delay {
			return fmt.Errorf("the pool stores %d bytes", used)
		}
		return nil
	})
	return used
}

func TestSimultaneousReturnsOfTwoMembersDoNotFillThePool(t *testing.T) {
	const count, changed, fitting = 6, 16 << 20, 2
	n := newNovaLab(newLab(t), ours)
	n.token()
	members := []driverhost.Driver{n.driver, n.open(n.program, "default")}
	instances := make([]*pointLab, count)
	for i, v := range volumes(count) {
		instances[i] = &pointLab{novaLab: n, disks: []driverhost.Volume{v}}
		n.must(createImage(n.a, imageName(v), diskBytes))
		instances[i].change(v, func(i *ceph.Image) error {
			return errors.Join(fillRange('P', 0, changed)(i), takeSnapshotNamed(pointPrefix+"p")(i), fillRange('N', 0, changed)(i))
		})
	}
	newest := instances[0].content("default", "")

	// Each return fits by itself, with the 5% that must stay free.
	conn, _ := n.connection("a")
	lift := n.setQuota("a", "max_bytes", 1<<50)
	defer lift()
	quota := (n.awaitStatistics(conn) + fitting*changed + changed/2) * 20 / 19
	n.setQuota("a", "max_bytes", quota)

	errs := make([]error, count)
	var calls sync.WaitGroup
	for i, p := range instances {
		keeper, _ := members[i%len(members)].(driverhost.PointKeeper)
		calls.Go(func() { errs[i] = keeper.ReturnToPoint(p.leased(), p.returnRequest("p", "kept-1")) })
	}
	calls.Wait()
	if used := n.awaitStatistics(conn); used > quota*19/20 {
		t.Errorf("the pool stores %d bytes, with a quota of %d", used, quota)
	}

	// The others are unchanged, and the estimate agrees.
	var refused []*pointLab
	estimator, _ := n.driver.(driverhost.ReturnEstimator)
	for i, p := range instances {
		if errs[i] == nil {
			continue
		}
		refused = append(refused, p)
		if !errors.Is(errs[i], syscall.ENOSPC) || p.content("default", "") != newest || len(p.pointsOf("default", p.disks[0])) != 1 {
			t.Errorf("got %v, want ENOSPC and no change", errs[i])
		}
		demands, err := estimator.EstimateReturn(p.leased(), p.pointRequest("p"))
		if err != nil || !slices.ContainsFunc(demands, func(d driverhost.ReturnDemand) bool { return d.Needed == changed && !d.Fits() }) {
			t.Errorf("got the estimate %+v, %v; want %d bytes that do not fit", demands, err, changed)
		}
	}
	if len(refused) != count-fitting {
		t.Fatalf("got %v, want %d returns", errs, fitting)
	}
	t.Log(errors.Join(errs...))

	// A repeated call does not plan again. It does not even open the image, so it misses a server.
	guest, err := ceph.OpenImage(n.a, imageName(refused[0].disks[0]), ceph.NoSnapshot)
	n.must(err)
	keeper, _ := members[slices.Index(instances, refused[0])%len(members)].(driverhost.PointKeeper)
	if err := keeper.ReturnToPoint(n.leased(), refused[0].returnRequest("p", "kept-1")); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v, want ENOSPC again", err)
	}
	n.must(guest.Close())

	lift()
	n.eventually(time.Minute, "a refused return succeeds", func() error {
		return keeper.ReturnToPoint(n.leased(), refused[0].returnRequest("p", "kept-1"))
	})
	refused[0].expectReturn("p", "kept-1")
}

func TestG17_BlankDiskWithAPointSurvivesASiteLossDuringTheNextPoint(t *testing.T) {
	p := &pointLab{novaLab: newNovaLab(newLab(t), oursWithSnapshots), disks: volumes(1)}
	blank := p.disks[0]
	p.createForSlowCopies(p.disks)
	p.replicated(p.b, p.disks, p.sums(p.a, p.disks))
	id := p.usablePoint()
	want := p.content("default", id)

	// The copy that carries the next point has enough data to be interrupted.
	p.change(blank, func(i *ceph.Image) error {
		return errors.Join(writeLetter('Z')(i), takeSnapshotNamed(pointPrefix+"later")(i), takeMirrorSnapshot(i))
	})
	p.killMirrorAt(p.disks, 1, 'Z')
	p.control("kill a")
	defer p.control("start a")
	if got := p.letters(blank); got != ".Z" {
		t.Fatalf("the copy was not interrupted: the replica holds %q", got)
	}

	p.forcedFailover(p.failoverOf(false, p.disks))
	p.active = target
	p.expectChanged(id, "-")
	if got := p.content(target, ""); got != want || p.letters(blank) != "." {
		t.Errorf("got %s, want the blank disk %s", got, want)
	}
}
