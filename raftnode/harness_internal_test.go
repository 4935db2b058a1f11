package raftnode

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// fleet is a deployment with in-memory stores and transports, for use in a
// testing/synctest bubble.
type fleet struct {
	tb     testing.TB
	expect int
	nodes  []*fleetNode
	adapt  func(*fleet, *fleetNode, *Config) // changes a node's configuration; may be nil

	mu   sync.Mutex
	cut  map[string]bool
	lose func(from, to, method string) error                          // returns an error to drop a question
	late func(from, to, method string, answer []byte) ([]byte, error) // returns an error to drop an answer, or replaces it
	told func([]identity.Peer) []identity.Peer                        // replaces what gossip reports
}

// fleetNode is one node, with the disk that survives a restart.
type fleetNode struct {
	*Node
	id    string
	lease LeaseTiming // for the next start
	clock *falseClock
	store *raft.InmemStore
	snaps *raft.InmemSnapshotStore
	trans *raft.InmemTransport
	stop  func()
	ended chan error // the result of Run
	up    bool

	directory string // id of its data directory; may be empty
}

var errUnreachable error = syscall.EHOSTUNREACH

// startFleet starts nodes a, b, c and so on. The first ones, as many as expect, form the
// deployment.
func startFleet(tb testing.TB, size, expect int) *fleet {
	tb.Helper()
	return startAdapted(tb, size, expect, nil)
}

//race:slow A fleet plays minutes of heartbeats.
func startAdapted(tb testing.TB, size, expect int, adapt func(*fleet, *fleetNode, *Config)) *fleet {
	tb.Helper()
	f := &fleet{tb: tb, expect: expect, adapt: adapt, cut: map[string]bool{}}
	for i := range size {
		f.nodes = append(f.nodes, &fleetNode{
			id: string(rune('a' + i)), store: raft.NewInmemStore(), snaps: raft.NewInmemSnapshotStore(),
			lease: fleetLease(), clock: &falseClock{since: time.Now(), shown: time.Hour},
		})
	}
	tb.Cleanup(func() {
		for _, n := range f.nodes {
			n.stop()
		}
		// Raft does not wait for a leadership transfer that no node answers.
		<-time.After(time.Minute)
	})
	for _, n := range f.nodes {
		f.start(n)
	}
	f.until("a leader that has caught up", func() bool { return f.leader() != nil })
	f.until("all know all", func() bool {
		return !slices.ContainsFunc(f.nodes, func(n *fleetNode) bool {
			return n.isJoining() || slices.ContainsFunc(f.nodes, func(o *fleetNode) bool { return !hasNode(n, o.id) })
		})
	})
	return f
}

func (f *fleet) config(n *fleetNode) Config {
	timing := QuickTiming()
	timing.TrailingLogs = 1
	return Config{
		ID: n.id, Deployment: "test", Timing: timing, Lease: n.lease, Limits: fsm.DefaultLimits(),
		Expect: f.meta(n.id).Expect, Interval: 50 * time.Millisecond, Meta: f.meta(n.id),
		Storage:   Storage{Logs: n.store, Stable: n.store, Snapshots: n.snaps},
		Transport: unpipelined{n.trans}, Discovery: f, Asker: fleetAsker{f, n.id}, Logger: hclog.NewNullLogger(),
		Clock: n.clock.now, Directory: fsm.Directory{ID: n.directory},
	}
}

// unhurried gives a node longer pauses between its messages and its checks. A test of many
// simulated minutes then costs a fraction.
func unhurried(_ *fleet, _ *fleetNode, cfg *Config) {
	cfg.Timing.Heartbeat = 4 * time.Second
	cfg.Timing.Election = 4 * time.Second
	cfg.Timing.LeaderLease = 4 * time.Second
	cfg.Timing.Commit = time.Second
	cfg.Interval = time.Second
}

// unpipelined sends one message at a time, like the real transport to a near follower.
type unpipelined struct{ *raft.InmemTransport }

func (unpipelined) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func fleetLease() LeaseTiming {
	return LeaseTiming{
		Duration: 1500 * time.Millisecond, Kill: 500 * time.Millisecond, Grace: 2200 * time.Millisecond,
		ClockError: 0.001, Lateness: 50 * time.Millisecond,
	}
}

// question returns the lease request of a service.
func (f *fleet) question(host, node string) leaseRequest {
	t := fleetLease()
	return leaseRequest{Host: host, Node: node, Cluster: "c@aa", Applied: math.MaxUint64, Duration: t.Duration, Kill: t.Kill, ClockError: t.ClockError}
}

func (f *fleet) start(n *fleetNode) {
	f.tb.Helper()
	_, n.trans = raft.NewInmemTransportWithTimeout(raftAddress(n.id), 100*time.Millisecond)
	cfg := f.config(n)
	if f.adapt != nil {
		f.adapt(f, n, &cfg)
	}
	node, err := New(cfg)
	if err != nil {
		f.tb.Fatal(err)
	}
	f.mu.Lock()
	n.Node, n.up = node, true
	f.cut[n.id] = false
	f.mu.Unlock()
	f.connect(n)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	n.ended = ended
	go func() { ended <- node.Run(ctx) }()
	n.stop = sync.OnceFunc(func() {
		cancel()
		began := time.Now()
		if err := <-ended; err != nil {
			f.tb.Error(err)
		}
		if took := time.Since(began); took > 6*cfg.Timing.Election { // two each to hand over, to get answers and to step down
			f.tb.Errorf("%s took %v to stop", n.id, took)
		}
	})
}

// kill ends a node at once. Its disk survives, and restart uses it again.
func (f *fleet) kill(n *fleetNode) {
	f.isolate(n)
	f.mu.Lock()
	n.up = false
	f.mu.Unlock()
	n.stop()
}

// isolate cuts a running node off from all others.
func (f *fleet) isolate(n *fleetNode) {
	f.mu.Lock()
	f.cut[n.id] = true
	f.mu.Unlock()
	f.unplug(n)
}

// unplug cuts a node's Raft connections.
func (f *fleet) unplug(n *fleetNode) {
	n.trans.DisconnectAll()
	for _, o := range f.nodes {
		if o.trans != nil {
			o.trans.Disconnect(n.trans.LocalAddr())
		}
	}
}

func (f *fleet) heal(n *fleetNode) {
	f.mu.Lock()
	f.cut[n.id] = false
	f.mu.Unlock()
	f.connect(n)
}

func (f *fleet) connect(n *fleetNode) {
	for _, o := range f.nodes {
		if o != n && o.trans != nil && !f.isCut(o.id) {
			n.trans.Connect(o.trans.LocalAddr(), o.trans)
			o.trans.Connect(n.trans.LocalAddr(), n.trans)
		}
	}
}

func (f *fleet) isCut(id string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cut[id]
}

// losing sets a function that drops questions; tamper sets one that changes answers.
func (f *fleet) losing(question func(from, to, method string) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lose = question
}

func (f *fleet) tamper(answer func(from, to, method string, answer []byte) ([]byte, error)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.late = answer
}

func raftAddress(id string) raft.ServerAddress { return raft.ServerAddress(id + ":1") }

func (f *fleet) meta(id string) identity.Meta {
	m := identity.Meta{Deployment: "test", Raft: string(raftAddress(id)), API: id + ":80", Format: int(fsm.Format), Expect: f.expect}
	if int(id[0]-'a') >= f.expect {
		m.Expect = 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range f.nodes {
		if n.id == id {
			m.Directory = n.directory
		}
	}
	return m
}

// place gives a stopped node another data directory.
func (f *fleet) place(n *fleetNode, directory string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n.directory = directory
}

func (f *fleet) Peers() []identity.Peer {
	all := make([]identity.Peer, 0, len(f.nodes))
	for _, n := range f.nodes {
		all = append(all, identity.Peer{ID: n.id, Addr: n.id, Meta: f.meta(n.id), Alive: !f.isCut(n.id)})
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.told != nil {
		all = f.told(all)
	}
	return all
}

func (f *fleet) Peer(id string) (identity.Peer, bool) {
	all := f.Peers()
	i := slices.IndexFunc(all, func(p identity.Peer) bool { return p.ID == id })
	if i < 0 {
		return identity.Peer{}, false
	}
	return all[i], true
}

func (f *fleet) Problem() string { return "" }

func (f *fleet) Find(_ context.Context, address string) (string, error) {
	if _, ok := f.Peer(address); !ok {
		return "", errUnreachable
	}
	return address, nil
}

// gossiping sets what gossip reports to all nodes.
func (f *fleet) gossiping(told func([]identity.Peer) []identity.Peer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.told = told
}

func (*fleet) UpdateMeta(identity.Meta) error { return nil }

// fleetAsker is the network between the nodes' APIs. It reduces errors to what HTTP can
// carry.
type fleetAsker struct {
	f    *fleet
	from string
}

func (a fleetAsker) Ask(ctx context.Context, to, _, method string, body []byte) ([]byte, error) {
	a.f.mu.Lock()
	i := slices.IndexFunc(a.f.nodes, func(n *fleetNode) bool { return n.id == to && n.up })
	lose, late := a.f.lose, a.f.late
	lost := i < 0 || a.f.cut[a.from] || a.f.cut[to]
	a.f.mu.Unlock()
	if lost {
		return nil, errUnreachable
	}
	if lose != nil {
		if err := lose(a.from, to, method); err != nil {
			return nil, err
		}
	}
	answer, err := a.f.nodes[i].Answer(ctx, a.from, method, body)
	if late != nil && err == nil {
		return late(a.from, to, method, answer)
	}
	if err == nil {
		return answer, nil
	}
	var r *fsm.Refusal
	if !errors.As(err, &r) {
		r = &fsm.Refusal{Code: fsm.CodeOf(err), Message: err.Error()}
	}
	return nil, fmt.Errorf("ask %s: %w", to, r)
}

// until waits until ok returns true.
func (f *fleet) until(what string, ok func() bool) {
	f.tb.Helper()
	for end := time.Now().Add(time.Minute); !ok(); synctestPause() {
		if time.Now().After(end) {
			f.tb.Fatalf("gave up waiting for %s", what)
		}
	}
}

// synctestPause lets the bubble's time pass.
func synctestPause() { <-time.After(10 * time.Millisecond) }

// leader returns the node that leads and has caught up, or nil.
func (f *fleet) leader() *fleetNode {
	for _, n := range f.nodes {
		f.mu.Lock()
		up := n.up && !f.cut[n.id]
		f.mu.Unlock()
		if !up {
			continue
		}
		if _, err := n.leading(); err == nil {
			return n
		}
	}
	return nil
}

func (f *fleet) follower() *fleetNode {
	leader := f.leader()
	i := slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n != leader && n.up && !f.isCut(n.id) })
	return f.nodes[i]
}

// propose commits a command through n within a minute.
func (f *fleet) propose(n *fleetNode, cmd fsm.Command) {
	f.tb.Helper()
	if err := f.submit(n, time.Minute, "", cmd); err != nil {
		f.tb.Fatalf("%T at %s: %v", cmd, n.id, err)
	}
}

func (f *fleet) submit(n *fleetNode, within time.Duration, request string, cmd fsm.Command) error {
	ctx, cancel := context.WithTimeout(f.tb.Context(), within)
	defer cancel()
	_, err := n.Propose(ctx, request, cmd)
	return err
}

// service registers a service on n.
func (f *fleet) service(n *fleetNode) string {
	f.tb.Helper()
	host := n.id + "@aa"
	f.propose(n, fsm.RegisterService{Host: host, Node: n.id, Cluster: "c@aa", Targets: []string{"site-b"}})
	return host
}

// story runs a test on a new fleet in a synctest bubble.
func story(t *testing.T, name string, size, expect int, tell func(t *testing.T, f *fleet)) {
	t.Helper()
	storyWith(t, name, size, expect, nil, tell)
}

// storyWith is like story, with changes to each node's configuration.
func storyWith(t *testing.T, name string, size, expect int, adapt func(*fleet, *fleetNode, *Config), tell func(t *testing.T, f *fleet)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) { tell(t, startAdapted(t, size, expect, adapt)) })
	})
}

// contextOf returns a context that a test can cancel before its cleanup.
func contextOf(tb testing.TB) (context.Context, context.CancelFunc) {
	return context.WithCancel(tb.Context())
}

func answerOf[A any](a A) ([]byte, error) { return encodeResponse(a, nil) }
