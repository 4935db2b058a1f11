//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// attach opens a volume at the active site as a server does, and returns the address of that client.
func (g *guest) attach() (image *ceph.Image, address string) {
	g.Helper()
	conn, pool := g.connection(poolsOf[g.site])
	image, err := ceph.OpenImage(pool, imageName(g.volume), ceph.NoSnapshot)
	g.must(err)
	g.Cleanup(func() { _ = image.Close() })
	return image, g.addressOf(conn, image)
}

// addressOf returns the address of a connection that has an image open.
func (g *guest) addressOf(conn *rados.Conn, image *ceph.Image) string {
	g.Helper()
	watchers, err := image.ListWatchers()
	g.must(err)
	for _, w := range watchers {
		if uint64(w.Id) == conn.GetInstanceID() {
			return w.Addr
		}
	}
	g.Fatalf("the connection is not among the watchers %v", watchers)
	return ""
}

func writeThrough(image *ceph.Image, text string) error {
	_, err := image.WriteAt([]byte(text), 0)
	return errors.Join(err, image.Flush())
}

// lockedOut checks that the primary site refuses a client for longer than any server is paused.
func (l *lab) lockedOut(address string) {
	l.Helper()
	if until := l.blocklist("a")[address]; until < time.Now().AddDate(0, 6, 0).Format(time.DateOnly) {
		l.Errorf("client %s is refused until %q", address, until)
	}
}

func TestG17_SwitchoverAndFailbackRepairWhatRbdMirrorMisses(t *testing.T) {
	bothModes(t, func(g *guest) {
		g.pass(driverhost.VerifyRequest{})
		for range 2 {
			g.plant(g.there, 1, 7)
			want := g.read(g.here, "")
			g.move(client.Planned, func() {})
			if !bytes.Equal(g.read(g.here, ""), want) {
				g.Errorf("the volume has other bytes at %s", g.site)
			}
			g.flush()
		}
	})
}

// A server has the lock during the first comparison, or another member finishes the failover.
func TestG17_SwitchoverWithAJournalComparesAfterTheDemotion(t *testing.T) {
	g := newGuest(newDrilled(t, ours))
	image, _ := g.attach()
	g.must(writeThrough(image, "a server's write"))
	for _, newExecutor := range []bool{false, true} {
		want := g.read(g.here, "")
		g.move(client.Planned, func() {
			g.plant(g.there, 2, 7)
			if newExecutor {
				g.driver = g.start(g.program, io.Discard)
				t.Cleanup(func() { _ = g.driver.Close() })
			}
		})
		if !bytes.Equal(g.read(g.here, ""), want) {
			t.Errorf("the volume has other bytes at %s", g.site)
		}
	}
}

func TestG17_SwitchoverLocksOldClientsOutForGood(t *testing.T) {
	bothModes(t, func(g *guest) {
		// One client has lost its lock earlier, one is idle, and one is paused while it has the lock.
		_, broken := g.attach()
		g.tool("ceph", "osd", "blocklist", "add", broken, "240")
		_, readmitted := g.attach()
		g.tool("ceph", "osd", "blocklist", "add", readmitted)
		_, idle := g.attach()
		const host = "192.0.2.1:0/0"
		g.tool("ceph", "osd", "blocklist", "add", host)
		paused := g.server("a", g.volume)
		var owner string
		g.must(openAll(ceph.OpenImageReadOnly, g.here, g.all(), func(i *ceph.Image) error {
			_, owners, err := i.ListLockers()
			for _, o := range owners {
				owner = o.Addr
			}
			return err
		}))
		g.must(paused.cmd.Process.Signal(syscall.SIGSTOP))

		g.move(client.Planned, func() {})
		g.lockedOut(idle)
		g.lockedOut(owner)

		// One entry is about to end. An operator removes two others long before their ends.
		g.tool("ceph", "osd", "blocklist", "rm", broken)
		g.tool("ceph", "osd", "blocklist", "rm", readmitted)
		g.tool("ceph", "osd", "blocklist", "rm", host)
		tender, _ := g.driver.(driverhost.Tender)
		g.must(tender.Tend(g.leased(), driverhost.TendRequest{Token: g.token(), RPOTarget: time.Hour}))
		g.lockedOut(broken)
		for _, removed := range []string{readmitted, host} {
			if until, renewed := g.blocklist("a")[removed]; renewed {
				g.Errorf("the entry for %s, which an operator has removed, was renewed until %s", removed, until)
			}
		}
	})
}

func TestG17_SharedConnectionIsCutOffOnlyByTheFailback(t *testing.T) {
	g := newGuest(newDrilled(t, ours))
	local := volumes(1)
	local[0].Replicated = false
	g.create(g.lab.driver("default"), g.token(), local)
	conn, pool := g.connection("a")
	var images []*ceph.Image
	for _, v := range []driverhost.Volume{g.volume, local[0]} {
		image, err := ceph.OpenImage(pool, imageName(v), ceph.NoSnapshot)
		g.must(err)
		defer image.Close()
		g.must(writeThrough(image, "before"))
		images = append(images, image)
	}
	address := g.addressOf(conn, images[0])

	g.move(client.Planned, func() {})
	if writeThrough(images[0], "after") == nil {
		t.Error("the demoted image has accepted a write")
	}
	if err := writeThrough(images[1], "after"); err != nil {
		t.Errorf("the volume that stays refuses a write: %v", err)
	}

	g.move(client.Planned, func() {})
	g.lockedOut(address)
}

func TestG17_SettleSparesAFormerPrimaryThatMayBeIntact(t *testing.T) {
	g := newGuest(newDrilled(t, ours))
	g.plant(g.there, 2, 99)
	g.switchByHand(g.here, g.there, g.all())
	settler, _ := g.driver.(driverhost.Settler)
	settle := func() error {
		return settler.SettleVolume(g.leased(), driverhost.VolumeRequest{Token: g.token(), Volume: g.volume})
	}

	err := settle()
	if err == nil || !strings.Contains(err.Error(), "either may have the intact copy") {
		t.Fatalf("got %v, want a refusal", err)
	}
	if got := g.read(g.here, "")[2*objectBytes+99]; got != 'L' {
		t.Errorf("the former primary has %q", got)
	}
	g.writable(g.there, g.all(), "after the refusal")

	// The operator follows the advice, and keeps the data of the other site.
	want := g.read(g.there, "")
	g.tool("rbd", "mirror", "image", "resync", "volumes/"+imageName(g.volume))
	g.eventually(4*time.Minute, "settled", settle)
	if !bytes.Equal(g.read(g.here, ""), want) {
		t.Error("the volume has other bytes")
	}
}

// unlockedGuest is an unreplicated volume without the exclusive lock.
func unlockedGuest(t *testing.T, p program) *guest {
	t.Helper()
	d := newDrilled(t, p)
	g := &guest{drilled: d, volume: volumes(1)[0], here: d.a, there: d.b, site: "default", other: target}
	d.tool("rbd", "create", "--size=1G", "--image-feature=layering", "volumes/"+imageName(g.volume))
	return g
}

func (g *guest) retypeToReplicated() error {
	before := g.volume
	before.Replicated = false
	_, err := g.driver.RetypeVolume(g.leased(), driverhost.RetypeVolumeRequest{Token: g.token(), Volume: before, Replicated: true})
	return err
}

// No comparison runs, so the replica is what a site loss would leave.
func TestG17_ReplicationThatBeginsUnderAServerMissesNoWrite(t *testing.T) {
	for _, p := range []program{ours, oursWithSnapshots} {
		t.Run(p.name, func(t *testing.T) {
			g := unlockedGuest(t, p)
			image, _ := g.attach()
			g.must(writeThrough(image, "old"))
			g.must(g.retypeToReplicated())
			g.replicated(g.there, g.all(), g.sums(g.here, g.all()))

			_, err := image.WriteAt([]byte("new"), 0)
			g.must(err)
			if locked, err := image.LockIsExclusiveOwner(); err != nil || !locked {
				t.Errorf("the server has written without the lock: %v", err)
			}
			g.flush()
			if !g.sitesAgree("") {
				t.Error("the replica lacks the write")
			}
		})
	}
}

func TestG17_ReplicationDoesNotBeginUnderAPausedServer(t *testing.T) {
	g := unlockedGuest(t, ours)
	paused := g.server("a", g.volume)
	g.must(paused.cmd.Process.Signal(syscall.SIGSTOP))
	for range 2 { // Ceph has forgotten the server by the second call
		if err := g.retypeToReplicated(); err == nil || !strings.Contains(err.Error(), "resume its server") {
			t.Fatalf("got %v, want a refusal", err)
		}
	}
	g.must(paused.cmd.Process.Signal(syscall.SIGCONT))
	g.eventually(time.Minute, "replicated", g.retypeToReplicated)
}
