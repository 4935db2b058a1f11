package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/replica"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

// LogEnd is the position of the last entry of a node's log.
type LogEnd = roster.LogEnd

// Copy is the copy of the deployment that a stopped node has. It can become the
// deployment, if the majority of the voters is lost for good.
type Copy struct {
	End    LogEnd
	Voters []string   // as the node last knew them, sorted
	State  *fsm.State // contains every entry of the log, even those that were not committed yet

	cfg         Config
	address     raft.ServerAddress // of this node's Raft
	servers     []raft.Server
	close       func() error
	lastContact func(node string) time.Time
}

// OpenCopy reads the data directory of a stopped node. Of cfg it uses ID, Deployment,
// Asker and Logger. The caller must call [Copy.Close].
func OpenCopy(place Place, cfg Config) (_ *Copy, err error) {
	claim, err := disk.OpenClaim(place.Dir, cfg.Deployment, cfg.ID)
	if err != nil {
		return nil, openError(place.Dir, err)
	}
	stores, err := disk.OpenStores(disk.Config{
		Dir: place.Dir, LogStore: place.LogStore, Watch: disk.NewWatch(place.Dir, cfg.Logger), Logger: cfg.Logger,
	})
	if err != nil {
		return nil, errors.Join(openError(place.Dir, err), claim.Close())
	}

	cfg.Storage = Storage{Logs: stores.Logs, Stable: stores.Stable, Snapshots: stores.Snapshots}
	cfg.Directory = claim.Directory
	cfg.Meta.Raft = cmp.Or(place.RaftAddr, place.Raft)
	c, err := ReadCopy(cfg)
	if err != nil {
		return nil, errors.Join(openError(place.Dir, unreadableError(err)), stores.Close(), claim.Close())
	}

	c.close = func() error { return errors.Join(stores.Close(), claim.Close()) }
	c.lastContact = roster.Open(place.Dir, cfg.Deployment, cfg.Logger).LastContact
	return c, nil
}

// Close releases the data directory.
func (c *Copy) Close() error { return c.close() }

// ReadCopy reads the copy in cfg.Storage. Of cfg it also uses ID, Deployment, Directory,
// Asker and Logger, and the Raft address in Meta for a node that was no member yet.
func ReadCopy(cfg Config) (*Copy, error) {
	c := &Copy{cfg: cfg, address: raft.ServerAddress(cfg.Meta.Raft), close: func() error {
		return nil
	}, lastContact: func(string) time.Time { return time.Time{} }}

	// Start from the newest snapshot, if there is one, and apply the entries that follow it.
	state := replica.New(cfg.Logger)
	snapshots, err := cfg.Storage.Snapshots.List()
	if err != nil {
		return nil, fmt.Errorf("list the snapshots: %w", err)
	}
	if len(snapshots) > 0 {
		meta, content, err := cfg.Storage.Snapshots.Open(snapshots[0].ID)
		if err == nil {
			err = state.Restore(content)
		}
		if err != nil {
			return nil, fmt.Errorf("read the snapshot %s: %w", snapshots[0].ID, err)
		}
		c.End = LogEnd{Term: meta.Term, Index: meta.Index}
		c.servers = meta.Configuration.Servers
	}

	if err := disk.ReadLog(cfg.Storage.Logs, func(entry *raft.Log) error { return c.add(entry, state) }); err != nil {
		return nil, err
	}

	c.State = state.Clone()
	for _, server := range c.servers {
		if server.Suffrage == raft.Voter {
			c.Voters = append(c.Voters, string(server.ID))
		}
		if string(server.ID) == cfg.ID {
			c.address = server.Address
		}
	}
	slices.Sort(c.Voters)
	return c, nil
}

// add adds an entry of the log to the copy, unless the snapshot has it.
func (c *Copy) add(entry *raft.Log, state *replica.Replica) error {
	if entry.Index <= c.End.Index {
		return nil
	}
	c.End = LogEnd{Term: entry.Term, Index: entry.Index}
	switch entry.Type {
	case raft.LogConfiguration:
		c.servers = raft.DecodeConfiguration(entry.Data).Servers
	case raft.LogCommand:
		if _, _, err := fsm.Decode(entry.Data); err != nil {
			return fmt.Errorf("entry %d: %w", entry.Index, err)
		}
		state.Apply(entry) // a refusal is part of the log, and no fault
	case raft.LogNoop, raft.LogBarrier, raft.LogAddPeerDeprecated, raft.LogRemovePeerDeprecated:
	}
	return nil
}

// Survivor is what another node of the deployment says while this one is stopped.
type Survivor struct {
	Node    string
	Voter   bool
	Failure string // why the node does not answer; otherwise empty
	Leads   bool
	End     LogEnd

	// Heard is when the node last answered this one. If HeardBefore is later, the answer came
	// between the two. Both are zero if it is not known.
	Heard, HeardBefore time.Time
}

// Survivors asks the other nodes for their copies, all at once. A node that does not
// answer within a few seconds is included with the reason.
func (c *Copy) Survivors(ctx context.Context) []Survivor {
	var all []Survivor
	for _, server := range c.servers {
		if id := string(server.ID); id != c.cfg.ID {
			heard := c.lastContact(id)
			all = append(all, Survivor{
				Node:        id,
				Voter:       server.Suffrage == raft.Voter,
				Heard:       heard,
				HeardBefore: roster.LatestPossibleContact(heard),
			})
		}
	}
	return c.askAll(ctx, c.State, all)
}

// SurvivorsOf is like [Copy.Survivors] for the nodes that a backup names. It does not know
// which of them vote.
func (c *Copy) SurvivorsOf(ctx context.Context, backup *fsm.State) []Survivor {
	var all []Survivor
	for node := range backup.Nodes() {
		if node.ID != c.cfg.ID {
			all = append(all, Survivor{Node: node.ID})
		}
	}
	return c.askAll(ctx, backup, all)
}

// askAll adds the answers of the nodes, whose addresses are in the state.
func (c *Copy) askAll(ctx context.Context, state *fsm.State, all []Survivor) []Survivor {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for i := range all {
		wg.Go(func() {
			s := &all[i]
			known, _ := state.Node(s.Node)
			answer, err := c.ask(ctx, known)
			if err != nil {
				s.Failure = identity.ShortText(rootCause(err))
				return
			}
			s.Leads = answer.IsLeader
			s.End = answer.Log
		})
	}
	wg.Wait()
	slices.SortFunc(all, func(a, b Survivor) int { return strings.Compare(a.Node, b.Node) })
	return all
}

// rootCause returns the text of the system error in err, without the operation that failed, which
// the caller knows. For any other error, it returns the whole text.
func rootCause(err error) string {
	if cause, ok := errors.AsType[syscall.Errno](err); ok {
		return cause.Error()
	}
	return err.Error()
}

func (c *Copy) ask(ctx context.Context, node fsm.Node) (roster.Response, error) {
	request, err := encodeIdentityRequest(c.cfg.Directory)
	if err != nil {
		return roster.Response{}, err
	}
	raw, err := c.cfg.Asker.Ask(ctx, node.ID, identity.APIAddress(node.API), methodWho, request)
	if err != nil {
		return roster.Response{}, err
	}
	return roster.DecodeResponse(raw, node.ID, c.cfg.Deployment)
}

// Restore makes the state of a backup the deployment, like [Copy.Recover]. The data
// directory must be empty.
func (c *Copy) Restore(backup *fsm.State, r fsm.Recovery) (fsm.Recovery, error) {
	if c.End.Index != 0 {
		return r, fmt.Errorf("the data directory holds a deployment, up to entry %d: move it away and try again",
			c.End.Index)
	}
	c.State = backup
	r.Backup = true
	return c.Recover(r)
}

// Recover makes this copy the deployment, with this node as its only voter. The data
// directories of all other nodes are left behind. Time, operator and reason come from r;
// the result has the new incarnation.
//
// The only step is one new snapshot, so after a crash either the old deployment or the new
// one is there.
func (c *Copy) Recover(r fsm.Recovery) (fsm.Recovery, error) {
	r.Node = c.cfg.ID
	r.Index = max(c.End.Index, c.State.Index()) + 1
	state, r := fsm.Recover(c.State, r, c.cfg.Directory)

	// Save a term that is later than the log, and no earlier than any that this node has seen.
	stable := c.cfg.Storage.Stable
	term := c.End.Term + 1
	stored, err := stable.GetUint64([]byte("CurrentTerm"))
	if err == nil && stored > term {
		term = stored // another node may have led in it
	}
	if err := stable.SetUint64([]byte("CurrentTerm"), term); err != nil {
		return r, fmt.Errorf("save the term: %w", err)
	}

	// This node has to elect itself, even if it was still joining.
	if err := stable.SetUint64([]byte(keyJoining), 0); err != nil {
		return r, fmt.Errorf("save that the node has joined: %w", err)
	}

	// Write the snapshot. The store needs a transport, for a field that no release reads any more.
	self := raft.Server{ID: raft.ServerID(c.cfg.ID), Address: c.address, Suffrage: raft.Voter}
	configuration := raft.Configuration{Servers: []raft.Server{self}}
	_, transport := raft.NewInmemTransport(c.address)
	snapshots := c.cfg.Storage.Snapshots
	sink, err := snapshots.Create(raft.SnapshotVersionMax, r.Index, term, configuration, r.Index, transport)
	if err != nil {
		return r, fmt.Errorf("write the state: %w", err)
	}
	if _, err := state.WriteTo(sink); err != nil {
		return r, errors.Join(fmt.Errorf("write the state: %w", err), sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return r, fmt.Errorf("write the state: %w", err)
	}
	return r, nil // the next start removes the log, which ends before the snapshot
}
