package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/blockjobs"
)

var _ driverhost.Driver = (*Driver)(nil)

// Driver serves one service. Any number of drivers, in any number of processes, may work
// on the same sites at the same time.
type Driver struct {
	driverhost.Defaults

	cfg   Config
	node  string
	host  string
	log   hclog.Logger
	sites map[string]*site

	mu     sync.Mutex
	told   driverhost.FailoverCompletedRequest // the committed sites
	groups map[string]map[string]*site         // the sites of replication groups, by group and backend id

	demoted sync.Map // the last *promotion of Demote, by group, until its Failover

	pointFaults sync.Map // why points were last not copied to a directory, by its path

	nextSearch atomic.Pointer[time.Time] // for strays

	jobs blockjobs.Table[jobFile]

	faults *faults
	reader *siteReader
	stop   context.CancelFunc
	wg     sync.WaitGroup
}

// Open validates the configuration and opens a driver. It prepares the sites that it can
// reach, and starts replication. It changes nothing at an existing site. It works without a
// reachable site, unless the backend is new.
func Open(ctx context.Context, cfg Config, req driverhost.OpenRequest) (*Driver, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}

	d := &Driver{
		cfg: cfg, node: req.Node, host: req.Host, log: req.Logger,
		sites: newSites(cfg), groups: map[string]map[string]*site{}, faults: newFaults(), reader: newSiteReader(),
		told: driverhost.FailoverCompletedRequest{Token: req.Token, ActiveBackendID: req.ActiveBackendID},
	}
	for id, s := range d.sites {
		s.storage.bind(req.Identities[id])
	}
	if d.log == nil {
		d.log = hclog.NewNullLogger()
	}

	mounts, err := os.ReadFile("/proc/self/mountinfo")
	err = errors.Join(err, d.checkSite(req.ActiveBackendID), checkMounts(cfg, string(mounts)))
	if err == nil {
		err = prepareSites(ctx, d.sites, cfg.siteIDs())
	}
	if err != nil {
		return nil, fmt.Errorf("open file driver: %w", err)
	}

	// Replication outlives the call that opened the driver and ends with Close.
	run, stop := context.WithCancel(context.WithoutCancel(ctx))
	d.stop = stop
	for _, id := range cfg.siteIDs() {
		d.wg.Go(func() { d.replicateTo(run, d.sites[id]) })
		d.wg.Go(func() { d.replicatePointsTo(run, id) })
	}
	return d, nil
}

// About implements [driverhost.Driver].
func (d *Driver) About() driverhost.About {
	protocol := "local"
	if d.cfg.exported() {
		protocol = "NFS"
	}
	return driverhost.About{Name: "file", Vendor: "Lockstep", Protocol: protocol, Targets: d.cfg.Targets()}
}

// Capabilities implements [driverhost.Driver].
func (d *Driver) Capabilities() driverhost.Capabilities {
	return driverhost.Capabilities{
		Failover: true, ActiveActive: true, Demote: true, Groups: true, Copy: true, Manage: true, Retype: true, Find: true, Discard: true,
		Images: true, Revert: true, DeleteByID: true, ManageSnapshots: true, Inherit: true, Drill: true, Connect: d.cfg.exported(), Idles: true,
		Ancestry: true, Settle: true, Rescue: true, Owners: true, Blocks: true, Drafts: true, Testify: true, NameID: true, Verify: true,
		Points: true,
	}
}

// Close ends replication and waits for it.
func (d *Driver) Close() error {
	d.stop()
	d.wg.Wait()
	return nil
}

// checkSite returns an error if the backend has no site with this id.
func (d *Driver) checkSite(id string) error {
	if _, ok := d.sites[id]; !ok {
		return fmt.Errorf("backend_id %q is not one of the sites %q: %w", id, d.cfg.siteIDs(), driverhost.ErrInvalidReplicationTarget)
	}
	return nil
}

func (d *Driver) current() *site {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.sites[d.told.ActiveBackendID]
}

// call makes one mutating call at the active site. It checks the token, takes effect and
// writes the journal line under one hold of the site's lock.
func (d *Driver) call(ctx context.Context, token driverhost.Token, e JournalEntry, effect func(s *site) error) error {
	return d.callAt(ctx, d.current(), token, e, effect)
}

func (d *Driver) callAt(ctx context.Context, s *site, token driverhost.Token, e JournalEntry, effect func(s *site) error) error {
	defer d.need(s.id)()
	return s.exclusive(ctx, func(st siteState) error {
		err := s.enter(st, token)
		if err == nil {
			err = effect(s)
		}
		return s.conclude(e, err)
	})
}

// enter admits a call, and stores its token if the site has not seen it yet.
func (s *site) enter(st siteState, token driverhost.Token) error {
	if err := st.admit(s.id, token); err != nil {
		return err
	}
	if !st.Token.Less(token) {
		return nil
	}
	st.Token = token
	return s.writeState(st)
}

// FreezeBackend records in the journal that management of the backend is frozen.
// Directories have no management of their own to freeze.
func (d *Driver) FreezeBackend(ctx context.Context, token driverhost.Token) error {
	return d.call(ctx, token, d.entry(CallFreeze, token), func(*site) error { return nil })
}

// ThawBackend records in the journal that management of the backend is no longer frozen.
func (d *Driver) ThawBackend(ctx context.Context, token driverhost.Token) error {
	return d.call(ctx, token, d.entry(CallThaw, token), func(*site) error { return nil })
}
