package keep_test

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/cmd/agenttest"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const (
	onlyNode = "node1"
	operator = "ops" // the user and the project

	// backedUpBytes is how much of a volume its backup has. Reading the zeros of the rest would take most of a history's time.
	backedUpBytes = 32 << 10
)

func dataCentres() []string { return []string{"fra1", "ams2"} }

// backend is a cluster with its storage in both data centres.
type backend struct {
	name            string
	primary, target string
}

func (b backend) cluster() string { return "prod@" + b.name }
func (b backend) host() string    { return onlyNode + "@" + b.name }

// centreOf returns the data centre that has the storage with a backend ID.
func (b backend) centreOf(site string) string {
	if site == fsm.DefaultBackendID {
		return b.primary
	}
	return site
}

// storageAt names the directory of the backend in a data centre, and storeAt that of the backup store there.
func (b backend) storageAt(centre string) string { return centre + "-" + b.name }
func storeAt(centre string) string               { return centre + "-vault" }

// cloud is a simulation of a whole node: two clusters, two backup stores, the schedules and the API.
type cloud struct {
	*simulation

	disks    *storage
	backends []backend
	nova     *novatest.Sites
	pools    map[backend]*poolClient
	server   atomic.Pointer[api.Server]
	isFull   atomic.Bool // every pool reports less than a tenth as free
}

func newCloud(t *testing.T, disks *storage, backends []backend) *cloud {
	t.Helper()
	c := &cloud{simulation: &simulation{t: t, isDated: true, s: fsm.NewState(), changed: make(chan struct{})}, disks: disks, backends: backends}
	c.vault = worker.Backups{Stores: map[string]backupstore.Store{}, Catalogs: map[string]worker.StoreCatalog{}}
	c.nova = newNova()
	c.pools = map[backend]*poolClient{}
	for _, b := range backends {
		c.hosts = append(c.hosts, b.host())
		c.pools[b] = &poolClient{}
	}

	for i, centre := range dataCentres() {
		for _, dir := range []string{storeAt(centre), backends[0].storageAt(centre), backends[1].storageAt(centre)} {
			c.check(os.Mkdir(disks.mount(dir), 0o700))
		}

		// As by default, a store takes the volumes of every site but its own.
		store := storeAt(centre)
		c.vault.Offered = append(c.vault.Offered, fsm.BackupStore{Name: store, Site: centre, For: []string{dataCentres()[1-i], fsm.DefaultBackendID}})
		c.vault.Stores[store] = shortBackups{agenttest.SmallChunkStore(disks.mount(store))}
		catalog, err := agenttest.DirectoryCatalog(disks.mount(store))
		c.check(err)
		c.vault.Catalogs[store] = catalog
	}

	_, err := c.commit("", fsm.FinalizeFormat{Format: fsm.Format})
	c.check(err)
	c.start()
	return c
}

func (c *cloud) check(err error) {
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cloud) start() {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	c.stop = func() {
		cancel()
		running.Wait()
	}

	logger := hclog.NewNullLogger()
	cfg := worker.Config{State: c, Proposer: c, Backups: c.vault, Retry: time.Second, StatsEvery: interval, Logger: logger}
	for _, b := range c.backends {
		cfg.Services = append(cfg.Services, c.service(ctx, b))
	}
	hosts, err := worker.New(cfg)
	c.check(err)

	node := leader{sim: c.simulation}
	ask := agenttest.OnlyMembers(onlyNode, onlyPeer{leader: node}, hosts)
	server, err := api.New(api.Config{
		Node: node, Deployment: name, Admin: func(user string) bool { return user == operator },
		Local: func(cluster string) string {
			host, _ := hosts.Serves(cluster)
			return host
		},
		BackupCatalogs: hosts, Prepare: ask.Prepare, CheckBackup: ask.CheckBackup, Connect: ask.Connect, Reaches: ask.Reaches,
		Replication: ask.Replication, Space: ask.Space, LostWrites: ask.LostWrites,
	})
	c.check(err)
	c.server.Store(server)

	schedules := &agenttest.ScheduleRunner{Log: node, Now: c.now, CheckBackup: ask.CheckBackup, Logger: logger}
	running.Go(func() { _ = schedules.Run(ctx) })
	running.Go(func() { c.lead(ctx) })
	running.Go(func() { hosts.Run(ctx) })
	for _, b := range c.backends {
		c.trackDisks(ctx, &running, hosts, b)
	}
	for _, host := range c.hosts {
		member := agenttest.StepMember{
			Host: host, Log: c, Lease: endless{ctx}, Offer: func() fsm.Offer { return fsm.Offer{} },
			Drill: (&agenttest.DrillRunner{Log: c, Storage: hosts, Keys: noMissingKeys}).Do, Logger: logger,
		}
		running.Go(func() { member.Run(ctx) })
	}
	synctest.Wait()
}

func (c *cloud) service(ctx context.Context, b backend) worker.Service {
	cfg := file.DefaultConfig()
	cfg.ReplicationInterval = interval
	cfg.BlockSize = file.MinBlockSize
	cfg.Sites = map[string]string{fsm.DefaultBackendID: c.disks.path(b.storageAt(b.primary)), b.target: c.disks.path(b.storageAt(b.target))}
	read := file.NewReader()
	return worker.Service{
		Host: b.host(), Node: onlyNode, Cluster: b.cluster(), Targets: cfg.Targets(), Lease: endless{ctx},
		ComputeHosts: map[string][]string{fsm.DefaultBackendID: {b.primary}, b.target: {b.target}},
		Sites:        func(ctx context.Context) ([]driverhost.SiteReport, error) { return read(ctx, cfg) },
		Open: func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
			opened, err := c.open(ctx, cfg, req)
			if err != nil {
				return nil, err
			}
			made, _ := opened.(*process)
			sized := &sizedPool{process: made, isFull: &c.isFull}
			return &novaPool{sizedPool: sized, sites: cfg.Sites, active: c.activeSiteOf(b), nova: c.pools[b]}, nil
		},
	}
}

// activeSiteOf returns a function that tells where a cluster is.
func (c *cloud) activeSiteOf(b backend) func() string {
	return func() string {
		cl, _ := c.Applied().Cluster(b.cluster())
		return cl.ActiveBackendID
	}
}

// pause stops the members for some time, in which the leader keeps advancing the retention clock.
func (c *cloud) pause(span time.Duration, meanwhile func()) {
	synctest.Wait()
	c.stop()
	meanwhile()

	const step = 2 * fsm.RetentionClockInterval
	for range span / step {
		<-time.After(step)
		if c.s.RetentionClockRuns() {
			m := fsm.Meta{Index: c.s.Index() + 1, Term: 1, At: fsm.TimeOf(c.now())}
			c.check(c.s.Apply(m, fsm.AdvanceRetentionClock{To: c.s.RetentionClock() + step}))
		}
	}
	c.start()
}

// sizedPool is a file driver whose capacity does not depend on the machine.
type sizedPool struct {
	*process

	isFull *atomic.Bool
	opened sync.Map // the volumes whose blocks have been asked for in a full pool
}

// OpenBlocks fails once for each volume of a full pool, as storage under strain does.
func (p *sizedPool) OpenBlocks(ctx context.Context, job driverhost.BlocksJob) (driverhost.OpenedBlocks, error) {
	if p.isFull.Load() {
		if _, isRepeated := p.opened.LoadOrStore(job.Volume.ID, true); !isRepeated {
			return driverhost.OpenedBlocks{}, errors.New("the storage has timed out")
		}
	}
	return p.process.OpenBlocks(ctx, job)
}

func (p *sizedPool) Stats(ctx context.Context) (driverhost.Stats, error) {
	stats, err := p.process.Stats(ctx)
	stats.TotalCapacityGiB = 1000
	stats.FreeCapacityGiB = 500
	if p.isFull.Load() {
		stats.FreeCapacityGiB = 99.5
	}
	return stats, err
}

// shortBackups is a store that keeps only the first [backedUpBytes] of a volume.
type shortBackups struct{ backupstore.Store }

func shortened(b backupstore.Backup) backupstore.Backup {
	b.Size = backedUpBytes
	if b.Parent != nil {
		b.Parent = new(shortened(*b.Parent))
	}
	return b
}

func (s shortBackups) Save(ctx context.Context, b backupstore.Backup, from backupstore.Disk, progress backupstore.Progress) (int, error) {
	return s.Store.Save(ctx, shortened(b), from, progress)
}

func (s shortBackups) Restore(ctx context.Context, b backupstore.Backup, to backupstore.Disk, progress backupstore.Progress) error {
	return s.Store.Restore(ctx, shortened(b), to, progress)
}

func (s shortBackups) Describe(ctx context.Context, b backupstore.Backup) (backupstore.BackedUpVolume, error) {
	return s.Store.Describe(ctx, shortened(b))
}

func (s shortBackups) Measure(ctx context.Context, b backupstore.Backup) (int64, error) {
	_, err := s.Store.Measure(ctx, shortened(b))
	return b.Size, err
}

// leader lets the API and the schedules run on a simulation.
type leader struct {
	api.Node // nil: no request of these histories needs its other methods

	sim *simulation
}

func (l leader) View(fn func(*fsm.State)) <-chan struct{} { return l.sim.ViewFor("", fn) }
func (l leader) Known() *fsm.State                        { return l.sim.Applied() }
func (l leader) Clone() *fsm.State                        { return l.sim.state() }
func (l leader) Applied() *fsm.State                      { return l.sim.Applied() }
func (leader) Linearize(context.Context) error            { return nil }
func (leader) Leads() bool                                { return true }
func (leader) LastContact() time.Time                     { return time.Now() }
func (leader) Status() api.Status                         { return api.Status{Node: onlyNode, Leader: onlyNode, Ready: true} }

func (l leader) Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error) {
	return l.sim.Propose(ctx, request, cmd)
}

func (leader) Peers(context.Context) ([]api.Peer, error) {
	return []api.Peer{{ID: onlyNode, Voter: true, Leader: true, Alive: true, Format: fsm.Format, LastContact: time.Now()}}, nil
}

func (l leader) Presence(context.Context) (map[string]api.Presence, error) {
	all := map[string]api.Presence{}
	for _, host := range l.sim.hosts {
		all[host] = api.Presence{Up: true}
	}
	return all, nil
}

// onlyPeer is the Raft side of a node without others.
type onlyPeer struct{ leader }

func (onlyPeer) Peers() ([]raftnode.PeerStatus, error) { return nil, nil }
func (onlyPeer) MayAsk(string) error                   { return nil }
func (onlyPeer) SpeaksForUsers(string) error           { return nil }

func (onlyPeer) Answer(context.Context, string, string, []byte) ([]byte, error) {
	return nil, fsm.ErrNotFound
}
