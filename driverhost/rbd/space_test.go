//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// monitor sends a command to the monitor of a site.
func (l *lab) monitor(site, format string, args ...any) {
	l.Helper()
	conn, _ := l.connection(site)
	if _, why, err := conn.MonCommand(fmt.Appendf(nil, format, args...)); err != nil {
		l.Errorf("%s: %v: %s", fmt.Sprintf(format, args...), err, why)
	}
}

// setQuota gives the pool a quota until the test ends, or the result is called.
func (l *lab) setQuota(site, field string, value uint64) (lift func()) {
	const command = `{"prefix": "osd pool set-quota", "pool": "volumes", "field": %q, "val": "%d"}`
	l.monitor(site, command, field, value)
	return func() { l.monitor(site, command, field, 0) }
}

// fillOSD lowers the full ratio of a site below what its OSD stores.
func (l *lab) fillOSD(site string) (lift func()) {
	set := func(nearfull, backfillfull, full float64) { // an OSD takes the greatest for its full ratio
		for name, ratio := range map[string]float64{"nearfull": nearfull, "backfillfull": backfillfull, "full": full} {
			l.monitor(site, `{"prefix": "osd set-%s-ratio", "ratio": %f}`, name, ratio)
		}
	}
	set(0.00001, 0.00002, 0.00003)
	return func() { set(0.85, 0.9, 0.95) }
}

func (d *drilled) takeSnapshot(token driverhost.Token, v driverhost.Volume) driverhost.SnapshotRequest {
	d.Helper()
	req := driverhost.SnapshotRequest{Token: token, Snapshot: driverhost.Snapshot{ID: uuid.NewString(), Volume: v}}
	_, err := d.driver.CreateSnapshot(d.leased(), req)
	d.must(err)
	return req
}

// hasUserSnapshot reports whether the image of a volume has a snapshot that a user has taken.
func (d *drilled) hasUserSnapshot(io *rados.IOContext, v driverhost.Volume) bool {
	d.Helper()
	image, err := ceph.OpenImageReadOnly(io, "volume-"+v.ID, ceph.NoSnapshot)
	d.must(err)
	defer image.Close()
	all, err := image.GetSnapshotNames()
	d.must(err)
	return slices.ContainsFunc(all, func(s ceph.SnapInfo) bool { return strings.HasPrefix(s.Name, "snapshot-") })
}

func (d *drilled) awaitReplicaSnapshot(v driverhost.Volume, want bool, meanwhile func()) { //nolint:revive // it is an expectation, and no control flag
	d.Helper()
	d.eventually(2*time.Minute, fmt.Sprintf("the replica has the snapshot: %t", want), func() error {
		meanwhile()
		if d.hasUserSnapshot(d.b, v) != want {
			return errors.New("not yet")
		}
		return nil
	})
}

func TestDeletionsWorkInAFullPool(t *testing.T) {
	for name, tc := range map[string]struct {
		program program
		fill    func(*drilled) (lift func())
	}{
		"journal, byte quota":    {tested(), func(d *drilled) func() { return d.setQuota("a", "max_bytes", 1) }},
		"journal, full OSD":      {ours, func(d *drilled) func() { return d.fillOSD("a") }},
		"snapshot, object quota": {oursWithSnapshots, func(d *drilled) func() { return d.setQuota("a", "max_objects", 1) }},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDrilled(t, tc.program)
			all := d.filled(3)
			doomed := all[0]
			kept := all[1]
			attached := all[2]
			plain := driverhost.Volume{ID: uuid.NewString(), SizeGiB: 1}
			d.create(d.driverWith("default", ""), d.token(), []driverhost.Volume{plain})
			token := d.serveAtPrimary()
			snapshots := []driverhost.SnapshotRequest{d.takeSnapshot(token, doomed), d.takeSnapshot(token, kept), d.takeSnapshot(token, plain)}
			inUse := d.takeSnapshot(token, attached)
			d.awaitReplicaSnapshot(kept, true, func() { d.send(all[1:2]) })
			server, err := ceph.OpenImage(d.client("a"), "volume-"+attached.ID, ceph.NoSnapshot)
			d.must(err)
			defer server.Close()
			_, err = server.WriteAt([]byte("takes the lock"), 0)
			d.must(errors.Join(err, server.Flush()))

			lift := tc.fill(d)
			defer lift()
			d.awaitFault("default", driverhost.SetupPoolFull, true)

			// A member restarts, and gets a token that makes the site's record longer.
			d.driver = d.open(tc.program, "default")
			token = d.token()
			token.Claim = 1 << 60
			d.must(d.driver.FailoverCompleted(d.leased(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: "default"}))
			d.awaitFault("default", driverhost.SetupPoolFull, true)

			for _, req := range snapshots {
				req.Token = token
				d.must(d.driver.DeleteSnapshot(d.leased(), req))
				if d.hasUserSnapshot(d.a, req.Snapshot.Volume) {
					t.Errorf("volume %s still has its snapshot", req.Snapshot.Volume.ID)
				}
			}
			for _, v := range []driverhost.Volume{doomed, plain} {
				d.must(d.driver.DeleteVolume(d.leased(), driverhost.VolumeRequest{Token: token, Volume: v}))
				if names, err := ceph.GetImageNames(d.a); err != nil || slices.Contains(names, "volume-"+v.ID) {
					t.Errorf("volume %s still has its image: %v", v.ID, err)
				}
			}

			// What Ceph would hold back fails at once.
			inUse.Token = token
			if err := d.driver.DeleteSnapshot(d.leased(), inUse); !errors.Is(err, driverhost.ErrBusy) || !strings.Contains(err.Error(), "is full") {
				t.Errorf("delete the snapshot of an attached volume: got %v, want a refusal with the cause", err)
			}
			_, err = d.driver.CreateVolume(d.leased(), driverhost.VolumeRequest{Token: token, Volume: volumes(1)[0]})
			_, extendErr := d.driver.ExtendVolume(d.leased(), driverhost.ExtendVolumeRequest{Token: token, Volume: kept, NewSizeGiB: 2})
			if !errors.Is(err, syscall.ENOSPC) || !errors.Is(extendErr, syscall.ENOSPC) {
				t.Errorf("create and extend: got %v and %v, want ENOSPC", err, extendErr)
			}

			// The replica loses the snapshot too, and still receives writes.
			lift()
			d.awaitFault("default", driverhost.SetupPoolFull, false)
			tender, _ := d.driver.(driverhost.Tender)
			d.awaitReplicaSnapshot(kept, false, func() {
				d.must(tender.Tend(d.leased(), driverhost.TendRequest{Token: token}))
				d.send(all[1:2])
			})
			if d.hasUserSnapshot(d.a, kept) || !d.hasUserSnapshot(d.a, attached) {
				t.Error("the deleted snapshot is back, or the refused one is gone")
			}
			d.writeAll(d.a, all[1:2], "afterwards")
			d.send(all[1:2])
			d.replicated(d.b, all[1:2], d.sums(d.a, all[1:2]))
		})
	}
}

func TestAFullTargetIsNamedAndRefused(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		d := newDrilled(t, driver)
		all := d.filled(1)
		d.serveAtPrimary()
		d.awaitReplica(all[0], "it replicates", func(r driverhost.ReplicaStats) bool { return r.State == driverhost.ReplicaReplicating })

		// The quota follows the pool, whose figures arrive late.
		defer d.setQuota("b", "max_bytes", 0)()
		stats := d.awaitStats("nearly full", func(stats driverhost.Stats) bool {
			used, err := d.b.GetPoolStats()
			d.must(err)
			d.setQuota("b", "max_objects", used.Num_objects+1)
			return slices.ContainsFunc(stats.SetupFaults, func(f driverhost.SetupFault) bool {
				return f.Code == driverhost.SetupPoolNearlyFull && f.BackendID == target
			})
		})
		if own := replicaOf(stats, all[0]); own.State != driverhost.ReplicaReplicating {
			t.Errorf("the replica at a nearly full target is %+v", own)
		}
		// Other tests may have left images that do not replicate.
		if link := stats.Targets[0]; !link.Healthy && link.Unhealthy == 0 {
			t.Errorf("a nearly full target is unhealthy: %+v", link)
		}

		defer d.setQuota("b", "max_objects", 1)()
		if stats := d.awaitFault(target, driverhost.SetupPoolFull, true); stats.Targets[0].Healthy {
			t.Error("a full target is healthy")
		}
		token := d.token()
		_, forced := d.driver.Failover(d.leased(), driverhost.FailoverRequest{Token: token, ID: "f", From: "default", Target: target, Volumes: all})
		planned := d.driver.Demote(d.leased(), driverhost.DemoteRequest{Token: token, ID: "f", From: "default", Target: target, Volumes: all})
		for _, err := range []error{forced, planned} {
			if !errors.Is(err, driverhost.ErrNotBegun) || !strings.Contains(err.Error(), "set-quota volumes max_objects") {
				t.Errorf("got %v, want a refusal with the remedy", err)
			}
		}
		d.writeAll(d.a, all, "the active site is still open")
	})
}

func TestJournalsAreMeasuredWhileTheLinkIsDown(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		const mib = 1 << 20
		d := newDrilled(t, driver)
		v := d.filled(1)[0]
		token := d.serveAtPrimary()
		before := d.awaitStats("measured", func(stats driverhost.Stats) bool { return len(stats.Journals) > 0 }).Journals[0]

		d.control("kill b mirror")
		image, err := ceph.OpenImage(d.a, "volume-"+v.ID, ceph.NoSnapshot)
		d.must(err)
		for range 80 { // more than one set of objects
			_, err := image.WriteAt([]byte(strings.Repeat("x", mib)), 0)
			d.must(errors.Join(err, image.Flush()))
		}
		d.must(image.Close())
		after := d.awaitStats("grown", func(stats driverhost.Stats) bool { return stats.Journals[0].Bytes >= before.Bytes+80*mib }).Journals[0]
		if after.BackendID != "default" || after.Bytes > before.Bytes+110*mib || after.FreeBytes == 0 {
			t.Errorf("got %+v after writing 80 MiB, and %+v before", after, before)
		}
		d.must(d.driver.DeleteVolume(d.leased(), driverhost.VolumeRequest{Token: token, Volume: v}))
	})
}

func TestAMirrorDaemonThatHangsIsNamed(t *testing.T) {
	// With a long timeout, a stopped daemon keeps its watches, like one that hangs.
	l := newLab(t)
	for _, site := range []string{"a", "b"} {
		l.toolAt(site, "ceph", "tell", "osd.0", "config", "set", "osd_client_watch_timeout", "600")
		defer l.toolAt(site, "ceph", "tell", "osd.0", "config", "set", "osd_client_watch_timeout", "30")
	}
	d := newDrilled(t, ours)
	v := d.filled(1)[0]
	d.serveAtPrimary()
	d.awaitReplica(v, "it replicates", func(r driverhost.ReplicaStats) bool { return r.State == driverhost.ReplicaReplicating })

	resume := d.stall("b", "mirror", 5*time.Minute)
	defer resume()
	stats := d.awaitFault(target, driverhost.SetupMirrorStalled, true)
	if got := replicaOf(stats, v); got.State != driverhost.ReplicaBroken || !strings.Contains(got.Error, "stalled") {
		t.Errorf("got the replica %+v", got)
	}
	resume()
	d.awaitFault(target, driverhost.SetupMirrorStalled, false)
}
