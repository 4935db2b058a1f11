package api_test

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	deployment = "test"
	project    = "5f1e0c0d3a4b4c6d8e9fa0b1c2d3e4f5"
	clusterAA  = "mycluster@aa"
)

// fakeNode is a single-node deployment that applies commands to a real state at once.
type fakeNode struct {
	mu         sync.Mutex
	state      *fsm.State
	shared     *fsm.State // the copy that readers share, as on a real node
	changed    chan struct{}
	index      uint64
	proposed   int
	linearized atomic.Int64
	up         map[string]api.Presence
	previous   bool       // vol2 still runs the previous release
	peers      []api.Peer // nil for one voter and one other node
	leaderless bool       // no leader: every call that needs one waits in vain
	answer     func(method string, body []byte) ([]byte, error)
	removed    []string
	moved      []string      // changes of votes and of the leader
	watch      chan struct{} // closed at the next View

	beforePropose func() // is called once, when the next command is proposed
}

// newNode returns a node whose deployment has three services in one cluster, and
// one outside clusters.
func newNode(t testing.TB) *fakeNode {
	t.Helper()
	n := &fakeNode{state: fsm.NewState(), changed: make(chan struct{}), up: map[string]api.Presence{}}
	for i := range 3 {
		host := fmt.Sprintf("vol%d@aa", i+1)
		n.do(t, fsm.RegisterService{Host: host, Node: host[:4], Cluster: clusterAA, Targets: []string{"site-b", "site-c"}})
	}
	n.do(t, fsm.RegisterService{Host: "solo@bb", Node: "solo", Targets: []string{"site-b"}})
	return n
}

// do commits a command that must not be refused.
func (n *fakeNode) do(t testing.TB, cmds ...fsm.Command) {
	t.Helper()
	for _, cmd := range cmds {
		if _, err := n.Propose(t.Context(), "", cmd); err != nil {
			t.Fatalf("commit %T: %v", cmd, err)
		}
		if c, ok := cmd.(fsm.RegisterService); ok {
			n.setUp(c.Host, true)
			n.do(t, fsm.MemberSwitched{Host: c.Host, Epoch: 1, ActiveBackendID: fsm.DefaultBackendID})
		}
	}
}

// seen sets the time of a service's last lease.
func (n *fakeNode) seen(host string, at time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.up[host] = api.Presence{Up: n.up[host].Up, LastSeen: fsm.TimeOf(at)}
}

// awaits sets when a failover continues without a service that is up.
func (n *fakeNode) awaits(host string, left time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.up[host] = api.Presence{Up: true, LastSeen: fsm.TimeOf(time.Now()), GivenUpIn: left}
}

func (n *fakeNode) setUp(host string, up bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.up[host] = api.Presence{Up: up, LastSeen: fsm.TimeOf(time.Now())}
}

func (n *fakeNode) loseLeader() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leaderless = true
}

// count returns how many commands were applied.
func (n *fakeNode) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.proposed
}

func (n *fakeNode) View(fn func(*fsm.State)) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	fn(n.state)
	if n.watch != nil {
		close(n.watch)
		n.watch = nil
	}
	return n.changed
}

// nextView returns a channel that closes at the next View.
func (n *fakeNode) nextView() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.watch = make(chan struct{})
	return n.watch
}

func (n *fakeNode) Known() *fsm.State {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.shared == nil {
		n.shared = n.state.Clone()
	}
	return n.shared
}

func (n *fakeNode) Clone() *fsm.State {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.state.Clone()
}

func (n *fakeNode) led(ctx context.Context) error {
	n.mu.Lock()
	gone := n.leaderless
	n.mu.Unlock()
	if !gone {
		return nil
	}
	<-ctx.Done()
	return fmt.Errorf("%w: %w", fsm.ErrNoLeader, ctx.Err())
}

func (n *fakeNode) Linearize(ctx context.Context) error {
	n.linearized.Add(1)
	return n.led(ctx)
}

func (n *fakeNode) Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error) {
	if err := fsm.Check(fsm.Meta{Request: request}, cmd); err != nil {
		return 0, err
	}
	if err := n.led(ctx); err != nil {
		return 0, err
	}
	if do := n.beforePropose; do != nil {
		n.beforePropose = nil
		do()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.state.Screen(cmd); err != nil {
		return 0, err
	}
	n.index++
	n.proposed++
	n.shared = nil
	err := n.state.Apply(fsm.Meta{Index: n.index, Term: 1, Request: request, At: fsm.TimeOf(time.Now())}, cmd)
	close(n.changed)
	n.changed = make(chan struct{})
	return n.index, err
}

func (n *fakeNode) LastContact() time.Time { return n.Status().LastContact }

func (n *fakeNode) Status() api.Status {
	n.mu.Lock()
	defer n.mu.Unlock()
	return api.Status{
		Node: "vol1", Deployment: deployment, Leader: "vol1", Term: 1, AppliedIndex: n.index, CommitIndex: n.index,
		Ready: true, LastContact: time.Now().Add(-time.Second),
	}
}

func (n *fakeNode) Peers(context.Context) ([]api.Peer, error) {
	if n.peers != nil {
		return n.peers, nil
	}
	return []api.Peer{{ID: "vol1", Site: "north", Voter: true, Leader: true, Alive: true, Release: "v1", Format: 1}, {ID: "vol2", Site: "south"}}, nil
}

func (n *fakeNode) AddPeer(_ context.Context, address string) (string, error) {
	if address != "192.0.2.4:9778" {
		return "", &fsm.Refusal{Code: fsm.ErrConflict, Message: "no node of this deployment answers at " + address, Field: "address", Value: address}
	}
	return "vol4", nil
}

func (n *fakeNode) RemovePeer(ctx context.Context, request, id string) error {
	if id == "vol1" {
		return &fsm.Refusal{Code: fsm.ErrConflict, Message: "node \"vol1\" still has services", Field: "node", Value: id}
	}
	n.removed = append(n.removed, id)
	return n.ofRegistered(ctx, request, id, fsm.RemoveNode{ID: id})
}

// ofRegistered commits a command about a node, unless the node has not registered.
func (n *fakeNode) ofRegistered(ctx context.Context, request, id string, cmd fsm.Command) error {
	registered := false
	n.View(func(s *fsm.State) { _, registered = s.Node(id) })
	if !registered {
		return nil
	}
	_, err := n.Propose(ctx, request, cmd)
	return err
}

func (n *fakeNode) SetVote(ctx context.Context, request string, wish fsm.SetVote) error {
	n.moved = append(n.moved, strings.TrimSpace(fmt.Sprintf("%s votes: %d %s", wish.Node, wish.Vote, wish.Reason)))
	return n.ofRegistered(ctx, request, wish.Node, wish)
}

func (n *fakeNode) TransferLeadership(_ context.Context, id string) error {
	n.moved = append(n.moved, id+" leads")
	return nil
}

func (n *fakeNode) RemoveService(ctx context.Context, request, host string) error {
	var svc fsm.Service
	n.View(func(s *fsm.State) { svc, _ = s.Service(host) })
	_, err := n.Propose(ctx, request, fsm.DeleteService{Host: host, Term: 1, Registered: svc.Registered})
	return err
}

func (n *fakeNode) Presence(ctx context.Context) (map[string]api.Presence, error) {
	if err := n.led(ctx); err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.up), nil
}

func (n *fakeNode) Answer(_ context.Context, _, method string, body []byte) ([]byte, error) {
	if n.answer == nil {
		return nil, fsm.ErrNotFound
	}
	return n.answer(method, body)
}

// failover returns the failover of the cluster that has not ended.
func (n *fakeNode) failover() (f fsm.Failover, ok bool) {
	n.View(func(s *fsm.State) { f, ok = s.Unfinished(clusterAA) })
	return f, ok
}

// finish completes the cluster's unfinished failover on behalf of the members and the
// leader. The executor finds the old site in the given state.
func (n *fakeNode) finish(t *testing.T, left fsm.OldSiteState) {
	t.Helper()
	f, ok := n.failover()
	if !ok {
		return
	}
	n.claim(t)
	n.View(func(s *fsm.State) { f, _ = s.Failover(f.ID) })
	n.do(t, fsm.FailoverCompleted{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, OldSite: left})
	for _, m := range f.Members {
		n.switched(t, m.Host, "")
	}
	n.do(t, fsm.FinishFailover{Failover: f.ID, Attempt: f.Attempt, Term: 1})
}

// claim advances an unfinished failover to a claimed promotion.
func (n *fakeNode) claim(t *testing.T) {
	t.Helper()
	f, _ := n.failover()
	for _, m := range f.Members {
		if m.State == fsm.MemberStateWaiting {
			n.do(t, fsm.MemberDrained{Failover: f.ID, Attempt: f.Attempt, Host: m.Host})
		}
	}
	n.do(t, fsm.Assign{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Executor: f.Members[0].Host, Term: 1})
	n.do(t, fsm.Claim{Failover: f.ID, Attempt: f.Attempt + 1, Host: f.Members[0].Host})
}

// switched reports how a member's driver took the committed site.
func (n *fakeNode) switched(t *testing.T, host, problem string) {
	t.Helper()
	var cl fsm.Cluster
	n.View(func(s *fsm.State) { cl, _ = s.Cluster(clusterAA) })
	n.do(t, fsm.MemberSwitched{Host: host, Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Error: problem})
}

// work completes every pending operation of the services.
func (n *fakeNode) work(t *testing.T) {
	t.Helper()
	n.end(t, fsm.EndOperation{Size: 3})
}

// end ends every pending operation of the services in the same way.
func (n *fakeNode) end(t *testing.T, end fsm.EndOperation) {
	t.Helper()
	var ends []fsm.Command
	n.View(func(s *fsm.State) {
		for svc := range s.Services() {
			cl, _ := s.Cluster(svc.ClusterName())
			for _, op := range s.Owed(svc.Host, 1000) {
				end.Operation, end.Host, end.Epoch = op.ID, svc.Host, cl.Epoch
				ends = append(ends, end)
			}
		}
	})
	n.do(t, ends...)
}

// newServer returns a server over a node. Change the configuration with opts.
func newServer(t testing.TB, n *fakeNode, opts ...func(*api.Config)) *api.Server {
	t.Helper()
	cfg := api.Config{
		Node: n, Deployment: deployment, Version: "v1", RequestTimeout: 10 * time.Second,
		Local: func(cluster string) string {
			if cluster == clusterAA {
				return "vol2@aa"
			}
			return ""
		},
	}
	for _, opt := range opts {
		opt(&cfg)
	}
	s, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return s
}
