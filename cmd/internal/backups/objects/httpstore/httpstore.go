// Package httpstore has what the object stores behind HTTP share: their transport, and the translation of
// its errors into those of package objects.
package httpstore

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/network/outbound"
)

// NewTransport returns the transport for an object store. It trusts the CAs in a file, or else the
// system's. A request fails when no byte has moved for stallTimeout.
func NewTransport(caFile string, stallTimeout time.Duration) (*http.Transport, error) {
	return outbound.NewTransport(outbound.Options{
		CAFile:             caFile,
		ConnectTimeout:     stallTimeout,
		StallTimeout:       stallTimeout,
		IdleTimeout:        2 * time.Second, // servers close idle connections, and repeating a PUT is costly
		DisableCompression: true,
	})
}

// StatusError classifies the HTTP status of a failed request.
func StatusError(status int) error {
	answer := fmt.Errorf("%d %s", status, http.StatusText(status))
	switch {
	case status == http.StatusNotFound:
		return objects.ErrMissing
	case status == http.StatusInsufficientStorage, status == http.StatusRequestEntityTooLarge: // Swift's answer over a quota
		return fmt.Errorf("%w (%w)", objects.ErrFull, answer)
	case status >= 498, status == http.StatusTooManyRequests, status == http.StatusRequestTimeout: // 498 is Swift's rate limit
		return objects.Unavailable(answer)
	}
	return fmt.Errorf("the store refused the request: %w", answer)
}

// TransportError returns the error for a request that got no whole answer, without the store's address.
func TransportError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if failure := outbound.ProxyFailure(err); failure != nil {
		return objects.Unavailable(failure)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		return objects.Unavailable(objects.ErrTimeout)
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return errors.New("the store's certificate is not trusted")
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return objects.Unavailable(errors.New("the host name does not resolve"))
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return objects.Unavailable(errno)
	}
	return objects.Unavailable(errors.New("the response is incomplete or invalid"))
}

// WrapBody wraps a response body, so that read errors pass through [TransportError].
func WrapBody(ctx context.Context, answer io.ReadCloser) io.ReadCloser { return body{answer, ctx} }

type body struct {
	io.ReadCloser

	ctx context.Context
}

// Read implements [io.Reader].
func (b body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = TransportError(b.ctx, err)
	}
	return n, err
}
