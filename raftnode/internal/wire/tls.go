package wire

import (
	"context"
	"crypto/tls"
	"errors"
	"time"
)

// Certificates provides the TLS settings with which the nodes of a deployment
// authenticate each other.
type Certificates interface {
	// Listen returns the settings for incoming connections. The handshake succeeds only
	// for nodes of the deployment.
	Listen() *tls.Config

	// Dial returns the settings for a connection to the named node. The handshake
	// succeeds only for that node.
	Dial(node string) *tls.Config

	// Node returns the name in the certificate of the other side. It returns an error if
	// the certificate is no longer valid, so callers can also check open connections with
	// it.
	Node(state *tls.ConnectionState) (string, error)
}

// peerConn is a TLS connection to a node that has shown its certificate.
type peerConn struct {
	*tls.Conn
	forget func()
}

// Close implements [net.Conn].
func (c *peerConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

// expiryInterval is how often a node checks the certificates of open connections.
const expiryInterval = 2 * time.Second

// watchCertificates regularly closes connections whose certificate is no longer valid,
// until ctx ends.
func (l *streamLayer) watchCertificates(ctx context.Context) {
	if l.certificates == nil {
		return
	}
	tick := time.NewTicker(expiryInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			l.dropExpired()
		case <-ctx.Done():
			return
		}
	}
}

// dropExpired closes connections to peers whose certificate is no longer valid. TLS
// checks certificates only in the handshake, so such a connection would otherwise stay
// open.
func (l *streamLayer) dropExpired() {
	l.mu.Lock()
	open := make([]*peerConn, 0, len(l.open))
	for c := range l.open {
		open = append(open, c)
	}
	l.mu.Unlock()
	for _, c := range open {
		state := c.ConnectionState()
		if _, err := l.certificates.Node(&state); err != nil {
			l.logRejection(c.RemoteAddr().String(), errors.Join(err, c.Close()))
		}
	}
}
