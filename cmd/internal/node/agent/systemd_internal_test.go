package agent

import (
	"context"
	"net"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
)

// TestWatchdogHearsNothingFromANodeThatHangs lets the second question for the node's state
// hang. The watchdog may hear only the answer to the first.
func TestWatchdogHearsNothingFromANodeThatHangs(t *testing.T) {
	path := filepath.Join(t.TempDir(), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", "3000")

	ctx, cancel := context.WithCancel(t.Context())
	asked, hangs := 0, make(chan struct{})
	node := newSystemd(func() error {
		if asked++; asked == 2 {
			close(hangs)
			<-ctx.Done()
		}
		return nil
	}, hclog.NewNullLogger())
	ended := make(chan error, 1)
	go func() { ended <- node.run(ctx) }()
	<-hangs
	if _, err := socket.WriteTo([]byte("end"), socket.LocalAddr()); err != nil { // follows all reports so far
		t.Fatal(err)
	}
	for _, want := range []string{"READY=1\nWATCHDOG=1\nSTATUS=ready", "end"} {
		buf := make([]byte, 4096)
		n, err := socket.Read(buf)
		if got := string(buf[:n]); err != nil || got != want {
			t.Errorf("got %q (%v), want %q", got, err, want)
			break
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
