// Package outbound builds the HTTP transport for services outside the deployment: OpenStack, backup
// stores, webhook receivers and trace collectors. The transport obeys HTTPS_PROXY, HTTP_PROXY and
// NO_PROXY.
//
// Requests to Lockstep's own nodes must not use this package. A proxy may be lost with its site, and
// neither a lease nor an operator's failover request may depend on one.
package outbound

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

const (
	defaultConnectTimeout = 30 * time.Second
	defaultIdleTimeout    = time.Minute
	maxIdleConnsPerHost   = 16
)

// Options adapts a transport to one service. The zero value trusts the system's CAs, and leaves the
// deadline of a request to its context.
type Options struct {
	// CAFile names a PEM file. If it is set, the transport trusts only the CAs in that file.
	CAFile string

	// TLS has further settings, such as a client certificate. It may be nil.
	TLS *tls.Config

	// ConnectTimeout bounds the dial and, without a StallTimeout, the TLS handshake. Default: 30 s each.
	ConnectTimeout time.Duration

	// StallTimeout, unless zero, fails a request when no byte has moved for that long. It is meant for
	// transfers that may take hours, and so can have no deadline.
	StallTimeout time.Duration

	// IdleTimeout is how long an unused connection stays open. Default: 1 minute.
	IdleTimeout time.Duration

	// These fields have the same meaning as in [http.Transport].
	DisableKeepAlives      bool
	DisableCompression     bool
	ForceAttemptHTTP2      bool
	MaxResponseHeaderBytes int64
}

// NewTransport returns a transport with its own connection pool. It fails only if the CA file is
// unusable. The error then starts with "ca: ", which is the configuration key for every service.
func NewTransport(opts Options) (*http.Transport, error) {
	secure := &tls.Config{MinVersion: tls.VersionTLS12}
	if opts.TLS != nil {
		secure = opts.TLS.Clone()
	}
	if opts.CAFile != "" {
		roots, err := tlsfiles.Pool(opts.CAFile)
		if err != nil {
			return nil, fmt.Errorf("ca: %w", err)
		}
		secure.RootCAs = roots
	}

	dialer := &net.Dialer{Timeout: cmp.Or(opts.ConnectTimeout, defaultConnectTimeout)}
	transport := &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		OnProxyConnectResponse: checkTunnel,
		DialContext:            dialer.DialContext,
		TLSClientConfig:        secure,
		TLSHandshakeTimeout:    dialer.Timeout,
		IdleConnTimeout:        cmp.Or(opts.IdleTimeout, defaultIdleTimeout),
		MaxIdleConnsPerHost:    maxIdleConnsPerHost,
		DisableKeepAlives:      opts.DisableKeepAlives,
		DisableCompression:     opts.DisableCompression,
		ForceAttemptHTTP2:      opts.ForceAttemptHTTP2,
		MaxResponseHeaderBytes: opts.MaxResponseHeaderBytes,
	}

	if opts.StallTimeout > 0 {
		transport.TLSHandshakeTimeout = 0 // the connection's deadline covers the handshake
		transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return deadlineConn{Conn: conn, timeout: opts.StallTimeout}, nil
		}
	}
	return transport, nil
}

// deadlineConn fails once it has been inactive for a timeout. A read or a write extends the deadline
// of both directions, because the read of a response is already waiting during a long upload.
type deadlineConn struct {
	net.Conn

	timeout time.Duration
}

// Read implements [net.Conn].
func (c deadlineConn) Read(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// Write implements [net.Conn].
func (c deadlineConn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
