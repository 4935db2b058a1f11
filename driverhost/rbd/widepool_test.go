//go:build ceph

package rbd_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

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
