//go:build ceph

package rbd_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// awaitStats waits for a measurement that satisfies a condition.
func (d *drilled) awaitStats(what string, holds func(driverhost.Stats) bool) (stats driverhost.Stats) {
	d.Helper()
	d.eventually(2*time.Minute, what, func() (err error) {
		stats, err = d.driver.Stats(d.leased())
		if err == nil && !holds(stats) {
			return fmt.Errorf("got %+v", stats)
		}
		return err
	})
	return stats
}

func (d *drilled) awaitReplica(v driverhost.Volume, what string, holds func(driverhost.ReplicaStats) bool) driverhost.Stats {
	d.Helper()
	return d.awaitStats(what, func(stats driverhost.Stats) bool { return holds(replicaOf(stats, v)) })
}

func replicaOf(stats driverhost.Stats, v driverhost.Volume) driverhost.ReplicaStats {
	for _, r := range stats.Replicas {
		if r.StorageID == v.ID {
			return r
		}
	}
	return driverhost.ReplicaStats{}
}

// awaitFault waits until a site has a set-up fault, or no longer has it.
func (d *drilled) awaitFault(site string, code driverhost.SetupFaultCode, want bool) driverhost.Stats {
	d.Helper()
	return d.awaitStats(fmt.Sprintf("fault %s at %s: %t", code, site, want), func(stats driverhost.Stats) bool {
		return want == slices.ContainsFunc(stats.SetupFaults, func(f driverhost.SetupFault) bool {
			return f.BackendID == site && f.Code == code && f.Remedy != ""
		})
	})
}

func (d *drilled) serveAtPrimary() driverhost.Token {
	d.Helper()
	token := d.token()
	d.must(d.driver.FailoverCompleted(d.leased(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: "default"}))
	return token
}

// writeContinuously writes to a volume until the test ends.
func (d *drilled) writeContinuously(v driverhost.Volume) {
	d.Helper()
	image, err := ceph.OpenImage(d.client("a"), "volume-"+v.ID, ceph.NoSnapshot)
	d.must(err)
	var writer sync.WaitGroup
	d.Cleanup(writer.Wait)
	writer.Go(func() {
		defer image.Close()
		for pace := time.Tick(100 * time.Millisecond); d.Context().Err() == nil; <-pace {
			_, err := image.WriteAt([]byte("busy"), 0)
			if err = errors.Join(err, image.Flush()); err != nil {
				d.Error(err)
				return
			}
		}
	})
}

func TestEachVolumeHasItsOwnRecoveryPoint(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		d := newDrilled(t, driver)
		all := d.filled(3)
		busy, idle, broken := all[0], all[1], all[2]
		d.serveAtPrimary()
		d.writeContinuously(busy)
		d.tool("rbd", "journal", "client", "disconnect", "--pool", "volumes", "--image", "volume-"+broken.ID)
		after := func(moment time.Time) func(driverhost.ReplicaStats) bool {
			return func(r driverhost.ReplicaStats) bool { return r.RecoveryPoint.After(moment) }
		}

		d.awaitReplica(busy, "the busy volume advances", after(time.Now()))
		stats := d.awaitReplica(broken, "the broken one is named", func(r driverhost.ReplicaStats) bool { return r.State == driverhost.ReplicaBroken })
		if got := stats.Targets[0]; !got.Healthy || got.Unhealthy == 0 || replicaOf(stats, busy).State != driverhost.ReplicaReplicating {
			t.Errorf("the broken volume affects the others: %+v", stats)
		}

		// While nothing is sent, only the idle volume has all its writes.
		defer d.stall("b", "mirror", 2*time.Minute)()
		stopped := time.Now()
		stats = d.awaitReplica(idle, "the idle volume advances", after(stopped))
		if got := replicaOf(stats, busy).RecoveryPoint; got.IsZero() || got.After(stopped) {
			t.Errorf("the busy volume has the recovery point %v, but replication stopped at %v", got, stopped)
		}
	})
}

func TestSetupFaultsAreNamed(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		d := newDrilled(t, driver)
		token := d.serveAtPrimary()
		d.awaitStats("no faults", func(stats driverhost.Stats) bool { return len(stats.SetupFaults) == 0 })

		d.must(ceph.SetMirrorMode(d.a, ceph.MirrorModePool))
		v := volumes(1)[0]
		v.Type.ExtraSpecs = map[string]string{"replication_enabled": "<is> True"}
		_, err := d.driver.CreateVolume(d.leased(), driverhost.VolumeRequest{Token: token, Volume: v})
		if err == nil || !strings.Contains(err.Error(), "rbd mirror pool enable volumes image") {
			t.Errorf("create a volume in the mode pool: got %v, want the remedy", err)
		}
		d.awaitFault("default", driverhost.SetupPoolMode, true)
		d.must(ceph.SetMirrorMode(d.a, ceph.MirrorModeImage))

		peers, err := ceph.ListMirrorPeerSite(d.a)
		d.must(err)
		d.must(ceph.SetMirrorPeerSiteDirection(d.a, peers[0].UUID, ceph.MirrorPeerDirectionTx))
		d.control("kill b mirror")
		d.awaitFault("default", driverhost.SetupPeer, true)
		d.must(ceph.SetMirrorPeerSiteDirection(d.a, peers[0].UUID, ceph.MirrorPeerDirectionRxTx))
		if stats := d.awaitFault(target, driverhost.SetupMirrorDaemon, true); stats.Targets[0].Healthy {
			t.Error("the target is healthy without a mirror daemon")
		}

		d.control("mirror b")
		d.awaitStats("no faults again", func(stats driverhost.Stats) bool { return len(stats.SetupFaults) == 0 })
	})
}

func TestBothSitesScheduleSnapshotsForTheRPOTarget(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		d := newDrilled(t, driver)
		v := volumes(1)[0]
		d.create(d.driverWith("default", snapshotMode), d.token(), []driverhost.Volume{v})
		token := d.serveAtPrimary()
		schedule := func(site string, args ...string) string {
			return d.toolAt(site, "rbd", slices.Concat([]string{"mirror", "snapshot", "schedule"}, args, []string{"--pool", "volumes"})...)
		}
		for _, site := range []string{"a", "b"} {
			schedule(site, "add", "3h")
			defer schedule(site, "remove")
		}
		schedule("a", "add", "1d", "--image", "volume-"+v.ID)
		d.awaitReplica(v, "the volume is measured", func(r driverhost.ReplicaStats) bool { return r.State != "" })

		tender, _ := d.driver.(driverhost.Tender)
		for _, tc := range []struct {
			target time.Duration
			want   string
		}{{5 * time.Minute, "every 2m"}, {time.Minute, "every 1m"}, {2 * time.Hour, "every 1h"}} {
			d.must(tender.Tend(d.leased(), driverhost.TendRequest{Token: token, RPOTarget: tc.target}))
			for _, site := range []string{"a", "b"} {
				got := schedule(site, "ls")
				if !strings.Contains(got, tc.want) || !strings.Contains(got, "every 3h") || strings.Count(got, "every") != 2 {
					t.Errorf("target %v: site %s has %q, want %s beside the operator's schedule", tc.target, site, got, tc.want)
				}
			}
			d.awaitFault("default", driverhost.SetupSchedule, tc.target == time.Minute)
		}
		if got := schedule("a", "ls", "--image", "volume-"+v.ID); !strings.Contains(got, "every 1m") {
			t.Errorf("the image has the schedule %q, which overrides that of the pool", got)
		}
		d.must(d.driver.DeleteVolume(d.leased(), driverhost.VolumeRequest{Token: token, Volume: v}))
	})
}

func TestAManagerThatAnswersLateIsReportedAndSurvived(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		d := newDrilled(t, driver)
		v := volumes(1)[0]
		d.create(d.driverWith("default", snapshotMode), d.token(), []driverhost.Volume{v})
		token := d.serveAtPrimary()
		d.awaitReplica(v, "the volume is measured", func(r driverhost.ReplicaStats) bool { return r.State != "" })
		tender, _ := d.driver.(driverhost.Tender)
		tendUntil := func(what string, wantFault bool) {
			d.awaitStats(what, func(stats driverhost.Stats) bool {
				ctx, cancel := context.WithTimeout(d.leased(), 6*time.Second) // as the agent does
				defer cancel()
				err := tender.Tend(ctx, driverhost.TendRequest{Token: token, RPOTarget: time.Hour})
				if errors.Is(err, driverhost.ErrDriverLost) {
					t.Fatal(err)
				}
				return wantFault == slices.ContainsFunc(stats.SetupFaults, func(f driverhost.SetupFault) bool {
					return f.Code == driverhost.SetupSchedule
				})
			})
		}

		resume := d.stall("a", "mgr", time.Minute)
		defer resume()
		tendUntil("the silent manager is reported", true)
		resume()
		tendUntil("the schedule is set", false)

		for _, site := range []string{"a", "b"} {
			d.toolAt(site, "rbd", "mirror", "snapshot", "schedule", "remove", "--pool", "volumes")
		}
		d.must(d.driver.DeleteVolume(d.leased(), driverhost.VolumeRequest{Token: token, Volume: v}))
	})
}

func TestMirrorDaemonWithoutItsClusterIsNoHeartbeat(t *testing.T) {
	d := newDrilled(t, ours)
	if err := d.b.Delete("lockstep"); !errors.Is(err, rados.ErrNotFound) { // an earlier test may have opened the target
		d.must(err)
	}
	removeReversed := d.mirrorInReverse(16)
	defer removeReversed()
	all := d.filled(2)
	d.serveAtPrimary()
	pulse := func() string {
		sites, err := d.driver.Sites(d.leased())
		d.must(err)
		return sites[1].Pulse
	}
	before := pulse()
	d.awaitReplica(all[0], "a live site has a heartbeat", func(r driverhost.ReplicaStats) bool {
		return r.State == driverhost.ReplicaReplicating && pulse() != before
	})

	for _, daemon := range []string{"mon", "mgr", "osd"} {
		d.control("kill a " + daemon)
	}
	defer d.control("start a")
	defer d.control("kill a")
	defer d.logStatusesOnFailure()
	changed := time.Now()
	d.eventually(2*time.Minute, "a greeting is missing", func() error {
		if now := pulse(); now != before || now == "" {
			before = now
			changed = time.Now()
		}
		if time.Since(changed) < 40*time.Second {
			return fmt.Errorf("the heartbeat continues, and is %q", before)
		}
		return nil
	})
}

// mirrorInReverse creates images that are primary at the target. Their ids precede those of later
// replicas, because an id begins with the number of its client's connection.
func (d *drilled) mirrorInReverse(count int) (remove func()) {
	d.Helper()
	const order = 22
	var names []string
	for i := range count {
		name := fmt.Sprint("reverse-", d.epoch, "-", i)
		_, err := ceph.Create2(d.b, name, 1<<order, ceph.FeatureExclusiveLock|ceph.FeatureJournaling, order)
		d.must(err)
		image, err := ceph.OpenImage(d.b, name, ceph.NoSnapshot)
		d.must(err)
		d.must(image.MirrorEnable(ceph.ImageMirrorModeJournal))
		d.must(image.Close())
		names = append(names, name)
	}
	d.control("mirror b")
	return func() {
		for _, name := range names {
			d.eventually(time.Minute, "removed "+name, func() error { return ceph.RemoveImage(d.b, name) })
		}
	}
}

// logStatusesOnFailure shows what the mirror daemons have reported to the target.
func (d *drilled) logStatusesOnFailure() {
	if !d.Failed() {
		return
	}
	images, err := ceph.MirrorImageGlobalStatusList(d.b, "", 0)
	d.must(err)
	for _, image := range images {
		d.Logf("image %s: %+v", image.ID, image.Status.SiteStatuses)
	}
}
