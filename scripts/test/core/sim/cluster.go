// Package sim runs a whole deployment inside one test. Raft, leases, coordinator,
// gates, workers and the state machine are real. The network, disks, clocks and the
// storage array are simulated, and fail on request. Tests run in a testing/synctest
// bubble, where waiting takes no real time, and a leaked goroutine fails the test.
package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
	"github.com/lockstep-storage/lockstep/scripts/internal/history"
)

// ClusterName is the cluster that all members serve.
const ClusterName = "mycluster@aa"

// lease returns the members' lease timing, which is short so that many faults outlast it.
func lease() raftnode.LeaseTiming {
	return raftnode.LeaseTiming{
		Duration: 1500 * time.Millisecond, Kill: 500 * time.Millisecond, Grace: 2200 * time.Millisecond,
		ClockError: 0.02, Lateness: 50 * time.Millisecond,
	}
}

// settings returns what a node's configuration says about times.
func settings(opts Options) (raftnode.Timing, raftnode.LeaseTiming, fsm.Limits) {
	if opts.Defaults {
		return raftnode.DefaultTiming(), raftnode.DefaultLeaseTiming(), fsm.DefaultLimits()
	}
	return timing(opts), lease(), limits()
}

func timing(opts Options) raftnode.Timing {
	t := raftnode.QuickTiming()
	if !opts.Far {
		t.Heartbeat, t.Election, t.LeaderLease = 500*time.Millisecond, 500*time.Millisecond, 250*time.Millisecond
	}
	if opts.Seed%4 == 1 { // as with the defaults, a leader waits longer for its followers than they wait for it
		t.LeaderLease = 2 * t.Heartbeat
	}
	if t.TrailingLogs = 1; opts.Snapshots {
		t.SnapshotInterval, t.SnapshotThreshold, t.TrailingLogs = time.Second, 10, 40
	}
	return t
}

// limits returns the coordinator's limits in tests.
func limits() fsm.Limits {
	return fsm.Limits{
		Drain: 5 * time.Second, Promote: 20 * time.Second, Switch: 5 * time.Second,
		Backoff: 100 * time.Millisecond, Attempts: 50,
	}
}

// Options configures the simulation. The zero value of a field disables that aspect.
type Options struct {
	Size      int      // number of members at the start
	Clusters  []string // clusters that every member serves; default ClusterName
	Seed      uint64   // seed for the network, the disks and the clocks
	Logger    hclog.Logger
	Drift     float64 // largest rate error of the nodes' clocks
	Snapshots bool    // take snapshots often, so that nodes that were away get one
	Liars     bool    // disks acknowledge writes before they sync, which real disks must not do
	Sulking   bool    // a process that has refused entries never accepts any again
	Far       bool    // Raft has the product's quick timing, and waits as long for an answer
	Defaults  bool    // the nodes have the product's default settings, and their disks sync twice for a vote
	Earlier   bool    // the members at the start run a release that reads only the log format before this one
	Sites     int     // number of sites over which the members are spread
	Stats     *Coverage

	beside func(context.Context, *process) // runs in each process, as long as its drivers
	drills bool                            // the drivers can drill

	exclusive bool // the drivers lack active/active support, so all members but one are standbys
}

// Cluster is a deployment, with the storage arrays that its members share.
type Cluster struct {
	*incarnation // the latest; only the test's own goroutine reads this pointer

	Members []*Member         // of the latest incarnation
	Array   *Array            // of the first cluster
	Arrays  map[string]*Array // by cluster

	tb     testing.TB
	opts   Options
	rnd    *rand.Rand
	net    *network
	leases *leases
	behind []*Member      // nodes that a recovery has left behind, with their old data
	unborn []*Member      // nodes that had not joined before the recovery
	past   []*incarnation // earlier incarnations, oldest first
	began  time.Time
	ending sync.WaitGroup // goroutines that watch, serve or end a process

	mu  sync.Mutex
	cut map[string]bool // nodes that are separated from all others
}

// Member is one node with its services. Its disk survives a restart.
type Member struct {
	ID    string
	Node  *raftnode.Node
	Hosts *worker.Host

	c       *Cluster
	in      *incarnation // whose data its disk has
	disk    *disk
	site    string
	rate    float64      // rate of its clock
	wall    atomic.Int64 // offset of its wall clock in nanoseconds
	expect  int
	process *process
	stop    func()
	shown   atomic.Uint64 // the greatest index that it has shown with its present disk
	format  atomic.Uint32 // the newest log format that its release reads
	up      bool          // guarded by Cluster.mu
	place   misplacement  // guarded by Cluster.mu
}

// Host returns m's service in the first cluster.
func (m *Member) Host() string { return m.HostIn(m.c.opts.Clusters[0]) }

// HostIn returns m's service in a cluster.
func (m *Member) HostIn(cluster string) string {
	_, backend, _ := strings.Cut(cluster, "@")
	return m.ID + "@" + backend
}

// New starts a deployment of size members with targets site-b and site-c, and waits until
// all of them serve.
func New(tb testing.TB, size int, logger hclog.Logger) *Cluster {
	tb.Helper()
	return Start(tb, Options{Size: size, Logger: logger})
}

// Start starts a deployment and waits until all its members serve.
func Start(tb testing.TB, opts Options) *Cluster {
	tb.Helper()
	if len(opts.Clusters) == 0 {
		opts.Clusters = []string{ClusterName}
	}
	began := time.Now()
	c := &Cluster{
		tb: tb, opts: opts, began: began, cut: map[string]bool{}, Arrays: map[string]*Array{},
		rnd: rand.New(rand.NewPCG(opts.Seed, 2)), //nolint:gosec // a seed must reproduce the run
	}
	if c.net = newNetwork(opts.Seed, opts.Stats, c.now); opts.Defaults {
		c.net.works = time.Minute
	}
	_, leaseTiming, _ := settings(opts)
	c.leases = newLeases(c.now, leaseTiming.Duration)
	for _, name := range opts.Clusters {
		if c.Arrays[name] = newArray(name, c.leases, opts.Stats); opts.drills {
			c.Arrays[name].copies = map[string]bool{}
		}
		c.Arrays[name].touch = c.inTouch
		c.Arrays[name].exclusive = opts.exclusive
	}
	c.Array = c.Arrays[opts.Clusters[0]]
	c.incarnation = &incarnation{oracle: newOracle(c.Arrays, newMoments(c.now), opts.Stats, c.now), History: history.NewRecorder(c.now)}
	c.oracle.earlier = c.earlier
	for i := range opts.Size {
		c.add(fmt.Sprintf("vol%d", i+1), opts.Size)
	}
	for _, m := range c.Members {
		c.start(m)
	}
	tb.Cleanup(c.end)
	c.Eventually("all members serve", c.AllServe)
	return c
}

// now returns the time since the start of the deployment, independent of any node's clock.
func (c *Cluster) now() time.Duration { return time.Since(c.began) }

// add creates a member with an empty disk, and a clock whose rate error is at most the
// drift.
func (c *Cluster) add(id string, expect int) *Member {
	m := &Member{ID: id, c: c, in: c.incarnation, expect: expect, rate: 1 + c.opts.Drift*(2*c.rnd.Float64()-1)}
	m.disk = newDisk(id, rand.New(rand.NewPCG(c.opts.Seed, 100+uint64(len(c.everyone()))))) //nolint:gosec // a seed must reproduce the run
	m.format.Store(uint32(fsm.Format))
	if c.opts.Earlier && expect > 0 {
		m.format.Store(uint32(fsm.Format) - 1)
	}
	if c.opts.Sites > 0 {
		m.site = fmt.Sprint("room", len(c.everyone())%c.opts.Sites)
	}
	m.disk.liar, m.disk.bolt, m.disk.stats = c.opts.Liars, c.opts.Defaults, c.opts.Stats
	m.disk.now, m.disk.judge = c.now, c.leases
	m.disk.fatal = func(p *process) { c.kill(m, p) }
	m.disk.wall = func() time.Duration { return time.Duration(m.wall.Load()) }
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Members = append(c.Members, m)
	return m
}

// Join starts a new member, which the leader adds by itself.
func (c *Cluster) Join(id string) *Member {
	m := c.add(id, 0)
	c.start(m)
	return m
}

// end stops all nodes.
func (c *Cluster) end() {
	c.thaw()
	for _, m := range c.everyone() {
		m.process.wire.hangUp()
		c.Release(m)
		m.stop()
		m.process.kill()
		for _, d := range c.drivers(m) {
			d.kill()
		}
	}
	c.ending.Wait()
	for _, a := range c.Arrays {
		a.processes.Wait()
	}
	c.net.end()
	<-time.After(c.net.works) // Raft does not wait for a transfer of leadership that gets no answer
}

func (c *Cluster) start(m *Member) {
	c.tb.Helper()
	p := newProcess(m)
	p.wire = newWire(c.net, p, c.opts)
	files := m.disk.open(p)
	p.directory = m.disk.directory()
	raftTiming, leaseTiming, failoverLimits := settings(c.opts)
	node, err := raftnode.New(raftnode.Config{
		ID: m.ID, Deployment: "test", Release: "test", Timing: raftTiming, Lease: leaseTiming, Limits: failoverLimits,
		Expect: m.expect, Interval: 100 * time.Millisecond, Meta: m.meta(),
		Storage:   raftnode.Storage{Logs: files, Stable: files, Snapshots: files},
		Transport: p.wire, Discovery: directory{c, p}, Asker: asker{c, p}, Logger: c.opts.Logger,
		Clock: m.clock, WallClock: func() time.Time { return time.Now().Add(m.disk.wall()) }, Directory: p.directory, Site: m.site,
		Registered: func() error { return m.disk.registered(p.directory) },
	})
	if err != nil {
		c.tb.Fatal(err)
	}
	p.services = c.services(m, node, p)
	hosts, err := worker.New(worker.Config{
		State: node, Proposer: node, Retry: 20 * time.Millisecond, StatsEvery: m.in.statsEvery(), Logger: c.opts.Logger.With("node", m.ID),
		Services: p.services,
	})
	if err != nil {
		c.tb.Fatal(err)
	}
	p.peer, p.hosts = node, hosts
	p.raft.Store(node)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	c.mu.Lock()
	m.Node, m.Hosts, m.process, m.up = node, hosts, p, true
	m.stop = func() { cancel(); <-ended } // no mutex: in a bubble, waiting for one stops the fake time
	c.mu.Unlock()
	c.net.setProcess(p)
	go func() {
		defer close(ended)
		c.run(ctx, m, p)
	}()
}

// services returns the services of one process of a member.
func (c *Cluster) services(m *Member, node *raftnode.Node, p *process) (all []worker.Service) {
	for _, name := range c.opts.Clusters {
		host := m.HostIn(name)
		all = append(all, c.misplace(m, worker.Service{
			Host: host, Node: m.ID, Cluster: name, Targets: []string{"site-b", "site-c"},
			Open: c.Arrays[name].opener(p), Sites: c.Arrays[name].Sites, Lease: node.NewLease(host, name),
		}))
	}
	return all
}

// run runs a process until ctx ends. Like the agent, it stops the drivers before Raft.
func (c *Cluster) run(ctx context.Context, m *Member, p *process) {
	last, end := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer end()
	wg.Go(func() { p.refused.Store(p.peer.Run(last) != nil) })
	wg.Go(func() { p.in.oracle.watch(last, m, p) })
	var beside sync.WaitGroup
	defer beside.Wait()
	if c.opts.beside != nil {
		beside.Go(func() { c.opts.beside(ctx, p) })
	}
	p.hosts.Run(ctx)
}

func (m *Member) meta() raftnode.Meta {
	return raftnode.Meta{
		Deployment: "test", Raft: m.ID + raftPort, API: m.ID + ":80", Format: int(m.format.Load()), Expect: m.expect, HasState: m.disk.used(),
		Version: "test", Directory: m.disk.directory().ID,
	}
}

// clock returns the time on m's clock, which runs at its own rate.
func (m *Member) clock() time.Duration { return time.Hour + time.Duration(float64(m.c.now())*m.rate) }

func (m *Member) alive() bool {
	m.c.mu.Lock()
	defer m.c.mu.Unlock()
	return m.up && !m.c.cut[m.ID]
}

// Restart restarts a killed member with its old disk.
func (c *Cluster) Restart(m *Member) {
	c.Heal(m)
	c.start(m)
}

// StepWallClock sets how far a member's wall clock is ahead of the others, or behind. Log
// entries get the leader's time.
func (c *Cluster) StepWallClock(m *Member, ahead time.Duration) { m.wall.Store(int64(ahead)) }

// Pause stops a member's process like SIGSTOP, or suspends its whole machine.
func (c *Cluster) Pause(m *Member, machine bool) { m.process.pause(machine) }

// Resume ends a Pause.
func (c *Cluster) Resume(m *Member) { m.process.resume() }

// Cut separates a member from all others. The member keeps running.
func (c *Cluster) Cut(m *Member) {
	c.mu.Lock()
	c.cut[m.ID] = true
	c.mu.Unlock()
	for _, o := range c.everyone() {
		c.net.cut(m.ID, o.ID)
		c.net.cut(o.ID, m.ID)
	}
}

// Heal ends the separation of a member.
func (c *Cluster) Heal(m *Member) {
	c.mu.Lock()
	c.cut[m.ID] = false
	c.mu.Unlock()
	for _, o := range c.everyone() {
		if !c.isCut(o.ID) {
			c.net.join(m.ID, o.ID)
			c.net.join(o.ID, m.ID)
		}
	}
}

func (c *Cluster) isCut(id string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cut[id]
}

func (c *Cluster) members() []*Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]*Member(nil), c.Members...)
}

// everyone returns the members and the nodes that a recovery has left behind.
func (c *Cluster) everyone() []*Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Concat(c.Members, c.behind)
}

// isBehind reports whether a recovery has left a node behind.
func (c *Cluster) isBehind(m *Member) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.behind, m)
}

func (c *Cluster) member(id string) *Member {
	for _, m := range c.everyone() {
		if m.ID == id {
			return m
		}
	}
	return nil
}

// node returns the running node with the given id.
func (c *Cluster) node(id string) (*raftnode.Node, bool) {
	m := c.member(id)
	c.mu.Lock()
	defer c.mu.Unlock()
	if m == nil || !m.up {
		return nil, false
	}
	return m.Node, true
}

// voters returns the members that were there at the start. All of them vote. After a
// recovery it returns all members, most of which vote.
func (c *Cluster) voters() (all []*Member) {
	for _, m := range c.members() {
		if m.expect > 0 || c.number > 0 {
			all = append(all, m)
		}
	}
	return all
}
