//go:build ceph

package rbd_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestPointsOfABusyInstanceAreExactAtTheTarget(t *testing.T) {
	withPoints(t, 2, func(p *pointLab) {
		writer := p.startWriter()
		var last uint64
		for range 5 {
			id := p.usablePoint()
			p.Logf("longest write: %v", p.awaitRounds(writer))
			want := p.numbers("default", id)
			p.expectOneMoment(want)
			if got := p.numbers(target, id); !slices.Equal(got, want) || want[0] <= last {
				p.Errorf("the point has the records %d, and %d at the target, after a point with %d", want, got, last)
			}
			last = want[0]

			p.prune([]string{id})
			if got := p.pointsOf("default", p.disks[0]); !slices.Equal(got, []string{id}) {
				p.Errorf("got the points %q, want only %s", got, id)
			}
		}
		writer.stop()
		p.deleteInstance()
	})
}

// content returns a checksum of the first 64 MiB of each disk.
func (p *pointLab) content(site, point string) (sums string) {
	p.Helper()
	for _, v := range p.disks {
		p.view(site, v, point, func(i *ceph.Image) error {
			data := make([]byte, diskBytes)
			_, err := i.ReadAt(data, 0)
			sums += fmt.Sprintf("%.6x ", sha256.Sum256(data))
			return err
		})
	}
	return sums
}

// overwrite changes an object, discards another, and fills new ones.
func overwrite(i *ceph.Image) error {
	_, err := i.Discard(objectSize, objectSize)
	for object := int64(3); object < 9; object++ {
		err = errors.Join(err, fillRange('N', object*objectSize+4096, 100_000)(i))
	}
	return errors.Join(err, fillRange('O', 512, 512)(i))
}

func TestInterruptedReturnEndsOnThePointAtBothSites(t *testing.T) {
	withPoints(t, 1, func(p *pointLab) {
		for _, v := range p.disks {
			p.change(v, fillRange('P', objectSize, 200_000))
		}
		id := p.usablePoint()
		want := p.content("default", "")
		p.expectChanged(id, "--")
		p.expectChanged("unknown", "mm")
		p.change(p.disks[0], overwrite)
		p.expectChanged(id, "c-")
		p.change(p.disks[1], overwrite)
		p.change(p.disks[1], func(i *ceph.Image) error { return errors.Join(i.Resize(2<<30), fillRange('G', 1<<30, 512)(i)) })
		newest := p.content("default", "")

		// A running server prevents the return.
		req := p.returnRequest(id, "kept-1")
		guest, err := ceph.OpenImage(p.a, imageName(p.disks[1]), ceph.NoSnapshot)
		p.must(err)
		if err := p.keeper().ReturnToPoint(p.leased(), req); !errors.Is(err, driverhost.ErrBusy) || p.content("default", "") != newest {
			p.Errorf("got %v, want ErrBusy and no change", err)
		}
		p.must(guest.Close())

		// Each call gets further than the one before.
		direct := p.openPools(p.program)
		partial := false
		for checks := int64(0); ; checks += 4 + checks/2 {
			lease := &countedLease{}
			lease.left.Store(checks)
			err := direct.ReturnToPoint(driverhost.WithDeadline(p.Context(), lease), req)
			if !errors.Is(err, driverhost.ErrLeaseEnded) {
				p.must(err)
				break
			}
			got := p.content("default", "")
			partial = partial || (got != newest && got != want)
		}
		if got := p.content("default", ""); got != want || !partial {
			p.Errorf("got %s, want %s, after an interruption in the middle (%v)", got, want, partial)
		}
		if got := p.content("default", "kept-1"); got != newest {
			p.Errorf("the kept point has %s, want %s", got, newest)
		}
		p.view("default", p.disks[1], "", func(i *ceph.Image) error {
			added := make([]byte, 512)
			_, err := i.ReadAt(added, 1<<30)
			if !bytes.Equal(added, make([]byte, 512)) {
				p.Error("the added part of the volume is not empty")
			}
			return err
		})

		// The return replicates without a repair.
		p.sendAll(p.disks...)
		p.eventually(2*time.Minute, "replicated", func() error {
			if got := p.content(target, ""); got != want {
				return fmt.Errorf("got %s, want %s", got, want)
			}
			return nil
		})

		// The kept writes stay until they are discarded.
		p.prune(nil)
		p.expectCopy(p.disks[0], "kept-1")
		p.prune(nil, "kept-1")
		if left := p.pointsOf("default", p.disks[0]); len(left) > 0 {
			p.Errorf("the points %q are left", left)
		}
		p.deleteInstance()
	})
}

// expectCopy makes a volume from a point, and compares the two.
func (p *pointLab) expectCopy(source driverhost.Volume, id string) {
	p.Helper()
	copied := volumes(1)[0]
	copied.Replicated = false
	token := p.pointRequest("").Token
	_, err := p.keeper().CopyPoint(p.leased(), driverhost.CopyPointRequest{Token: token, Volume: copied, Source: source, Point: id})
	p.must(err)
	got := (&pointLab{novaLab: p.novaLab, disks: []driverhost.Volume{copied}}).content(p.active, "")
	if want := (&pointLab{novaLab: p.novaLab, disks: []driverhost.Volume{source}}).content(p.active, id); got != want {
		p.Errorf("the copy has %s, want %s", got, want)
	}
	p.must(p.driver.DeleteVolume(p.leased(), driverhost.VolumeRequest{Token: token, Volume: copied}))
}

// forcedFailover promotes the disks at the standby site, and returns how many have all writes.
func (p *pointLab) forcedFailover(req driverhost.FailoverRequest) (withAllWrites int) {
	p.Helper()
	result, err := p.driver.Failover(p.leased(), req)
	p.must(err)
	for _, r := range result.Volumes {
		if r.Failed {
			p.Fatalf("got %+v", r)
		}
		if r.HasAllWrites {
			withAllWrites++
		}
	}
	return withAllWrites
}

func TestPointSurvivesASiteLossInTheMiddleOfACopy(t *testing.T) {
	withPoints(t, 2, func(p *pointLab) {
		idle := p.disks[2]
		p.change(p.disks[1], func(i *ceph.Image) error { return i.SetMetadata("conf_rbd_concurrent_management_ops", "1") })
		p.change(idle, fillRange('I', objectSize, 512))
		id := p.usablePoint()
		want := p.content("default", id)

		// The site is lost while a later point is on its way.
		p.change(p.disks[0], overwrite)
		p.sendAll(p.disks[0])
		p.eventually(time.Minute, "the root disk has followed", func() error {
			if got := p.content(target, ""); got[:12] == want[:12] {
				return errors.New("not yet")
			}
			return nil
		})
		p.change(p.disks[1], writeLetter('Z'))
		p.change(p.disks[1], func(i *ceph.Image) error {
			_, err := i.CreateSnapshot(pointPrefix + "later")
			return err
		})
		p.sendAll(p.disks[1])
		p.eventually(time.Minute, "the copy has begun", func() error {
			return openAll(ceph.OpenImageReadOnly, p.b, p.disks[1:2], func(i *ceph.Image) error {
				if letterAt(i, 1) != 'Z' {
					return errors.New("not yet")
				}
				return nil
			})
		})
		p.control("kill a")
		if got := p.forcedFailover(p.failoverOf(false, p.disks)); got != 0 {
			p.Errorf("%d disks have all writes, want none", got)
		}

		// The driver has not been told the new site.
		p.active = target
		p.expectChanged(id, "cc-")
		p.must(p.keeper().ReturnToPoint(p.leased(), p.returnRequest(id, "kept-1")))
		if got := p.content(target, ""); got != want {
			p.Errorf("got %s, want %s", got, want)
		}

		// The points follow a resync, which may damage them. New ones can be taken.
		p.tell(target, nil)
		p.control("start a")
		p.a = p.client("a")
		p.vms = p.setUpNovaPool()
		p.resync(p.disks)
		check := p.awaitVerdict(id)
		got := p.content("default", id)
		p.Logf("after the resync, the point has %s for %s: %+v", got, want, check)
		if check.Usable != (got == want) {
			p.Error("the check of the point is wrong")
		}
		p.prune([]string{p.usablePoint()}, "kept-1")
		p.switchOver(p.disks)
		p.deleteInstance()
	})
}

func TestPointIsNotNeededIfTheOldSiteAnswers(t *testing.T) {
	withPoints(t, 1, func(p *pointLab) {
		p.change(p.disks[1], overwrite)
		p.change(p.disks[0], fillRange('A', objectSize, 512))
		id := p.usablePoint()
		p.change(p.disks[1], fillRange('B', 0, 512))

		req := p.failoverOf(false, p.disks)
		for range 2 { // the answer of the first call may be lost
			if got := p.forcedFailover(req); got != len(p.disks) {
				p.Errorf("%d disks have all writes, want %d", got, len(p.disks))
			}
		}
		p.follow()
		p.expectChanged(id, "-c")
		p.resync(p.disks)
		p.switchOver(p.disks)
		p.deleteInstance()
	})
}

// lockOwner returns the client that holds the lock of a disk.
func (p *pointLab) lockOwner(v driverhost.Volume) (client string) {
	p.view(p.active, v, "", func(i *ceph.Image) error {
		_, owners, err := i.ListLockers()
		for _, owner := range owners {
			client = owner.Client
		}
		return err
	})
	return client
}

func TestPointOfAKilledDriverFailsNoWrite(t *testing.T) {
	withPoints(t, 2, func(p *pointLab) {
		// No server writes to the last disk, so none breaks the killed driver's lock there.
		busy := &pointLab{novaLab: p.novaLab, disks: p.disks[:2]}
		writer := busy.startWriter()
		guest := p.lockOwner(p.disks[0])

		// The driver of another member, which releases the locks.
		survivor := p.open(p.program, "default")

		process, _ := p.driver.(driverhost.Process)
		for killed := false; !killed; {
			ended := make(chan struct{})
			req := p.pointRequest(uuid.NewString())
			go func() {
				defer close(ended)
				_ = p.keeper().TakePoint(p.leased(), req)
			}()
			for !killed && !isClosed(ended) {
				owner := p.lockOwner(p.disks[0])
				killed = owner != "" && owner != guest
			}
			if killed {
				process.Kill()
			}
			<-ended
		}
		_ = process.Close() // it may report the kill
		longest := p.awaitRounds(writer)
		p.Logf("longest write: %v", longest)
		if longest >= 10*time.Second {
			p.Errorf("a write has waited for %v, so the guest has had to find the dead driver by itself", longest)
		}

		p.driver = survivor
		id := p.usablePoint()
		p.expectOneMoment(busy.numbers(target, id))
		writer.stop()
		p.deleteInstance()
	})
}

// Nova takes snapshots for a resize, for shelving and for images, and does not try again.
func TestPointsFailNoSnapshotOfNova(t *testing.T) {
	withPoints(t, 1, func(p *pointLab) {
		writer := p.startWriter()
		stopped := make(chan struct{})
		var nova sync.WaitGroup
		nova.Go(func() {
			for pace := time.Tick(700 * time.Millisecond); !isClosed(stopped); <-pace {
				err := onAll(p.vms["default"], p.disks[:1], func(i *ceph.Image) error {
					snapshot, err := i.CreateSnapshot(uuid.NewString())
					if err != nil {
						return err
					}
					return snapshot.Remove()
				})
				if err != nil {
					p.Errorf("Nova's snapshot has failed: %v", err)
				}
			}
		})
		var taken []string
		for range 5 {
			id := uuid.NewString()
			err := p.keeper().TakePoint(p.leased(), p.pointRequest(id))
			if _, again := driverhost.RetryDelay(err); err == nil {
				taken = append(taken, id)
			} else if !again {
				p.Error(err)
			}
		}
		close(stopped)
		nova.Wait()
		for _, id := range append(taken, p.take()) {
			p.expectOneMoment(p.numbers("default", id))
		}
		writer.stop()
		p.deleteInstance()
	})
}

// rbd-mirror skips a discard within an object.
func TestPointIsRepairedOrRejectedAfterADiscard(t *testing.T) {
	p := newPointLab(newNovaLab(newLab(t), oursWithSnapshots), 1)
	v := p.disks[1]
	discard := func(at uint64) func(*ceph.Image) error {
		return func(i *ceph.Image) error {
			_, err := i.Discard(at, 1<<20)
			return err
		}
	}
	p.change(v, fillRange('L', objectSize, 2*objectSize))
	p.usablePoint()

	p.change(v, discard(objectSize+1<<20))
	p.change(v, discard(2*objectSize))
	id := p.usablePoint()
	if got, want := p.content(target, id), p.content("default", id); got != want {
		t.Errorf("the usable point has %s at the target, want %s", got, want)
	}

	// No repair reaches a snapshot whose object was written afterwards.
	p.change(v, discard(objectSize+3<<20))
	id = p.take()
	p.change(v, fillRange('M', objectSize, 512))
	later := p.take()
	p.eventually(time.Minute, "arrived", func() error {
		if !slices.Contains(p.pointsOf(target, v), later) {
			return errors.New("not yet")
		}
		return nil
	})
	differs := p.content(target, id) != p.content("default", id)
	if check := p.awaitVerdict(id); check.Usable == differs {
		t.Errorf("got %+v for a point that differs: %v", check, differs)
	}
	if check := p.awaitVerdict(later); !check.Usable || p.content(target, later) != p.content("default", later) {
		t.Errorf("got %+v for the next point, want it usable and equal", check)
	}
	p.deleteInstance()
}

func TestPointsAreHiddenAndGoWithTheirDisks(t *testing.T) {
	withPoints(t, 3, func(p *pointLab) {
		id := p.usablePoint()
		adopter, _ := p.driver.(driverhost.SnapshotAdopter)
		listed, err := adopter.ManageableSnapshots(p.leased(), driverhost.ManageableSnapshotsRequest{Limit: 1000})
		p.must(err)
		if slices.ContainsFunc(listed, func(s driverhost.ManageableSnapshot) bool { return strings.Contains(s.Reference, id) }) {
			p.Errorf("got %+v, want no point", listed)
		}

		// A drill shows the point, and not the later writes.
		want := p.content("default", id)
		p.writeEach(p.disks, "after the point")
		drill := p.request(p.disks, time.Minute)
		drill.Points = map[string]string{}
		copies := &pointLab{novaLab: p.novaLab}
		for _, v := range p.disks {
			drill.Points[v.ID] = id
			copies.disks = append(copies.disks, driverhost.Volume{Name: drill.NameOf(v), Disk: v.Disk})
		}
		results, err := p.driller().BeginDrill(p.leased(), drill)
		p.must(err)
		if slices.ContainsFunc(results, func(c driverhost.DrillCopy) bool { return c.Problem != "" || !c.Equal || c.Age <= 0 }) {
			p.Errorf("got %+v, want good copies", results)
		}
		if got := copies.content(target, ""); got != want {
			p.Errorf("the drill's copies have %s, want %s", got, want)
		}
		p.prune([]string{p.usablePoint()})
		p.usablePoint()
		p.end()

		token := p.token()
		_, err = p.driver.RetypeVolume(p.leased(), driverhost.RetypeVolumeRequest{Token: token, Volume: p.disks[2]})
		p.must(err)
		p.must(p.driver.UnmanageVolume(p.leased(), driverhost.VolumeRequest{Token: token, Volume: p.disks[3]}))
		released := driverhost.Volume{Name: "unmanaged-" + p.disks[3].ID}
		if left := slices.Concat(p.pointsOf("default", p.disks[2]), p.pointsOf("default", released)); len(left) > 0 {
			p.Errorf("unreplicated images have the points %q", left)
		}
		p.must(ceph.RemoveImage(p.a, released.Name))
		p.prune(nil) // the trash would keep them for an hour
		p.deleteInstance()
		p.prune(nil)

		tender, _ := p.driver.(driverhost.Tender)
		for _, site := range poolsOf {
			p.eventually(2*time.Minute, "all gone at "+site, func() error {
				_ = tender.Tend(p.leased(), driverhost.TendRequest{Token: token}) // only its effect on the trash counts
				trash, _ := ceph.GetTrashList(p.vms["default"])                   // the next check fails too
				for _, entry := range trash {
					_ = ceph.TrashRemove(p.vms["default"], entry.Id, true)
				}
				left := p.toolAt(site, "rbd", "trash", "ls", "--all", novaPool) + p.toolAt(site, "rbd", "ls", "volumes")
				if strings.Contains(left, p.disks[0].Name) || strings.Contains(left, p.disks[1].ID) {
					return fmt.Errorf("it has\n%s", left)
				}
				return nil
			})
		}
	})
}
