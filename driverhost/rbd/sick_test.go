//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

func missedAtA(v driverhost.Volume) driverhost.Volume {
	v.Missed = true
	v.Site = rbd.Primary
	return v
}

// TestSickVolumeFailsAlone makes each kind of object unreadable at the target, for one volume at a time.
func TestSickVolumeFailsAlone(t *testing.T) {
	for mode, parts := range map[rbd.Mirroring][]string{
		rbd.Journal:  {"header", "id", "object map", "journal", "journal data 1"},
		rbd.Snapshot: {"header", "object map"},
	} {
		t.Run(string(mode), func(t *testing.T) {
			w := newLab(t).newWidePool()
			d := w.driver(mode)
			unused := w.replicatedVolumes(d, 2*len(parts)+5)
			for _, part := range parts {
				healthy := unused[0]
				sick, heal := w.sicken(part, unused[1:], unused[:1])
				unused = withoutVolume(unused[1:], sick)
				w.Logf("the %s of %s is unreadable", part, sick.ID)
				w.failsAlone(d, healthy, sick, heal)
			}
		})
	}
}

func withoutVolume(all []driverhost.Volume, omitted driverhost.Volume) (rest []driverhost.Volume) {
	for _, v := range all {
		if v.ID != omitted.ID {
			rest = append(rest, v)
		}
	}
	return rest
}

// failsAlone fails two volumes over as a group, which leaves the other volumes of the pool to the next round.
func (w *widePool) failsAlone(d *rbd.Driver, healthy, sick driverhost.Volume, heal func()) {
	w.Helper()
	group := uuid.NewString()
	healthy.Group = group
	sick.Group = group
	want := w.sums(w.a, []driverhost.Volume{healthy, sick})
	results := w.forceToB(d, driverhost.FailoverRequest{
		From: rbd.Primary, Volumes: []driverhost.Volume{healthy, sick},
		Group: group, Groups: []driverhost.GroupMove{{ID: group, From: rbd.Primary, Target: target}},
	})
	if r := results[sick.ID]; !r.Failed || !r.Pending || !strings.Contains(r.Error, "placement group") || results[healthy.ID].Failed {
		w.Fatalf("got %+v, want that only %s is pending, because of a placement group", results, sick.ID)
	}

	// A server writes to the healthy volume throughout the completion.
	server, err := ceph.OpenImage(w.open("b"), "volume-"+healthy.ID, ceph.NoSnapshot)
	w.must(err)
	defer server.Close()
	_, err = server.WriteAt([]byte("before"), written)
	w.must(errors.Join(err, server.Flush()))

	heal()
	results = w.forceToB(d, driverhost.FailoverRequest{
		From: target, Completes: true, Volumes: []driverhost.Volume{missedAtA(sick)},
		Group: group, Groups: []driverhost.GroupMove{{ID: group, From: target, Target: target}},
	})
	if results[sick.ID].Failed {
		w.Fatalf("the completion: got %+v", results)
	}
	_, err = server.WriteAt([]byte("after"), written)
	w.must(errors.Join(err, server.Flush()))
	if got := w.sums(w.b, []driverhost.Volume{healthy, sick}); got != want {
		w.Errorf("site b has\n%s\nwant\n%s", got, want)
	}
	w.must(write(w.b, sick, "after the completion"))
	if primary, err := isPrimary(w.a, sick); primary || err != nil {
		w.Errorf("the volume is primary at both sites: %v", err)
	}
}

// TestVolumeThatSickensDuringItsPromotionFailsAlone loses a placement group after the driver has found it working.
func TestVolumeThatSickensDuringItsPromotionFailsAlone(t *testing.T) {
	w := newLab(t).newWidePool()
	d := w.driver(rbd.Journal)
	all := w.replicatedVolumes(d, 6)
	healthy := all[0]
	sick, heal := w.sicken("header", all[1:], all[:1])
	heal()
	group := w.groupOf(w.parts(sick)["header"])

	// Without a mirror daemon, no demotion arrives, and the driver keeps opening the images for a while.
	defer w.stall("b", "mirror", 2*time.Minute)()
	var results map[string]driverhost.VolumeResult
	var failover sync.WaitGroup
	failover.Go(func() {
		results = w.forceToB(d, driverhost.FailoverRequest{From: rbd.Primary, Volumes: []driverhost.Volume{healthy, sick}})
	})
	w.eventually(time.Minute, "the target is open", func() error {
		sites, err := d.Sites(t.Context())
		if err != nil || !sites[1].InUse {
			return fmt.Errorf("got %+v, %w", sites, err)
		}
		return nil
	})
	heal = w.deactivate(group)
	failover.Wait()
	if !results[sick.ID].Pending || results[healthy.ID].Failed {
		t.Fatalf("got %+v, want that only %s is pending", results, sick.ID)
	}

	// The member must continue to serve.
	ctx, cancel := driverhost.WithProgressTimeout(t.Context(), 20*time.Second)
	defer cancel()
	stats, err := d.Stats(ctx)
	if err != nil || len(stats.Strays) > 0 || !strings.Contains(fmt.Sprint(stats.Unreadable), sick.ID) {
		t.Errorf("Stats: got %+v, %v, want that %s is unreadable", stats, err, sick.ID)
	}
	w.must(d.Tend(ctx, driverhost.TendRequest{Token: driverhost.Token{Epoch: w.epoch, Claim: 1}}))
	found, err := d.Find(ctx, driverhost.FindRequest{ActiveBackendID: target, Volumes: []driverhost.Volume{healthy, missedAtA(sick)}})
	if err != nil || len(found.Volumes) != 1 || found.Volumes[0].Site != target {
		t.Errorf("Find: got %+v, %v, want only the healthy volume", found, err)
	}
	heal()
}

// TestUnreadableReplicaIsReportedBeforeAFailover loses an object that neither the driver nor an idle mirror daemon reads.
func TestUnreadableReplicaIsReportedBeforeAFailover(t *testing.T) {
	w := newLab(t).newWidePool()
	d := w.driver(rbd.Journal)
	all := w.replicatedVolumes(d, 3)
	sick, heal := w.sicken("object map", all, all)
	awaitStats := func(what string, holds func(driverhost.Stats) bool) {
		t.Helper()
		w.eventually(2*time.Minute, what, func() error {
			ctx, cancel := driverhost.WithProgressTimeout(t.Context(), 20*time.Second)
			defer cancel()
			if stats, err := d.Stats(ctx); !holds(stats) {
				return errors.Join(fmt.Errorf("got %+v", stats), err)
			}
			return nil
		})
	}
	blamed := func(stats driverhost.Stats) (ids []string) {
		for _, r := range stats.Replicas {
			if r.State == driverhost.ReplicaBroken && strings.Contains(r.Error, "placement group") {
				ids = append(ids, r.StorageID)
			}
		}
		return ids
	}
	hasFault := func(stats driverhost.Stats) bool {
		return slices.ContainsFunc(stats.SetupFaults, func(f driverhost.SetupFault) bool {
			return f.Code == driverhost.SetupUnreadable && f.BackendID == target && strings.Contains(f.Message, sick.ID)
		})
	}

	awaitStats("only its replica is broken", func(stats driverhost.Stats) bool {
		return slices.Equal(blamed(stats), []string{sick.ID}) && !hasFault(stats)
	})
	w.control("kill a")
	defer w.control("start a")
	awaitStats("the target has a fault after the site loss", hasFault)
	heal()
	awaitStats("the fault has ended", func(stats driverhost.Stats) bool { return len(stats.Targets) > 0 && !hasFault(stats) })
}

// TestVolumeWithUnreadableDataIsPromoted loses a placement group that only servers need.
func TestVolumeWithUnreadableDataIsPromoted(t *testing.T) {
	w := newLab(t).newWidePool()
	d := w.driver(rbd.Journal)
	all := w.replicatedVolumes(d, 6)
	for _, v := range all {
		parts := w.parts(v)
		group := w.groupOf(parts["data"])
		delete(parts, "data")
		if w.holdsAny(group, slices.AppendSeq(poolObjects(), maps.Values(parts))) {
			continue
		}
		one := []driverhost.Volume{v}
		want := w.sums(w.a, one)
		heal := w.deactivate(group)
		if results := w.forceToB(d, driverhost.FailoverRequest{From: rbd.Primary, Volumes: one}); results[v.ID].Failed {
			t.Errorf("got %+v, want a promotion", results)
		}
		heal()
		if got := w.sums(w.b, one); got != want {
			t.Errorf("site b has %s, want %s", got, want)
		}
		return
	}
	t.Fatal("no placement group holds only the data of a volume: run the test again")
}

// TestFailbackClosesALatePromotion has a request that timed out take effect after its failover.
func TestFailbackClosesALatePromotion(t *testing.T) {
	w := newLab(t).newWidePool()
	d := w.driver(rbd.Journal)
	late := missedAtA(w.replicatedVolumes(d, 1)[0])
	want := w.sums(w.a, []driverhost.Volume{late})
	w.forceToB(d, driverhost.FailoverRequest{From: rbd.Primary})
	w.eventually(2*time.Minute, "promoted late", func() error {
		image, err := ceph.OpenImage(w.b, "volume-"+late.ID, ceph.NoSnapshot)
		if err != nil {
			return err
		}
		return errors.Join(image.MirrorPromote(false), image.Close())
	})

	req := driverhost.FailoverRequest{Token: w.token(), ID: "back", From: target, Target: rbd.Primary, Planned: true, Volumes: []driverhost.Volume{late}}
	w.must(patient(func() error {
		return d.Demote(t.Context(), driverhost.DemoteRequest{Token: req.Token, ID: req.ID, From: req.From, Target: req.Target})
	}))
	w.failOver(d, req, driverhost.OldSiteUnreachable)
	if primary, err := isPrimary(w.b, late); primary || err != nil {
		t.Errorf("the volume is primary at both sites: %v", err)
	}
	if got := w.sums(w.a, []driverhost.Volume{late}); got != want {
		t.Errorf("site a has %s, want %s", got, want)
	}
}

// TestUnreadablePoolObjectIsNamed loses an object without which no volume can fail over.
func TestUnreadablePoolObjectIsNamed(t *testing.T) {
	w := newLab(t).newWidePool()
	d := w.driver(rbd.Journal)
	all := volumes(1)
	w.create(d, w.token(), all)
	group := w.groupOf("rbd_directory")
	w.deactivate(group)

	_, err := d.Failover(t.Context(), driverhost.FailoverRequest{Token: w.token(), ID: "f", From: rbd.Primary, Target: target, Volumes: all})
	if !errors.Is(err, driverhost.ErrNotBegun) || !strings.Contains(err.Error(), "placement group "+group) {
		t.Errorf("got %v, want that nothing has begun because of placement group %s", err, group)
	}
	w.must(write(w.a, all[0], "the active site still serves"))
	w.eventually(time.Minute, "the site's report names the cause", func() error {
		sites, err := d.Sites(t.Context())
		if err != nil || !strings.Contains(sites[1].Error, "placement group "+group) {
			return fmt.Errorf("got %+v, %w", sites, err)
		}
		return nil
	})
}

// TestPendingVolume takes a sick volume through a deployment: its only whole copy outlives the resync of its
// site, and a repeated failover promotes it (G17).
func TestPendingVolume(t *testing.T) { withEach(t, pendingVolume) }

func pendingVolume(t *testing.T, driver program) {
	w := newLab(t).newWidePool()
	n := w.startDeployment("lockstep", w.program(driver), 1)
	all := n.create(4)
	w.writeAll(w.a, all, "before the disaster")
	w.replicated(w.b, all, w.sums(w.a, all))
	w.control("kill a")
	sick, heal := w.sicken("header", all, all) // the resync reads the data of all other volumes
	healthy := withoutVolume(all, sick)
	want := w.sums(w.b, healthy)

	if f := n.requestFailover(target, client.Forced); f.Phase != client.PhaseDone || f.Results.Failed == 0 {
		t.Fatalf("got %+v, want a failover without the sick volume", f)
	}
	n.settled(target)
	n.available(healthy)
	if got := w.sums(w.b, healthy); got != want {
		t.Errorf("site b has %s, want %s", got, want)
	}
	for _, command := range []string{"status", "protection"} {
		n.shows(time.Minute, "lockstep failover "+clusterName+" "+target+" --wait", command)
	}

	w.control("start a")
	a := w.open("a")
	n.eventually(3*time.Minute, "reprotect accepted", func() error {
		_, err := n.api.Reprotect(t.Context(), clusterName, "default", "")
		return err
	})
	want = w.sums(a, []driverhost.Volume{sick})
	n.eventually(5*time.Minute, "resynced", func() error {
		cl, err := n.api.Cluster(t.Context(), clusterName)
		if err != nil || len(cl.OldSites) != 0 || !cl.Settled() {
			return fmt.Errorf("got %+v, %w", cl.OldSites, err)
		}
		return nil
	})
	if primary, err := isPrimary(a, sick); primary || err != nil {
		t.Fatalf("the former primary must keep the volume, demoted: primary %v, %v", primary, err)
	}

	heal()
	if f := n.requestFailover(target, client.Forced); !f.Completes || f.Phase != client.PhaseDone || f.Partial() {
		t.Fatalf("got %+v, want a completion", f)
	}
	n.available(all)
	if got := w.sums(w.b, []driverhost.Volume{sick}); got != want {
		t.Errorf("site b has %s, want %s", got, want)
	}
	w.writeAll(w.b, all, "after the completion")
}
