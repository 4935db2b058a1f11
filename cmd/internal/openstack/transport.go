package openstack

import (
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/network/outbound"
)

// NewTransport returns the transport for a [Cloud]. It trusts the CAs in a file, or else the system's.
// An image may take hours, so a transfer has no deadline. It fails when no byte has moved for stallTimeout.
func NewTransport(caFile string, stallTimeout time.Duration) (*http.Transport, error) {
	return outbound.NewTransport(outbound.Options{
		CAFile:             caFile,
		StallTimeout:       stallTimeout,
		DisableCompression: true,
		DisableKeepAlives:  true, // uWSGI closes connections unannounced, and a POST is not repeated
	})
}
