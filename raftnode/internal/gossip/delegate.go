package gossip

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/memberlist"

	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// errForeign is part of every error about a node of another deployment.
var errForeign = errors.New("of another deployment")

// foreignList is a list of nodes that was rejected because of another deployment.
type foreignList struct{ addrs []string }

// delegate receives memberlist's callbacks. It rejects nodes of other deployments and
// keeps the latest news of each peer.
//
// memberlist calls it while holding its own lock, so no method may call memberlist.
// Readers use this copy because memberlist changes the nodes that Members returns while
// they are being read.
type delegate struct {
	deployment string
	logger     hclog.Logger

	isMember           func(node string) bool
	events             connlimit.LogLimit // limits log lines about nodes that come and go
	mu                 sync.RWMutex
	meta               []byte // this node's own, encoded
	peers              map[string]identity.Peer
	deadSince          map[string]time.Time // since when each dead peer has been dead
	foreignDeployments map[string]bool      // other deployments that were logged

	// lastForeign is how [List.Find] learns of a rejection, because memberlist keeps only the text of an error.
	lastForeign atomic.Pointer[foreignList]
}

const (
	// MaxNames limits the number of listed nodes, because anyone with the gossip key can
	// invent names. Registered nodes are listed beyond the limit.
	MaxNames = 256
	// deadNodeRetention is how long a dead node stays listed if it is not registered. memberlist
	// itself remembers it for half a minute.
	deadNodeRetention = time.Minute
	// maxEvents limits the log lines about nodes that come and go within logEvery. A
	// deployment has fewer nodes, but a single invented name can come and go endlessly.
	maxEvents = 100
)

// errFull is the error for a node beyond MaxNames.
var errFull = fmt.Errorf("gossip lists %d nodes already, which is the most", MaxNames)

func newDelegate(cfg Config, meta []byte, logger hclog.Logger) *delegate {
	v := &delegate{
		deployment:         cfg.Meta.Deployment,
		logger:             logger,
		isMember:           cfg.IsMember,
		meta:               meta,
		events:             connlimit.LogLimit{Every: logEvery, Most: maxEvents},
		peers:              make(map[string]identity.Peer),
		deadSince:          make(map[string]time.Time),
		foreignDeployments: make(map[string]bool),
	}
	if v.isMember == nil {
		v.isMember = func(string) bool { return false }
	}
	return v
}

var (
	_ memberlist.Delegate      = (*delegate)(nil)
	_ memberlist.EventDelegate = (*delegate)(nil)
	_ memberlist.AliveDelegate = (*delegate)(nil)
	_ memberlist.MergeDelegate = (*delegate)(nil)
)

func (v *delegate) list() []identity.Peer {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.SortedFunc(maps.Values(v.peers), func(a, b identity.Peer) int { return strings.Compare(a.ID, b.ID) })
}

func (v *delegate) find(id string) (identity.Peer, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	peer, ok := v.peers[id]
	return peer, ok
}

func (v *delegate) setMeta(raw []byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.meta = raw
}

// NotifyAlive implements [memberlist.AliveDelegate].
func (v *delegate) NotifyAlive(node *memberlist.Node) error {
	if err := v.admit(node); err != nil {
		return err
	}
	return v.makeRoom(node.Name, time.Now())
}

// makeRoom forgets unregistered nodes that have been dead for deadNodeRetention. It then rejects
// a new node if the list is still full.
func (v *delegate) makeRoom(name string, now time.Time) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	for id, at := range v.deadSince {
		if now.Sub(at) > deadNodeRetention && !v.isMember(id) { //mutant:dead-names-remembered
			delete(v.peers, id)
			delete(v.deadSince, id)
		}
	}
	if _, ok := v.peers[name]; ok || len(v.peers) < MaxNames || v.isMember(name) { //mutant:gossip-names-without-bound
		return nil
	}
	return fmt.Errorf("node %q: %w", name, errFull)
}

// NotifyMerge implements [memberlist.MergeDelegate]. A single node of another deployment
// in the other side's list is enough to reject the whole list.
func (v *delegate) NotifyMerge(nodes []*memberlist.Node) error {
	for _, node := range nodes {
		err := v.admit(node)
		if errors.Is(err, errForeign) {
			v.recordForeign(nodes)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (v *delegate) recordForeign(nodes []*memberlist.Node) {
	var list foreignList
	for _, node := range nodes {
		list.addrs = append(list.addrs, node.Address())
	}
	v.lastForeign.Store(&list)
}

// hasRejected reports whether the newest rejected list has one of the addresses. It ignores the
// list that was the newest before the caller's attempt.
func (v *delegate) hasRejected(addrs []string, before *foreignList) bool {
	list := v.lastForeign.Load()
	return list != before && slices.ContainsFunc(addrs, func(addr string) bool { return slices.Contains(list.addrs, addr) })
}

// admit rejects nodes of other deployments and nodes with invalid metadata.
func (v *delegate) admit(node *memberlist.Node) error {
	if err := identity.ValidateName("node", node.Name); err != nil {
		return err
	}
	meta, err := identity.DecodeMeta(node.Meta)
	if err != nil {
		return fmt.Errorf("node %q at %s: %w", node.Name, node.Address(), err)
	}
	if meta.Deployment == v.deployment {
		return nil
	}
	err = fmt.Errorf("node %q at %s is %w, %q; this one is %q",
		node.Name, node.Address(), errForeign, meta.Deployment, v.deployment)
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.foreignDeployments[meta.Deployment] && len(v.foreignDeployments) < maxForeignDeployments {
		v.foreignDeployments[meta.Deployment] = true
		v.logger.Warn("node refused; check the seeds and the deployment of both", "error", err)
	}
	return err
}

// NotifyJoin implements [memberlist.EventDelegate].
func (v *delegate) NotifyJoin(node *memberlist.Node) {
	v.updatePeer(node)
	v.log("node is up", node)
}

// log logs an event of a node, within the limit on such lines.
func (v *delegate) log(event string, node *memberlist.Node) {
	suppressed, ok := v.events.Allow(time.Now()) //mutant:gossip-events-without-bound
	if suppressed > 0 {
		v.logger.Warn("suppressed lines about nodes that come and go", "lines", suppressed)
	}
	if ok {
		v.logger.Info(event, "node", node.Name, "address", node.Address())
	}
}

// NotifyUpdate implements [memberlist.EventDelegate].
func (v *delegate) NotifyUpdate(node *memberlist.Node) { v.updatePeer(node) }

// NotifyLeave implements [memberlist.EventDelegate]. The peer stays listed, because it
// will most likely return at the same address.
func (v *delegate) NotifyLeave(node *memberlist.Node) {
	v.mu.Lock()
	peer, ok := v.peers[node.Name]
	if ok {
		peer.Alive = false
		v.peers[node.Name] = peer
		v.deadSince[node.Name] = time.Now()
	}
	v.mu.Unlock()
	v.log("node is down", node)
}

func (v *delegate) updatePeer(node *memberlist.Node) {
	meta, err := identity.DecodeMeta(node.Meta)
	if err != nil {
		return // NotifyAlive has already rejected the node
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.deadSince, node.Name)
	v.peers[node.Name] = identity.Peer{ID: node.Name, Addr: node.Address(), Meta: meta, Alive: true}
}

// NodeMeta implements [memberlist.Delegate]. It ignores the limit because encode has
// already checked the size.
func (v *delegate) NodeMeta(int) []byte {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.meta
}

// NotifyMsg implements [memberlist.Delegate]. Nodes do not send user messages.
func (*delegate) NotifyMsg([]byte) {}

// GetBroadcasts implements [memberlist.Delegate].
func (*delegate) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState implements [memberlist.Delegate].
func (*delegate) LocalState(bool) []byte { return nil }

// MergeRemoteState implements [memberlist.Delegate].
func (*delegate) MergeRemoteState([]byte, bool) {}
