package openstack

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"time"
)

// NewTransport returns a transport that trusts roots, or the system's CAs if that is nil. An image
// may take hours, so a transfer has no deadline. It ends when no byte has moved for stall.
func NewTransport(roots *x509.CertPool, stall time.Duration) *http.Transport {
	dialer := net.Dialer{Timeout: askTimeout}
	return &http.Transport{
		TLSClientConfig:    &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		DisableCompression: true,
		DisableKeepAlives:  true, // uWSGI closes connections unannounced, and a POST is not repeated
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return moving{conn, stall}, nil
		},
	}
}

// moving is a connection on which each read or write puts off the deadline of both.
type moving struct {
	net.Conn

	stall time.Duration
}

// Read implements [net.Conn].
func (c moving) Read(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.stall)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// Write implements [net.Conn].
func (c moving) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.stall)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
