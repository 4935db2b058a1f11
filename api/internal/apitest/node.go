package apitest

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

// Names in the deployment of [NewNode].
const (
	Deployment = "test"
	Project    = "5f1e0c0d3a4b4c6d8e9fa0b1c2d3e4f5"
	ClusterAA  = "mycluster@aa"
)

// Node is a single-node deployment that applies commands to a real state at once.
type Node struct {
	mu         sync.Mutex
	State      *fsm.State
	shared     *fsm.State // the copy that readers share, as on a real node
	Changed    chan struct{}
	Index      uint64
	proposed   int
	Linearized atomic.Int64
	Up         map[string]api.Presence
	Previous   bool       // vol2 still runs the previous release
	PeerList   []api.Peer // nil for one voter and one other node
	leaderless bool       // no leader: every call that needs one waits in vain
	OnAnswer   func(method string, body []byte) ([]byte, error)
	Removed    []string
	Moved      []string      // changes of votes and of the leader
	watch      chan struct{} // closed at the next View

	BeforePropose func() // is called once, when the next command is proposed
}

// NewNode returns a node whose deployment has three services in one cluster, and
// one outside clusters. It has been upgraded to the log format of the previous release.
func NewNode(t testing.TB) *Node {
	t.Helper()
	n := &Node{State: fsm.NewState(), Changed: make(chan struct{}), Up: map[string]api.Presence{}}
	for i := range 3 {
		host := fmt.Sprintf("vol%d@aa", i+1)
		n.Do(t, fsm.RegisterService{Host: host, Node: host[:4], Cluster: ClusterAA, Targets: []string{"site-b", "site-c"}})
	}
	n.Do(t, fsm.RegisterService{Host: "solo@bb", Node: "solo", Targets: []string{"site-b"}})
	n.Do(t, fsm.FinalizeFormat{Format: fsm.PreviousFormat})
	return n
}

// AwaitImport makes the deployment a new one with one service, which waits for an import.
func (n *Node) AwaitImport(t testing.TB) {
	t.Helper()
	n.mu.Lock()
	n.State, n.shared = fsm.NewState(), nil
	n.mu.Unlock()
	n.Do(t, fsm.FinalizeFormat{Format: fsm.Format}, fsm.RegisterService{Host: "vol1@aa", Node: "vol1", Cluster: ClusterAA, AwaitImport: true})
}

// Do commits a command that must not be refused.
func (n *Node) Do(t testing.TB, cmds ...fsm.Command) {
	t.Helper()
	for _, cmd := range cmds {
		if _, err := n.Propose(t.Context(), "", cmd); err != nil {
			t.Fatalf("commit %T: %v", cmd, err)
		}
		if c, ok := cmd.(fsm.RegisterService); ok {
			n.SetUp(c.Host, true)
			n.Do(t, fsm.MemberSwitched{Host: c.Host, Epoch: 1, ActiveBackendID: fsm.DefaultBackendID})
		}
	}
}

// Seen sets the time of a service's last lease.
func (n *Node) Seen(host string, at time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.Up[host] = api.Presence{Up: n.Up[host].Up, LastSeen: fsm.TimeOf(at)}
}

// Awaits sets when a failover continues without a service that is up.
func (n *Node) Awaits(host string, left time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.Up[host] = api.Presence{Up: true, LastSeen: fsm.TimeOf(time.Now()), GivenUpIn: left}
}

// SetUp sets whether a service holds a lease.
func (n *Node) SetUp(host string, up bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.Up[host] = api.Presence{Up: up, LastSeen: fsm.TimeOf(time.Now())}
}

// LoseLeader makes every call that needs a leader wait in vain.
func (n *Node) LoseLeader() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leaderless = true
}

// Count returns how many commands were applied.
func (n *Node) Count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.proposed
}

// View implements [api.Node].
func (n *Node) View(fn func(*fsm.State)) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	fn(n.State)
	if n.watch != nil {
		close(n.watch)
		n.watch = nil
	}
	return n.Changed
}

// NextView returns a channel that closes at the next View.
func (n *Node) NextView() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.watch = make(chan struct{})
	return n.watch
}

// Known implements [api.Node].
func (n *Node) Known() *fsm.State {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.shared == nil {
		n.shared = n.State.Clone()
	}
	return n.shared
}

// Clone implements [api.Node].
func (n *Node) Clone() *fsm.State {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.State.Clone()
}

func (n *Node) led(ctx context.Context) error {
	n.mu.Lock()
	gone := n.leaderless
	n.mu.Unlock()
	if !gone {
		return nil
	}
	<-ctx.Done()
	return fmt.Errorf("%w: %w", fsm.ErrNoLeader, ctx.Err())
}

// Linearize implements [api.Node].
func (n *Node) Linearize(ctx context.Context) error {
	n.Linearized.Add(1)
	return n.led(ctx)
}

// Propose implements [api.Node].
func (n *Node) Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error) {
	if err := fsm.Check(fsm.Meta{Request: request}, cmd); err != nil {
		return 0, err
	}
	if err := n.led(ctx); err != nil {
		return 0, err
	}
	if do := n.BeforePropose; do != nil {
		n.BeforePropose = nil
		do()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.Index++
	n.proposed++
	n.shared = nil
	err := n.State.Apply(fsm.Meta{Index: n.Index, Term: 1, Request: request, At: fsm.TimeOf(time.Now())}, cmd)
	close(n.Changed)
	n.Changed = make(chan struct{})
	return n.Index, err
}

// LastContact implements [api.Node].
func (n *Node) LastContact() time.Time { return n.Status().LastContact }

// Status implements [api.Node].
func (n *Node) Status() api.Status {
	n.mu.Lock()
	defer n.mu.Unlock()
	return api.Status{
		Node: "vol1", Deployment: Deployment, Leader: "vol1", Term: 1, AppliedIndex: n.Index, CommitIndex: n.Index,
		Ready: true, LastContact: time.Now().Add(-time.Second),
	}
}

// Peers implements [api.Node].
func (n *Node) Peers(context.Context) ([]api.Peer, error) {
	if n.PeerList != nil {
		return n.PeerList, nil
	}
	return []api.Peer{{ID: "vol1", Site: "north", Voter: true, Leader: true, Alive: true, Release: "v1", Format: 1}, {ID: "vol2", Site: "south"}}, nil
}

// AddPeer implements [api.Node].
func (n *Node) AddPeer(_ context.Context, address string) (string, error) {
	if address != "192.0.2.4:9778" {
		return "", &fsm.Refusal{Code: fsm.ErrConflict, Message: "no node of this deployment answers at " + address, Field: "address", Value: address}
	}
	return "vol4", nil
}

// RemovePeer implements [api.Node].
func (n *Node) RemovePeer(ctx context.Context, request, id string) error {
	if id == "vol1" {
		return &fsm.Refusal{Code: fsm.ErrConflict, Message: "node \"vol1\" still has services", Field: "node", Value: id}
	}
	n.Removed = append(n.Removed, id)
	return n.ofRegistered(ctx, request, id, fsm.RemoveNode{ID: id})
}

// ofRegistered commits a command about a node, unless the node has not registered.
func (n *Node) ofRegistered(ctx context.Context, request, id string, cmd fsm.Command) error {
	registered := false
	n.View(func(s *fsm.State) { _, registered = s.Node(id) })
	if !registered {
		return nil
	}
	_, err := n.Propose(ctx, request, cmd)
	return err
}

// SetVote implements [api.Node].
func (n *Node) SetVote(ctx context.Context, request string, wish fsm.SetVote) error {
	n.Moved = append(n.Moved, strings.TrimSpace(fmt.Sprintf("%s votes: %d %s", wish.Node, wish.Vote, wish.Reason)))
	return n.ofRegistered(ctx, request, wish.Node, wish)
}

// TransferLeadership implements [api.Node].
func (n *Node) TransferLeadership(_ context.Context, id string) error {
	n.Moved = append(n.Moved, id+" leads")
	return nil
}

// RemoveService implements [api.Node].
func (n *Node) RemoveService(ctx context.Context, request, host string) error {
	var svc fsm.Service
	n.View(func(s *fsm.State) { svc, _ = s.Service(host) })
	_, err := n.Propose(ctx, request, fsm.DeleteService{Host: host, Term: 1, Registered: svc.Registered})
	return err
}

// Presence implements [api.Node].
func (n *Node) Presence(ctx context.Context) (map[string]api.Presence, error) {
	if err := n.led(ctx); err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.Up), nil
}

// Answer implements [api.Node].
func (n *Node) Answer(_ context.Context, _, method string, body []byte) ([]byte, error) {
	if n.OnAnswer == nil {
		return nil, fsm.ErrNotFound
	}
	return n.OnAnswer(method, body)
}

// ConfiguredAutopilot says that another node leads.
func (n *Node) ConfiguredAutopilot(ctx context.Context) (string, fsm.Autopilot, error) {
	return "vol2", fsm.Autopilot{Voters: new(7), ReplaceVoterAfter: new(10 * time.Second), RemoveNodeAfter: new(48 * time.Hour)}, n.led(ctx)
}

// Upgrade says that one of two nodes still runs the previous release, until that is
// replaced.
func (n *Node) Upgrade(context.Context) (api.Upgrade, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	u := api.Upgrade{Finalized: n.State.Format(), Next: fsm.Format, Nodes: []api.NodeFormat{
		{ID: "vol1", Version: "v2", Format: fsm.Format, Alive: true},
		{ID: "vol2", Version: "v2", Format: fsm.Format, Alive: true},
	}}
	if n.Previous {
		u.Nodes[1] = api.NodeFormat{ID: "vol2", Version: "v1", Format: fsm.PreviousFormat, Alive: true, Problem: "install the new release"}
	} else if u.Finalized < u.Next {
		u.Due = time.Hour
	}
	return u, nil
}

// FinalizeFormat implements [api.Node].
func (n *Node) FinalizeFormat(ctx context.Context, format uint8) error {
	if n.Previous {
		return &fsm.Refusal{Code: fsm.ErrConflict, Message: "install the new release", Field: "node", Value: "vol2"}
	}
	_, err := n.Propose(ctx, "", fsm.FinalizeFormat{Format: format})
	return err
}
