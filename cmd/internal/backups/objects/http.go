package objects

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

	"github.com/lockstep-storage/lockstep/cmd/internal/outbound"
)

// NewTransport returns the transport for an object store. It trusts the CAs in a file, or else the
// system's. A request fails when no byte has moved for stallTimeout.
func NewTransport(caFile string, stallTimeout time.Duration) (*http.Transport, error) {
	return outbound.NewTransport(outbound.Options{
		CAFile:             caFile,
		ConnectTimeout:     stallTimeout,
		StallTimeout:       stallTimeout,
		IdleTimeout:        2 * time.Second, // servers close idle connections, and a PUT is not repeated
		DisableCompression: true,
	})
}

// Refused returns the error for the status of an answer.
func Refused(status int) error {
	answer := fmt.Errorf("%d %s", status, http.StatusText(status))
	switch {
	case status == http.StatusNotFound:
		return ErrMissing
	case status == http.StatusInsufficientStorage, status == http.StatusRequestEntityTooLarge: // Swift's answer over a quota
		return fmt.Errorf("%w (%w)", ErrFull, answer)
	case status >= 498, status == http.StatusTooManyRequests, status == http.StatusRequestTimeout: // 498 is Swift's rate limit
		return Away(answer)
	}
	return fmt.Errorf("the store refused the request: %w", answer)
}

// Unanswered returns the error for a request that got no whole answer, without the store's address.
func Unanswered(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if failure := outbound.ProxyFailure(err); failure != nil {
		return Away(failure)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		return Away(ErrSilent)
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return errors.New("the store's certificate is not trusted")
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return Away(errors.New("its host name does not resolve"))
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return Away(errno)
	}
	return Away(errors.New("its answer is incomplete or invalid"))
}

// Body gives the body of an answer the errors of [Unanswered].
func Body(ctx context.Context, answer io.ReadCloser) io.ReadCloser { return body{answer, ctx} }

type body struct {
	io.ReadCloser

	ctx context.Context
}

// Read implements [io.Reader].
func (b body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = Unanswered(b.ctx, err)
	}
	return n, err
}
