package agent

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

const catalogCheckInterval = 15 * time.Second

// catalogMonitor checks the volume endpoints in Keystone's catalog ahead of time, so that no status
// request waits for Keystone or for an endpoint.
type catalogMonitor struct {
	keystone   *auth.Keystone
	cloud      openstack.Cloud
	deployment string

	lastReport atomic.Pointer[client.Catalog] // never nil
}

// newCatalogMonitor returns a monitor that trusts the CAs of transport, and also the deployment's own
// CA, because an endpoint may be a node.
func newCatalogMonitor(cfg config.Config, keystone *auth.Keystone, cloud openstack.Cloud, transport *http.Transport) (*catalogMonitor, error) {
	if cfg.TLS.On() {
		roots, err := copyOfRoots(transport)
		if err == nil {
			err = tlsfiles.AddAuthorities(roots, cfg.TLS.CA)
		}
		if err != nil {
			return nil, fmt.Errorf("tls.ca: %w", err)
		}
		transport = transport.Clone()
		transport.TLSClientConfig.RootCAs = roots
	}
	cloud.Transport = transport
	m := &catalogMonitor{keystone: keystone, cloud: cloud, deployment: cfg.Deployment}
	m.lastReport.Store(&client.Catalog{})
	return m, nil
}

func copyOfRoots(transport *http.Transport) (*x509.CertPool, error) {
	if roots := transport.TLSClientConfig.RootCAs; roots != nil {
		return roots.Clone(), nil
	}
	return x509.SystemCertPool()
}

// Run checks until ctx ends.
func (m *catalogMonitor) Run(ctx context.Context) error {
	for range ticks.Every(ctx, catalogCheckInterval) {
		m.lastReport.Store(new(m.check(ctx)))
	}
	return nil
}

func (m *catalogMonitor) check(ctx context.Context) client.Catalog {
	// Repeated logins with a wrong password could lock the account.
	if err := cmp.Or(m.keystone.AccountError(), m.keystone.OutageError()); err != nil {
		return client.Catalog{Error: err.Error()}
	}
	return m.cloud.CheckVolumeEndpoints(ctx, m.deployment)
}
