//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// cloneRoot creates a root disk from a Glance image that has three objects.
func (n *novaLab) cloneRoot() driverhost.Volume {
	conn, _ := n.connection("a")
	images := n.ensurePool(conn, glancePool)
	parent := diskNamed(uuid.NewString(), "")
	n.must(createDisk(images, parent, ""))
	n.must(onAll(images, []driverhost.Volume{parent}, func(i *ceph.Image) error {
		_, err := i.WriteAt(bytes.Repeat([]byte("G"), 3*objectBytes), 0)
		n.must(err)
		snapshot, err := i.CreateSnapshot("snap")
		n.must(err)
		return snapshot.Protect()
	}))
	root := diskNamed(uuid.NewString(), "")
	options := ceph.NewRbdImageOptions()
	defer options.Destroy()
	n.must(ceph.CloneImage(images, parent.Name, "snap", n.vms["default"], root.Name, options))
	return root
}

func (n *novaLab) awaitWrite(guest *server) {
	n.Helper()
	now := time.Now()
	n.eventually(time.Minute, "the guest still writes", func() error {
		if guest.since(now) == 0 {
			return errors.Join(errors.New("no write"), guest.cutOff())
		}
		return nil
	})
}

// readObject returns one object's worth of a disk.
func (n *novaLab) readObject(site string, disk driverhost.Volume, number int64) []byte {
	n.Helper()
	data := make([]byte, objectBytes)
	n.must(openAll(ceph.OpenImageReadOnly, n.vms[site], []driverhost.Volume{disk}, func(i *ceph.Image) error {
		_, err := i.ReadAt(data, number*objectBytes)
		return err
	}))
	return data
}

func TestDisksAreReplicatedAndReleasedWhileAGuestWrites(t *testing.T) {
	withNova(t, func(n *novaLab) {
		root := n.cloneRoot()
		instance := instanceOf(root)
		swap := diskNamed(instance, ".swap")
		n.must(createDisk(n.vms["default"], swap, "swap"))
		n.must(createDisk(n.vms["default"], diskNamed(instance, ".rescue"), "rescue"))
		guest := n.server("a", root) // it writes to the first object
		expectListed := func(replicated bool) {
			list, err := n.replicator().ListDisks(n.leased(), driverhost.DisksRequest{})
			n.must(err)
			got := slices.DeleteFunc(list.Disks, func(d driverhost.InstanceDisk) bool { return d.Instance != instance })
			want := []driverhost.InstanceDisk{
				{ID: root.ID, Name: root.Name, Instance: instance, Replicated: replicated},
				{ID: swap.ID, Name: swap.Name, Instance: instance, Replicated: replicated},
			}
			if !slices.Equal(got, want) || list.Problem != "" {
				n.Errorf("listed %+v with the problem %q, want %+v", got, list.Problem, want)
			}
		}

		expectListed(false)
		if got := n.inspect(root); got.UsedBytes != 3*objectBytes || got.SharedBytes != 2*objectBytes || got.Size != diskBytes || !got.Writable {
			n.Errorf("the clone is %+v, want three objects, two of them shared", got)
		}
		if _, err := n.replicator().ReplicateDisks(n.leased(), n.requestFor(root)); !errors.Is(err, driverhost.ErrBusy) {
			n.Errorf("replicate a clone: got %v, want %v", err, driverhost.ErrBusy)
		}
		n.twice("flatten", func() error { return n.replicator().FlattenDisk(n.leased(), n.requestFor(root)) })
		if got := n.inspect(root); got.UsedBytes < 3*objectBytes || got.SharedBytes != 0 {
			n.Errorf("the flattened disk is %+v", got)
		}

		req := n.requestFor(root, swap)
		n.replicate(req)
		req.Label = "second"
		n.replicate(req)
		expectListed(true)
		if got := n.inspect(root); got.Label != req.Label || !got.Replicated || !got.Writable {
			n.Errorf("the replicated disk is %+v", got)
		}
		if !bytes.Equal(n.readObject(target, root, 2), bytes.Repeat([]byte("G"), objectBytes)) {
			n.Error("the replica lacks the data of the Glance image")
		}
		n.awaitReplica(root, "measured", func(r driverhost.ReplicaStats) bool { return r.State == driverhost.ReplicaReplicating })
		n.awaitWrite(guest)

		n.twice("release", func() error { return n.replicator().ReleaseDisks(n.leased(), n.requestFor(root)) })
		expectListed(false)
		n.awaitWrite(guest)
		n.awaitImages(target, instance, 0)
	})
}

func TestDisksFollowAResizeAndAreVerified(t *testing.T) {
	withNova(t, func(n *novaLab) {
		const resize = "nova-resize"
		disks := n.boot("")
		root := disks[0]
		beginResize := func(i *ceph.Image) error {
			_, err := i.CreateSnapshot(resize)
			return err
		}

		// Nova reverts a resize.
		want := n.checksums("default", disks)
		n.onDisk("default", root, beginResize)
		n.awaitReplication(disks, "to be reverted")
		n.onDisk("default", root, func(i *ceph.Image) error {
			return errors.Join(i.GetSnapshot(resize).Rollback(), i.GetSnapshot(resize).Remove())
		})
		req := n.requestFor(root)
		req.Label = "reverted"
		req.Rollback = "first revert"
		n.replicate(req)
		n.expectAt(target, disks, want)

		// The agent confirms a migration.
		n.onDisk("default", root, beginResize)
		n.awaitReplication(disks, "migrated")
		for _, disk := range []driverhost.Volume{root, root, diskNamed(uuid.NewString(), "")} { // the last one does not exist
			n.awaitArrival("snapshot removed", func() (driverhost.DisksResult, error) {
				return n.replicator().RemoveResizeSnapshot(n.leased(), n.requestFor(disk))
			})
		}
		for _, site := range poolsOf {
			if left := n.toolAt(site, "rbd", "snap", "ls", novaPool+"/"+root.Name); strings.Contains(left, resize) {
				n.Errorf("site %s still has\n%s", site, left)
			}
		}

		// The replica rots.
		n.must(openAll(ceph.OpenImageReadOnly, n.vms[target], disks, func(i *ceph.Image) error {
			id, err := i.GetId()
			return errors.Join(err, n.vms[target].Write("rbd_data."+id+".0000000000000000", []byte("rotten"), 0))
		}))
		verifier, _ := n.driver.(driverhost.Verifier)
		n.eventually(time.Minute, "repaired", func() error {
			result, err := verifier.VerifyReplica(n.leased(), driverhost.VerifyRequest{
				Token: n.token(), Volume: root, Target: target, Repair: true, MaxBytes: diskBytes,
			})
			if err != nil || result.Repaired == 0 || result.Problem != "" {
				return fmt.Errorf("got %+v, %w", result, err)
			}
			return nil
		})
		n.expectAt(target, disks, n.checksums("default", disks))
	})
}

// rebuild replaces a disk by an image without a replica.
func (n *novaLab) rebuild(disk driverhost.Volume) {
	n.Helper()
	n.remove(disk)
	n.must(createDisk(n.vms[n.active], disk, "rebuilt"))
}

func (n *novaLab) expectSize(disk driverhost.Volume) {
	n.Helper()
	if got := n.inspect(disk); got.Size != diskBytes || !got.Writable || got.Label != "first" {
		n.Errorf("after the failover, the disk is %+v, want %d bytes and its label", got, diskBytes)
	}
}

// switchOver makes a planned failover of all, in which the others are known to the agent but deleted.
func (n *novaLab) switchOver(all []driverhost.Volume, deleted ...driverhost.Volume) {
	n.Helper()
	want := n.writeEach(all, "just before leaving "+n.active)
	req := n.failoverOf(true, all, deleted)
	preparer, _ := n.driver.(driverhost.Preparer)
	n.Log("prepared:", preparer.Prepare(n.leased(), demotion(req))) // the agent also continues after an error
	n.must(failOverWith(n.leased(), n.driver, req))
	for _, v := range all {
		if write(n.poolAt(n.active, v), v, "too late") == nil {
			n.Errorf("%s accepts writes at the old site", imageName(v))
		}
	}
	n.follow()
	n.expectAt(n.active, all, want)
}

func TestDisksSwitchOverWithVolumes(t *testing.T) {
	withNova(t, func(n *novaLab) {
		disks := n.boot("", ".config", ".swap")
		root := disks[0]
		deleted := disks[2]
		all := slices.Concat(disks[:2], n.filled(1))

		n.rebuild(root)
		err := failOverWith(n.leased(), n.driver, n.failoverOf(true, all))
		if !errors.Is(err, driverhost.ErrNotBegun) || !strings.Contains(err.Error(), root.Name+" has no replica yet") {
			n.Fatalf("with a replaced disk, got %v, want a refusal that names it", err)
		}
		n.replicate(n.requestFor(disks...))
		n.expectAt(target, disks, n.checksums("default", disks))

		n.remove(deleted)
		n.switchOver(all, deleted)
		n.expectSize(root)
		n.awaitImages(target, instanceOf(root), 2)
		n.awaitReplication(all, "at the target")
		n.switchOver(all)
		n.awaitReplication(all, "at home again")
	})
}

func TestDisksStayIfTheVolumesRefuseASwitchover(t *testing.T) {
	withNova(t, func(n *novaLab) {
		disks := n.boot("")
		all := slices.Concat(disks, n.filled(1))
		want := n.writeEach(all, "before the refusal")
		req := n.failoverOf(true, all)
		req.Identity = "another pool" // only the volumes' pool checks it
		if err := failOverWith(n.leased(), n.driver, req); !errors.Is(err, driverhost.ErrInvalidReplicationTarget) {
			n.Fatalf("got %v, want %v", err, driverhost.ErrInvalidReplicationTarget)
		}
		if write(n.vms[target], disks[0], "at the target") == nil {
			n.Fatal("the disk accepts writes at the target")
		}

		// The agent reopens the old site.
		req.From, req.Target = req.Target, req.From
		req.Planned = false
		req.Identity = ""
		n.must(failOverWith(n.leased(), n.driver, req))
		n.tell("default", nil)
		n.expectAt("default", all, want)
		n.awaitReplication(all, "after the refusal")
	})
}

func backdateMirroring(image *ceph.Image) error {
	return image.SetMetadata("lockstep.disk.mirrored", "2020-01-01T00:00:00Z")
}

func TestDisksSurviveASiteLossWithVolumes(t *testing.T) {
	withNova(t, func(n *novaLab) {
		disks := n.boot("", ".swap", ".local")
		root := disks[0]
		deleted := disks[1]
		replaced := disks[2]
		all := slices.Concat(disks[:1], n.filled(1))
		n.remove(deleted)
		n.awaitImages(target, instanceOf(root), 2)
		want := n.awaitReplication(all, "before the loss")
		n.loseSiteAfter(func() { n.rebuild(replaced) })

		// The replaced disk has its earlier replica. Only the label tells the agent that it is outdated.
		result, err := n.driver.Failover(n.leased(), n.failoverOf(false, all, disks[1:]))
		n.must(err)
		for _, r := range result.Volumes {
			if r.Pending || r.Failed != (r.VolumeID == deleted.ID) {
				n.Errorf("got %+v, want only the deleted disk %s to fail", r, deleted.ID)
			}
		}
		if len(result.Volumes) != 4 || result.OldSite != driverhost.OldSiteUnreachable {
			n.Errorf("got %+v, want four results and an unreachable site", result)
		}
		n.follow()
		n.expectAt(target, all, want)
		n.expectSize(root)
		n.writeEach(all, "after the loss")

		n.control("start a")
		n.a = n.client("a")
		n.vms = n.setUpNovaPool()
		rebuilt := n.checksums("default", disks[2:])
		n.resync(all, deleted, replaced)
		want = n.awaitReplication(all, "reprotected")

		// The failback finds the replaced disk at home, where its guest has kept running.
		guest := n.server("a", replaced)
		req := n.failoverOf(true, all)
		n.must(patient(func() error { return n.driver.Demote(n.leased(), demotion(req)) }))
		replaced.Missed = true
		req.Volumes = append(req.Volumes, replaced)
		n.must(patient(func() error {
			_, err := n.driver.Failover(n.leased(), req)
			return err
		}))
		n.follow()
		n.expectAt("default", all, want)
		n.awaitWrite(guest)
		n.resync(all, replaced)

		// Its earlier image at the target must give way. The test skips the three minutes before that.
		again := n.requestFor(root, replaced)
		_, err = n.replicator().ReplicateDisks(n.leased(), again)
		n.must(err)
		n.onDisk("default", replaced, backdateMirroring)
		n.replicate(again)
		n.expectAt(target, disks[2:], rebuilt)
	})
}

func TestDisksInAMissingPoolDoNotStopTheVolumes(t *testing.T) {
	d := newDrilled(t, withNovaPool(ours, "missing"))
	all := d.filled(1)
	d.tell("default", nil)
	d.awaitFault("default", driverhost.SetupNovaPool, true)
	d.awaitStats("the volumes are healthy", func(stats driverhost.Stats) bool {
		return stats.Targets[0].Healthy && replicaOf(stats, all[0]).State == driverhost.ReplicaReplicating
	})
	if _, err := d.replicator().ListDisks(d.leased(), driverhost.DisksRequest{}); err == nil || !strings.Contains(err.Error(), "pool missing") {
		t.Errorf("list the disks: got %v, want an error that names the pool", err)
	}
	req := d.request(all, time.Minute)
	_, err := d.driller().BeginDrill(d.leased(), req)
	d.must(err)
	d.must(d.driller().EndDrill(d.leased(), req))
	if _, err := d.keeper().LostWrites(d.leased(), driverhost.LostWritesRequest{BackendID: "default", Limit: 1}); err == nil {
		t.Error("the list of lost writes omits Nova's pool in silence")
	}

	disk := diskNamed(uuid.NewString(), "")
	result, err := d.driver.Failover(d.leased(), driverhost.FailoverRequest{
		Token: d.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: []driverhost.Volume{all[0], disk},
	})
	if err != nil || len(result.Volumes) != 2 || result.Volumes[0].Failed || !result.Volumes[1].Pending {
		t.Fatalf("got %+v, %v; want a promoted volume and a pending disk", result, err)
	}
	token := d.tell(target, nil)
	d.writeAll(d.b, all, "after the failover")
	d.must(d.driver.CloseSite(d.leased(), driverhost.SiteRequest{Token: token, BackendID: "default", ActiveBackendID: target, Volumes: all}))
}

// discardAll gives up what a site has set aside.
func (n *novaLab) discardAll(site, instance string) {
	n.Helper()
	sites, err := n.driver.Sites(n.leased())
	n.must(err)
	aside := sites[slices.IndexFunc(sites, func(s driverhost.SiteReport) bool { return s.BackendID == site })].Aside
	if !strings.Contains(aside.Where, "aside-"+instance) {
		n.Fatalf("site %s reports %+v", site, aside)
	}
	n.must(n.keeper().Discard(n.leased(), driverhost.DiscardRequest{BackendID: site, Mark: aside.Mark}))
}

func TestDisksLeftAtTheTargetAreSetAside(t *testing.T) {
	n := newNovaLab(newLab(t), ours)
	closeTarget := driverhost.SiteRequest{Token: n.token(), BackendID: target, ActiveBackendID: "default"}
	n.must(n.driver.CloseSite(n.leased(), closeTarget)) // an earlier test may have opened it
	instance := uuid.NewString()
	root := diskNamed(instance, "")
	disks := []driverhost.Volume{root}
	for _, suffix := range []string{"", ".config", ".rescue"} {
		n.must(createDisk(n.vms[target], diskNamed(instance, suffix), "left over"))
	}
	leftover := n.sums(n.vms[target], disks)
	n.must(createDisk(n.vms["default"], root, "current"))
	n.replicate(n.requestFor(root))
	n.expectAt(target, disks, n.checksums("default", disks))
	n.awaitImages(target, "aside-"+instance, 3)

	n.has(n.a, n.rescue(n.token(), target, disks), leftover)
	n.discardAll(target, instance)
	n.awaitImages(target, instance, 1)

	// A leftover that was primary at the target gets three minutes, which the test skips.
	swap := diskNamed(instance, ".swap")
	n.must(createDisk(n.vms["default"], swap, "current"))
	n.must(createDisk(n.vms[target], swap, "left over"))
	n.onDisk(target, swap, func(i *ceph.Image) error { return i.MirrorEnable(ceph.ImageMirrorModeSnapshot) })
	if result, err := n.replicator().ReplicateDisks(n.leased(), n.requestFor(swap)); err != nil || result.Arrived {
		t.Fatalf("got %+v, %v; want no replica yet", result, err)
	}
	n.onDisk("default", swap, backdateMirroring)
	n.replicate(n.requestFor(swap))
	n.discardAll(target, instance)

	// A failover may bring back the disks of a shelved instance.
	n.twice("quarantine", func() error { return n.replicator().QuarantineDisks(n.leased(), n.requestFor(root)) })
	n.discardAll("default", instance)
	n.awaitImages("default", instance, 0)
	n.awaitImages(target, instance, 0)
}

func TestDisksDeletedDuringADrillCanBePurged(t *testing.T) {
	withNova(t, func(n *novaLab) {
		disks := n.boot("", ".swap")
		all := slices.Concat(disks[:1], n.filled(1), disks[1:])
		req := n.request(all, time.Minute)
		copies, err := n.driller().BeginDrill(n.leased(), req)
		n.must(err)
		connections, err := n.driller().ConnectDrill(n.leased(), req)
		n.must(err)
		for i, v := range all {
			location := poolOf(v) + "/" + req.NameOf(v)
			c := copies[i]
			if c.Problem != "" || !c.Writable || !c.Equal || c.Location != location || !strings.Contains(string(connections[i]), location) {
				n.Fatalf("got %+v at %s, want a good copy at %s", c, connections[i], location)
			}
		}

		n.remove(disks[0])
		n.end()
		for id, site := range poolsOf {
			n.awaitImages(id, instanceOf(disks[0]), 1)
			n.awaitImages(id, "drill", 0)
			n.eventually(2*time.Minute, "trash purged at "+site, func() error {
				n.toolAt(site, "rbd", "trash", "purge", novaPool)
				left := n.toolAt(site, "rbd", "trash", "ls", "--all", novaPool)
				if strings.Contains(left, instanceOf(disks[0])) || strings.Contains(left, "drill") {
					return fmt.Errorf("it has\n%s", left)
				}
				return nil
			})
		}
	})
}
