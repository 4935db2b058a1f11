//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/blockjobs"
)

// Driver is the driver of one service.
type Driver struct {
	driverhost.Defaults
	naming
	cfg   Config
	log   hclog.Logger
	sites map[string]*site // by backend id

	novaPool *Driver // of Nova's disks, or nil; a recovery point spans both pools

	// The progress of the latest failover.
	marksArrived     stepProgress    // images whose marks have arrived at the target
	verifiedWritable stepProgress    // images that are promoted, and verified as writable
	notes            comparisonNotes // what its comparisons have found

	rosterBackfilled atomic.Bool // backfillRoster is done
	baselineExpiry   baselineExpiry
	refused          refusedReturns
	resyncPlan       atomic.Pointer[resyncPlan]
	jobs             blockjobs.Table[*blockJob]

	watchEnded   map[*site]chan struct{} // see [Driver.watchDrivers]
	stopWatching context.CancelFunc

	mu             sync.Mutex
	active         string                              // backend id of the active site
	completed      driverhost.FailoverCompletedRequest // the last one, which has the sites of the groups
	recoveryPoints map[string]time.Time                // the last one of each group; "" is the backend
	sizes          map[string]imageSize                // last known sizes of the images at the active site
	waits          map[string]dataWait                 // of planned failovers and imports, by id
	resyncs        map[string]time.Time                // when a resync was last requested, by image
	unmirrored     map[string]bool                     // roster images that the last Stats found unmirrored
}

var _ interface {
	driverhost.Driver
	driverhost.ImageCopier
	driverhost.ImageCloner
	driverhost.Inheritor
	driverhost.Reverter
	driverhost.SnapshotAdopter
} = (*Driver)(nil)

// Open opens a driver. It does not wait for any site, because the active one may be unreachable.
// Only [Serve] supports [SiteConfig].NovaPool.
func Open(_ context.Context, cfg Config, req driverhost.OpenRequest) (*Driver, error) {
	if cfg.hasNovaPool() {
		return nil, fmt.Errorf("options: nova_pool needs the driver's own program: %w", errors.ErrUnsupported)
	}
	d, err := newDriver(cfg, sitesOf(cfg), req)
	if err != nil {
		return nil, err
	}
	d.watchDrivers() //nolint:contextcheck // it ends with the driver, and must not inherit the lease of this call
	return d, nil
}

func newDriver(cfg Config, sites map[string]*site, req driverhost.OpenRequest) (*Driver, error) {
	d := &Driver{
		naming:         cfg.naming(),
		cfg:            cfg,
		log:            req.Logger,
		sites:          sites,
		active:         req.ActiveBackendID,
		stopWatching:   func() {},
		recoveryPoints: map[string]time.Time{},
		sizes:          map[string]imageSize{},
		waits:          map[string]dataWait{},
		resyncs:        map[string]time.Time{},
	}

	for id, s := range d.sites {
		s.bind(req.Identities[id])
	}
	if d.log == nil {
		d.log = hclog.NewNullLogger()
	}

	if _, err := d.site(req.ActiveBackendID); err != nil {
		return nil, err
	}
	return d, nil
}

func sitesOf(cfg Config) map[string]*site {
	sites := map[string]*site{}
	for id, c := range cfg.Sites {
		sites[id] = &site{id: id, cfg: c, names: cfg.naming(), monitor: newMonitor()}
	}
	return sites
}

// About implements [driverhost.Driver]. Vendor and protocol are those of Cinder's driver for
// RBD.
func (d *Driver) About() driverhost.About {
	targets := slices.Sorted(maps.Keys(d.sites))
	targets = slices.DeleteFunc(targets, func(id string) bool { return id == Primary })
	return driverhost.About{Name: "rbd", Vendor: "Open Source", Protocol: "ceph", Targets: targets}
}

// Capabilities implements [driverhost.Driver].
func (*Driver) Capabilities() driverhost.Capabilities {
	return driverhost.Capabilities{
		Failover: true, ActiveActive: true, Demote: true, Copy: true, Manage: true, Retype: true, Connect: true, Reprotect: true, Find: true,
		Groups: true, Tend: true, Discard: true, Images: true, CloneImage: true, Revert: true, ManageSnapshots: true, Inherit: true, NameID: true, Drill: true,
		Prepare: true, DeleteByID: true, Ancestry: true, Settle: true, Rescue: true, Owners: true, Blocks: true, Drafts: true, Testify: true,
		Verify: true, Points: true,
	}
}

// Close waits for running calls, except at a site that does not answer.
func (d *Driver) Close() error {
	d.stopWatching()
	for _, s := range d.sites {
		s.closeHandles()
		if d.awaitWatch(s) {
			s.close()
		} else {
			s.refuseCalls()
		}
	}
	return nil
}

// site returns the site with a backend id.
func (d *Driver) site(id string) (*site, error) {
	if s, ok := d.sites[id]; ok {
		return s, nil
	}
	return nil, fmt.Errorf("%w: %q is not one of the sites %q", driverhost.ErrInvalidReplicationTarget, id, slices.Sorted(maps.Keys(d.sites)))
}

// activeSite returns the site at which the backend's volumes are primary.
func (d *Driver) activeSite() *site {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.sites[d.active]
}

// isInUse reports whether the backend or one of its groups is active at a site.
func (d *Driver) isInUse(s *site) bool {
	activeGroupSites := slices.Collect(maps.Values(groupSites(d.lastCompleted())))
	return s == d.activeSite() || slices.Contains(activeGroupSites, s.id)
}

// lastCompleted returns the request of the last FailoverCompleted: where the agent says that the backend
// and its groups are active.
func (d *Driver) lastCompleted() driverhost.FailoverCompletedRequest {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.completed
}

// withToken calls do with the pool at a volume's site, after that site has admitted the token.
func (d *Driver) withToken(ctx context.Context, token driverhost.Token, v driverhost.Volume, do func(*pool) error) error {
	s, err := d.siteOf(v)
	if err != nil {
		return err
	}
	return s.withToken(ctx, token, do)
}

// withToken calls do with the site's pool, after the site has admitted the token.
func (s *site) withToken(ctx context.Context, token driverhost.Token, do func(*pool) error) error {
	return s.withPool(ctx, func(p *pool) error {
		if err := p.checkIdentity(s.boundIdentity()); err != nil {
			return err
		}
		if err := p.admitToken(ctx, token, nil); err != nil {
			return err
		}
		return do(p)
	})
}

// groupSites returns the active site of each group, as of a FailoverCompleted. It may be empty.
func groupSites(completed driverhost.FailoverCompletedRequest) driverhost.GroupSites {
	if completed.Groups == nil {
		return nil
	}
	return *completed.Groups
}

// FailoverCompleted implements [driverhost.Driver].
func (d *Driver) FailoverCompleted(ctx context.Context, req driverhost.FailoverCompletedRequest) error {
	if err := d.openSite(ctx, req); err != nil {
		return err
	}
	d.useSite(req)
	return nil
}

// openSite has the active site admit the token, and records there that it accepts writes.
func (d *Driver) openSite(ctx context.Context, req driverhost.FailoverCompletedRequest) error {
	s, err := d.site(req.ActiveBackendID)
	if err != nil {
		return err
	}
	s.bind(req.Identity)
	err = s.withPool(ctx, func(p *pool) error {
		if err := p.checkIdentity(s.boundIdentity()); err != nil {
			return err
		}
		if req.Inherited {
			return d.inheritSite(ctx, s, p, req.Token)
		}
		return p.admitToken(ctx, req.Token, func(r *siteRecord) { r.markOpen(req.Token) })
	})
	if err != nil {
		return fmt.Errorf("use site %s: %w", s.id, err)
	}
	return nil
}

// useSite directs all further calls to the active site, and forgets what belongs to earlier epochs.
func (d *Driver) useSite(req driverhost.FailoverCompletedRequest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active = req.ActiveBackendID
	d.completed = req
	d.rosterBackfilled.Store(false)
	d.jobs.ForgetBefore(req.Token)
	maps.DeleteFunc(d.recoveryPoints, func(group string, _ time.Time) bool { return group != "" && req.SiteOf(group) == d.active })
}

// markOpen records that the site accepts writes, and since which token.
func (r *siteRecord) markOpen(token driverhost.Token) {
	if !r.Open {
		r.Open = true
		r.Since = token
	}
}

// errWrongPool means that a site has another pool than the cluster is bound to.
var errWrongPool = errors.New("foreign storage")

// checkIdentity returns an error if the pool has another identity. An empty identity fits any pool.
func (p *pool) checkIdentity(identity string) error {
	if identity != "" && identity != p.identity {
		return fmt.Errorf("%w: the pool is %s, but the cluster has %s there", errWrongPool, p.identity, identity)
	}
	return nil
}
