package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/gossip"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
	"github.com/lockstep-storage/lockstep/raftnode/internal/wire"
)

// Certificates authenticate the nodes of a deployment to each other.
type Certificates = wire.Certificates

// How many messages with log entries a leader sends to a follower before it waits for an answer.
const (
	RPCsInFlight    = 1                 // to a near one
	RPCsInFlightFar = wire.RPCsInFlight // to one whose answers take 5 ms or more
)

// The values of [Place.LogStore].
const (
	LogStoreWAL    = disk.LogStoreWAL    // raft-wal, the default
	LogStoreBoltDB = disk.LogStoreBoltDB // raft-boltdb, which is slower
)

// Place says where a node keeps its data and at which addresses others reach it.
type Place struct {
	Dir       string // for this node alone: log, votes, snapshots
	LogStore  string // LogStoreWAL or LogStoreBoltDB
	Raft      string // host:port to listen on
	RaftAddr  string // host:port that others dial; default: the listening address
	Gossip    string // host:port to listen on, TCP and UDP
	GossipAdv string // ip:port that others use; default: the listening address
	API       string // host:port at which others reach the API
	Seeds     []string
	Names     Names // nil: the system's resolver
	// GossipKeys decrypt gossip; the first one also encrypts what this node sends. Each
	// key has 16, 24 or 32 bytes. Without keys, gossip is unencrypted. See
	// [Process.SetGossipKeys].
	GossipKeys [][]byte

	// Certificates prove the nodes' identities to each other on Raft connections. Nil:
	// plain TCP.
	Certificates Certificates

	// Limits bounds incoming Raft connections. Open sets Known. The zero value means the
	// limits for 4096 file descriptors.
	Limits connlimit.Config

	// GossipRefused is called for every gossip stream that this node rejects, or closes
	// to accept another. It may be nil.
	GossipRefused func(connlimit.Reason)
}

// InUse reports whether a node runs on a data directory. It returns false if this user may
// not look.
func InUse(dir string) bool { return disk.InUse(dir) }

// Owner returns the names that a data directory belongs to. They are empty if no node has
// used it, or if this user may not look.
func Owner(dir string) (deployment, node string) { return disk.Owner(dir) }

// Process is a [Node] together with the files, sockets and gossip that it uses.
type Process struct {
	*Node
	claim       *disk.Claim
	stores      *disk.Stores
	gossip      *gossip.List
	wire        *wire.Transport
	watch       *disk.Watch
	directories roster.Directories

	started atomic.Pointer[Node] // Node, for connections that come while Open runs
}

// Open locks the data directory, opens the stores, starts to listen, and starts a node.
// It sets Storage, Transport, Discovery and Meta of cfg itself. After an error nothing
// stays open. Otherwise the caller must call [Process.Run] or [Process.Close].
func Open(ctx context.Context, place Place, cfg Config) (_ *Process, err error) {
	p := new(Process)
	var undo []func() error
	defer func() {
		if err == nil {
			return
		}
		for _, closeIt := range slices.Backward(undo) {
			err = errors.Join(err, closeIt())
		}
	}()

	// The lock comes first, because only its owner may read or write the directory.
	if p.claim, err = disk.OpenClaim(place.Dir, cfg.Deployment, cfg.ID); err != nil {
		return nil, openError(place.Dir, err)
	}
	undo = append(undo, p.claim.Close)
	cfg.Directory = p.claim.Directory
	cfg.Registered = p.claim.Registered
	if err := p.openStores(place, &cfg); err != nil {
		return nil, err
	}
	undo = append(undo, p.stores.Close)

	// The transport needs what the log says about the peers' directories. Until the node
	// has started, it admits no message.
	if err := p.listen(ctx, place, &cfg); err != nil {
		return nil, err
	}
	undo = append(undo, p.wire.Close)

	// Gossip comes last, because it tells the others where the transport listens.
	if err := p.openGossip(place, &cfg); err != nil {
		return nil, err
	}
	undo = append(undo, p.gossip.Close)

	if err := p.start(place, cfg); err != nil {
		return nil, err
	}
	if err := p.checkPeersAtStart(ctx); err != nil {
		return nil, errors.Join(&DataError{Dir: place.Dir, Err: err}, p.raft.Shutdown().Error())
	}
	p.started.Store(p.Node)
	p.watch.QuorumWithoutSelf = p.hasQuorumWithoutSelf
	p.wire.Guard.SetMembership(membershipView{p.Node})
	return p, nil
}

// checkPeer is the last check of a Raft connection. It rejects all peers while Open runs.
func (p *Process) checkPeer(ctx context.Context, id string) error {
	if n := p.started.Load(); n != nil {
		return n.checkPeerRelease(ctx, id)
	}
	return errors.New("this node is starting")
}

// start starts the node on what the stores hold.
func (p *Process) start(place Place, cfg Config) (err error) {
	p.Node, err = New(cfg)
	if errors.Is(err, errUnreadable) {
		return openError(place.Dir, err)
	}
	return err
}

// openStores opens the stores and reads the whole log.
func (p *Process) openStores(place Place, cfg *Config) (err error) {
	p.watch = disk.NewWatch(place.Dir, cfg.Logger)
	p.stores, err = disk.OpenStores(disk.Config{
		Dir:      place.Dir,
		LogStore: place.LogStore,
		Watch:    p.watch,
		Logger:   cfg.Logger,
	})
	if err != nil {
		return openError(place.Dir, err)
	}

	eachEntry := func(fn func(*raft.Log) error) error { return disk.ReadLog(p.stores.Logs, fn) }
	if err := p.directories.ReadLog(eachEntry); err != nil {
		err = disk.WithRemedy(fmt.Errorf("the log cannot be read: %w", err))
		return &DataError{Dir: place.Dir, Err: errors.Join(err, p.stores.Close())}
	}

	cfg.Storage = Storage{Logs: p.stores.Logs, Stable: p.stores.Stable, Snapshots: p.stores.Snapshots}
	cfg.watch = p.watch
	cfg.directories = &p.directories
	cfg.roster = roster.Open(place.Dir, cfg.Deployment, cfg.Logger)
	return nil
}

// listen starts Raft's transport.
func (p *Process) listen(ctx context.Context, place Place, cfg *Config) (err error) {
	place.Limits.Known = p.directories.HasAddress
	p.wire, err = wire.Listen(ctx, wire.Config{
		Bind:            place.Raft,
		Advertise:       place.RaftAddr,
		Deployment:      cfg.Deployment,
		Node:            cfg.ID,
		Directory:       cfg.Directory,
		CheckDirectory:  p.directories.Check,
		CheckPeer:       p.checkPeer,
		VerifiedAddress: cfg.roster.RaftAddress,
		Certificates:    place.Certificates,
		Dialer:          place.Names,
		Limits:          place.Limits,
		Logger:          cfg.Logger,
	})
	if err != nil {
		return err
	}

	cfg.Transport = p.wire
	cfg.wire = p.wire
	p.watch.Mute = p.wire.Mute
	p.watch.Unmute = p.wire.Unmute
	return nil
}

// openGossip starts gossip, and tells the others about this node.
func (p *Process) openGossip(place Place, cfg *Config) error {
	hasState, err := cfg.Storage.hasState()
	if err != nil {
		return err
	}

	cfg.Meta = Meta{
		Deployment: cfg.Deployment, Raft: string(cfg.Transport.LocalAddr()), API: place.API, Format: int(fsm.Format),
		Version: cfg.Release, Expect: cfg.Expect, HasState: hasState, Directory: cfg.Directory.ID,
	}

	p.gossip, err = gossip.New(gossip.Config{
		Bind:            place.Gossip,
		Advertise:       place.GossipAdv,
		Node:            cfg.ID,
		Meta:            cfg.Meta,
		Seeds:           place.Seeds,
		Resolver:        place.Names,
		KnownAddresses:  p.knownGossip,
		IsMember:        p.hasRegistered,
		IsMemberAddress: p.HasAddress,
		Keys:            place.GossipKeys,
		Refused:         place.GossipRefused,
		ProbeEvery:      cfg.Timing.Heartbeat / 2,
		Logger:          cfg.Logger,
	})
	cfg.Discovery = p.gossip
	return err
}

// hasRegistered reports whether a node is registered in the deployment.
func (p *Process) hasRegistered(node string) bool { return p.directories.Registered(node).ID != "" }

// HasAddress reports whether a node of the deployment has registered the address.
func (p *Process) HasAddress(addr netip.Addr) bool { return p.directories.HasAddress(addr) }

// SetGossipKeys changes the gossip keys without a restart. The first key encrypts, and
// every key decrypts. To replace a key, first add the new key at the end on all nodes.
// Then move it to the front on all nodes, and finally remove the old key. After an error
// the old keys stay in use.
func (p *Process) SetGossipKeys(keys [][]byte) error { return p.gossip.SetKeys(keys) }

// knownGossip returns the gossip addresses in the replicated state. With them a node
// finds the others again after gossip has forgotten them.
func (p *Process) knownGossip() []string {
	if p.Node == nil {
		return nil
	}
	var all []string
	p.View(func(s *fsm.State) {
		for node := range s.Nodes() {
			if node.Gossip != "" {
				all = append(all, node.Gossip)
			}
		}
	})
	return all
}

// Run takes part in the deployment until ctx ends, and then closes everything that Open
// opened. It returns a [*disk.Error] at once and closes nothing, because closing files on
// a hanging disk would hang, too. The process must then exit.
func (p *Process) Run(ctx context.Context) error {
	watching, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	go p.watch.Run(watching)
	ended := make(chan error, 1)
	go func() { ended <- p.runAndClose(ctx) }()
	select {
	case err := <-ended:
		return err
	case <-p.watch.Failed():
		return p.watch.Failure()
	}
}

// Failed returns a channel that is closed when the process must exit without waiting for
// anything. [Process.Failure] returns the reason.
func (p *Process) Failed() <-chan struct{} { return p.watch.Failed() }

// Failure returns the [*disk.Error] once Failed is closed.
func (p *Process) Failure() error { return p.watch.Failure() }

// runAndClose runs the node with its disk probes and gossip, and then closes its files.
func (p *Process) runAndClose(ctx context.Context) error {
	// The disk probes outlive ctx, because the node still writes while it stops.
	probing, stopProbes := context.WithCancel(context.WithoutCancel(ctx))
	defer stopProbes()
	var probes sync.WaitGroup
	probes.Go(func() { p.watch.RunProbes(probing) })

	gossiping, stopGossip := context.WithCancel(ctx)
	gossipDone := make(chan error, 1)
	go func() { gossipDone <- p.gossip.Run(gossiping) }()
	var certificateWatch sync.WaitGroup
	certificateWatch.Go(func() { p.wire.WatchCertificates(gossiping) })

	err := p.Node.Run(ctx)
	if errors.Is(err, errExpelled) {
		err = &DataError{Dir: p.watch.Status().Dir, Err: err}
	}

	// Stop everything in reverse order.
	stopGossip()
	certificateWatch.Wait()
	err = errors.Join(err, <-gossipDone)
	stopProbes()  //mutant:probe-outlives-the-lock
	probes.Wait() // a late probe would write into a directory that another process may own
	return errors.Join(err, p.stores.Close(), p.claim.Close())
}

// Close closes a process that will not run.
func (p *Process) Close() error {
	return errors.Join(p.raft.Shutdown().Error(), p.gossip.Close(), p.stores.Close(), p.claim.Close())
}
