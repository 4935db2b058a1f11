package agent_test

import (
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// supervise takes the part of systemd: it returns a function that waits for the next report.
func supervise(t *testing.T) (next func() string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "notify")
	socket := must[*net.UnixConn](t)(net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"}))
	t.Cleanup(func() { _ = socket.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", "60000") // a report each 20 ms
	buf := make([]byte, 4096)
	return func() string {
		t.Helper()
		if err := socket.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		return string(buf[:must[int](t)(socket.Read(buf))])
	}
}

// TestSystemdLearnsHowTheNodeIs starts a node. It counts as started before it has a leader,
// and from then on systemd may ask it to reload its files.
func TestSystemdLearnsHowTheNodeIs(t *testing.T) {
	next := supervise(t)
	p := startPair(t, 1, "")
	first := next()
	if err := syscall.Kill(syscall.Getpid(), syscall.SIGHUP); err != nil { // ends a process that is not prepared
		t.Fatal(err)
	}
	if !strings.HasPrefix(first, "READY=1\nWATCHDOG=1\nSTATUS=not ready: ") {
		t.Errorf("the first report is %q", first)
	}
	until(t, "a report that the node is ready", func() bool { return strings.HasSuffix(next(), "\nSTATUS=ready") })
	if _, err := p.Status(t.Context()); err != nil {
		t.Error(err)
	}
}
