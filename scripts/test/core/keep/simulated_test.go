package keep_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/agenttest"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// interval is the simulated time between two rounds of replication, and between two measurements.
const interval = time.Minute

// TestMain trades memory for time: the heap is tiny, and each copy takes buffers of 2 MiB.
func TestMain(m *testing.M) {
	debug.SetGCPercent(800)
	m.Run()
}

func TestSimulated(t *testing.T) {
	t.Parallel()
	for seed := *first; seed < *first+*histories; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			sites := storageIn(t, "/dev/shm") // a sync costs nothing there
			synctest.Test(t, func(t *testing.T) {
				d := simulate(t, sites, 1+int(seed%4)/3)
				defer d.stop()
				h := newHistory(t, seed, d, sites)
				h.full, h.images, h.backedUp = true, d.images, map[string]int{}
				if seed%2 == 0 {
					h.retainAll()
				}
				h.run()
			})
		})
	}
}

// storageIn returns new sites below a directory.
func storageIn(t *testing.T, parent string) *storage {
	t.Helper()
	dir, err := os.MkdirTemp(parent, "lockstep-keep-") //nolint:usetesting // the file system matters
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	s, err := newStorage(dir)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// simulation is a deployment without Raft: one state, a leader that plans, and members with real
// workers and file drivers. The simulation in scripts/test/core/sim checks consensus and leases.
type simulation struct {
	isDated bool // the leader reads the date, and so lets things expire

	t      *testing.T
	cfg    file.Config
	hosts  []string
	images *images
	vault  worker.Backups
	stop   func()
	far    *file.Config // of a second cluster, on a node of its own
	flaw   func(written []byte) error

	storeDir    string
	missingKeys sync.Map // by id

	skew atomic.Int64                // how far the leader's date is ahead, as a duration
	host atomic.Pointer[worker.Host] // the last member of the first cluster

	mu      sync.Mutex
	s       *fsm.State
	shared  *fsm.State // the copy of s that readers get
	changed chan struct{}
	crash   func() // for the next promotion that succeeds
	paused  uint64 // see pauseAt
	resumed chan struct{}
}

func simulate(t *testing.T, sites *storage, members int) *simulation {
	t.Helper()
	d := &simulation{t: t, images: &images{dir: sites.dir}, cfg: file.DefaultConfig(), s: fsm.NewState(), changed: make(chan struct{})}
	d.cfg.Sites, d.cfg.ReplicationInterval, d.cfg.BlockSize = sites.paths(), interval, file.MinBlockSize
	d.storeDir = storageIn(t, "/dev/shm").mount("default")
	store, err := agenttest.DirectoryStore(d.storeDir)
	if err != nil {
		t.Fatal(err)
	}
	d.vault = worker.Backups{Offered: []fsm.BackupStore{{Name: "vault"}}, Stores: map[string]backupstore.Store{"vault": store}}
	for i := range members {
		d.hosts = append(d.hosts, fmt.Sprintf("node%d@files", i+1))
	}
	on := []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}
	for _, cmd := range []fsm.Command{
		fsm.FinalizeFormat{Format: fsm.Format},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "r", Name: "replicated", ExtraSpecs: on}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "p", Name: "plain"}},
		fsm.CreateGroupType{Type: fsm.GroupType{ID: "g", Name: "g", Specs: []fsm.KeyValue{{Key: "group_replication_enabled", Value: "<is> True"}}}},
	} {
		if _, err := d.do(cmd); err != nil {
			t.Fatal(err)
		}
	}
	d.start()
	return d
}

// addCatalog makes the members identify and probe their store from their next start on.
func (d *simulation) addCatalog() {
	catalog, err := agenttest.DirectoryCatalog(d.storeDir)
	if err != nil {
		d.t.Fatal(err)
	}
	d.vault.Catalogs = map[string]worker.StoreCatalog{"vault": catalog}
}

func (d *simulation) start() {
	ctx, cancel := context.WithCancel(d.t.Context())
	var running sync.WaitGroup
	d.stop = func() { cancel(); running.Wait() }
	running.Go(func() { d.lead(ctx) })
	var h *worker.Host
	for _, host := range d.hosts {
		h = d.runHost(ctx, &running, host, cluster, d.cfg, nil)
		member := agenttest.StepMember{
			Host: host, Log: d, Lease: endless{ctx}, Offer: func() fsm.Offer { return fsm.Offer{} },
			Drill: (&agenttest.DrillRunner{Log: d, Storage: h, Keys: noMissingKeys}).Do, Logger: hclog.NewNullLogger(),
		}
		running.Go(func() { member.Run(ctx) })
		synctest.Wait()
	}
	d.host.Store(h)
	if d.far != nil {
		d.runHost(ctx, &running, farHost, farCluster, *d.far, sourcePeers{h})
		synctest.Wait()
	}
}

func (d *simulation) runHost(ctx context.Context, running *sync.WaitGroup, host, in string, cfg file.Config, others worker.SourcePeers) *worker.Host {
	read := file.NewReader()
	h, err := worker.New(worker.Config{
		State: d, Proposer: d, Images: d.images, Backups: d.vault, SourcePeers: others, Retry: time.Second, StatsEvery: interval, Logger: hclog.NewNullLogger(),
		Key: d.readKey,
		Services: []worker.Service{{
			Host: host, Node: strings.TrimSuffix(host, "@files"), Cluster: in, Targets: cfg.Targets(), Lease: endless{ctx},
			Open: func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
				return d.open(ctx, cfg, req)
			},
			Sites: func(ctx context.Context) ([]driverhost.SiteReport, error) { return read(ctx, cfg) },
		}},
	})
	if err != nil {
		d.t.Fatal(err)
	}
	running.Go(func() { h.Run(ctx) })
	return h
}

// noMissingKeys answers a drill's question about encrypted volumes.
func noMissingKeys(context.Context, string, string, string, time.Duration) preflight.KeyReport {
	return preflight.KeyReport{}
}

// now returns the leader's date.
func (d *simulation) now() time.Time { return time.Now().Add(time.Duration(d.skew.Load())) }

// lead commits what the state plans.
func (d *simulation) lead(ctx context.Context) {
	live, limits := map[string]bool{farHost: true}, fsm.DefaultLimits()
	limits.Attempts = 3
	for _, host := range d.hosts {
		live[host] = true
	}
	for ctx.Err() == nil {
		var plan []fsm.Command
		var soon <-chan time.Time
		changed := d.ViewFor("", func(s *fsm.State) {
			seen := fsm.Observation{Term: 1, Now: fsm.TimeOf(time.Now()), Node: "node1", Live: live, Limits: limits}
			if d.isDated {
				seen.Date = fsm.TimeOf(d.now()) // only the date can jump
			}
			plan = s.Plan(seen)
			for cl := range s.Clusters() {
				if _, moving := s.Unfinished(cl.Name); moving {
					soon = time.After(limits.Backoff)
				} else if r, _ := s.OpenDrill(cl.Name); r.CleanUpError() != nil && soon == nil {
					soon = time.After(interval)
				}
			}
		})
		for _, cmd := range plan {
			_, _ = d.Propose(ctx, "", cmd) // the next plan sees a refusal
		}
		select {
		case <-changed:
		case <-soon:
		case <-ctx.Done():
		}
	}
}

// ViewFor implements [worker.State].
func (d *simulation) ViewFor(_ string, fn func(*fsm.State)) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	fn(d.s)
	return d.changed
}

// Applied implements [worker.State].
func (d *simulation) Applied() *fsm.State {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.shared == nil || d.shared.Index() != d.s.Index() {
		d.shared = d.s.Clone()
	}
	return d.shared
}

// Propose implements [worker.Proposer].
func (d *simulation) Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error) {
	d.mu.Lock()
	resumed, waits := d.resumed, d.paused != 0 && d.s.Index() >= d.paused
	d.mu.Unlock()
	if waits {
		select {
		case <-resumed:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	return d.commit(request, cmd)
}

// commit applies a command, which takes the way through its encoding.
func (d *simulation) commit(request string, cmd fsm.Command) (uint64, error) {
	entry, err := fsm.Encode(fsm.Meta{Request: request, At: fsm.TimeOf(d.now())}, cmd)
	if err != nil {
		return 0, err
	}
	m, cmd, err := fsm.Decode(entry)
	if err != nil {
		return 0, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	m.Index, m.Term = d.s.Index()+1, 1
	if err := d.s.Apply(m, cmd); err != nil {
		return m.Index, err
	}
	close(d.changed)
	d.changed = make(chan struct{})
	return m.Index, nil
}

// state returns a copy that the caller may change.
func (d *simulation) state() (s *fsm.State) {
	d.ViewFor("", func(now *fsm.State) { s = now.Clone() })
	return s
}

func (d *simulation) do(cmd fsm.Command) (id string, err error) {
	switch c := cmd.(type) {
	case fsm.CreateVolume:
		c.Volume.Host = d.hosts[len(d.hosts)-1]
		id, cmd = c.Volume.ID, c
	case fsm.CreateGroup:
		c.Group.GroupType, c.Group.VolumeTypes = "g", []string{"r"}
		id, cmd = c.Group.ID, c
	case fsm.CreateSnapshot:
		id = c.Snapshot.ID
	case fsm.ManageSnapshot:
		id = c.Snapshot.ID
	case fsm.CreateGroupSnapshot:
		id = c.GroupSnapshot.ID
	case fsm.CopyGroup:
		id = c.Group.ID
	case fsm.CreateTransfer:
		id = c.Transfer.ID
	case fsm.RequestDrill:
		id = c.ID
	}
	_, err = d.commit("", cmd)
	return id, err
}

func (d *simulation) await(holds func(*fsm.State) bool) bool {
	late := time.NewTimer(5 * interval)
	defer late.Stop()
	for {
		synctest.Wait()
		changed := d.ViewFor("", func(*fsm.State) {})
		if holds(d.state()) {
			return true
		}
		select {
		case <-changed:
		case <-late.C:
			return false
		}
	}
}

func (*simulation) replicate() {
	<-time.After(interval + time.Second)
	synctest.Wait()
}

func (d *simulation) failOver(cmd fsm.RequestFailover, crash func()) (string, error) {
	d.ViewFor("", func(*fsm.State) { d.crash = crash })
	defer d.ViewFor("", func(*fsm.State) { d.crash = nil })
	_, err := d.do(cmd)
	d.await(func(s *fsm.State) bool { _, moving := s.Unfinished(cluster); return !moving })
	return cmd.ID, err
}

func (d *simulation) reboot(meanwhile func()) {
	synctest.Wait()
	d.stop()
	meanwhile()
	d.start()
}

func (d *simulation) restore(backup []byte) error {
	if _, err := d.do(fsm.BackupPart{Restore: "r", Part: backup}); err != nil {
		return err
	}
	_, err := d.do(fsm.RestoreBackup{Restore: "r", Size: uint64(len(backup)), Deployment: name})
	return err
}

func (d *simulation) refound(backup []byte) {
	d.stop()
	_, saved, err := fsm.ReadBackup(bytes.NewReader(backup))
	if err != nil {
		d.t.Fatal(err)
	}
	<-time.After(time.Hour)
	d.shared = nil
	d.s, _ = fsm.Recover(saved, fsm.Recovery{Node: "node1", Index: saved.Index() + 1, At: fsm.TimeOf(time.Now()), Backup: true}, fsm.Directory{})
	d.start()
	if _, err := d.do(fsm.ConfirmVolumes{All: true}); err != nil { // a careless operator: the storage must still protect the owners
		d.t.Fatal(err)
	}
}

func (d *simulation) open(ctx context.Context, cfg file.Config, req driverhost.OpenRequest) (driverhost.Process, error) {
	driver, err := file.Open(ctx, cfg, req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", err, driverhost.ErrNothingLeft)
	}
	p := &process{Driver: driver, d: d, lost: make(chan struct{})}
	p.kill = sync.OnceFunc(func() { close(p.lost) })
	return p, nil
}

// process is a file driver that can end.
type process struct {
	*file.Driver

	d    *simulation
	lost chan struct{}
	kill func()
}

func (p *process) Lost() <-chan struct{} { return p.lost }
func (p *process) Kill()                 { p.kill() }

// Failover ends the process after the promotion, if a crash is due.
func (p *process) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	result, err := p.Driver.Failover(ctx, req)
	var crash func()
	if err == nil {
		p.d.ViewFor("", func(*fsm.State) { crash, p.d.crash = p.d.crash, nil })
	}
	if crash == nil {
		return result, err
	}
	crash()
	p.kill()
	return driverhost.FailoverResult{}, driverhost.ErrDriverLost
}

// endless is a lease that lasts as long as its node.
type endless struct {
	held context.Context //nolint:containedctx // it is the lease
}

func (endless) Run(ctx context.Context)                       { <-ctx.Done() }
func (l endless) Current() (context.Context, <-chan struct{}) { return l.held, nil }
func (endless) Deadline() (time.Duration, <-chan struct{})    { return 1 << 62, nil }
