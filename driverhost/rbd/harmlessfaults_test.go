//go:build ceph

package rbd_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

const (
	monitorPause = 15 * time.Second
	osdPause     = 8 * time.Second
	// afterWatchTimeout is how long the guests stay stalled once Ceph has dropped their watches.
	afterWatchTimeout = 15 * time.Second
)

// stallGuests stops all clients just after a point, when the one before it is about to be removed.
func (h *harmlessLab) stallGuests() {
	h.awaitDriverWithLock()
	h.awaitWrites()
	failedBefore := h.failedWork()
	h.signalClients(syscall.SIGSTOP)
	defer h.signalClients(syscall.SIGCONT)

	h.eventually(2*time.Minute, "Ceph has dropped the watch of a lock's owner", func() error {
		if !slices.ContainsFunc(h.guests, h.ownsLockWithoutWatch) {
			return errors.New("no guest owns its lock without a watch")
		}
		return nil
	})
	time.Sleep(afterWatchTimeout)
	if h.failedWork() == failedBefore {
		h.Error("no background work has met a stalled guest")
	}
}

func (h *harmlessLab) signalClients(signal syscall.Signal) {
	for _, g := range h.clients() {
		h.check(g.cmd.Process.Signal(signal))
	}
}

func (h *harmlessLab) ownsLockWithoutWatch(g *writingGuest) bool {
	pool := h.nova.poolAt("default", g.disk)
	image, err := ceph.OpenImageReadOnly(pool, imageName(g.disk), ceph.NoSnapshot)
	h.check(err)
	defer image.Close()
	silent, err := rbd.SilentOwners(pool, image)
	h.check(err)
	return slices.Contains(silent, g.client)
}

// pauseDaemon stops the only monitor or OSD of the active site, while a driver has the lock of a guest.
func (h *harmlessLab) pauseDaemon(daemon string, pause time.Duration) {
	ask := map[string]func() error{
		"mon": func() error { return errorOf(h.admin.GetClusterStats()) },
		"osd": func() error { return errorOf(h.pools["default"].Stat("lockstep")) },
	}[daemon]

	h.awaitDriverWithLock()
	for daemon == "mon" && meetsSchedule(pause) {
		time.Sleep(time.Second)
		h.awaitDriverWithLock()
	}
	resume := h.stall("a", daemon, pause)
	defer resume()
	began := time.Now()
	h.check(ask())
	if took := time.Since(began); took < pause/2 {
		h.Errorf("the %s has answered after %v, although it should be paused", daemon, took)
	}
}

// meetsSchedule reports whether ceph-mgr may ask the guests for a mirror snapshot within a time from now. It does
// that on the minute. A guest then waits for the monitors without any limit, which Lockstep cannot change.
func meetsSchedule(within time.Duration) bool {
	const scheduleTakes = 8 * time.Second
	intoMinute := time.Since(time.Now().Truncate(time.Minute))
	return rbd.Mirroring(*busyMode) == rbd.Snapshot && (intoMinute < scheduleTakes || intoMinute+within > time.Minute)
}

func (h *harmlessLab) killDriver() {
	driver := h.freezeDriverWithLock()
	h.check(syscall.Kill(driver.PID, syscall.SIGKILL))
	h.awaitBlocklisted(driver)
}

// killNode kills an agent and its driver. The node returns only after the guests have written again.
func (h *harmlessLab) killNode() {
	driver := h.freezeDriverWithLock()
	restart := h.killed(h.nodeOf(driver)) // the kernel then kills the driver
	h.awaitBlocklisted(driver)
	restart()
	h.settled("default")
}

// cutPower freezes an agent and its driver. Their connections stay open, as after a power loss.
func (h *harmlessLab) cutPower() {
	driver := h.freezeDriverWithLock()
	victim := h.nodeOf(driver)
	h.check(victim.cmd.Process.Signal(syscall.SIGSTOP))
	h.awaitBlocklisted(driver)
	restart := h.killed(victim)
	restart()
	h.settled("default")
}

// listedDriver is an entry in the map of the object lockstep.drivers.
type listedDriver struct {
	Address string `json:"address"`
	PID     int    `json:"pid"`
}

func (h *harmlessLab) driverNamed(client string) (driver listedDriver, found bool) {
	entries, _ := h.pools["default"].GetAllOmapValues("lockstep.drivers", "", "", 100) // the object may not exist yet
	if entries[client] == nil {
		return driver, false
	}
	h.check(json.Unmarshal(entries[client], &driver))
	return driver, true
}

// awaitDriverWithLock returns once the driver of a node has the lock of a guest's volume.
func (h *harmlessLab) awaitDriverWithLock() (listedDriver, *writingGuest) {
	for began := time.Now(); time.Since(began) < 3*time.Minute; time.Sleep(50 * time.Millisecond) {
		for _, g := range h.guests[:len(h.volumes)] {
			owner, _ := h.lockOwnerOf(g)
			if owner == g.client {
				continue
			}
			if driver, found := h.driverNamed(owner); found {
				return driver, g
			}
		}
	}
	h.Fatal("no driver takes the lock of a guest")
	return listedDriver{}, nil
}

// freezeDriverWithLock stops a driver at a moment when it certainly has the lock of a guest.
func (h *harmlessLab) freezeDriverWithLock() listedDriver {
	for {
		driver, g := h.awaitDriverWithLock()
		h.check(syscall.Kill(driver.PID, syscall.SIGSTOP))
		time.Sleep(100 * time.Millisecond) // for a release that is on its way
		owner, _ := h.lockOwnerOf(g)
		if still, _ := h.driverNamed(owner); still == driver {
			return driver
		}
		h.check(syscall.Kill(driver.PID, syscall.SIGCONT))
	}
}

func (h *harmlessLab) nodeOf(driver listedDriver) *node {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", driver.PID))
	h.check(err)
	for _, one := range h.all {
		if strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", one.cmd.Process.Pid)) {
			return one
		}
	}
	h.Fatalf("process %d belongs to no node", driver.PID)
	return nil
}

// awaitBlocklisted waits until the guests write again, which they can only after a dead driver was blocklisted.
func (h *harmlessLab) awaitBlocklisted(driver listedDriver) {
	h.awaitWrites()
	if blocklist := h.blocklist(); !strings.Contains(blocklist, driver.Address) {
		h.Errorf("the driver %s is not blocklisted, so it has had no lock:\n%s", driver.Address, blocklist)
	}
}

func (h *harmlessLab) blocklist() string {
	listing, _, err := h.admin.MonCommand([]byte(`{"prefix": "osd blocklist ls"}`))
	h.check(err)
	return string(listing)
}

func (h *harmlessLab) imageIDOf(disk driverhost.Volume) string {
	image, err := ceph.OpenImageReadOnly(h.nova.poolAt("default", disk), imageName(disk), ceph.NoSnapshot)
	h.check(err)
	defer image.Close()
	id, err := image.GetId()
	h.check(err)
	return id
}

// lockOwnerOf returns the owner of the lock of a guest's disk, or empty strings.
func (h *harmlessLab) lockOwnerOf(g *writingGuest) (client, address string) {
	lock, err := h.nova.poolAt("default", g.disk).ListLockers("rbd_header."+g.imageID, "rbd_lock")
	h.check(err)
	if len(lock.Clients) == 0 {
		return "", ""
	}
	return lock.Clients[0], lock.Addrs[0]
}
