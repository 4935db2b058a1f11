package identity

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
)

// FailureText says why a request to another node has failed, in the length of [ShortText]. For a
// network error, it omits the calls that the error has passed through.
func FailureText(err error) string {
	dial, ok := errors.AsType[*net.OpError](err)
	if ok && dial.Op == "dial" && dial.Addr != nil {
		cause := dial.Err
		if errno, ok := errors.AsType[syscall.Errno](cause); ok {
			cause = errno
		}
		return ShortText(fmt.Sprintf("unreachable at %s: %v", dial.Addr, cause))
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "unreachable: the request timed out"
	}
	return ShortText(err.Error())
}
