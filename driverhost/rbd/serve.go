//go:build ceph

package rbd

import (
	"context"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// Serve serves the driver to the agent that started this process.
// parse is [ParseConfig] or [ParseCinderConfig].
func Serve(ctx context.Context, parse func(options []byte) (Config, error)) error {
	s := sharedSites{parse: parse}
	open := func(_ context.Context, req driverhost.OpenRequest, options []byte) (driverhost.Driver, error) {
		cfg, sites, err := s.sitesOf(options)
		if err != nil {
			return nil, err
		}
		return openPools(cfg, sites.volumes, sites.disks, req) //nolint:contextcheck // the driver outlives this call
	}

	preview := func(ctx context.Context, req driverhost.PreviewRequest, options []byte) ([]driverhost.Flaw, error) {
		cfg, sites, err := s.sitesOf(options)
		if err != nil {
			return nil, err
		}
		d, err := newDriver(cfg, sites.volumes, driverhost.OpenRequest{ActiveBackendID: req.ActiveBackendID})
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
		return readBothReports(ctx, sites.volumes, sites.disks), nil
	}

	return process.Program{Open: open, Sites: read, Preview: preview, Stall: callStall}.Serve(ctx)
}

// sharedSites has the sites of this process. The agent reads them every two seconds, so reads use
// the connections of the driver.
type sharedSites struct {
	parse func(options []byte) (Config, error)

	mu    sync.Mutex
	sites *backendSites // nil before the first call
}

// backendSites has the sites of both pools, by backend id.
type backendSites struct {
	volumes map[string]*site
	disks   map[string]*site // empty without Nova's pool
}

// sitesOf returns the sites of the backend. All calls have the same options.
func (s *sharedSites) sitesOf(options []byte) (Config, *backendSites, error) {
	cfg, err := s.parse(options)
	if err != nil {
		return cfg, nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sites == nil {
		s.sites = &backendSites{volumes: sitesOf(cfg), disks: sitesOf(cfg.forDisks())}
	}
	return cfg, s.sites, nil
}
