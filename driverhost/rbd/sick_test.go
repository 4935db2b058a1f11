//go:build ceph

package rbd_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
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
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

// widePool is a mirrored pool with so many placement groups that one of them can hold a part of only one volume.
type widePool struct {
	*lab

	name string
	a, b *rados.IOContext
	mon  *rados.Conn // of site b
}

func (l *lab) newWidePool() *widePool {
	l.Helper()
	w := &widePool{lab: l, name: "wide-" + uuid.NewString()[:8]}
	create := func(site string) (*rados.Conn, *rados.IOContext) {
		conn, _ := l.connection(site)
		w.monCommand(conn, object{"prefix": "config set", "who": "mon", "name": "mon_osd_crush_smoke_test", "value": "false"}, nil)
		w.monCommand(conn, object{"prefix": "config set", "who": "mon", "name": "mon_allow_pool_delete", "value": "true"}, nil)
		w.monCommand(conn, object{"prefix": "osd pool create", "pool": w.name, "pg_num": 64, "autoscale_mode": "off"}, nil)
		l.Cleanup(func() {
			conn, _ := l.connection(site) // the site may have been restarted
			w.monCommand(conn, object{"prefix": "osd pool rm", "pool": w.name, "pool2": w.name, "yes_i_really_really_mean_it": true}, nil)
		})
		io := w.open(site)
		w.must(ceph.PoolInit(io, false))
		w.must(ceph.SetMirrorMode(io, ceph.MirrorModeImage))
		return conn, io
	}
	_, w.a = create("a")
	w.mon, w.b = create("b")
	token, err := ceph.CreateMirrorPeerBootstrapToken(w.a)
	w.must(err)
	w.must(ceph.ImportMirrorPeerBootstrapToken(w.b, ceph.MirrorPeerDirectionRxTx, token))
	return w
}

func (w *widePool) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *widePool) monCommand(conn *rados.Conn, command object, answer any) {
	w.Helper()
	command["format"] = "json"
	raw, err := json.Marshal(command)
	w.must(err)
	out, status, err := conn.MonCommand(raw)
	if err != nil {
		w.Fatalf("%s: %v: %s", raw, err, status)
	}
	if answer != nil {
		w.must(json.Unmarshal(out, answer))
	}
}

func (w *widePool) open(site string) *rados.IOContext {
	w.Helper()
	conn, _ := w.connection(site)
	io, err := conn.OpenIOContext(w.name)
	w.must(err)
	return io
}

// program returns a driver that works in the pool.
func (w *widePool) program(p program) program {
	usual := p.options
	p.options = func(dir string) []byte { return w.adapt(usual(dir)) }
	return p
}

func (w *widePool) adapt(options []byte) []byte {
	w.Helper()
	for _, site := range []string{"a", "b"} {
		conn, _ := w.connection(site)
		caps := []string{"mon", "profile rbd", "mgr", "profile rbd", "osd", "profile rbd pool=volumes, profile rbd pool=" + w.name}
		w.monCommand(conn, object{"prefix": "auth caps", "entity": "client.lockstep", "caps": caps}, nil)
	}
	return bytes.ReplaceAll(options, []byte(`"volumes"`), fmt.Appendf(nil, "%q", w.name))
}

func (w *widePool) driver(mode rbd.Mirroring) *rbd.Driver {
	w.Helper()
	cfg, err := rbd.ParseConfig(w.adapt(options(w.dir, fmt.Sprintf(`, "mirroring": %q`, mode))))
	w.must(err)
	d, err := rbd.Open(w.Context(), cfg, driverhost.OpenRequest{Node: "node1", Host: "node1@ceph", ActiveBackendID: rbd.Primary})
	w.must(err)
	w.Cleanup(func() { _ = d.Close() })
	return d
}

func (w *widePool) groupOf(name string) string {
	var mapped struct {
		Group string `json:"pgid"`
	}
	w.monCommand(w.mon, object{"prefix": "osd map", "pool": w.name, "object": name}, &mapped)
	return mapped.Group
}

// parts returns the objects of a volume's replica by their kind.
func (w *widePool) parts(v driverhost.Volume) map[string]string {
	w.Helper()
	image, err := ceph.OpenImageReadOnly(w.b, "volume-"+v.ID, ceph.NoSnapshot)
	w.must(err)
	defer image.Close()
	id, err := image.GetId()
	w.must(err)
	parts := map[string]string{
		"id": "rbd_id.volume-" + v.ID, "header": "rbd_header." + id, "object map": "rbd_object_map." + id,
		"journal": "journal." + id, "data": fmt.Sprintf("rbd_data.%s.%016x", id, 0),
	}
	for n := range 4 {
		parts[fmt.Sprint("journal data ", n)] = fmt.Sprintf("journal_data.%d.%s.%d", w.b.GetPoolID(), id, n)
	}
	return parts
}

// mirrorSnapshotMaps returns the object maps of a replica's snapshots, and of those that a failover may add to it.
func (w *widePool) mirrorSnapshotMaps(v driverhost.Volume) (objects []string) {
	const nextSnapshots = 6
	w.Helper()
	image, err := ceph.OpenImageReadOnly(w.b, "volume-"+v.ID, ceph.NoSnapshot)
	w.must(err)
	defer image.Close()
	snapshots, err := image.GetSnapshotNames()
	w.must(err)
	if len(snapshots) == 0 {
		return nil
	}

	id, err := image.GetId()
	w.must(err)
	for _, s := range snapshots {
		objects = append(objects, cls.ObjectMapName(id, s.Id))
	}
	newest, err := native.NewSnapshotID(w.b)
	w.must(err)
	for n := range uint64(nextSnapshots) {
		objects = append(objects, cls.ObjectMapName(id, newest+1+n))
	}
	return objects
}

func poolObjects() []string {
	return []string{"lockstep", "lockstep.open", "lockstep.groups", "rbd_directory", "rbd_info", "rbd_mirroring", "rbd_trash", "rbd_mirror_leader"}
}

func (w *widePool) holdsAny(group string, objects []string) bool {
	return slices.ContainsFunc(objects, func(name string) bool { return w.groupOf(name) == group })
}

// sicken makes one part of some volume unreadable at site b, and no part of the other spared volumes or of the pool as a whole.
func (w *widePool) sicken(part string, candidates, spared []driverhost.Volume) (sick driverhost.Volume, heal func()) {
	w.Helper()
	for _, v := range candidates {
		needed := poolObjects()
		for _, other := range withoutVolume(spared, v) {
			needed = slices.AppendSeq(needed, maps.Values(w.parts(other)))
			needed = append(needed, w.mirrorSnapshotMaps(other)...)
		}
		if group := w.groupOf(w.parts(v)[part]); !w.holdsAny(group, needed) {
			return v, w.deactivate(group)
		}
	}
	w.Fatalf("no placement group holds only the %s of a volume: run the test again", part)
	return sick, nil
}

// deactivate moves a placement group of site b to an OSD that is down.
func (w *widePool) deactivate(group string) (heal func()) {
	w.Helper()
	do := func(command object) {
		w.Helper()
		w.monCommand(w.mon, command, nil)
	}
	do(object{"prefix": "osd set-require-min-compat-client", "version": "luminous", "yes_i_really_mean_it": true})
	do(object{"prefix": "osd crush reweight", "name": "osd.0", "weight": 100.5})
	var dead struct {
		ID int `json:"osdid"`
	}
	w.monCommand(w.mon, object{"prefix": "osd create", "uuid": uuid.NewString()}, &dead)
	do(object{"prefix": "osd crush add", "id": dead.ID, "weight": 0.0001, "args": []string{"root=default", "host=dead"}})
	do(object{"prefix": "osd reweight", "id": dead.ID, "weight": 0.0001}) // it is in, but CRUSH chooses it for no other group
	do(object{"prefix": "osd pg-upmap", "pgid": group, "id": []int{dead.ID}})
	heal = sync.OnceFunc(func() {
		do(object{"prefix": "osd rm-pg-upmap", "pgid": group})
		do(object{"prefix": "osd crush remove", "name": fmt.Sprint("osd.", dead.ID)})
		do(object{"prefix": "osd rm", "ids": []string{fmt.Sprint(dead.ID)}})
	})
	w.Cleanup(heal)
	return heal
}

// replicatedVolumes creates volumes with data at both sites.
func (w *widePool) replicatedVolumes(d *rbd.Driver, count int) []driverhost.Volume {
	w.Helper()
	all := volumes(count)
	w.create(d, w.token(), all)
	w.writeAll(w.a, all, "before the disaster")
	w.must(onAll(w.a, all, func(i *ceph.Image) error {
		if mode, _ := i.GetImageMirrorMode(); mode != ceph.ImageMirrorModeSnapshot {
			return nil
		}
		writable, err := ceph.OpenImage(w.a, i.GetName(), ceph.NoSnapshot)
		if err != nil {
			return err
		}
		_, err = writable.CreateMirrorSnapshot()
		return errors.Join(err, writable.Close())
	}))
	w.replicated(w.b, all, w.sums(w.a, all))
	return all
}

func isPrimary(io *rados.IOContext, v driverhost.Volume) (primary bool, err error) {
	err = onAll(io, []driverhost.Volume{v}, func(i *ceph.Image) error {
		info, err := i.GetMirrorImageInfo()
		primary = err == nil && info.Primary
		return err
	})
	return primary, err
}

// forceToB makes a forced failover, and returns the results by volume.
func (w *widePool) forceToB(d *rbd.Driver, req driverhost.FailoverRequest) map[string]driverhost.VolumeResult {
	w.Helper()
	req.Token = w.token()
	req.ID = uuid.NewString()
	req.Target = target
	began := time.Now()
	result, err := d.Failover(w.Context(), req)
	w.must(err)
	w.Logf("failover: %.1f s", time.Since(began).Seconds())
	if req.Group == "" {
		w.must(d.FailoverCompleted(w.Context(), driverhost.FailoverCompletedRequest{Token: req.Token, ActiveBackendID: target}))
	}
	byVolume := map[string]driverhost.VolumeResult{}
	for _, r := range result.Volumes {
		byVolume[r.VolumeID] = r
	}
	return byVolume
}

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
