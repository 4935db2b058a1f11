//go:build ceph

package rbd_test

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

var runHarmless = flag.Bool("harmless", false, "run TestBackgroundWorkIsHarmless")

const (
	// allowedDelay is how much longer than the control client a guest may wait for a write.
	allowedDelay = 5 * time.Second
	guestPace    = 200 * time.Millisecond
)

// harmlessLab has guests, all background work on their disks, and a control client.
type harmlessLab struct {
	*busyLab

	admin     *rados.Conn // at the active site
	nova      *novaLab    // its driver stands in for a node that has Nova
	instances []string
	volumes   []driverhost.Volume // two of each instance
	novaDisk  driverhost.Volume

	guests  []*writingGuest // one for each volume, and one for Nova's disk
	control *writingGuest   // on an image that Lockstep does not know
	work    []*backgroundWork
	turns   atomic.Int64 // of the volumes in that work
}

// writingGuest is a client with its own process and connection, as QEMU has one for each disk.
type writingGuest struct {
	*server

	disk    driverhost.Volume
	imageID string
	client  string // its name in Ceph, such as client.4123
	address string
}

// TestBackgroundWorkIsHarmless runs all background work beside writing guests, through one fault after the other.
func TestBackgroundWorkIsHarmless(t *testing.T) {
	if !*runHarmless {
		t.Skip("make ceph-harmless runs it")
	}
	h := newHarmlessLab(t)
	h.startGuests()
	h.startBackgroundWork()

	h.phase("all background work", h.awaitEachKindOfWork)
	h.phase("the guests stall", h.stallGuests)
	h.phase("the monitor pauses", func() { h.pauseDaemon("mon", monitorPause) })
	h.phase("the OSD pauses", func() { h.pauseDaemon("osd", osdPause) })
	h.phase("a driver is killed", h.killDriver)
	h.phase("a node is killed", h.killNode)
	h.phase("a node loses power", h.cutPower)
	h.phase("all background work again", h.awaitEachKindOfWork)
}

func newHarmlessLab(t *testing.T) *harmlessLab {
	t.Helper()
	driver := busyProgram(t)
	driver.nodeConfig = fmt.Sprintf("volume_backups: {stores: [{name: vault, site: site-b, compression: none, directory: %q}]}", t.TempDir())
	h := &harmlessLab{busyLab: newBusyLab(t, "lockstep", driver, 3)}
	h.admin, _ = h.connection("a")
	if rbd.Mirroring(*busyMode) == rbd.Snapshot {
		// As the manual says. ceph-mgr would otherwise cut off a stalled guest for a scheduled mirror snapshot.
		h.askMonitor(h.admin, object{"prefix": "config set", "who": "mgr", "name": "rbd_blocklist_expire_seconds", "value": "3600"})
	}

	// The nodes leave Nova's pool alone, so this driver has its own tokens there.
	h.nova = &novaLab{vms: h.setUpNovaPool(), active: "default"}
	h.nova.drilled = &drilled{lab: h.lab, driver: h.startDriver(withNovaPool(driver, novaPool), "default"), a: h.pools["default"], b: h.pools[target]}
	h.novaDisk = diskNamed(uuid.NewString(), "")
	h.check(createDisk(h.nova.vms["default"], h.novaDisk, "booted"))

	h.volumes = h.create(4)
	for disks := range slices.Chunk(h.volumes, 2) {
		instance := uuid.NewString()
		h.instances = append(h.instances, instance)
		for _, v := range disks {
			h.attach(v, instance)
		}
	}
	_, err := h.api.SetPointPolicy(h.Context(), clusterName, client.PointPolicy{Interval: "10s"})
	h.check(err)
	return h
}

func (h *harmlessLab) attach(v driverhost.Volume, instance string) {
	h.Helper()
	body := fmt.Sprintf(`{"os-attach": {"instance_uuid": %q, "mountpoint": "/dev/vdb"}}`, instance)
	req, err := http.NewRequestWithContext(h.Context(), http.MethodPost, h.api.Address()+"/v3/volumes/"+v.ID+"/action", strings.NewReader(body))
	h.check(err)
	req.Header.Set("X-Auth-Token", "admin:admin")
	req.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(req)
	h.check(err)
	h.check(answer.Body.Close())
	if answer.StatusCode != http.StatusAccepted {
		h.Fatalf("attach volume %s: %s", v.ID, answer.Status)
	}
}

func (h *harmlessLab) startGuests() {
	for _, disk := range append(slices.Clone(h.volumes), h.novaDisk) {
		h.guests = append(h.guests, h.startGuest(disk))
	}
	untouched := driverhost.Volume{Name: "control"}
	h.check(createImage(h.pools["default"], untouched.Name, diskBytes))
	h.control = h.startGuest(untouched)
}

func (h *harmlessLab) startGuest(disk driverhost.Volume) *writingGuest {
	g := &writingGuest{server: h.serverWithPace("a", disk, guestPace), disk: disk}
	g.imageID = h.imageIDOf(disk)
	h.eventually(time.Minute, "the guest has its lock", func() error {
		g.client, g.address = h.lockOwnerOf(g)
		if _, isDriver := h.driverNamed(g.client); isDriver || g.client == "" {
			return fmt.Errorf("the owner is %q", g.client)
		}
		return nil
	})
	return g
}

// phase calls do, and then checks what the guests have gone through meanwhile.
func (h *harmlessLab) phase(name string, do func()) {
	began := time.Now()
	h.progressf("%s", name)
	do()
	h.awaitWrites()

	control := h.control.longestWait(began)
	var waits []time.Duration
	for _, g := range h.guests {
		wait := g.longestWait(began)
		waits = append(waits, wait.Round(100*time.Millisecond))
		if wait > control+allowedDelay {
			h.Errorf("%s: a write to %s has waited for %v, and the control client for %v", name, imageName(g.disk), wait, control)
		}
	}
	h.progressf("%s: the guests have waited for up to %v, the control client for %v", name, waits, control.Round(100*time.Millisecond))

	blocklist := h.blocklist()
	for _, g := range h.guests {
		if strings.Contains(blocklist, g.address) {
			h.Fatalf("%s: the guest of %s is blocklisted:\n%s", name, imageName(g.disk), blocklist)
		}
	}
}

// awaitWrites waits until each client has written again. A client ends when a write fails.
func (h *harmlessLab) awaitWrites() {
	began := time.Now()
	for _, g := range h.clients() {
		for g.since(began) == 0 {
			if isClosed(g.ended) {
				h.Fatalf("a write to %s has failed", imageName(g.disk))
			}
			if time.Since(began) > 2*time.Minute {
				h.Fatalf("a write to %s hangs", imageName(g.disk))
			}
			time.Sleep(guestPace)
		}
	}
}

func (h *harmlessLab) clients() []*writingGuest { return append(slices.Clone(h.guests), h.control) }

// longestWait returns the longest time between two writes, of which the second began after since.
func (g *writingGuest) longestWait(since time.Time) (longest time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := 1; i < len(g.writes); i++ {
		if g.writes[i].After(since) {
			longest = max(longest, g.writes[i].Sub(g.writes[i-1])-guestPace)
		}
	}
	return longest
}
