//go:build decide

package decide_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	manyGuests      = 200
	watchdogTimeout = 20 * time.Second
	// idleSector halts the processor for ever.
	idleSector = "\xfa\xf4\xeb\xfd"
)

func isStopped(t testing.TB, pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	must(t, err)
	return strings.Contains(string(stat), ") T ")
}

// sinceLeaseEnd is negative while the guard in a folder has a lease.
func sinceLeaseEnd(t testing.TB, dir string) time.Duration {
	bootID, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	must(t, err)
	content, err := os.ReadFile(filepath.Join(dir, "run/guard", strings.TrimSpace(string(bootID)), "permit.json"))
	must(t, err)
	var permit struct {
		LeaseEnd time.Duration `json:"lease_end"`
	}
	must(t, json.Unmarshal(content, &permit))
	var now unix.Timespec
	must(t, unix.ClockGettime(unix.CLOCK_BOOTTIME, &now))
	return time.Duration(now.Nano()) - permit.LeaseEnd
}

// BenchmarkStopGuests measures how long after the end of its lease a guard has stopped 200 QEMU guests,
// first with a working libvirt and then with one that hangs.
func BenchmarkStopGuests(b *testing.B) {
	b.Setenv("LIBVIRT_AUTOSTART", "0")
	n := startSingleNode(b)
	installHook(b)
	h := startHypervisor(b)
	for i := range manyGuests {
		id := fmt.Sprintf("00000000-0000-4000-8000-%012d", i+1)
		writeBootDisk(b, h.dir+"/"+id, idleSector)
		must(b, h.startGuest(id, h.dir+"/"+id))
	}
	guests := processesNamed(b, "qemu-system-x86")
	daemons := processesNamed(b, "libvirtd")
	if len(guests) != manyGuests || len(daemons) != 1 {
		b.Fatalf("found %d guests and %d daemons", len(guests), len(daemons))
	}

	n.await("lockstep guard add busy --site default --guard-token " + h.dir + "/token")
	writeFile(b, h.dir+"/guard.yaml", "{host: busy, deployment: trial, nodes: [%q], ca: %s/tls/ca.pem, libvirt: %q,\n"+
		"token_file: %[4]s/token, state_dir: %[4]s/state, run_dir: %[4]s/run/guard}", n.address, n.dir, h.uri(), h.dir)
	guard := exec.CommandContext(b.Context(), standin(), h.dir+"/guard.yaml")
	must(b, guard.Start())
	defer kill(guard)
	n.await("lockstep guard enforce busy")

	var memory float64
	awaitAll := func(done func(pid int) bool) {
		waiting := slices.Clone(guests)
		for end := time.Now().Add(2 * time.Minute); len(waiting) > 0; <-time.After(50 * time.Millisecond) {
			if time.Now().After(end) {
				b.Fatalf("gave up waiting for %d guests", len(waiting))
			}
			memory = max(memory, procSum(b, guard, "status", `RssAnon:\s+(\d+)`)/1024)
			for len(waiting) > 0 && done(waiting[0]) {
				waiting = waiting[1:]
			}
		}
	}
	loseLease := func(metric string) {
		must(b, n.agent.Process.Signal(syscall.SIGSTOP))
		awaitAll(func(pid int) bool { return isStopped(b, pid) })
		took := sinceLeaseEnd(b, h.dir)
		b.ReportMetric(took.Seconds(), metric)
		if took > watchdogTimeout/4 {
			b.Errorf("%s: the guests have stopped %v after the lease, want at most %v", metric, took, watchdogTimeout/4)
		}
	}
	regainLease := func() {
		must(b, n.agent.Process.Signal(syscall.SIGCONT))
		awaitAll(func(pid int) bool { return !isStopped(b, pid) })
	}

	loseLease("s-to-stop")
	paused, err := h.virsh("list", "--uuid", "--state-paused")
	must(b, err)
	b.ReportMetric(float64(len(strings.Fields(paused))), "paused-by-libvirt")
	regainLease()
	h.awaitGuests("--state-running", manyGuests)

	must(b, syscall.Kill(daemons[0], syscall.SIGSTOP))
	loseLease("s-to-stop-libvirt-hangs")
	regainLease()

	b.ReportMetric(memory, "MiB-guard")
	if memory >= 30 {
		b.Errorf("the guard had %.1f MiB of private memory, want less than 30", memory)
	}
}
