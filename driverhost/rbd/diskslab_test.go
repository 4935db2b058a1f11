//go:build ceph

package rbd_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	novaPool   = "vms"
	glancePool = "images"

	// diskBytes is no multiple of a GiB, like the size of a config drive.
	diskBytes = 64 << 20
)

func poolOf(v driverhost.Volume) string {
	if v.Disk {
		return novaPool
	}
	return "volumes"
}

// withNovaPool returns the program with the option nova_pool at both sites.
func withNovaPool(p program, pool string) program {
	plain := p.options
	p.options = func(dir string) []byte {
		return bytes.ReplaceAll(plain(dir), []byte(`"pool": "volumes"`), fmt.Appendf(nil, `"pool": "volumes", "nova_pool": %q`, pool))
	}
	return p
}

func (l *lab) askMonitor(conn *rados.Conn, command object) {
	l.Helper()
	raw, err := json.Marshal(command)
	l.check(err)
	if _, status, err := conn.MonCommand(raw); err != nil {
		l.Fatalf("%s: %v: %s", raw, err, status)
	}
}

// ensurePool opens a pool, which an earlier test may have created.
func (l *lab) ensurePool(conn *rados.Conn, name string) *rados.IOContext {
	l.Helper()
	l.askMonitor(conn, object{"prefix": "osd pool create", "pool": name, "pg_num": 8})
	l.check(conn.WaitForLatestOSDMap())
	pool, err := conn.OpenIOContext(name)
	l.check(err)
	l.check(ceph.PoolInit(pool, false))
	return pool
}

// setUpNovaPool does at both sites what the manual asks of an operator. It returns the pools by backend id.
func (l *lab) setUpNovaPool() map[string]*rados.IOContext {
	l.Helper()
	pools := map[string]*rados.IOContext{}
	for id, site := range poolsOf {
		conn, _ := l.connection(site)
		pools[id] = l.ensurePool(conn, novaPool)
		l.check(ceph.SetMirrorMode(pools[id], ceph.MirrorModeImage))
		l.check(ceph.SetPoolMetadata(pools[id], "conf_rbd_move_to_trash_on_remove", "true"))
		caps := []string{"mon", "profile rbd", "mgr", "profile rbd", "osd", "profile rbd pool=volumes, profile rbd pool=vms, profile rbd-read-only pool=images"}
		l.askMonitor(conn, object{"prefix": "auth caps", "entity": "client.lockstep", "caps": caps})
	}
	peers, err := ceph.ListMirrorPeerSite(pools[target])
	l.check(err)
	if len(peers) == 0 {
		token, err := ceph.CreateMirrorPeerBootstrapToken(pools["default"])
		l.check(err)
		l.check(ceph.ImportMirrorPeerBootstrapToken(pools[target], ceph.MirrorPeerDirectionRxTx, token))
	}
	return pools
}

// novaLab is a driver program with Nova's pool. The tests do what Nova and the agent would.
type novaLab struct {
	*drilled

	vms    map[string]*rados.IOContext // by backend id
	active string
}

func newNovaLab(l *lab, p program) *novaLab {
	l.Helper()
	vms := l.setUpNovaPool()
	p = withNovaPool(p, novaPool)
	d := &drilled{lab: l, program: p, driver: l.open(p, "default"), a: l.client("a"), b: l.client("b")}
	return &novaLab{drilled: d, vms: vms, active: "default"}
}

// withNova runs a test in both modes of mirroring.
func withNova(t *testing.T, test func(*novaLab)) {
	t.Helper()
	for mode, p := range []program{ours, oursWithSnapshots} {
		t.Run([]string{"journal", "snapshot"}[mode], func(t *testing.T) { test(newNovaLab(newLab(t), p)) })
	}
}

func (d *drilled) replicator() driverhost.DiskReplicator {
	replicator, _ := d.driver.(driverhost.DiskReplicator)
	return replicator
}

// diskNamed returns a disk as the agent describes it.
func diskNamed(instance, suffix string) driverhost.Volume {
	name := instance + "_disk" + suffix
	id := uuid.NewSHA1(uuid.MustParse(instance), []byte(name)).String()
	return driverhost.Volume{ID: id, Name: name, SizeGiB: 1, Replicated: true, Disk: true, Site: "default"}
}

func instanceOf(disk driverhost.Volume) string {
	instance, _, _ := strings.Cut(disk.Name, "_")
	return instance
}

// createImage creates an image with Ceph's default features.
func createImage(pool *rados.IOContext, name string, size uint64) error {
	options := ceph.NewRbdImageOptions()
	defer options.Destroy()
	return ceph.CreateImage(pool, name, size, options)
}

func createDisk(pool *rados.IOContext, disk driverhost.Volume, text string) error {
	if err := createImage(pool, disk.Name, diskBytes); err != nil {
		return err
	}
	return write(pool, disk, text)
}

// boot creates the disks of a new instance, and waits for their replicas.
func (n *novaLab) boot(suffixes ...string) (disks []driverhost.Volume) {
	n.Helper()
	instance := uuid.NewString()
	for _, suffix := range suffixes {
		disk := diskNamed(instance, suffix)
		n.must(createDisk(n.vms[n.active], disk, "booted"))
		disks = append(disks, disk)
	}
	n.replicate(n.requestFor(disks...))
	return disks
}

// remove deletes a disk as Nova does, which tries again while the image is busy.
func (n *novaLab) remove(disk driverhost.Volume) {
	n.Helper()
	n.eventually(time.Minute, "disk removed", func() error { return ceph.RemoveImage(n.vms[n.active], disk.Name) })
}

func (n *novaLab) requestFor(disks ...driverhost.Volume) driverhost.DisksRequest {
	req := driverhost.DisksRequest{Token: n.token(), Instance: instanceOf(disks[0]), Label: "first", TargetFollows: true}
	for _, disk := range disks {
		req.Names = append(req.Names, disk.Name)
	}
	return req
}

// awaitArrival repeats a call as the agent does. No call may fail.
func (n *novaLab) awaitArrival(what string, call func() (driverhost.DisksResult, error)) {
	n.Helper()
	n.eventually(2*time.Minute, what, func() error {
		result, err := call()
		n.must(err)
		if !result.Arrived {
			return fmt.Errorf("got %+v", result)
		}
		return nil
	})
}

func (n *novaLab) replicate(req driverhost.DisksRequest) {
	n.Helper()
	n.awaitArrival("disks replicated", func() (driverhost.DisksResult, error) { return n.replicator().ReplicateDisks(n.leased(), req) })
}

func (n *novaLab) inspect(disk driverhost.Volume) driverhost.InstanceDisk {
	n.Helper()
	found, err := n.replicator().InspectDisks(n.leased(), driverhost.DisksRequest{Instance: instanceOf(disk)})
	n.must(err)
	i := slices.IndexFunc(found.Disks, func(d driverhost.InstanceDisk) bool { return d.ID == disk.ID })
	if i < 0 || !found.Recoverable {
		n.Fatalf("got %+v, want %s, and a trash", found, disk.Name)
	}
	return found.Disks[i]
}

func (n *novaLab) onDisk(site string, disk driverhost.Volume, do func(*ceph.Image) error) {
	n.Helper()
	n.must(onAll(n.vms[site], []driverhost.Volume{disk}, do))
}

func (n *novaLab) poolAt(site string, v driverhost.Volume) *rados.IOContext {
	switch {
	case v.Disk:
		return n.vms[site]
	case site == target:
		return n.b
	}
	return n.a
}

// checksums is [lab.sums] for disks and volumes together.
func (n *novaLab) checksums(site string, all []driverhost.Volume) (sums string) {
	for _, v := range all {
		sums += n.sums(n.poolAt(site, v), []driverhost.Volume{v}) + "\n"
	}
	return sums
}

// writeEach writes at the active site, and returns the checksums.
func (n *novaLab) writeEach(all []driverhost.Volume, text string) string {
	n.Helper()
	for _, v := range all {
		n.must(write(n.poolAt(n.active, v), v, text))
	}
	return n.checksums(n.active, all)
}

func (n *novaLab) expectAt(site string, all []driverhost.Volume, want string) {
	n.Helper()
	if got := n.checksums(site, all); got != want {
		n.Fatalf("site %s has\n%swant\n%s", site, got, want)
	}
}

// awaitReplication writes at the active site, and waits until the other one has that. It returns the checksums.
func (n *novaLab) awaitReplication(all []driverhost.Volume, text string) string {
	n.Helper()
	want := n.writeEach(all, text)
	for _, v := range all {
		n.must(onAll(n.poolAt(n.active, v), []driverhost.Volume{v}, func(i *ceph.Image) error {
			return errors.Join(i.SetMetadata("sent", text), n.sendOne(i))
		}))
	}
	for _, v := range all {
		n.eventually(2*time.Minute, "arrived: "+text, func() error { return hasSentMark(n.poolAt(n.standby(), v), v, text) })
	}
	n.expectAt(n.standby(), all, want)
	return want
}

func hasSentMark(pool *rados.IOContext, v driverhost.Volume, want string) error {
	const key = "sent"
	return openAll(ceph.OpenImageReadOnly, pool, []driverhost.Volume{v}, func(i *ceph.Image) error {
		got, err := i.GetMetadata(key)
		if err != nil || got != want {
			return errors.Join(err, fmt.Errorf("%s has %s=%q", i.GetName(), key, got))
		}
		return nil
	})
}

func (n *novaLab) standby() string {
	if n.active == target {
		return "default"
	}
	return target
}

// failoverOf returns a request to leave the active site.
func (n *novaLab) failoverOf(planned bool, all ...[]driverhost.Volume) driverhost.FailoverRequest {
	req := driverhost.FailoverRequest{Token: n.token(), ID: uuid.NewString(), From: n.active, Target: n.standby(), Planned: planned}
	for _, v := range slices.Concat(all...) {
		v.Site = n.active
		req.Volumes = append(req.Volumes, v)
	}
	return req
}

// follow tells the driver that a failover is complete.
func (n *novaLab) follow() {
	n.Helper()
	n.active = n.standby()
	n.tell(n.active, nil)
}

// resync closes the standby site, and waits until it follows. The others have missed the failover.
func (n *novaLab) resync(all []driverhost.Volume, others ...driverhost.Volume) {
	n.Helper()
	old := driverhost.SiteRequest{Token: n.token(), BackendID: n.standby(), ActiveBackendID: n.active, Volumes: all, Others: others}
	n.eventually(time.Minute, "closed", func() error { return n.driver.CloseSite(n.leased(), old) })
	n.eventually(3*time.Minute, "resynced", func() error {
		progress, err := n.driver.ResyncSite(n.leased(), old)
		if err != nil || progress.Left > 0 {
			return fmt.Errorf("got %+v, %w", progress, err)
		}
		return nil
	})
}

// imagesOf returns the images at a site whose names contain an instance's UUID.
func (n *novaLab) imagesOf(site, instance string) []string {
	n.Helper()
	names, err := ceph.GetImageNames(n.vms[site])
	n.must(err)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, instance) })
}

func (n *novaLab) awaitImages(site, instance string, count int) {
	n.Helper()
	n.eventually(2*time.Minute, fmt.Sprintf("%d images at %s", count, site), func() error {
		if found := n.imagesOf(site, instance); len(found) != count {
			return fmt.Errorf("got %q", found)
		}
		return nil
	})
}
