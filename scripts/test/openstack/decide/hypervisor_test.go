//go:build decide

package decide_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// bootSector writes to the second sector of its disk about four times a second.
const bootSector = "\x31\xc0\x8e\xc0" + // es = 0
	"\xb8\x01\x03\xbb\x00\x7c\xb9\x02\x00\xba\x80\x00\xcd\x13" + // have the BIOS write one sector
	"\xfb\xf4\xf4\xf4\xf4\xeb\xeb" // wait for four interrupts, and repeat

const domainXML = `<domain type="qemu">
  <name>%[1]s</name><uuid>%[1]s</uuid><memory unit="MiB">16</memory><os><type arch="x86_64">hvm</type></os>
  <devices>
    <disk type="file"><source file="%[2]s"/><target dev="vda" bus="virtio"/><serial>%[1]s</serial></disk>
    <controller type="usb" model="none"/><memballoon model="none"/>
  </devices>
</domain>`

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t testing.TB, path, format string, args ...any) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o700))
}

func until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(6 * time.Minute); !holds(); <-time.After(time.Second) {
		if time.Now().After(end) {
			t.Fatalf("gave up waiting until %s", what)
		}
	}
	t.Log(time.Now().Format(time.TimeOnly), what)
}

func kill(cmd *exec.Cmd) {
	_ = cmd.Process.Kill() // it may have ended
	_ = cmd.Wait()
}

// bootable pads some code to a sector that the BIOS boots.
func bootable(code string) string { return code + strings.Repeat("\x00", 510-len(code)) + "\x55\xaa" }

// writeBootDisk makes a disk with more than one cylinder, which the BIOS needs.
func writeBootDisk(t testing.TB, path, code string) {
	writeFile(t, path, "%s", bootable(code))
	must(t, os.Truncate(path, 1<<20))
}

func standin() string { return filepath.Join(filepath.Dir(*binary), "guard-standin") }

// processesNamed looks only at processes of this test, because the sandbox has a /proc of its own.
func processesNamed(t testing.TB, name string) (pids []int) {
	entries, err := os.ReadDir("/proc")
	must(t, err)
	for _, entry := range entries {
		pid, errPID := strconv.Atoi(entry.Name())
		comm, _ := os.ReadFile("/proc/" + entry.Name() + "/comm") // the process may have ended
		if errPID == nil && string(comm) == name+"\n" {
			pids = append(pids, pid)
		}
	}
	slices.Sort(pids)
	return pids
}

// hypervisor is a libvirt of this test. A guest has the ID of its only volume.
type hypervisor struct {
	t      testing.TB
	dir    string
	daemon *exec.Cmd
}

// installHook gives the packaged hook to each hypervisor that has a guard. Only this sandbox sees it.
func installHook(t testing.TB) {
	must(t, syscall.Mount("tmpfs", "/etc/libvirt", "tmpfs", 0, ""))
	t.Cleanup(func() { must(t, syscall.Unmount("/etc/libvirt", syscall.MNT_DETACH)) })
	hook, err := os.ReadFile("../../../ansible/roles/lockstep_guard/files/libvirt-hook")
	must(t, err)
	writeFile(t, "/etc/libvirt/hooks/qemu.d/lockstep-guard", "%s", strings.Replace(string(hook),
		"exec /usr/bin/lockstep guard admit", "[ ! -e ~/guard.yaml ] || exec "+*binary+" guard admit --config ~/guard.yaml", 1))
}

func startHypervisor(t testing.TB) *hypervisor {
	dir, err := os.MkdirTemp("", "virt") //nolint:usetesting // the paths of sockets must be short
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	h := &hypervisor{t: t, dir: dir}
	writeFile(t, dir+"/libvirt/qemu.conf", "stdio_handler = \"file\"\nsecurity_driver = \"none\"\n")
	h.powerOn()
	return h
}

// powerOn runs libvirt as another user than root, so that it leaves the machine's control groups alone.
// The guests end with its namespace, whose shell reaps them.
func (h *hypervisor) powerOn() {
	h.daemon = exec.CommandContext(h.t.Context(), "unshare", "--pid", "--kill-child", "--mount-proc",
		"--map-user=nobody", "--map-group=nogroup", "--keep-caps", "bash", "-c", "/usr/sbin/libvirtd & wait")
	h.daemon.Env = append(os.Environ(), "HOME="+h.dir, "XDG_CONFIG_HOME="+h.dir, "XDG_RUNTIME_DIR="+h.dir+"/run")
	noBus := "unix:path=" + h.dir + "/no-bus" // keeps libvirt from the services of the machine
	h.daemon.Env = append(h.daemon.Env, "DBUS_SYSTEM_BUS_ADDRESS="+noBus, "DBUS_SESSION_BUS_ADDRESS="+noBus)
	must(h.t, os.RemoveAll(h.dir+"/run"))
	must(h.t, h.daemon.Start())
	h.t.Cleanup(func() { kill(h.daemon) })
	until(h.t, "libvirt answers", func() bool {
		_, err := h.virsh("domcapabilities", "--virttype", "qemu") // libvirt probes QEMU once, which is slow
		return err == nil
	})
}

func (h *hypervisor) uri() string {
	return "qemu+unix:///session?socket=" + h.dir + "/run/libvirt/libvirt-sock"
}

func (h *hypervisor) virsh(args ...string) (string, error) {
	out, err := exec.CommandContext(h.t.Context(), "virsh", append([]string{"-q", "-c", h.uri()}, args...)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("virsh %s: %w: %s", args[0], err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

func (h *hypervisor) startGuest(volume, disk string) error {
	path := filepath.Join(h.dir, volume+".xml")
	if err := os.WriteFile(path, fmt.Appendf(nil, domainXML, volume, disk), 0o600); err != nil {
		return err
	}
	_, err := h.virsh("create", path)
	return err
}

// awaitGuests waits for the number of guests that a flag of "virsh list" selects.
func (h *hypervisor) awaitGuests(selector string, want int) {
	h.t.Helper()
	until(h.t, fmt.Sprintf("libvirt lists %d guests with %s", want, selector), func() bool {
		list, err := h.virsh("list", "--uuid", selector)
		return err == nil && len(strings.Fields(list)) == want
	})
}
