package identity_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

func TestOnlyNetworkErrorsOfAPeerAreShortened(t *testing.T) {
	t.Parallel()
	refused := &net.OpError{
		Op:   "dial",
		Net:  "tcp",
		Addr: &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1},
		Err:  os.NewSyscallError("connect", syscall.ECONNREFUSED),
	}
	for want, err := range map[string]error{
		"unreachable at 192.0.2.1:1: connection refused": refused,
		"unreachable: the request timed out":             context.DeadlineExceeded,
		"ask: the certificate has expired":               errors.New("the certificate has expired"),
	} {
		if got := identity.FailureText(fmt.Errorf("ask: %w", err)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
