//go:build ceph

package rbd_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/cephcost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

// spreadObjects is how many objects a spread volume has. Each quick pass sweeps an eighth of them.
const spreadObjects = 256

// spread gives each object of the volume some data, and has the replica compared until the sweep is past the
// objects that the tests change.
func (g *guest) spread() {
	g.Helper()
	g.do(func(i *ceph.Image) (err error) {
		for object := int64(guestBytes / objectBytes); object < spreadObjects && err == nil; object++ {
			_, err = i.WriteAt([]byte("spread"), object*objectBytes)
		}
		return err
	})
	g.flush()
	if first := g.quickPass(); first.Problem != "" || first.Incomplete || first.Repaired > 0 {
		g.Fatalf("the first pass gives %+v", first)
	}
}

func (g *guest) quickPass() driverhost.VerifyResult {
	g.Helper()
	return g.pass(driverhost.VerifyRequest{Quick: true, Repair: true})
}

// baselines counts the mirror snapshots of the volume at site a, and those that the driver retains.
func (g *guest) baselines() (all, retained int) {
	g.Helper()
	listed := g.toolAt("a", "rbd", "snap", "ls", "--all", "volumes/volume-"+g.volume.ID)
	return strings.Count(listed, ".mirror.primary."), strings.Count(listed, "lockstep-verification")
}

func TestAQuickPassCostsWhatHasChanged(t *testing.T) {
	bothModes(t, func(g *guest) {
		g.spread()
		var idle, exact driverhost.VerifyResult
		quickRequests := g.fewestRequestsAtB(func() { idle = g.quickPass() })
		exactRequests := g.fewestRequestsAtB(func() { exact = g.oneCall(driverhost.VerifyRequest{}) })
		g.Logf("requests at the replica: %d in a quick pass, %d in one that asks about %d objects", quickRequests, exactRequests, spreadObjects)
		if want := int64(cephcost.Call + cephcost.SweptObjects*cephcost.Stat); idle.Work != want {
			g.Errorf("a pass without changes has the work %d, want %d", idle.Work, want)
		}
		if want := int64(cephcost.Call + spreadObjects*cephcost.Stat); exact.Work != want {
			g.Errorf("a pass that is not quick has the work %d, want %d", exact.Work, want)
		}
		if charged := int(idle.Work / cephcost.Stat); quickRequests > 3*charged/2 || quickRequests > exactRequests-spreadObjects/2 {
			g.Errorf("the quick pass makes %d requests, and is charged for %d", quickRequests, charged)
		}

		// Ceph removes the mirror snapshots of all but the last of these writes.
		for object := range int64(3) {
			g.write(object*objectBytes, []byte("a change"))
			g.flush()
		}
		asked := int64(spreadObjects)
		if g.program.name == oursWithSnapshots.name {
			asked = cephcost.SweptObjects + 3
		}
		g.eventually(time.Minute, "the changes are compared", func() error { // a journal's position is saved late
			got := g.oneCall(driverhost.VerifyRequest{Quick: true}).Work
			if want := cephcost.Call + asked*cephcost.Stat + 3*objectBytes; got != want {
				return fmt.Errorf("a pass over three changed objects has the work %d, want %d", got, want)
			}
			return nil
		})
	})
}

// oneCall makes a whole pass in one call.
func (g *guest) oneCall(req driverhost.VerifyRequest) driverhost.VerifyResult {
	g.Helper()
	req.MaxBytes = 1 << 30
	return g.pass(req)
}

// fewestRequestsAtB repeats an action, because the mirror daemon makes requests too.
func (g *guest) fewestRequestsAtB(action func()) int {
	var counts []int
	for range 2 {
		before := g.requestsAtB()
		action()
		counts = append(counts, g.requestsAtB()-before)
	}
	return slices.Min(counts)
}

func TestG17_AQuickPassRepairsZeroedRanges(t *testing.T) {
	g := newGuest(newDrilled(t, oursWithSnapshots))
	g.spread()
	repairs := func(what string) {
		t.Helper()
		for range 2 {
			g.flush() // removes the mirror snapshots that the change was copied with
		}
		if g.sitesAgree("") {
			t.Fatalf("%s has not damaged the replica", what)
		}
		if result := g.quickPass(); result.Repaired == 0 || result.Problem != "" || !g.sitesAgree("") {
			t.Errorf("after %s, got %+v, want a repair", what, result)
		}
	}

	g.zeroEverywhere()
	g.flush()
	repairs("discards")

	g.write(0, []byte("a temporary file in an object that is absent before and after"))
	g.flush()
	g.discard(0, objectBytes)
	g.flush()
	repairs("a write and a discard")

	g.discard(5*objectBytes+1<<20, 1<<20)
	g.snapshot()
	g.flush()
	repairs("a discard before a tenant's snapshot")

	// A pass that leaves a difference keeps the old baseline.
	g.discard(4*objectBytes+1<<20, 1<<20)
	g.flush()
	if result := g.pass(driverhost.VerifyRequest{Quick: true}); result.Problem == "" {
		t.Errorf("without a repair, got %+v", result)
	}
	repairs("a pass without a repair")
}

func TestG17_QuickPassesFindAWriteIntoTheReplicaInTurn(t *testing.T) {
	bothModes(t, func(g *guest) {
		g.spread()
		g.plant(g.there, 3, 12345)
		for range spreadObjects / cephcost.SweptObjects {
			g.quickPass()
		}
		if !g.sitesAgree("") {
			g.Error("the sweep has not found the planted byte")
		}
	})
}

func TestAQuickPassLeavesOldDataToTheFirstFullPass(t *testing.T) {
	bothModes(t, func(g *guest) {
		since := time.Now().Truncate(time.Second).Add(time.Second)
		<-time.After(time.Until(since))
		g.write(0, []byte("new"))
		g.flush()
		result := g.oneCall(driverhost.VerifyRequest{Quick: true, SkipBefore: since})
		if read := result.Work / objectBytes; read != 1 {
			g.Errorf("got %+v, want that one object is read", result)
		}
	})
}

func TestABaselineDoesNotOutliveItsUse(t *testing.T) {
	g := newGuest(newDrilled(t, oursWithSnapshots))
	for range 6 {
		g.quickPass()
		g.flush()
		g.flush()
	}
	if all, retained := g.baselines(); all > 4 || retained != 1 {
		t.Errorf("the image has %d mirror snapshots, and %d baselines", all, retained)
	}

	g.must(rbd.ExpireBaselines(g.leased(), g.a, time.Now().Add(-time.Hour)))
	if _, retained := g.baselines(); retained != 1 {
		t.Error("a recent baseline has expired")
	}
	g.must(rbd.ExpireBaselines(g.leased(), g.a, time.Now().Add(time.Hour)))
	if _, retained := g.baselines(); retained != 0 {
		t.Error("an old baseline has not expired")
	}

	// A baseline hinders neither a failover and a failback, nor the deletion.
	for range 2 {
		g.quickPass()
		g.write(0, []byte("written at "+g.site))
		g.zeroEverywhere()
		want := g.read(g.here, "")
		g.move(client.Planned, func() {})
		if !bytes.Equal(g.read(g.here, ""), want) {
			t.Errorf("the volume has other bytes at %s", g.site)
		}
		g.flush()
	}
	g.quickPass()
	g.must(patient(func() error {
		return g.driver.DeleteVolume(g.leased(), driverhost.VolumeRequest{Token: driverhost.Token{Epoch: g.epoch, Claim: 1}, Volume: g.volume})
	}))
	if names, err := ceph.GetImageNames(g.a); err != nil || slices.Contains(names, "volume-"+g.volume.ID) {
		t.Errorf("the image is not removed: %v", err)
	}
}

func TestG17_ASnapshotIsUncomparedUntilItHasArrived(t *testing.T) {
	g := newGuest(newDrilled(t, oursWithSnapshots))
	if stats, _ := g.driver.Stats(g.leased()); !stats.AtRisk {
		t.Error("the driver does not report the risk before a comparison")
	}
	id := g.snapshot()
	req := driverhost.VerifyRequest{Snapshots: []driverhost.Snapshot{{ID: id, Volume: g.volume}}}
	if got := g.pass(req).UncomparedSnapshots; !slices.Equal(got, []string{id}) {
		t.Errorf("before its copy, %q are uncompared", got)
	}
	g.flush()
	if got := g.pass(req); len(got.UncomparedSnapshots)+len(got.ChangedSnapshots) > 0 {
		t.Errorf("after its copy, got %+v", got)
	}
}

func TestG17_ARepairThatDoesNotTakeIsAProblem(t *testing.T) {
	for p, options := range map[*program]string{&ours: "", &oursWithSnapshots: snapshotMode} {
		t.Run(p.name, func(t *testing.T) {
			g := newGuest(newDrilled(t, *p))
			damage := func() { g.plant(g.there, 1, 5) }
			damage()
			result, err := g.driverWith("default", options).RepairAndThen(g.leased(), target, g.volume, damage)
			if err != nil || result.Repaired > 0 || !strings.Contains(result.Problem, "after a repair") {
				t.Errorf("got %+v, %v", result, err)
			}
		})
	}
}
