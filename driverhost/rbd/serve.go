//go:build ceph

package rbd

import (
	"context"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// Serve serves the driver to the agent that started this process.
func Serve(ctx context.Context) error {
	var s sharedSites
	open := func(_ context.Context, req driverhost.OpenRequest, options []byte) (driverhost.Driver, error) {
		cfg, sites, err := s.sitesOf(options)
		if err != nil {
			return nil, err
		}
		return newDriver(cfg, sites, req)
	}
	preview := func(ctx context.Context, req driverhost.PreviewRequest, options []byte) ([]driverhost.Flaw, error) {
		cfg, sites, err := s.sitesOf(options)
		if err != nil {
			return nil, err
		}
		d, err := newDriver(cfg, sites, driverhost.OpenRequest{ActiveBackendID: req.ActiveBackendID})
		if err != nil {
			return nil, err
		}
		return d.preview(ctx, req)
	}
	read := func(ctx context.Context, options []byte) ([]driverhost.SiteReport, error) {
		_, sites, err := s.sitesOf(options)
		if err != nil {
			return nil, err
		}
		return readReports(ctx, sites), nil
	}
	return process.Program{Open: open, Sites: read, Preview: preview}.Serve(ctx)
}

// sharedSites has the sites of this process. The agent reads them every two seconds, so reads use
// the connections of the driver.
type sharedSites struct {
	mu    sync.Mutex
	sites map[string]*site // nil before the first call
}

// sitesOf returns the sites of the backend. All calls have the same options.
func (s *sharedSites) sitesOf(options []byte) (Config, map[string]*site, error) {
	cfg, err := ParseConfig(options)
	if err != nil {
		return cfg, nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sites == nil {
		s.sites = sitesOf(cfg)
	}
	return cfg, s.sites, nil
}
