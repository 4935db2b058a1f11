package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
	"github.com/lockstep-storage/lockstep/raftnode/internal/wire"
)

// Config holds the settings and dependencies of a [Node]. Fields without a default are
// required.
type Config struct {
	ID         string
	Deployment string
	Release    string // version of the build, shown to operators
	Timing     Timing
	Lease      LeaseTiming
	Limits     fsm.Limits
	Site       string // where this node stands; the leader spreads the voters over sites

	// The next three settings apply while this node leads, unless operators have set a rule
	// for the whole deployment, see [fsm.State.Autopilot].

	VoterLimit int // default DefaultVoterLimit

	ReplaceAfter time.Duration // silence of a voter after which another node takes its vote; default 10s

	// RemoveAfter is the silence after which the leader removes a node without a vote. 0: only
	// an operator removes nodes.
	RemoveAfter time.Duration

	// FinalizeAfter is how long all members must read a new log format before the leader
	// finalizes it. 0: only an operator finalizes it.
	FinalizeAfter time.Duration

	Expect    int           // number of nodes that start a new deployment together; 0 joins an existing one
	Interval  time.Duration // the leader's pause between two checks when no change wakes it; default 100ms
	Meta      Meta          // what this node publishes through gossip
	Directory fsm.Directory // identity of the data directory in this run; zero without a disk

	// Registered tells the disk that the deployment knows Directory. It is repeated until it
	// succeeds. Nil without a disk.
	Registered func() error

	// ShownKey returns the key of the certificate with which a node has last proved its name to this
	// one, or "". Nil without TLS.
	ShownKey func(node string) string

	// OnLostEntries is called before this node drops committed entries that its leader lacks. It may be nil.
	OnLostEntries func(LostEntries)

	// Clock returns the time since a fixed moment before New was called. Both the leader
	// and the lease holder measure leases with it, so it must keep running while the
	// machine sleeps. Default BootTime.
	Clock func() time.Duration

	// WallClock tells the age of a request, see [fsm.RequestLifetime]. It must be the clock with which
	// Raft stamps its entries. Default time.Now.
	WallClock func() time.Time

	Storage   Storage
	Transport raft.Transport
	Discovery Discovery
	Asker     Asker
	Logger    hclog.Logger

	snapshotBytes int // bytes of applied log that make a snapshot due; 0: snapshotBytes

	directories *roster.Directories // the other nodes' directories; nil: only those in the state
	watch       *disk.Watch         // watches the data directory; nil: no watch

	roster *roster.Roster  // nil: a new one that is not saved
	wire   *wire.Transport // nil: Transport is another one, in tests
}

func (c Config) validate() error {
	errs := []error{
		identity.ValidateName("node", c.ID),
		identity.ValidateName("deployment", c.Deployment),
		c.Timing.validate(),
		c.Lease.rules().Validate(),
	}
	if c.Discovery == nil || c.Asker == nil || c.Transport == nil || c.Logger == nil {
		errs = append(errs, errors.New("discovery, asker, transport and logger are required"))
	}
	if c.Storage.Logs == nil || c.Storage.Stable == nil || c.Storage.Snapshots == nil {
		errs = append(errs, errors.New("storage for logs, votes and snapshots is required"))
	}
	return errors.Join(errs...)
}

// setDefaults fills the fields that have a default. It fails if the machine lacks the clock.
func (c *Config) setDefaults() error {
	c.Interval = cmp.Or(c.Interval, 100*time.Millisecond)
	c.snapshotBytes = cmp.Or(c.snapshotBytes, snapshotBytes)
	if c.WallClock == nil {
		c.WallClock = time.Now
	}
	if c.Clock != nil {
		return nil
	}
	c.Clock = BootTime
	_, err := bootTime()
	return err
}

// Storage holds the three stores that Raft writes to. Their contents must survive a crash
// of the node.
type Storage struct {
	Logs      raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
}

// hasState reports whether the node has a log or a snapshot. A stored term does not
// count: a new node that has only received a heartbeat has one, too.
func (s Storage) hasState() (bool, error) {
	last, err := s.Logs.LastIndex()
	if err != nil {
		return false, fmt.Errorf("read the log: %w", err)
	}
	kept, err := s.Snapshots.List()
	if err != nil {
		return false, fmt.Errorf("list the snapshots: %w", err)
	}
	return last > 0 || len(kept) > 0, nil
}

// Peer is a node as gossip describes it.
type Peer = identity.Peer

// Meta is what a node tells the others about itself through gossip.
type Meta = identity.Meta

// Discovery lists the nodes that gossip reports and their addresses. Gossip proves
// nothing, so callers must treat every answer as a hint.
type Discovery interface {
	Peers() []Peer
	Peer(id string) (Peer, bool)
	UpdateMeta(Meta) error

	// Problem returns why this node has found no other one for some seconds. It is empty
	// while it sees one, or has not tried for long enough.
	Problem() string

	// Find contacts the node that gossips at a host:port, and returns its name.
	Find(ctx context.Context, address string) (id string, err error)
}

// Asker sends a request to another node's [Node.Answer].
type Asker interface {
	// Ask calls method with body on the API of node, at the host:port address. The
	// implementation must make sure that only that node can read the body. An error from
	// the other node keeps its [fsm.Code].
	Ask(ctx context.Context, node, address, method string, body []byte) ([]byte, error)
}

// Timing sets how fast Raft detects failures, elects leaders and takes snapshots. All
// nodes of a deployment should use about the same values.
type Timing struct {
	// Heartbeat is how long a follower waits for a message from the leader before it
	// becomes a candidate. Raft randomly waits up to twice as long. 50ms to 1m.
	Heartbeat time.Duration `yaml:"heartbeat"`
	// Election is how long a candidate waits for votes at first. Slow disks and failed
	// elections lengthen it. Heartbeat to 1m.
	Election time.Duration `yaml:"election"`
	// LeaderLease is how long a leader keeps leading without an answer from a majority.
	// 10ms to 1m.
	LeaderLease time.Duration `yaml:"leader_lease"`
	// Commit is how soon followers learn that the last entry is committed if no other
	// entry follows. Raft randomly waits up to twice as long. 1ms to 1s.
	Commit time.Duration `yaml:"commit"`
	// SnapshotInterval is how often a node checks whether a snapshot is due. 1s to 24h.
	SnapshotInterval time.Duration `yaml:"snapshot_interval"`
	// SnapshotThreshold is how many entries since the last snapshot make the next one
	// due. At least 1.
	SnapshotThreshold uint64 `yaml:"snapshot_threshold"`
	// TrailingLogs is how many entries stay in the log after a snapshot. With them, a
	// follower that was briefly away needs no snapshot. At least 1; in a configuration
	// file at least 1000.
	TrailingLogs uint64 `yaml:"trailing_logs"`
	// MaxAppendEntries is the maximum number of entries in one message. 1 to 1024.
	MaxAppendEntries int `yaml:"max_append_entries"`
	// ReadLease is how long a leader may answer linearizable reads after a majority has
	// confirmed that it leads. 0 to 100ms; 0 asks the others for each read.
	ReadLease time.Duration `yaml:"read_lease"`
}

// DefaultTiming returns a timing for round trips of up to 300ms, syncs of up to 3s, and nodes
// that stall for 10s.
//
// The other nodes replace a dead leader after one to three heartbeats. A leader whose followers
// stall stays for LeaderLease, because an election on slow disks takes longer than a lease.
//
// The leader announces each commit itself, so Commit matters only after a lost message. It stays
// below half of [QuickTiming]'s heartbeat, because followers with that timing rely on these messages.
//
// MaxAppendEntries counts entries, and one entry can have 1 MiB.
func DefaultTiming() Timing {
	return Timing{
		Heartbeat:         2 * time.Second,
		Election:          2 * time.Second,
		LeaderLease:       12 * time.Second,
		Commit:            150 * time.Millisecond,
		SnapshotInterval:  30 * time.Second,
		SnapshotThreshold: 16384,
		TrailingLogs:      16384,
		MaxAppendEntries:  64,
		ReadLease:         20 * time.Millisecond,
	}
}

// QuickTiming returns a timing for tests and demonstrations on one machine. It replaces a dead
// leader within a second, and a stall of half a second causes an election.
func QuickTiming() Timing {
	t := DefaultTiming()
	t.Heartbeat = 400 * time.Millisecond
	t.Election = 400 * time.Millisecond
	t.LeaderLease = 400 * time.Millisecond
	t.Commit = 50 * time.Millisecond
	return t
}

// rpcTimeout returns how long another node has for an answer that needs no disk. With the
// defaults, that includes a new connection with TLS over the longest round trip.
func (t Timing) rpcTimeout() time.Duration { return max(time.Second, t.LeaderLease/3) }

// commitTimeout returns how long one attempt to commit an entry may take. With the defaults, the
// entry may wait behind two others on the slowest disks.
func (t Timing) commitTimeout() time.Duration { return 8 * t.rpcTimeout() }

// validate returns all errors, with the field names of the configuration file.
func (t Timing) validate() error {
	return errors.Join(
		checkRange("heartbeat", t.Heartbeat, 50*time.Millisecond, time.Minute),
		checkRange("election", t.Election, t.Heartbeat, time.Minute),
		checkRange("leader_lease", t.LeaderLease, 10*time.Millisecond, time.Minute),
		checkRange("commit", t.Commit, time.Millisecond, time.Second),
		checkRange("snapshot_interval", t.SnapshotInterval, time.Second, 24*time.Hour),
		checkRange("snapshot_threshold", t.SnapshotThreshold, 1, 1<<32),
		checkRange("trailing_logs", t.TrailingLogs, 1, 1<<32),
		checkRange("max_append_entries", t.MaxAppendEntries, 1, 1024),
		checkRange("read_lease", t.ReadLease, 0, raftshim.MaxWithhold),
	)
}

func checkRange[T time.Duration | uint64 | int](field string, value, least, most T) error {
	if value < least || value > most {
		return fmt.Errorf("%s %v: must be %v to %v", field, value, least, most)
	}
	return nil
}

// raftConfig returns the Raft configuration of the server id. The timing must be valid.
// It sets no NotifyCh, because Raft blocks on that channel; the node uses LeaderCh
// instead.
func raftConfig(id string, timing Timing, logger hclog.Logger) *raft.Config {
	cfg := raft.DefaultConfig()
	cfg.LocalID = raft.ServerID(id)
	cfg.HeartbeatTimeout = timing.Heartbeat
	cfg.ElectionTimeout = timing.Election
	cfg.LeaderLeaseTimeout = min(timing.LeaderLease, timing.Heartbeat) // the transport adds the rest
	cfg.CommitTimeout = timing.Commit
	cfg.SnapshotInterval = timing.SnapshotInterval
	cfg.SnapshotThreshold = timing.SnapshotThreshold
	cfg.TrailingLogs = timing.TrailingLogs
	cfg.MaxAppendEntries = timing.MaxAppendEntries
	cfg.BatchApplyCh = true
	cfg.ShutdownOnRemove = false // a removed node keeps running to report its removal
	cfg.PreVoteDisabled = false  // a returning node must not depose a working leader
	cfg.NoLegacyTelemetry = true
	cfg.Logger = raftshim.NewLogger(logger.Named("raft"))
	return cfg
}
