//go:build backups

package backups_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// backend returns the driver of the volumes, with its options.
func (l *lab) backend() string {
	switch a, b := l.Path("default"), l.Path("site-b"); l.driver {
	case "ceph":
		l.startServer("./start-ceph", "default", "volumes")
		return fmt.Sprintf("driver: %s-driver-rbd, options: {sites: {default: {conf: %s/ceph.conf, keyring: %[2]s/keyring, user: admin, pool: volumes}}}", *binary, a)
	case "hosted":
		host, err := filepath.Abs("../../../../driverhost/cinder/driver.py")
		l.Must(err)
		return fmt.Sprintf(`driver: %s, targets: [site-b], options: {volume_driver: testdriver.TestDriver, test_directory: %s,
      replication_device: [{backend_id: site-b, directory: %s}], identities: {default: a, site-b: b}}`, host, a, b)
	default:
		return fmt.Sprintf("driver: file, options: {sites: {default: %q, site-b: %q}}", a, b)
	}
}

// address returns a volume at the primary site as qemu-img names it.
func (l *lab) address(volume string) string {
	switch l.driver {
	case "ceph":
		return "rbd:volumes/volume-" + volume + ":conf=" + l.Path("default", "ceph.conf")
	case "hosted":
		return l.Path("default", "volume-"+volume)
	}
	return l.Path("default", "volumes", "volume-"+volume)
}

// put writes data at some offsets of a volume, as a server does.
func (l *lab) put(volume string, data []byte, offsets ...int64) {
	l.Must(os.WriteFile(l.Path("data"), data, 0o600))
	args := []string{"-f", "raw", l.address(volume)}
	for _, offset := range offsets {
		args = append(args, "-c", fmt.Sprintf("write -s %s %d %d", l.Path("data"), offset, len(data)))
	}
	l.tool("qemu-io", args...)
}

func (l *lab) same(address, other string) {
	l.Helper()
	l.tool("qemu-img", "compare", "-f", "raw", "-F", "raw", address, other)
}

func (l *lab) tool(program string, args ...string) {
	l.Helper()
	if out, err := exec.CommandContext(l.Context(), program, args...).CombinedOutput(); err != nil {
		l.Fatalf("%s: %v: %s", program, err, out)
	}
}
