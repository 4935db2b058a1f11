package raftnode

import (
	"context"
	"net"
)

// Names resolves the host names of other nodes, and connects to them. Its methods are those of
// [net.Resolver] and [net.Dialer].
type Names interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}
