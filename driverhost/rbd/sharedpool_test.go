//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// secondBackend returns another backend that names the same pool of Nova's. Its tokens are far greater.
func (n *novaLab) secondBackend() *novaLab {
	n.Helper()
	for _, site := range poolsOf {
		conn, _ := n.connection(site)
		n.ensurePool(conn, "hdd")
		n.grant(site, "profile rbd pool=hdd")
	}
	p := n.program
	p.options = func(dir string) []byte {
		return bytes.ReplaceAll(n.program.options(dir), []byte(`"pool": "volumes"`), []byte(`"pool": "hdd"`))
	}
	l := &lab{TB: n.TB, dir: n.dir, epoch: 2 * n.epoch}
	return &novaLab{drilled: &drilled{lab: l, program: p, driver: l.open(p, "default")}, vms: n.vms, active: "default"}
}

// expectOnly checks that a backend measures its own disk, and not the other.
func (n *novaLab) expectOnly(own, foreign driverhost.Volume) {
	n.Helper()
	stats := n.awaitReplica(own, "its own disk is measured", func(r driverhost.ReplicaStats) bool { return r.StorageID == own.ID })
	isForeign := func(s driverhost.Stray) bool { return s.StorageID == foreign.ID }
	if replicaOf(stats, foreign).StorageID != "" || slices.ContainsFunc(stats.Strays, isForeign) {
		n.Errorf("got %+v, which has the other backend's disk %s", stats, foreign.ID)
	}
}

func TestDisksOfTwoBackendsShareNovasPool(t *testing.T) {
	ssd := newNovaLab(newLab(t), ours)
	hdd := ssd.secondBackend()

	// Release 0.6.0 has left one record for both backends, with a token that fences them.
	for _, pool := range ssd.vms {
		ssd.must(pool.WriteFull("lockstep", fmt.Appendf(nil, `{"token":{"epoch":%d,"claim":1},"open":false}`, uint64(math.MaxUint64))))
	}
	ofSSD := ssd.boot("")
	ofHDD := hdd.boot("")
	deleted := hdd.boot("")
	guest := ssd.server("a", ofSSD[0])

	// It has also mirrored a disk without a claim.
	unclaimed := ssd.boot("")
	for _, pool := range ssd.vms {
		ssd.must(pool.RmOmapKeys("lockstep.instances", []string{instanceOf(unclaimed[0])}))
	}

	// One backend's failover, closing and resync leave the other's disks alone.
	hdd.must(failOverWith(hdd.leased(), hdd.driver, hdd.failoverOf(false, ofHDD, deleted)))
	hdd.follow()
	hdd.remove(deleted[0])
	hdd.resync(ofHDD)
	hdd.awaitImages("default", instanceOf(deleted[0]), 0)
	ssd.awaitWrite(guest)
	ssd.awaitReplication(unclaimed, "after the other backend's resync")
	ssd.expectOnly(ofSSD[0], ofHDD[0])
	hdd.expectOnly(ofHDD[0], ofSSD[0])

	// So does the end of its drill.
	drill := ssd.request(unclaimed, time.Minute)
	_, err := ssd.driller().BeginDrill(ssd.leased(), drill)
	ssd.must(err)
	hdd.must(hdd.driller().EndDrill(hdd.leased(), hdd.request(nil, time.Minute)))
	_, err = ssd.driller().ConnectDrill(ssd.leased(), drill)
	ssd.must(err)
	ssd.must(ssd.driller().EndDrill(ssd.leased(), drill))

	// The backends pass each other.
	ssd.must(failOverWith(ssd.leased(), ssd.driver, ssd.failoverOf(true, ofSSD, unclaimed)))
	ssd.follow()
	hdd.awaitReplication(ofHDD, "after the other backend's switchover")
	hdd.switchOver(ofHDD)
	ssd.writeEach(slices.Concat(ofSSD, unclaimed), "after the other backend's failback")
	ssd.expectOnly(ofSSD[0], ofHDD[0])
	hdd.expectOnly(ofHDD[0], ofSSD[0])
}

// In release 0.6.0, another backend has demoted the disks when it closed the site.
func TestDisksThatAnotherBackendHasDemotedCanBeSettled(t *testing.T) {
	n := newNovaLab(newLab(t), ours)
	disks := n.boot("")
	want := n.awaitReplication(disks, "before the demotion")
	n.onDisk("default", disks[0], (*ceph.Image).MirrorDemote)
	n.must(n.vms["default"].RmOmapKeys("lockstep.open", []string{disks[0].Name}))

	req := n.requestFor(disks...)
	req.Token = n.tell("default", nil)
	if _, err := n.replicator().ReplicateDisks(n.leased(), req); err == nil || !strings.Contains(err.Error(), "must be settled") {
		t.Fatalf("got %v, want the advice to settle", err)
	}
	n.awaitStats("the disk is a stray", func(stats driverhost.Stats) bool {
		return slices.ContainsFunc(stats.Strays, func(s driverhost.Stray) bool { return s.StorageID == disks[0].ID })
	})
	n.must(n.keeper().SettleVolume(n.leased(), driverhost.VolumeRequest{Token: req.Token, Volume: disks[0]}))
	n.expectAt("default", disks, want)
	n.awaitReplication(disks, "settled")
}

func TestDisksDeletedDuringAResizeCanBePurged(t *testing.T) {
	n := newNovaLab(newLab(t), ours)
	root := n.boot("")[0]
	n.tool("rbd", "snap", "create", novaPool+"/"+root.Name+"@nova-resize")
	n.remove(root)
	n.awaitImages(target, instanceOf(root), 0)

	n.must(n.keeper().Tend(n.leased(), driverhost.TendRequest{Token: n.token()}))
	n.tool("rbd", "trash", "purge", novaPool)
	if left := n.tool("rbd", "trash", "ls", "--all", novaPool); strings.Contains(left, root.Name) {
		t.Errorf("the trash has\n%s", left)
	}
	for site, pool := range n.vms {
		if claim, err := pool.GetAllOmapValues("lockstep.instances", "", instanceOf(root), 1); err != nil || len(claim) > 0 {
			t.Errorf("site %s: got %q, %v; want no claim", site, claim, err)
		}
	}

	// That purge was possible because the trash has no expiry.
	const expiry = "rbd_move_to_trash_on_remove_expire_seconds"
	isReported := func(stats driverhost.Stats) bool { return strings.Contains(fmt.Sprint(stats.SetupFaults), expiry) }
	n.awaitStats("the expiry is missing", isReported)
	for _, pool := range n.vms {
		n.must(ceph.SetPoolMetadata(pool, "conf_"+expiry, "86400"))
		defer func() { n.must(ceph.RemovePoolMetadata(pool, "conf_"+expiry)) }()
	}
	n.awaitStats("the expiry is set", func(stats driverhost.Stats) bool { return !isReported(stats) })
}

func TestDisksWithoutMirroringAreSetAsideOnlyIfNamedAndUnused(t *testing.T) {
	n := newNovaLab(newLab(t), ours)
	root := diskNamed(uuid.NewString(), "")
	n.must(createDisk(n.vms["default"], root, "left over"))
	named := n.requestFor(root)
	unnamed := named
	unnamed.Names = nil
	n.must(n.replicator().QuarantineDisks(n.leased(), unnamed))
	n.onDisk("default", root, func(*ceph.Image) error {
		if err := n.replicator().QuarantineDisks(n.leased(), named); !errors.Is(err, driverhost.ErrBusy) {
			t.Errorf("while it is open: got %v, want %v", err, driverhost.ErrBusy)
		}
		return nil
	})
	n.awaitImages("default", "aside-"+root.Name, 0)
	n.must(n.replicator().QuarantineDisks(n.leased(), named))
	n.discardAll("default", instanceOf(root))
	n.awaitImages("default", instanceOf(root), 0)
}

func TestDisksAreCopiedAgainIfTheOldSiteMissesAnUndoneSwitchover(t *testing.T) {
	n := newNovaLab(newLab(t), ours)
	disks := n.boot("")
	all := slices.Concat(disks, n.filled(1))
	n.onDisk("default", disks[0], backdateMirroring)
	n.awaitReplication(all, "before the refusal")

	resume := n.stall("a", "mirror", time.Hour)
	defer resume()
	req := n.failoverOf(true, all)
	req.Identity = "another pool" // only the volumes' pool checks it
	err := failOverWith(n.leased(), n.driver, req)
	if !errors.Is(err, driverhost.ErrInvalidReplicationTarget) || !strings.Contains(err.Error(), "1 of Nova's disks") {
		t.Fatalf("got %v, want a refusal that counts the disk", err)
	}

	// The agent reopens the old site.
	back := driverhost.FailoverRequest{Token: req.Token, ID: req.ID, From: req.Target, Target: req.From, Volumes: req.Volumes}
	n.must(failOverWith(n.leased(), n.driver, back))
	n.tell("default", nil)
	resume()
	n.replicate(n.requestFor(disks...))
	n.awaitReplication(all, "after the refusal")
}
