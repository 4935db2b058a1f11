// Package loopback gives each test an IP address of its own, so that tests that run at the
// same time can use the same ports. Linux accepts connections on all of 127.0.0.0/8.
package loopback

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"syscall"
	"testing"
)

// claimed is the port that marks an address as taken. Tests use other ports.
const claimed = 21999

// Host returns an IP address that no other test uses until tb ends.
func Host(tb testing.TB) string {
	tb.Helper()
	for {
		host := fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))
		l, err := new(net.ListenConfig).Listen(tb.Context(), "tcp", fmt.Sprint(host, ":", claimed))
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err != nil {
			tb.Fatal(err)
		}
		tb.Cleanup(func() { _ = l.Close() })
		return host
	}
}
