//go:build decide

package decide_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// prepareHost makes two roots from this machine's files, in memory. The one in /container is libvirt's,
// and has nothing of Lockstep.
const prepareHost = `dir=$1 binaries=$2
mount -t tmpfs tmpfs "$dir"
for root in root root/container; do
  layers=$(mktemp -d "$dir/layers.XXXX")
  mkdir -p "$layers/changes" "$layers/work" "$dir/$root"
  mount -t overlay overlay -o "lowerdir=/,upperdir=$layers/changes,workdir=$layers/work" "$dir/$root"
  (cd "$dir/$root" && rm -rf etc/systemd/system etc/rc?.d etc/libvirt etc/fstab etc/resolv.conf usr/bin/lockstep)
done

install -D "$binaries/lockstep" "$binaries/guard-standin" -t "$dir/root/usr/bin"
install -D -m 0644 ../../../packages/lockstep-guard.service -t "$dir/root/usr/lib/systemd/system"
install -D ../../../ansible/roles/lockstep_guard/files/libvirt-hook "$dir/root/etc/libvirt/hooks/qemu.d/lockstep-guard"
: >"$dir/root/etc/machine-id"
echo 127.0.0.1 localhost node1.test >"$dir/root/etc/hosts"

cd "$dir/root/container"
grep -q ^libvirt-qemu: etc/passwd || echo libvirt-qemu:x:64055:64055::/:/bin/false >>etc/passwd
grep -q ^libvirt-qemu: etc/group || echo libvirt-qemu:x:64055: >>etc/group
mkdir etc/libvirt
printf '%s\n' 'auth_unix_rw = "none"' 'auth_unix_ro = "none"' >etc/libvirt/libvirtd.conf
printf '%s\n' 'user = "root"' 'group = "root"' 'security_driver = "none"' 'stdio_handler = "file"' \
  'namespaces = []' 'cgroup_controllers = []' 'remember_owner = 0' >etc/libvirt/qemu.conf`

// bootHost gives systemd a control group of its own, in each hierarchy that it manages.
const bootHost = `dir=$1
groups=$(
  findmnt -nf -t cgroup2 -o TARGET | sed "s|\$|$(sed -n 's/^0:://p' /proc/self/cgroup)/${dir##*/}|"
  sed -n "s|.*:name=systemd:\(.*\)|/sys/fs/cgroup/systemd\1/${dir##*/}|p" /proc/self/cgroup
)
trap 'find $groups -type d -delete' EXIT
mount -t tmpfs run /run
(
  for group in $groups; do
    mkdir -p "$group"
    echo "$BASHPID" >"$group/cgroup.procs"
  done
  exec systemd-nspawn --directory "$dir/root" --machine compute1 --register=no --keep-unit --resolv-conf=off --link-journal=no --boot
)`

// libvirtUnit runs libvirt as Kolla-Ansible's container does: with a root of its own, and the host's /run
// and PIDs. Its guests outlive it, and have no units.
const libvirtUnit = `[Service]
ExecStart=/usr/sbin/libvirtd
KillMode=process
RootDirectory=/container
MountAPIVFS=yes
BindPaths=/run /srv
Environment=LIBVIRT_LOG_OUTPUTS=3:file:/srv/libvirtd.log
`

// slowGuestsUnit stands for any unit that takes longer than the watchdog's timeout to shut guests down.
const slowGuestsUnit = `[Unit]
After=libvirtd.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=true
ExecStop=sleep 25
`

const standinDropIn = `[Service]
ExecStart=
ExecStart=/usr/bin/guard-standin /etc/lockstep-guard/guard.yaml
StandardError=append:/srv/guard.log
`

// systemdHost is a compute host with systemd as its first process. It shares the network of the test.
type systemdHost struct {
	t       *testing.T
	root    string
	initPID int
	ended   chan struct{}
}

func bootSystemdHost(t *testing.T) *systemdHost {
	dir, err := os.MkdirTemp("", "guardhost") //nolint:usetesting // it also names a control group
	must(t, err)
	t.Cleanup(func() {
		must(t, syscall.Unmount(dir, syscall.MNT_DETACH))
		must(t, os.Remove(dir))
	})
	if out, err := exec.CommandContext(t.Context(), "bash", "-ec", prepareHost, "-", dir, filepath.Dir(*binary)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	h := &systemdHost{t: t, root: dir + "/root", ended: make(chan struct{})}
	h.writeUnit("libvirtd.service", libvirtUnit)
	h.writeUnit("slow-guests.service", slowGuestsUnit)
	h.writeUnit("lockstep-guard.service.d/standin.conf", standinDropIn)

	console, err := os.Create(h.root + "/srv/console.log")
	must(t, err)
	defer console.Close()
	boot := exec.Command("unshare", "--mount", "bash", "-ec", bootHost, "-", dir) //nolint:noctx // it must remove its control groups
	boot.Stdout = console
	boot.Stderr = console
	must(t, boot.Start())
	go func() {
		defer close(h.ended)
		_ = boot.Wait() // the console shows a failure
	}()
	t.Cleanup(h.powerOff)
	until(t, "systemd runs", func() bool {
		if h.hasEnded() {
			t.Fatal("the host has not booted")
		}
		found := processesNamed(t, "systemd")
		if len(found) > 0 {
			h.initPID = found[0]
		}
		return h.initPID != 0
	})
	h.await("systemctl is-active multi-user.target")

	// systemd-nspawn invents a boot ID, which libvirt's own /proc would not show.
	h.run("umount /proc/sys/kernel/random/boot_id")
	return h
}

func (h *systemdHost) hasEnded() bool {
	select {
	case <-h.ended:
		return true
	default:
		return false
	}
}

func (h *systemdHost) powerOff() {
	if h.initPID != 0 && !h.hasEnded() {
		_ = syscall.Kill(h.initPID, syscall.SIGKILL) // it may just have ended
	}
	<-h.ended
	h.t.Log("the guard's log:\n" + h.read("/srv/guard.log"))
	if h.t.Failed() {
		h.t.Log(h.read("/srv/console.log"), h.read("/srv/libvirtd.log"))
	}
}

func (h *systemdHost) read(path string) string {
	content, _ := os.ReadFile(h.root + path) // a missing log is empty
	return string(content)
}

func (h *systemdHost) writeUnit(name, text string) {
	path := h.root + "/etc/systemd/system/" + name
	writeFile(h.t, path, "%s", text)
	must(h.t, os.Chmod(path, 0o644))
}

func (h *systemdHost) try(script string) (string, error) {
	enter := []string{"--target", fmt.Sprint(h.initPID), "--mount", "--pid", "--uts", "--ipc", "--root", "--wd", "sh", "-ec", script}
	out, err := exec.CommandContext(h.t.Context(), "nsenter", enter...).CombinedOutput()
	return string(out), err
}

func (h *systemdHost) run(script string) string {
	h.t.Helper()
	out, err := h.try(script)
	if err != nil {
		h.t.Fatalf("%s: %v: %s", script, err, out)
	}
	return out
}

func (h *systemdHost) await(script string) {
	h.t.Helper()
	until(h.t, script, func() bool {
		_, err := h.try(script)
		return err == nil
	})
}

// mountRecipe gives libvirt the volumes that the manual lists.
func (h *systemdHost) mountRecipe() {
	page, err := os.ReadFile("../../../../docs/guards.md")
	must(h.t, err)
	dropIn := "[Service]\n"
	for _, volume := range regexp.MustCompile(`(?m)^ +- "(/[^:]+:/[^:]+)(:ro)?"$`).FindAllStringSubmatch(string(page), -1) {
		dropIn += map[string]string{"": "BindPaths=", ":ro": "BindReadOnlyPaths="}[volume[2]] + volume[1] + "\n"
	}
	h.writeUnit("libvirtd.service.d/recipe.conf", dropIn)
	h.run("systemctl daemon-reload; systemctl restart libvirtd")
}

func (h *systemdHost) startGuest(id string) (string, error) {
	writeBootDisk(h.t, h.root+"/srv/"+id, bootSector)
	writeFile(h.t, h.root+"/srv/guest.xml", domainXML, id, "/srv/"+id)
	return h.try("virsh create /srv/guest.xml")
}

// writingGuest is the id of the guest whose writes the test watches.
const writingGuest = "11111111-1111-4111-8111-111111111111"

// writes reports whether that guest writes within the next seconds.
func (h *systemdHost) writes() bool {
	since := time.Now()
	<-time.After(3 * time.Second)
	info, err := os.Stat(h.root + "/srv/" + writingGuest)
	must(h.t, err)
	return info.ModTime().After(since)
}

// watchWatchdog fails the test if the watchdog of the stand-in would reset the host.
func (h *systemdHost) watchWatchdog() {
	var watching sync.WaitGroup
	h.t.Cleanup(watching.Wait)
	watching.Go(func() {
		for ; h.t.Context().Err() == nil; <-time.After(time.Second) {
			if fedAt, armed := h.lastFeed(); armed && time.Since(fedAt) > watchdogTimeout {
				h.t.Errorf("the watchdog has reset the host at %v", fedAt.Add(watchdogTimeout))
				return
			}
		}
	})
}

func (h *systemdHost) lastFeed() (at time.Time, armed bool) {
	info, err := os.Stat(h.root + "/var/lib/lockstep-guard/standin-watchdog")
	if err != nil {
		return time.Time{}, false
	}
	return info.ModTime(), true
}

func TestG24_AnEnforcingGuardUnderSystemdWithLibvirtInAContainer(t *testing.T) {
	const late = "22222222-2222-4222-8222-222222222222"
	n := startSingleNode(t)
	h := bootSystemdHost(t)
	h.watchWatchdog()
	awaitGuard := func(text string) { n.await(fmt.Sprintf("lockstep guard list | grep -E %q", text)) }

	// The guard counts only once the container has the volumes of the recipe.
	etc := h.root + "/etc/lockstep-guard"
	writeFile(t, etc+"/guard.yaml", "{host: compute1, deployment: trial, nodes: ['node1.test:9776']}")
	n.await(fmt.Sprintf("cp %s/tls/ca.pem %s && lockstep guard add compute1 --site default --guard-token %[2]s/token", n.dir, etc))
	h.run("lockstep guard run --check; systemctl enable --now lockstep-guard; systemctl start libvirtd slow-guests")
	awaitGuard("libvirt does not call")
	h.mountRecipe()
	n.await("lockstep guard enforce compute1")
	if out, err := h.startGuest(writingGuest); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	until(t, "the guest writes", h.writes)

	// The unit leaves the guard the permissions for a rehearsal.
	if out := h.run("lockstep guard rehearse --yes"); !strings.Contains(out, "has stopped 1 guest") || !h.writes() {
		t.Fatalf("want a guest that writes after the rehearsal, which says %q", out)
	}

	// A package upgrade replaces the programs. Then both services restart, while the node's name does not resolve.
	h.run(`for program in /usr/bin/lockstep /usr/bin/guard-standin; do cp $program $program.new; mv $program.new $program; done
		echo 127.0.0.1 localhost >/etc/hosts
		systemctl daemon-reload
		systemctl restart libvirtd lockstep-guard`)
	<-time.After(longerThanALease)
	awaitGuard("enforce +yes +yes[ -]*$")
	if log := h.read("/srv/guard.log"); strings.Count(log, "guest paused") != 1 || strings.Contains(log, "lease: attempt failed") {
		t.Fatal("want no pause but that of the rehearsal, and no failed request")
	}

	// libvirt loses the guest, as after the rollback of its package. Then the host loses its lease.
	h.run(`systemctl stop libvirtd
		sed -i "s|<qemuCaps>|&<flag name='of-a-newer-libvirt'/>|" /run/libvirt/qemu/` + writingGuest + `.xml
		systemctl start libvirtd`)
	awaitGuard("does not describe QEMU process")
	must(t, n.agent.Process.Signal(syscall.SIGSTOP))
	until(t, "the lost guest has stopped", func() bool { return !h.writes() })
	if out, _ := h.startGuest(late); !strings.Contains(out, "has no lease") {
		t.Errorf("a start without a lease: got %q", out)
	}
	must(t, n.agent.Process.Signal(syscall.SIGCONT))
	until(t, "the lost guest writes again", h.writes)

	// The guest runs until the end of a slow shutdown.
	h.run("systemctl poweroff --no-block")
	until(t, "the host is off", h.hasEnded)
	if _, armed := h.lastFeed(); armed {
		t.Error("the shutdown has left the watchdog armed")
	}
}
