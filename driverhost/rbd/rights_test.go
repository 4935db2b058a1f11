//go:build ceph

package rbd_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// grant gives the driver's user at a site the capabilities of the manual for the OSDs, and more.
func (l *lab) grant(site string, more ...string) {
	l.Helper()
	conn, _ := l.connection(site)
	osd := append([]string{"profile rbd pool=volumes", "profile rbd pool=vms", "profile rbd-read-only pool=images"}, more...)
	l.askMonitor(conn, object{"prefix": "auth caps", "entity": "client.lockstep", "caps": []string{"mon", "profile rbd", "mgr", "profile rbd", "osd", strings.Join(osd, ", ")}})
}

func (l *lab) createWithDataPool(pool *rados.IOContext, name, dataPool string) {
	l.Helper()
	options := ceph.NewRbdImageOptions()
	defer options.Destroy()
	l.check(options.SetString(ceph.ImageOptionDataPool, dataPool))
	l.check(ceph.CreateImage(pool, name, diskBytes, options))
}

func TestRightsThatAreMissingAreReportedAndLeaveAReplicaPending(t *testing.T) {
	const (
		dataPool   = "vms-data"
		capability = "profile rbd pool=" + dataPool
	)
	n := newNovaLab(newLab(t), oursWithSnapshots)
	defer n.setUpNovaPool()
	for _, site := range poolsOf {
		conn, _ := n.connection(site)
		n.ensurePool(conn, dataPool)
	}
	n.grant("a", capability)
	n.driver = n.open(n.program, "default")

	denied := diskNamed(uuid.NewString(), "")
	n.createWithDataPool(n.vms["default"], denied.Name, dataPool)
	n.replicate(n.requestFor(denied))
	plain := n.boot("")[0]
	incomplete := n.boot("")[0]
	n.onDisk("default", incomplete, func(i *ceph.Image) error { return i.SetMetadata(wholeKey, "rewriting") })
	all := []driverhost.Volume{denied, plain, incomplete}
	n.awaitReplication(all, "before the failover")
	want := n.checksums("default", all[:2])

	stats := n.awaitFault(target, driverhost.SetupRights, true)
	if r := replicaOf(stats, denied); r.State != driverhost.ReplicaBroken || !strings.Contains(r.Error, capability) {
		t.Errorf("got %+v, want a broken replica, and the capability", r)
	}
	if r := replicaOf(stats, plain); r.State == driverhost.ReplicaBroken {
		t.Errorf("without a data pool: got %+v", r)
	}

	// Only the incomplete replica is given up.
	n.loseSiteAfter(func() {})
	defer n.control("start a")
	result, err := n.driver.Failover(n.leased(), n.failoverOf(false, all))
	n.must(err)
	var outcomes []string
	for _, r := range result.Volumes {
		outcomes = append(outcomes, fmt.Sprint(r.Failed, r.Pending, strings.Contains(r.Error, capability)))
	}
	if !slices.Equal(outcomes, []string{"true true true", "false false false", "true false false"}) {
		t.Fatalf("got %+v, want a pending, a promoted and a failed disk", result.Volumes)
	}
	n.follow()

	// The same driver completes the failover as soon as it has the right.
	n.grant("b", capability)
	completion := driverhost.FailoverRequest{
		Token: n.token(), ID: uuid.NewString(), From: target, Target: target, Completes: true, Volumes: []driverhost.Volume{missedAtA(denied)},
	}
	n.must(failOverWith(n.leased(), n.driver, completion))
	n.expectAt(target, all[:2], want)
	n.writeEach(all[:2], "after the completion")
}

func TestRightsToBlocklistAndToNovasPoolAreChecked(t *testing.T) {
	n := newNovaLab(newLab(t), ours)
	defer n.setUpNovaPool()
	disk := n.boot("")[0]
	n.toolAt("b", "ceph", "auth", "caps", "client.lockstep", "mon", "allow r", "mgr", "profile rbd", "osd", "profile rbd pool=volumes")
	n.driver = n.open(n.program, "default")

	reports := func(stats driverhost.Stats, text string) bool {
		return strings.Contains(fmt.Sprint(stats.SetupFaults), text)
	}
	stats := n.awaitStats("both rights are missing", func(stats driverhost.Stats) bool {
		return reports(stats, "may not blocklist") && reports(stats, "may not write to pool vms,")
	})
	if r := replicaOf(stats, disk); r.State != driverhost.ReplicaBroken {
		t.Errorf("got %+v, want a broken replica", r)
	}
	n.grant("b")
	n.awaitStats("both rights are granted", func(stats driverhost.Stats) bool {
		return !reports(stats, "may not blocklist") && !reports(stats, "may not write to pool vms,")
	})
}

func TestRightsToTheDataPoolOfGlanceAreNamed(t *testing.T) {
	const dataPool = "images-data"
	n := newNovaLab(newLab(t), ours)
	conn, _ := n.connection("a")
	images := n.ensurePool(conn, glancePool)
	n.ensurePool(conn, dataPool)
	parent := diskNamed(uuid.NewString(), "")
	root := diskNamed(uuid.NewString(), "")
	n.createWithDataPool(images, parent.Name, dataPool)
	n.must(write(images, parent, "from the image"))
	snapshot := glancePool + "/" + parent.Name + "@snap"
	n.tool("rbd", "snap", "create", snapshot)
	n.tool("rbd", "snap", "protect", snapshot)
	n.tool("rbd", "clone", snapshot, novaPool+"/"+root.Name)

	err := n.replicator().FlattenDisk(n.leased(), n.requestFor(root))
	if err == nil || !strings.Contains(err.Error(), "'profile rbd-read-only pool="+dataPool+"'") {
		t.Fatalf("got %v, want an error that names the capability", err)
	}
}
