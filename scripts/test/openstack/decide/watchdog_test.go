//go:build decide

package decide_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

var kernelRoot = flag.String("kernel-root", "/", "directory with boot and lib/modules of Debian's kernel")

// machineInit runs inside the virtual machine, and then takes commands from its console.
const machineInit = `#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin
mount -t proc proc /proc
mount -t devtmpfs dev /dev
for module in watchdog i6300esb e1000; do insmod /$module.ko; done
ip address add 10.0.2.15/24 dev eth0
ip link set eth0 up
ip route add default via 10.0.2.2
stty -echo
echo booted
while read -r line; do eval "$line"; done
`

// virshWithoutGuests only passes the guard's probe to the hook.
const virshWithoutGuests = `#!/bin/sh
case "$*" in *create*) exec lockstep guard admit ;; esac
`

const packMachine = `mkdir proc dev
cp /bin/busybox "$1" bin
find "$2" '(' -name watchdog.ko -o -name i6300esb.ko -o -name e1000.ko ')' -exec cp {} . ';'
find . | cpio --quiet -o -H newc >../initrd`

// singleNode is a deployment of one node with TLS, as "lockstep init" writes it.
type singleNode struct {
	t       testing.TB
	dir     string
	address string
	agent   *exec.Cmd
}

func startSingleNode(t testing.TB) singleNode {
	network, err := lab.New(t.Context(), lab.Options{Dir: t.TempDir()}) // brings the loopback device up
	must(t, err)
	t.Cleanup(func() { must(t, network.Close(t.Context())) })
	n := singleNode{t: t, dir: filepath.Join(t.TempDir(), "trial"), address: "127.0.0.1:9776"}
	must(t, exec.CommandContext(t.Context(), *binary, "init", n.dir, "node1="+n.address+"@default").Run())
	n.agent = exec.CommandContext(t.Context(), *binary, "agent", "--config", n.dir+"/node1/lockstep.yaml")
	must(t, n.agent.Start())
	t.Cleanup(func() { kill(n.agent) })
	return n
}

// await repeats a shell command with the operator's login until it succeeds.
func (n singleNode) await(command string) string {
	n.t.Helper()
	var out []byte
	until(n.t, command, func() bool {
		script := fmt.Sprintf("PATH=%s:$PATH; . %s/operator.env; %s", filepath.Dir(*binary), n.dir, command)
		var err error
		if out, err = exec.CommandContext(n.t.Context(), "sh", "-c", script).CombinedOutput(); err != nil {
			n.t.Logf("%s", out)
		}
		return err == nil
	})
	return string(out)
}

// The only real watchdog of these tests is the one that QEMU emulates here.
func TestG24_TheWatchdogResetsAMachineWhoseGuardHangs(t *testing.T) {
	n := startSingleNode(t)
	kernels, _ := filepath.Glob(filepath.Join(*kernelRoot, "boot/vmlinuz-*[0-9]-amd64"))
	if len(kernels) == 0 {
		t.Fatal("no kernel: install linux-image-amd64, or give -kernel-root")
	}
	modules := filepath.Join(*kernelRoot, "lib/modules", strings.TrimPrefix(filepath.Base(kernels[0]), "vmlinuz-"))
	dir := t.TempDir()
	etc := dir + "/root/etc/lockstep-guard"
	writeFile(t, dir+"/root/init", machineInit)
	writeFile(t, dir+"/root/bin/virsh", virshWithoutGuests)
	writeFile(t, etc+"/guard.yaml", "{host: vm, deployment: trial, nodes: ['10.0.2.2:9776'], watchdog: /dev/watchdog0, hook: /init}")
	n.await(fmt.Sprintf("cp %s/tls/ca.pem %s && lockstep guard add vm --site default --guard-token %[2]s/token", n.dir, etc))
	pack := exec.CommandContext(t.Context(), "sh", "-ec", packMachine, "pack", *binary, modules)
	pack.Dir = dir + "/root"
	must(t, pack.Run())

	qemu := exec.CommandContext(t.Context(), "qemu-system-x86_64", "-nodefaults", "-display", "none", "-m", "512", "-no-reboot",
		"-kernel", kernels[0], "-initrd", dir+"/initrd", "-append", "console=ttyS0 quiet no_timer_check cryptomgr.notests",
		"-nic", "user,model=e1000",
		"-device", "i6300esb", "-chardev", "stdio,id=console,logfile="+dir+"/console", "-serial", "chardev:console")
	qemu.Stdout = os.Stdout
	qemu.Stderr = os.Stderr
	keyboard, err := qemu.StdinPipe()
	must(t, err)
	must(t, qemu.Start())
	awaitConsole := func(word string) {
		until(t, "the machine says "+word, func() bool {
			console, _ := os.ReadFile(dir + "/console")
			return strings.Contains(string(console), word)
		})
	}
	awaitConsole("booted")

	fmt.Fprintln(keyboard, "lockstep guard run &")
	n.await("lockstep guard enforce vm")
	n.await("lockstep security tls renew " + n.dir)
	fmt.Fprintln(keyboard, "kill -KILL $!; wait; lockstep guard run & sleep 30; echo survived-a-restart")
	awaitConsole("survived-a-restart")

	n.await("lockstep guard release vm")
	fmt.Fprintln(keyboard, "kill -STOP $!; sleep 30; kill -CONT $!; echo survived-a-release")
	awaitConsole("survived-a-release")

	n.await("lockstep guard enforce vm")
	fmt.Fprintln(keyboard, "kill -STOP $!; echo hanging; sleep 25; echo missed; poweroff -f")
	awaitConsole("hanging")
	hungAt := time.Now()
	must(t, qemu.Wait()) // a reset ends QEMU
	t.Logf("the machine was reset after %v", time.Since(hungAt))
	if console, err := os.ReadFile(dir + "/console"); err != nil || strings.Contains(string(console), "missed") {
		t.Errorf("the watchdog has not reset the machine: %v", err)
	}
}
