//go:build ceph

package rbd_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	objectBytes = 4 << 20
	// guestBytes is the part of a volume that these tests use.
	guestBytes = 6 * objectBytes
)

// guest is a volume whose first objects are full of data, and have reached the replica.
type guest struct {
	*drilled

	volume driverhost.Volume
	here   *rados.IOContext // the pool with the primary image
	there  *rados.IOContext
	site   string
	other  string
}

func newGuest(d *drilled) *guest {
	d.Helper()
	g := &guest{drilled: d, volume: d.filled(1)[0], here: d.a, there: d.b, site: "default", other: target}
	g.write(0, bytes.Repeat([]byte("L"), guestBytes))
	g.flush()
	if d.program.name == ours.name {
		g.mayTurnRound(g.all())
	}
	return g
}

func (g *guest) all() []driverhost.Volume { return []driverhost.Volume{g.volume} }

func (g *guest) do(action func(*ceph.Image) error) {
	g.Helper()
	g.must(onAll(g.here, g.all(), action))
}

func (g *guest) write(offset int64, data []byte) {
	g.Helper()
	g.do(func(i *ceph.Image) error {
		_, err := i.WriteAt(data, offset)
		return err
	})
}

func (g *guest) discard(offset, length uint64) {
	g.Helper()
	g.do(func(i *ceph.Image) error {
		_, err := i.Discard(offset, length)
		return err
	})
}

// snapshot takes a tenant's snapshot as the rbd command would, without the driver's precautions.
func (g *guest) snapshot() (id string) {
	g.Helper()
	id = uuid.NewString()
	g.do(func(i *ceph.Image) error {
		_, err := i.CreateSnapshot("snapshot-" + id)
		return err
	})
	return id
}

// flush waits until rbd-mirror has copied everything.
func (g *guest) flush() {
	g.Helper()
	value := uuid.NewString()
	g.do(func(i *ceph.Image) error { return errors.Join(i.SetMetadata("test", value), g.sendOne(i)) })
	g.eventually(2*time.Minute, "copied", func() error {
		return openAll(ceph.OpenImageReadOnly, g.there, g.all(), func(i *ceph.Image) error {
			if got, err := i.GetMetadata("test"); got != value {
				return fmt.Errorf("the replica has %q: %w", got, err)
			}
			return nil
		})
	})
}

// read returns the bytes of the volume, or of a tenant's snapshot.
func (g *guest) read(pool *rados.IOContext, snapshotID string) []byte {
	g.Helper()
	name := ceph.NoSnapshot
	if snapshotID != "" {
		name = "snapshot-" + snapshotID
	}
	image, err := ceph.OpenImageReadOnly(pool, "volume-"+g.volume.ID, name)
	g.must(err)
	defer image.Close()
	data := make([]byte, guestBytes)
	_, err = image.ReadAt(data, 0)
	g.must(err)
	return data
}

func (g *guest) sitesAgree(snapshotID string) bool {
	g.Helper()
	return bytes.Equal(g.read(g.here, snapshotID), g.read(g.there, snapshotID))
}

// plant changes one byte of an object behind librbd's back.
func (g *guest) plant(pool *rados.IOContext, object, offset uint64) {
	g.Helper()
	g.must(openAll(ceph.OpenImageReadOnly, pool, g.all(), func(i *ceph.Image) error {
		id, err := i.GetId()
		return errors.Join(err, pool.Write(fmt.Sprintf("rbd_data.%s.%016x", id, object), []byte("!"), offset))
	}))
}

// pass makes all calls of a pass, each with little work, and adds up their results.
func (g *guest) pass(req driverhost.VerifyRequest) (total driverhost.VerifyResult) {
	g.Helper()
	verifier, _ := g.driver.(driverhost.Verifier)
	req.Token = driverhost.Token{Epoch: g.epoch, Claim: 1}
	req.Volume = g.volume
	req.Volume.Site = g.site
	req.Target = g.other
	req.MaxBytes = cmp.Or(req.MaxBytes, 2*objectBytes)
	for !total.Done {
		var result driverhost.VerifyResult
		g.eventually(time.Minute, "compared", func() (err error) {
			result, err = verifier.VerifyReplica(g.leased(), req)
			return err
		})
		req.Offset = result.Next
		result.Work += total.Work
		result.Repaired += total.Repaired
		result.Problem += total.Problem
		result.Incomplete = result.Incomplete || total.Incomplete
		total = result
	}
	return total
}

// move fails over to the other site. between runs after the demotion.
func (g *guest) move(mode string, between func()) driverhost.FailoverResult {
	g.Helper()
	req := driverhost.FailoverRequest{Token: g.token(), ID: uuid.NewString(), From: g.site, Target: g.other, Volumes: g.all()}
	req.Planned = mode == client.Planned
	if req.Planned {
		g.must(patient(func() error { return g.driver.Demote(g.leased(), demotion(req)) }))
	}
	between()
	var result driverhost.FailoverResult
	g.must(patient(func() (err error) {
		result, err = g.driver.Failover(g.leased(), req)
		return err
	}))
	g.swapSites()
	return result
}

func (g *guest) swapSites() {
	g.here, g.there = g.there, g.here
	g.site, g.other = g.other, g.site
	g.tell(g.site, nil)
}

// zeroEverywhere discards a whole object, and the end, the middle and the start of others.
func (g *guest) zeroEverywhere() {
	g.discard(0, objectBytes)
	g.discard(objectBytes+2<<20, 2<<20)
	g.discard(2*objectBytes+1<<20, 1<<20)
	g.discard(3*objectBytes, 64<<10)
}

// truncateReplica makes rbd-mirror cut off data that no guest has touched.
func (g *guest) truncateReplica(object uint64) (snapshotID string) {
	offset := object*objectBytes + 1<<20
	g.write(int64(offset), []byte("a temporary file"))
	snapshotID = g.snapshot()
	g.discard(offset, 64<<10)
	return snapshotID
}

func bothModes(t *testing.T, test func(*guest)) {
	for _, p := range []program{ours, oursWithSnapshots} {
		t.Run(p.name, func(t *testing.T) { test(newGuest(newDrilled(t, p))) })
	}
}

func TestG17_SwitchoverAndFailbackKeepZeroedRanges(t *testing.T) {
	bothModes(t, func(g *guest) {
		for _, mode := range []string{client.Planned, client.Planned, client.Forced} {
			g.write(0, bytes.Repeat([]byte(g.site[:1]), guestBytes))
			g.flush()
			g.zeroEverywhere()
			snapshot := g.truncateReplica(4)
			want := g.read(g.here, "")
			wantSnapshot := g.read(g.here, snapshot)

			result := g.move(mode, func() {})
			if !bytes.Equal(g.read(g.here, ""), want) {
				g.Errorf("the volume has other bytes at %s after a %s failover", g.site, mode)
			}
			reported := slices.Contains(result.ChangedSnapshots, snapshot)
			if changed := !bytes.Equal(g.read(g.here, snapshot), wantSnapshot); changed != reported {
				g.Errorf("the snapshot has changed at %s: %v, but that is reported: %v", g.site, changed, reported)
			}
		}
	})
}

// The guest discards until the demotion cuts it off, so only the second comparison sees its last
// discards. Another member, which has no notes, finishes the failback.
func TestG17_SwitchoverRepairsTheLastDiscards(t *testing.T) {
	g := newGuest(newDrilled(t, oursWithSnapshots))
	for _, newExecutor := range []bool{false, true} {
		g.write(0, bytes.Repeat([]byte("L"), guestBytes))
		g.flush()
		image, err := ceph.OpenImage(g.client(poolsOf[g.site]), "volume-"+g.volume.ID, ceph.NoSnapshot)
		g.must(err)
		var discarder sync.WaitGroup
		discarder.Go(func() {
			defer image.Close()
			pace := time.Tick(100 * time.Millisecond)
			for offset := uint64(0); offset < guestBytes; offset += 64 << 10 {
				if _, err := image.Discard(offset, 64<<10); err != nil {
					return
				}
				<-pace
			}
		})
		g.move(client.Planned, func() {
			if newExecutor {
				g.driver = g.start(g.program, io.Discard)
				t.Cleanup(func() { _ = g.driver.Close() })
			}
		})
		discarder.Wait()
		if !g.sitesAgree("") {
			t.Errorf("the volume differs from the former primary (new executor: %v)", newExecutor)
		}
	}
}

func TestG17_VerificationFindsAndRepairsOneByte(t *testing.T) {
	bothModes(t, func(g *guest) {
		g.write(guestBytes, []byte("an object that ends within a chunk"))
		g.flush()
		first := g.pass(driverhost.VerifyRequest{})
		if first.Problem != "" || first.Incomplete || first.Work < guestBytes || first.Allocated != guestBytes+objectBytes {
			g.Fatalf("the first pass gives %+v", first)
		}
		if again := g.pass(driverhost.VerifyRequest{}); again.Work >= objectBytes {
			g.Errorf("a pass without changes has read data: %+v", again)
		}
		if full := g.pass(driverhost.VerifyRequest{Full: true}); full.Work < guestBytes {
			g.Errorf("a full pass has skipped data: %+v", full)
		}

		g.plant(g.there, 3, 12345)
		g.plant(g.there, 6, 7)
		found := g.pass(driverhost.VerifyRequest{})
		if want := fmt.Sprint("near byte ", 3*objectBytes+12288); !strings.Contains(found.Problem, want) || g.sitesAgree("") {
			g.Errorf("without repair, got %+v, want a problem %s, and no change", found, want)
		}
		repaired := g.pass(driverhost.VerifyRequest{Repair: true})
		if repaired.Problem != "" || repaired.Repaired != 2*4096 || !g.sitesAgree("") {
			g.Errorf("with repair, got %+v, want two repaired chunks", repaired)
		}

		// Replication continues on top of the repair.
		g.write(3*objectBytes, []byte("after the repair"))
		g.flush()
		if last := g.pass(driverhost.VerifyRequest{Full: true}); last.Problem != "" || !g.sitesAgree("") {
			g.Errorf("after a write, got %+v", last)
		}
	})
}

func TestG17_VerificationRepairsSnapshotsOrReportsThem(t *testing.T) {
	g := newGuest(newDrilled(t, oursWithSnapshots))
	before := g.snapshot()
	g.flush()
	g.zeroEverywhere()
	g.flush()
	repairable := g.snapshot()
	g.flush()
	if g.sitesAgree("") {
		t.Fatal("this Ceph replicates discards, so the test needs another way to damage a replica")
	}
	result := g.pass(driverhost.VerifyRequest{Repair: true})
	if result.Problem != "" || len(result.ChangedSnapshots) > 0 || !result.AtRisk {
		t.Errorf("got %+v", result)
	}
	for name, id := range map[string]string{"the volume": "", "the snapshot before the discards": before, "the snapshot after them": repairable} {
		if !g.sitesAgree(id) {
			t.Errorf("%s differs after the repair", name)
		}
	}

	// A later write separates the snapshot's damaged object from the image, and nothing can write to it.
	g.discard(5*objectBytes+1<<20, 1<<20)
	g.flush()
	lost := g.snapshot()
	g.flush()
	g.write(5*objectBytes, []byte("a later write"))
	g.flush()
	result = g.pass(driverhost.VerifyRequest{Repair: true})
	if !slices.Equal(result.ChangedSnapshots, []string{lost}) || g.sitesAgree(lost) || !g.sitesAgree("") {
		t.Errorf("got %+v, want that only snapshot %s has changed", result, lost)
	}
	if got := g.move(client.Planned, func() {}).ChangedSnapshots; !slices.Equal(got, []string{lost}) {
		t.Errorf("the failover reports the snapshots %q as changed, want %s", got, lost)
	}
}

func TestG17_VerificationSparesAFormerPrimaryThatMayBeIntact(t *testing.T) {
	check := func(g *guest, failOver func()) {
		g.plant(g.there, 2, 99)
		failOver()
		g.flush()
		want := g.read(g.there, "")
		result := g.pass(driverhost.VerifyRequest{Repair: true})
		if !strings.Contains(result.Problem, "may be the intact copy") || !bytes.Equal(g.read(g.there, ""), want) {
			g.Errorf("got %+v, want a problem, and the former primary unchanged", result)
		}
		result = g.pass(driverhost.VerifyRequest{Repair: true, TrustVolume: true})
		if result.Problem != "" || !g.sitesAgree("") {
			g.Errorf("with the operator's consent, got %+v, want a repair", result)
		}
	}
	t.Run("forced failover", func(t *testing.T) {
		g := newGuest(newDrilled(t, ours))
		check(g, func() { g.move(client.Forced, func() {}) })
	})
	t.Run("failover by an earlier release", func(t *testing.T) {
		g := newGuest(newDrilled(t, oursWithSnapshots))
		check(g, func() {
			g.switchByHand(g.here, g.there, g.all())
			g.swapSites()
		})
	})
}

func TestG17_DifferenceThatCannotBeRepairedIsReported(t *testing.T) {
	g := newGuest(newDrilled(t, oursWithSnapshots))
	g.plant(g.there, 1, 5)
	defer g.setQuota("b", "max_bytes", 1)()
	g.eventually(2*time.Minute, "the target is full", func() error {
		stats, _ := g.driver.Stats(g.leased())
		if !slices.ContainsFunc(stats.SetupFaults, func(f driverhost.SetupFault) bool { return f.Code == driverhost.SetupPoolFull }) {
			return fmt.Errorf("got %+v", stats.SetupFaults)
		}
		return nil
	})
	if result := g.pass(driverhost.VerifyRequest{Repair: true}); !strings.Contains(result.Problem, "cannot be repaired now") {
		t.Errorf("got %+v, want a problem", result)
	}
}

func TestVerificationRaisesNoFalseAlarmUnderWrites(t *testing.T) {
	bothModes(t, func(g *guest) {
		image, err := ceph.OpenImage(g.client("a"), "volume-"+g.volume.ID, ceph.NoSnapshot)
		g.must(err)
		stop := make(chan struct{})
		var writer sync.WaitGroup
		writer.Go(func() {
			defer image.Close()
			chance := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // it must repeat
			pace := time.Tick(20 * time.Millisecond)
			for n := 1; ; n++ {
				_, err := image.WriteAt(fmt.Append(nil, n), chance.Int64N(guestBytes-16))
				if err == nil && n%50 == 0 {
					err = g.sendOne(image)
				}
				if err != nil {
					g.Error(err)
					return
				}
				select {
				case <-stop:
					return
				case <-pace:
				}
			}
		})
		defer writer.Wait()
		defer close(stop)
		for range 3 {
			if result := g.pass(driverhost.VerifyRequest{Full: true, Repair: true}); result.Problem != "" || result.Repaired > 0 || result.Incomplete {
				g.Errorf("got %+v", result)
			}
		}
		g.plant(g.there, 1, 77)
		if result := g.pass(driverhost.VerifyRequest{Full: true}); result.Problem == "" {
			g.Errorf("the writes have hidden a planted byte: %+v", result)
		}
	})
}
