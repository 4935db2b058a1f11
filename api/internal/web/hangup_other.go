//go:build !linux

package web

import "net"

// hungUp reports false, because only Linux can tell without a read. The context of the request ends soon.
func hungUp(net.Conn) bool { return false }
