package raftnode

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
	"github.com/lockstep-storage/lockstep/raftnode/internal/membership"
	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
	"github.com/lockstep-storage/lockstep/raftnode/internal/replica"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

// Node is one member of a deployment: it replicates the state through Raft, and
// coordinates failovers while it leads.
type Node struct {
	cfg    Config
	logger hclog.Logger
	began  time.Duration // when New was called, on cfg.Clock

	// Raft and the replicated state.
	raft      *raft.Raft
	transport *raftshim.Transport
	votes     *raftshim.Votes
	replica   *replica.Replica
	leader    *leaderWatch
	raftCalls pendingCalls // calls that Raft has not answered yet
	appends   *appendQueue
	forwarder *forwarder
	committed savedCommit
	diverged  chan struct{}               // see stopIfDiverged
	logged    atomic.Pointer[loggedState] // the last result of stateOfWholeLog

	// The other nodes.
	asker                Asker
	peers                Discovery
	roster               *roster.Roster
	answerCache          answerCache
	expelled             expulsion
	allowRaft            func()        // closes raftAllowed
	raftAllowed          chan struct{} // see isRaftAllowed
	sawEstablishedLeader bool          // only the goroutine of probePeers uses it

	// Requests to other nodes that many callers share.
	termChecks  *batcher[uint64, struct{}] // proves that this node leads in a term
	readIndexes *batcher[struct{}, uint64] // asks the leader what reads must wait for
	presences   *batcher[struct{}, map[string]Presence]
	renewals    *batcher[struct{}, map[string]leaseOutcome]
	stragglers  stragglers

	// Leases.
	readLease    readLease
	confirmed    *lease.Confirmations
	requests     lease.Requests // at the leader
	reconfigured atomic.Int64   // when the voters may last have changed, on cfg.Clock

	mu            sync.Mutex
	leadership    *leadership // nil unless this node leads
	leases        []*Lease    // those of this node's services
	knownPresence map[string]Presence
	lagError      error  // why the state that this node shows may be stale
	formatProblem error  // see [Node.FormatProblem]
	notStarted    string // why the deployment has not started; empty once this node has a log
	awaitedNodes  int    // see [Status].AwaitedNodes
}

// New opens the log and starts Raft. The caller must then call [Node.Run], which stops
// everything that New started.
func New(cfg Config) (*Node, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if err := cfg.setDefaults(); err != nil {
		return nil, err
	}

	n := &Node{
		replica:     replica.New(cfg.Logger),
		cfg:         cfg,
		asker:       cfg.Asker,
		peers:       cfg.Discovery,
		logger:      cfg.Logger.With("node", cfg.ID),
		began:       cfg.Clock(),
		leader:      newLeaderWatch(),
		roster:      cfg.roster,
		raftAllowed: make(chan struct{}),
		diverged:    make(chan struct{}, 1),
	}
	n.replica.WallClock = cfg.WallClock
	n.allowRaft = sync.OnceFunc(func() { close(n.raftAllowed) })

	// Open supplies the roster and the directories. Other callers of New do not.
	if n.roster == nil {
		n.roster = roster.New()
	}
	if n.cfg.directories == nil {
		n.cfg.directories = &roster.Directories{}
		eachEntry := func(fn func(*raft.Log) error) error { return disk.ReadLog(cfg.Storage.Logs, fn) }
		if err := n.cfg.directories.ReadLog(eachEntry); err != nil {
			return nil, fmt.Errorf("read the log: %w", err)
		}
	}
	n.initBatchers()
	n.initConfirmations()

	// Wrap the transport and the stores in the corrections of raftshim.
	n.votes = raftshim.NewVotes(cfg.Clock)
	n.transport = raftshim.NewTransport(
		cfg.Transport, cfg.Storage.Logs, cfg.Storage.Snapshots, n.votes, n.confirmOwnMembership)
	n.transport.BeforeTransfer = n.endReadLease
	n.transport.BeforeTruncation(n.checkTruncation)
	n.transport.Heartbeat = cfg.Timing.Heartbeat
	n.transport.HeartbeatGrace = cfg.Timing.LeaderLease - cfg.Timing.Heartbeat
	n.appends = newAppendQueue(n.transport.HasFarFollower)

	// Read what an earlier process has stored.
	hasState, err := cfg.Storage.hasState()
	if err != nil {
		return nil, err
	}
	n.cfg.Meta.HasState = hasState
	n.committed.atStart, err = cfg.Storage.loadUint64(keyCommitted)
	if err != nil {
		return nil, unreadableError(fmt.Errorf("read how much was committed: %w", err))
	}
	joining, err := cfg.Storage.loadJoining()
	if err != nil {
		return nil, unreadableError(err)
	}

	// Start Raft, without elections while this node is joining.
	settings := raftConfig(cfg.ID, cfg.Timing, cfg.Logger)
	if joining { //mutant:old-configuration-elects
		settings.HeartbeatTimeout = infiniteElectionTimeout
		settings.ElectionTimeout = infiniteElectionTimeout
	}
	if err := n.startRaft(settings); err != nil {
		return nil, err
	}
	n.cfg.directories.SetReplica(n.replica) // only now has Raft restored the last snapshot
	return n, nil
}

// initBatchers sets up the requests to other nodes that many callers share.
func (n *Node) initBatchers() {
	n.forwarder = newForwarder(n) //mutant:directories-known-too-early
	n.stragglers = make(stragglers)

	n.termChecks = newBatcher(func(ctx context.Context, term uint64) (struct{}, error) {
		return struct{}{}, n.confirmTerm(ctx, term)
	})
	n.termChecks.mayOverlap = true

	n.presences = newBatcher(n.askPresence)
	n.presences.mayOverlap = true

	n.readIndexes = newBatcher(n.askReadIndex)
	n.readIndexes.mayOverlap = true

	n.renewals = newBatcher(n.askLeases)
	n.renewals.batchDelay = renewalBatchDelay
}

// Run takes part in the deployment until ctx ends or the other nodes expel this one, and
// then stops Raft. It returns nil if ctx ended and Raft stopped cleanly.
func (n *Node) Run(ctx context.Context) error {
	// Raft handles messages until it has shut down, and ctx ends before that.
	messages, stop := context.WithCancel(context.WithoutCancel(ctx))
	var serving sync.WaitGroup
	serving.Go(func() {
		if receive(messages, n.raftAllowed) {
			n.transport.Serve(messages, n.raft)
		}
	})
	defer serving.Wait()
	defer stop()

	// Run the background tasks until ctx ends, or until this node is expelled.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var tasks sync.WaitGroup
	for _, task := range []func(context.Context){
		n.termChecks.run, n.stragglers.run, n.readIndexes.run, n.presences.run, n.renewals.run, n.forwarder.run,
		n.bootstrap, n.adjustElectionTimeout, n.keepRegistered, n.announceState, n.pollLeader, n.snapshotByBytes,
		n.askToLeaveOldFormat,
	} {
		tasks.Go(func() { task(ctx) })
	}
	tasks.Go(func() { n.stopIfDiverged(ctx, cancel) })
	tasks.Go(func() { n.leader.run(ctx, n.raft) })
	tasks.Go(func() { n.probePeers(ctx, func() { cancel(n.Expelled()) }) })
	n.runLeaderships(ctx) // returns when ctx ends

	// Transfer leadership, wait for the tasks and their calls of Raft, and only then stop Raft.
	n.Leave(ctx)
	tasks.Wait()
	n.drainRaftCalls()
	defer n.transport.Wait()
	if err := n.raft.Shutdown().Error(); err != nil {
		return fmt.Errorf("stop raft: %w", err)
	}
	if why := context.Cause(ctx); errors.Is(why, errExpelled) || errors.Is(why, ErrLostEntries) {
		return why
	}
	return nil
}

// shutdownDiskTimeout is how long a node that stops waits for Raft while its disk hangs.
const shutdownDiskTimeout = 10 * time.Minute

// drainRaftCalls rejects new calls of Raft and waits for the running ones. Raft never answers an
// entry that is in its queue when it shuts down. A leader that commits nothing answers its
// entries only by stepping down, which it does once no follower hears from it.
func (n *Node) drainRaftCalls() {
	drained := n.raftCalls.close(2 * n.cfg.Timing.Election)
	if !drained {
		n.transport.Resign()
		n.raftCalls.close(shutdownDiskTimeout)
	}
}

// Leave hands leadership to another node before this one stops, which saves the
// deployment an election. It gives up after two election timeouts, and runs even if ctx
// has ended.
func (n *Node) Leave(ctx context.Context) {
	if n.raft.State() != raft.Leader {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*n.cfg.Timing.Election)
	defer cancel()
	if err := n.transferLeadership(ctx, nil); !errors.Is(err, fsm.ErrNotLeader) {
		n.logger.Debug("leadership not handed over", "error", err)
	}
}

// runLeaderships runs a leadership for every term in which this node leads.
func (n *Node) runLeaderships(ctx context.Context) {
	end := func() {}
	var last *leadership
	for {
		select {
		case leading := <-n.raft.LeaderCh():
			// LeaderCh can send true twice in a row when this node lost a term and won
			// the next one. The old leadership must end before the new one starts.
			end()
			end = func() {}
			if leading {
				last, end = n.startLeading(ctx, last)
			}
		case <-ctx.Done():
			end()
			return
		}
	}
}

// startLeading starts the leadership after last, which is nil for the first of this process.
func (n *Node) startLeading(ctx context.Context, last *leadership) (_ *leadership, end func()) {
	term, cancel := context.WithCancel(ctx)
	lead := newLeadership(n)
	lead.previous = last
	n.mu.Lock()
	n.leadership = lead
	n.mu.Unlock()
	var wg sync.WaitGroup
	wg.Go(func() { lead.run(term) })
	return lead, func() {
		n.mu.Lock()
		n.leadership = nil
		n.mu.Unlock()
		cancel()
		wg.Wait()
	}
}

// leading returns the current leadership if this node leads and has caught up, and
// otherwise [fsm.ErrNotLeader].
func (n *Node) leading() (*leadership, error) {
	n.mu.Lock()
	lead := n.leadership
	n.mu.Unlock()
	if lead == nil || n.cfg.watch.Unusable() {
		return nil, fsm.ErrNotLeader
	}
	// The leadership must have applied its barrier, and Raft must still lead in the same term.
	if !lead.ready() || n.raft.State() != raft.Leader || n.raft.CurrentTerm() != lead.term() { //mutant:grants-before-its-barrier,leadership-of-an-older-term
		return nil, fsm.ErrNotLeader
	}
	return lead, nil
}

// Leads reports whether this node leads and knows everything that earlier leaders committed.
func (n *Node) Leads() bool {
	_, err := n.leading()
	return err == nil
}

// bootstrap starts a new deployment if membership.Bootstrap chooses this node to do so.
func (n *Node) bootstrap(ctx context.Context) {
	tick := time.NewTicker(n.cfg.Interval)
	defer tick.Stop()

	logged := ""
	blockerLogged := false
	for !n.cfg.Meta.HasState && n.raft.LastIndex() == 0 {
		decision, err := membership.Bootstrap(membership.BootstrapInput{
			ID:      raft.ServerID(n.cfg.ID),
			Address: n.cfg.Transport.LocalAddr(),
			Expect:  n.cfg.Expect,
			Peers:   n.bootstrapPeers(),
		})
		blocker := n.joinBlocker()
		n.setNotStarted(decision, blocker, err)

		switch {
		case err != nil && logged != err.Error():
			logged = err.Error()
			n.logger.Error("deployment cannot start", "error", err)
		case err == nil && decision.Wait != "" && logged != decision.Wait:
			logged = decision.Wait
			n.logger.Info("waiting", "for", logged)
		case blocker != "" && !blockerLogged:
			blockerLogged = true
			n.logger.Warn("cannot join the other nodes", "error", blocker)
		case decision.Servers != nil:
			n.enableElections() // this node may be the only voter
			if err := n.raft.BootstrapCluster(raft.Configuration{Servers: decision.Servers}).Error(); err != nil {
				n.logger.Error("bootstrap failed", "error", err)
				return
			}
			n.logger.Info("deployment started", "deployment", n.cfg.Deployment, "servers", len(decision.Servers))
			return
		}

		if !receive(ctx, tick.C) {
			return
		}
	}
}

// setNotStarted sets why this node does not take part yet.
func (n *Node) setNotStarted(decision membership.Decision, blocker string, err error) {
	waits := decision.Wait
	if err != nil {
		waits = err.Error()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.notStarted = strings.Trim(waits+"; "+blocker, "; ")
	n.awaitedNodes = decision.Missing
}

// joinBlocker returns why this node cannot join the others: it finds none, or a member does
// not answer it. It is empty if nothing is wrong, or not yet for long enough.
func (n *Node) joinBlocker() string {
	if problem := n.peers.Problem(); problem != "" {
		return "no other node is found: " + problem
	}
	for _, p := range n.peers.Peers() {
		if alive, _, failure := n.roster.Reachability(p.ID); p.Meta.HasState && !alive && failure != "" {
			return failure
		}
	}
	return ""
}

// announceState announces through gossip that this node has a log, as soon as it has one.
// Other nodes then no longer treat it as new when they start a deployment or add peers.
func (n *Node) announceState(ctx context.Context) {
	meta := n.cfg.Meta
	if meta.HasState {
		return
	}
	tick := time.NewTicker(n.cfg.Interval)
	defer tick.Stop()
	for n.raft.LastIndex() == 0 {
		if !receive(ctx, tick.C) {
			return
		}
	}
	meta.HasState = true
	if err := n.peers.UpdateMeta(meta); err != nil {
		n.logger.Warn("gossip metadata not updated", "error", err)
	}
}
