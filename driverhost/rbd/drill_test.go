//go:build ceph

package rbd_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
)

const snapshotMode = `, "mirroring": "snapshot"`

var oursWithSnapshots = program{name: "snapshot mode", path: ours.path, options: func(dir string) []byte { return options(dir, snapshotMode) }}

// drillers runs a test with both modes of mirroring.
func drillers(t *testing.T, test func(*drilled)) {
	t.Helper()
	for _, p := range []program{tested(), oursWithSnapshots} {
		t.Run(p.name, func(t *testing.T) { test(newDrilled(t, p)) })
	}
}

// drilled is a driver program at the primary site.
type drilled struct {
	*lab

	program program
	driver  driverhost.Driver
	a, b    *rados.IOContext
}

func newDrilled(t testing.TB, p program) *drilled {
	t.Helper()
	l := newLab(t)
	return &drilled{lab: l, program: p, driver: l.open(p, "default"), a: l.client("a"), b: l.client("b")}
}

func (d *drilled) leased() context.Context { return driverhost.WithDeadline(d.Context(), hour{}) }

func (d *drilled) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

// filled creates volumes, and waits until their replicas have their data.
func (d *drilled) filled(count int) []driverhost.Volume {
	d.Helper()
	all, more := volumes(count), ""
	if d.program.name == oursWithSnapshots.name {
		more = snapshotMode
	}
	d.create(d.driverWith("default", more), d.token(), all)
	d.writeAll(d.a, all, "before the drill")
	d.send(all)
	d.replicated(d.b, all, d.sums(d.a, all))
	return all
}

// send does what a schedule of mirror snapshots would.
func (d *drilled) send(all []driverhost.Volume) {
	if err := onAll(d.a, all, d.sendOne); err != nil {
		d.Error(err)
	}
}

func (d *drilled) sendOne(image *ceph.Image) (err error) {
	if d.program.name == oursWithSnapshots.name {
		_, err = image.CreateMirrorSnapshot()
	}
	return err
}

func (d *drilled) request(all []driverhost.Volume, within time.Duration) driverhost.DrillRequest {
	return driverhost.DrillRequest{Token: d.token(), ID: uuid.NewString(), Target: target, Volumes: all, Within: within}
}

func (d *drilled) driller() driverhost.Driller {
	driller, _ := d.driver.(driverhost.Driller)
	return driller
}

// end cleans up as the agent does, and checks that no copy and no snapshot of any drill is left.
func (d *drilled) end() {
	d.Helper()
	d.eventually(3*time.Minute, "cleaned up", func() error { return d.driller().EndDrill(d.leased(), d.request(nil, 45*time.Second)) })
	if left := d.leftovers(); len(left) > 0 {
		d.Errorf("drills have left %q", left)
	}
}

func (l *lab) leftovers() (left []string) {
	for _, site := range poolsOf {
		for line := range strings.Lines(l.listImagesAndSnapshots(site) + l.toolAt(site, "rbd", "trash", "ls", "--all", "volumes")) {
			if strings.Contains(line, "drill") {
				left = append(left, site+": "+line)
			}
		}
	}
	return left
}

// listImagesAndSnapshots returns a line for each image. It replaces "rbd ls --long", which can hang in Ceph 16.
func (l *lab) listImagesAndSnapshots(site string) string {
	pool := l.client(site)
	names, err := ceph.GetImageNames(pool)
	if err != nil {
		l.Fatal(err)
	}
	var lines strings.Builder
	for _, name := range names {
		var snapshots []ceph.SnapInfo
		image, err := ceph.OpenImageReadOnly(pool, name, ceph.NoSnapshot)
		if err == nil {
			snapshots, err = image.GetSnapshotNames()
			_ = image.Close()
		}
		if err != nil && !errors.Is(err, ceph.ErrNotFound) { // rbd-mirror may be replacing the image
			l.Fatal(err)
		}
		fmt.Fprintln(&lines, name, snapshots)
	}
	return lines.String()
}

// rot changes the first bytes of a replica behind the back of its mirror daemon.
func (d *drilled) rot(v driverhost.Volume) {
	d.must(onAll(d.b, []driverhost.Volume{v}, func(i *ceph.Image) error {
		info, err := i.Stat()
		if err != nil {
			return err
		}
		return d.b.Write(strings.TrimRight(info.Block_name_prefix, "\x00")+".0000000000000000", []byte("rotten"), 0)
	}))
}

func TestDrillLeavesProductionAlone(t *testing.T) {
	drillers(t, func(d *drilled) {
		all := d.filled(3)
		want, user, req := d.sums(d.a, all), d.server("a", all[0]), d.request(all, time.Minute)
		copies, err := d.driller().BeginDrill(d.leased(), req)
		d.must(err)
		for i, c := range copies {
			if c.Problem != "" || !c.Follows || !c.Writable || !c.Equal || c.Compared == 0 || c.Age < 0 || c.Age > time.Minute {
				d.Fatalf("got %+v", c)
			}
			image, err := ceph.OpenImage(d.b, req.NameOf(all[i]), ceph.NoSnapshot)
			d.must(err)
			_, err = image.WriteAt([]byte("by a tester"), 0)
			_, errSnapshot := image.CreateSnapshot("the tester's")
			d.must(errors.Join(err, errSnapshot, image.Close()))
		}
		d.end()
		ended := time.Now()
		if d.sums(d.a, all) != want || d.sums(d.b, all) != want {
			d.Error("the drill has changed a volume or a replica")
		}
		d.eventually(time.Minute, "the server still writes", func() error {
			if user.since(ended) == 0 {
				return errors.Join(errors.New("no write"), user.cutOff())
			}
			return nil
		})
	})
}

// Each server takes its lock back while the drill still works on its image.
func TestDrillsOfBusyVolumesEnd(t *testing.T) {
	drillers(t, func(d *drilled) {
		all := d.filled(4)
		for _, v := range all {
			d.server("a", v)
		}
		for range 3 {
			copies, err := d.driller().BeginDrill(d.leased(), d.request(all, time.Minute))
			d.must(err)
			for _, c := range copies {
				if c.Problem != "" {
					d.Errorf("got %+v", c)
				}
			}
			d.end()
		}
	})
}

// No test can make a write race with a snapshot, so a rotten replica stands in for its effect.
func TestDrillNamesNoDamageWhereAServerWrites(t *testing.T) {
	drillers(t, func(d *drilled) {
		all := d.filled(1)
		if d.program.name != oursWithSnapshots.name { // mirror snapshots do not race, so there it would be damage
			d.rot(all[0])
		}
		image, err := ceph.OpenImage(d.a, "volume-"+all[0].ID, ceph.NoSnapshot)
		d.must(err)
		write := func() error {
			_, err := image.WriteAt([]byte(uuid.NewString()), 8192) // in the rotten piece
			return errors.Join(err, image.Flush())
		}
		d.must(write()) // the server has the lock before the drill begins
		writing, stop := context.WithCancel(d.Context())
		ended := make(chan error, 1)
		go func() {
			var err error
			for tick := time.Tick(10 * time.Millisecond); err == nil && writing.Err() == nil; <-tick {
				err = write()
			}
			ended <- errors.Join(err, image.Close())
		}()
		copies, err := d.driller().BeginDrill(d.leased(), d.request(all, time.Minute))
		stop()
		d.must(errors.Join(err, <-ended))
		if copies[0].Problem != "" {
			d.Errorf("got %+v", copies[0])
		}
		d.end()
	})
}

func TestDrillNamesFaultyReplicasAndPredictsTheFailover(t *testing.T) {
	drillers(t, func(d *drilled) {
		all, problems := d.filled(4), []string{"", "replica is damaged", "first copy is incomplete", "no longer mirrored"}
		d.rot(all[1])
		d.must(onAll(d.a, all[2:3], func(i *ceph.Image) error { return i.RemoveMetadata(wholeKey) })) // as during its first copy
		d.send(all[2:3])
		d.must(onAll(d.a, all[3:], func(i *ceph.Image) error { return i.MirrorDisable(false) }))
		d.eventually(time.Minute, "the replica is gone", func() error {
			if _, err := sizeOf(d.b, all[3]); !errors.Is(err, ceph.ErrNotFound) {
				return fmt.Errorf("it exists: %w", err)
			}
			return nil
		})
		d.reportsUnmirrored(all[3])
		drill := d.request(all, 10*time.Second)
		copies, err := d.driller().BeginDrill(d.leased(), drill)
		d.must(err)
		for i, c := range copies {
			if !strings.Contains(c.Problem, problems[i]) || c.Problem != "" && i == 0 {
				d.Errorf("got %+v, want the problem %q", c, problems[i])
			}
		}

		d.control("kill a") // while the copies exist
		req := driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: all}
		result, err := d.driver.Failover(d.leased(), req)
		d.must(err)
		for i, v := range all {
			if failed := slices.ContainsFunc(result.Volumes, func(r driverhost.VolumeResult) bool { return r.VolumeID == v.ID && r.Failed }); failed == copies[i].Follows {
				d.Errorf("the drill said %+v, and the failover %+v", copies[i], result.Volumes)
			}
		}
		d.must(d.driver.FailoverCompleted(d.leased(), driverhost.FailoverCompletedRequest{Token: req.Token, ActiveBackendID: target}))
		if err := d.driller().EndDrill(d.leased(), d.request(nil, time.Second)); err == nil || strings.Contains(d.toolAt("b", "rbd", "ls", "volumes"), "drill") {
			d.Errorf("without the old site, the copies must go and the clean-up must stay owed: got %v", err)
		}
		d.control("start a")
		d.endsAfterALoss(drill)
	})
}

// reportsUnmirrored checks that the volume does not look protected until a drill.
func (d *drilled) reportsUnmirrored(v driverhost.Volume) {
	d.Helper()
	d.awaitReplica(v, "the image is named", func(r driverhost.ReplicaStats) bool {
		return r.State == driverhost.ReplicaBroken && strings.Contains(r.Error, "no longer mirrored")
	})
}

// endsAfterALoss cleans up when the old site has returned. The third volume has missed the failover.
func (d *drilled) endsAfterALoss(drill driverhost.DrillRequest) {
	all := drill.Volumes
	d.reprotect("default", target, all[:2])
	drill.Token, drill.Volumes, drill.Within = d.token(), nil, 0
	if err := d.driller().EndDrill(d.leased(), drill); err == nil || !strings.Contains(err.Error(), all[2].ID+" has missed a failover") {
		d.Errorf("got %v, want that the snapshot of %s is owed", err, all[2].ID)
	}
	d.must(d.driller().EndDrill(d.leased(), d.request(nil, time.Minute))) // a later drill
	for _, pool := range []*rados.IOContext{d.client("a"), d.b} {
		d.must(onAll(pool, all[2:3], func(i *ceph.Image) error { return i.MirrorPromote(true) }))
	}
	d.end()
}

// Each drill has a volume of its own, because Ceph takes half a minute to forget a killed driver.
func TestKilledDrillsLeaveNothing(t *testing.T) {
	drillers(t, func(d *drilled) {
		all, chance := d.filled(*runs+1), rand.New(rand.NewPCG(1, 2)) //nolint:gosec // it must repeat
		drill := func(driller driverhost.Driller, req driverhost.DrillRequest) error {
			_, err := driller.BeginDrill(d.leased(), req)
			return errors.Join(err, driller.EndDrill(d.leased(), req))
		}
		began := time.Now()
		d.must(drill(d.driller(), d.request(all[:1], time.Minute)))
		takes, hit := min(time.Since(began), 3*time.Second), 0
		for _, v := range all[1:] {
			process, _ := d.driver.(driverhost.Process)
			killer := time.AfterFunc(time.Duration(chance.Int64N(int64(takes))), process.Kill)
			if drill(d.driller(), d.request([]driverhost.Volume{v}, time.Minute)) != nil {
				hit++
			}
			killer.Stop()
			_ = process.Close() // it may report the kill
			d.driver = d.open(d.program, "default")
		}
		d.Logf("%d of %d drills were killed within %v", hit, *runs, takes)
		d.end()
	})
}

// The nodes drill, and a planned failover ends a drill that keeps its copies.
func TestNodesDrill(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		n := newLab(t).startNodes(driver)
		all := n.create(2)
		n.writeAll(n.client("a"), all, "drilled")
		r, err := n.api.RequestDrill(t.Context(), client.DrillRequest{Cluster: clusterName, Keep: "1h"}, "")
		await := func(what string, holds func() bool) {
			n.eventually(3*time.Minute, what, func() error {
				if r, err = n.api.Run(t.Context(), r.ID); err != nil || !holds() {
					return fmt.Errorf("got %+v with %+v, %w", r, r.Drill, err)
				}
				return nil
			})
		}
		if err != nil {
			t.Fatal(err)
		}
		await("the copies are kept", func() bool { return !r.Drill.KeptUntil.IsZero() })
		if !r.Drill.Passed || r.Drill.Tested != len(all) || len(n.leftovers()) == 0 {
			t.Errorf("got %+v", r.Drill)
		}
		n.switchOver(target)
		await("the drill has ended", func() bool { return r.Finished() })
		if left := n.leftovers(); len(left) > 0 {
			t.Errorf("the drill has left %q", left)
		}
	})
}
