//go:build ceph

package rbd_test

import (
	"encoding/binary"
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

// openAsGuest opens a disk on a connection of its own.
func (p *pointLab) openAsGuest(v driverhost.Volume) (*ceph.Image, *rados.Conn) {
	p.Helper()
	conn, _ := p.connection(poolsOf[p.active])
	pool, err := conn.OpenIOContext(poolOf(v))
	p.must(err)
	image, err := ceph.OpenImage(pool, imageName(v), ceph.NoSnapshot)
	p.must(err)
	return image, conn
}

func (p *pointLab) awaitInspection(id string, want ...driverhost.PointVolume) {
	p.Helper()
	p.eventually(90*time.Second, "inspected", func() error {
		got, err := p.keeper().InspectPoint(p.leased(), p.pointRequest(id))
		p.must(err)
		if !slices.Equal(got, want) {
			return fmt.Errorf("got %+v, want %+v", got, want)
		}
		return nil
	})
}

func TestPointStaysCurrentUntilTheGuestWrites(t *testing.T) {
	withPoints(t, 1, func(p *pointLab) {
		var unchanged driverhost.PointVolume
		idle, _ := p.openAsGuest(p.disks[0])
		busy, _ := p.openAsGuest(p.disks[1])
		p.must(fillRange('A', 0, 512)(idle))
		p.usablePoint()
		id := p.usablePoint()
		p.expectChanged(id, "--")

		// Neither a flush, a mirror snapshot nor the removal of an older point is a change.
		p.must(idle.Flush())
		p.sendAll(p.disks...)
		p.prune([]string{id})
		p.awaitInspection(id, unchanged, unchanged)

		owner := p.lockOwner(p.disks[0])
		p.must(fillRange('B', 0, 512)(busy))
		p.must(busy.Flush())
		p.expectChanged(id, "-c")
		p.sendAll(p.disks...)
		p.awaitInspection(id, unchanged, driverhost.PointVolume{Changed: true})
		if got := p.lockOwner(p.disks[0]); got != owner {
			p.Errorf("the lock has gone from %q to %q", owner, got)
		}

		p.must(idle.Close())
		p.must(busy.Close())
		p.expectChanged(id, "-c")
		p.deleteInstance()
	})
}

// A guest that crashes after the journal has taken a write leaves it there, beyond the commit position.
func TestWriteThatIsOnlyInTheJournalIsAChange(t *testing.T) {
	p := newPointLab(newNovaLab(newLab(t), ours), 1)
	id := p.usablePoint()
	var imageID string
	p.view("default", p.disks[1], "", func(i *ceph.Image) (err error) {
		imageID, err = i.GetId()
		return err
	})

	// Undo all that a write does outside the journal's objects.
	const client = "client_" // the key of the image's own commit position
	position, err := p.a.GetOmapValues("journal."+imageID, "", client, 1)
	p.must(err)
	objectMap := make([]byte, 4096)
	size, err := p.a.Read("rbd_object_map."+imageID, objectMap, 0)
	p.must(err)
	p.change(p.disks[1], fillRange('J', 5*objectSize, 512))
	p.must(p.a.WriteFull("rbd_object_map."+imageID, objectMap[:size]))
	p.must(p.a.Delete(fmt.Sprintf("rbd_data.%s.%016x", imageID, 5)))
	p.expectChanged(id, "--")
	p.must(p.a.SetOmap("journal."+imageID, position))
	p.expectChanged(id, "-c")
	p.deleteInstance()
}

func TestCrashedGuestKeepsItsLockAndItsPoint(t *testing.T) {
	withPoints(t, 1, func(p *pointLab) {
		id := p.usablePoint()
		idle, idleConn := p.openAsGuest(p.disks[0])
		busy, busyConn := p.openAsGuest(p.disks[1])
		p.must(idle.LockAcquire(ceph.LockModeExclusive))
		_, err := busy.WriteAt(binary.BigEndian.AppendUint64(nil, 1), recordAt)
		p.must(err)
		p.must(busy.Flush())
		owner := p.lockOwner(p.disks[1])

		// A blocklist ends the watches at once, as 30 s of silence would.
		admin, _ := p.connection("a")
		for _, conn := range []*rados.Conn{idleConn, busyConn} {
			address, err := conn.GetAddrs()
			p.must(err)
			p.askMonitor(admin, object{"prefix": "osd blocklist", "blocklistop": "add", "addr": address})
		}
		p.awaitInspection(id, driverhost.PointVolume{}, driverhost.PointVolume{Changed: true, Abandoned: true})
		err = p.keeper().TakePoint(p.leased(), p.pointRequest(uuid.NewString()))
		if err == nil || !strings.Contains(err.Error(), silentOwnerText) {
			p.Errorf("got %v for a new point, want an error about the lock", err)
		}
		if got := p.lockOwner(p.disks[1]); got != owner {
			p.Errorf("the lock has gone from %q to %q", owner, got)
		}

		// A tenant's snapshot does take the lock.
		snapshot := driverhost.SnapshotRequest{Token: p.pointRequest(id).Token, Snapshot: driverhost.Snapshot{ID: uuid.NewString(), Volume: p.disks[1]}}
		p.must(errorOf(p.driver.CreateSnapshot(p.leased(), snapshot)))
		p.must(p.driver.DeleteSnapshot(p.leased(), snapshot))

		_ = idle.Close() // both fail
		_ = busy.Close()
		for _, v := range p.disks {
			p.change(v, fillRange('R', 0, 512)) // the guest starts again
		}
		p.deleteInstance()
	})
}
