package raftnode

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/wire"
)

// site is a set of processes with real files, sockets and gossip. Only the connection
// between their APIs is simulated, with a map.
type site struct {
	tb testing.TB

	stay bool // whether nodes keep their Raft address

	mu   sync.Mutex
	api  map[string]*Process
	raft map[string]string // address by node, if they keep it

	outdated sync.Map // by API address, the log format that an outdated release reads there
}

// siteAsker sends the questions of one process to the others.
type siteAsker struct {
	*site
	node string
}

func (s siteAsker) Ask(ctx context.Context, _, address, method string, body []byte) ([]byte, error) {
	stored, _ := s.outdated.Load(address)
	if format, ok := stored.(uint8); ok {
		return outdatedAnswer(address, format)
	}
	s.mu.Lock()
	p, ok := s.api[address]
	s.mu.Unlock()
	if !ok {
		return nil, errUnreachable
	}
	return p.Answer(ctx, s.node, method, body)
}

func (s *site) open(dir, id, logStore, deployment string, expect int, seeds ...string) (*Process, error) {
	timing := QuickTiming()
	timing.Heartbeat, timing.Election = time.Second, time.Second // long enough for a machine that also runs other tests
	s.mu.Lock()
	listen := cmp.Or(s.raft[id], "127.0.0.1:0")
	s.mu.Unlock()
	return Open(s.tb.Context(), Place{
		Dir: dir, LogStore: logStore, Raft: listen, Gossip: "127.0.0.1:0", API: id + ":80", Seeds: seeds,
	}, Config{
		ID: id, Deployment: deployment, Release: "v1", Timing: timing, Lease: QuickLeaseTiming(), Limits: fsm.DefaultLimits(),
		Expect: expect, Asker: siteAsker{s, id}, Logger: hclog.NewNullLogger(),
	})
}

// run opens a node and runs it until stop is called or the test ends.
func (s *site) run(dir, id, logStore string, expect int, seeds ...string) (p *Process, stop func()) {
	s.tb.Helper()
	p, err := s.open(dir, id, logStore, "east", expect, seeds...)
	if err != nil {
		s.tb.Fatal(err)
	}
	s.mu.Lock()
	s.api[id+":80"] = p
	if s.stay {
		s.raft[id] = string(p.wire.LocalAddr())
	}
	s.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- p.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		s.mu.Lock()
		delete(s.api, id+":80")
		s.mu.Unlock()
		cancel()
		if err := <-ended; err != nil {
			s.tb.Error(err)
		}
	})
	s.tb.Cleanup(stop)
	return p, stop
}

func commit(t *testing.T, p *Process, id string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if _, err := p.Propose(ctx, "", newcomer(id)); err != nil {
		t.Fatalf("commit at %s: %v", p.cfg.ID, err)
	}
}

func TestG13_ProcessesOnFilesAndSockets(t *testing.T) {
	t.Parallel()
	s := &site{tb: t, api: map[string]*Process{}}
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()}
	a, stopA := s.run(dirs[0], "a", disk.LogStoreWAL, 3)
	b, stopB := s.run(dirs[1], "b", disk.LogStoreBoltDB, 3, a.gossip.Addr())
	c, stopC := s.run(dirs[2], "c", disk.LogStoreWAL, 3, a.gossip.Addr())
	for _, p := range []*Process{a, b, c} {
		commit(t, p, "by-"+p.cfg.ID)
	}

	stopB()
	commit(t, c, "while-b-is-away")
	if _, err := s.open(dirs[1], "b", disk.LogStoreBoltDB, "west", 3); err == nil || !strings.Contains(err.Error(), "east") {
		t.Errorf("the data of another deployment was opened: %v", err)
	}
	if _, err := s.open(dirs[1], "z", disk.LogStoreBoltDB, "east", 3); err == nil || !strings.Contains(err.Error(), "z") {
		t.Errorf("the data of another node was opened: %v", err)
	}
	if _, err := s.open(dirs[1], "b", disk.LogStoreWAL, "east", 3); err == nil || !strings.Contains(err.Error(), "log_store") {
		t.Errorf("the log was opened with the other store: %v", err)
	}

	b, stopB = s.run(dirs[1], "b", disk.LogStoreBoltDB, 3, a.gossip.Addr()) // at another address
	commit(t, b, "b-is-back")
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := b.Linearize(ctx); err != nil {
		t.Error(err)
	}
	for _, id := range []string{"by-a", "by-b", "by-c", "while-b-is-away"} {
		b.View(func(st *fsm.State) {
			if _, ok := st.Quota(id); !ok {
				t.Errorf("after its restart b has lost %s", id)
			}
		})
	}

	d, _ := s.run(dirs[3], "d", disk.LogStoreBoltDB, 0, c.gossip.Addr())
	commit(t, d, "by-d")
	peers, err := d.Peers()
	i := slices.IndexFunc(peers, func(p PeerStatus) bool { return p.ID == "d" })
	if err != nil || len(peers) != 4 || i < 0 || peers[i].Voter || !peers[i].Alive || peers[i].Release != "v1" {
		t.Errorf("peers as d sees them: %+v, %v", peers, err)
	}

	leader := d.Status().Leader
	map[string]func(){"a": stopA, "b": stopB, "c": stopC}[leader]()
	commit(t, d, "without-"+leader)
}

func TestOpenLeavesNothingOpenAfterAnError(t *testing.T) {
	t.Parallel()
	s := &site{tb: t, api: map[string]*Process{}}
	dir := t.TempDir()
	if _, err := Open(t.Context(), Place{Dir: dir, LogStore: disk.LogStoreBoltDB, Raft: "127.0.0.1:0", Gossip: "127.0.0.1:0"}, Config{
		ID: "a", Deployment: "east", Logger: hclog.NewNullLogger(),
	}); err == nil {
		t.Fatal("a node without timing was opened")
	}
	p, err := s.open(dir, "a", disk.LogStoreBoltDB, "east", 1)
	if err != nil {
		t.Fatalf("after an error the directory cannot be opened: %v", err)
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.Run(over); err != nil && !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// Without any space, a node must blame its disk and not its data directory. The operator
// would otherwise empty an intact directory.
func TestStartWithoutSpaceBlamesTheDisk(t *testing.T) {
	t.Parallel()
	s := &site{tb: t, api: map[string]*Process{}}
	dir := t.TempDir()
	if err := os.Symlink("/dev/full", filepath.Join(dir, "identity.json.tmp")); err != nil {
		t.Fatal(err)
	}
	_, err := s.open(dir, "a", disk.LogStoreWAL, "east", 1)
	if full, ok := errors.AsType[*DiskError](err); !ok || full.Dir != dir || !errors.Is(err, unix.ENOSPC) {
		t.Errorf("it does not start because of %v", err)
	}
}

// After an error with a data directory, systemd does not start the node again. After an
// error with a disk it does.
func TestDirectoryIsNotBlamedForItsDisk(t *testing.T) {
	t.Parallel()
	for errno, ofDisk := range map[syscall.Errno]bool{unix.ENOSPC: true, unix.EDQUOT: true, unix.EROFS: true, unix.EACCES: false, unix.ENOENT: false} {
		err := openError("/d", &os.PathError{Op: "open", Path: "/d/lock", Err: errno})
		if _, ok := errors.AsType[*DiskError](err); ok != ofDisk {
			t.Errorf("%v: got %T", errno, err)
		}
	}
}

// waitFor waits until cond returns true.
func waitFor(t *testing.T, what string, cond func() bool) {
	t.Helper()
	deadline := time.After(time.Minute)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !cond() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("still waiting: %s", what)
		}
	}
}

// TestAllNodesComeBackAtNewAddresses restarts all nodes at new addresses. The Raft
// configuration keeps the old ones, so Raft must dial the addresses that the nodes have
// proved.
func TestAllNodesComeBackAtNewAddresses(t *testing.T) {
	t.Parallel()
	s, dirs, at, stop := trio(t)
	s.stay = false
	before := raftOf(at)
	for id := range stop {
		stop[id]()
	}
	s.raft = map[string]string{}
	gossip := ""
	for id, dir := range dirs {
		at[id], _ = s.run(dir, id, disk.LogStoreWAL, 3, gossip)
		gossip = at[id].gossip.Addr()
	}
	for id, p := range at {
		commit(t, p, "by-"+id)
		if raftOf(at)[id] == before[id] {
			t.Fatalf("%s is at %s again", id, before[id])
		}
	}
	for id, p := range at {
		waitFor(t, id+" dials each peer where it is", func() bool {
			peers, err := p.Peers()
			for _, peer := range peers {
				if peer.Dialled != raftOf(at)[peer.ID] || !peer.Alive {
					return false
				}
			}
			return err == nil
		})
	}
}

func raftOf(at map[string]*Process) map[string]string {
	all := map[string]string{}
	for id, p := range at {
		all[id] = string(p.wire.LocalAddr())
	}
	return all
}

// Only two of three voters are up: one has moved and has a shorter log, the other has the
// whole log. Only the second can lead, and it must find the first without help.
func TestVoterWithAShorterLogComesBackAtANewAddress(t *testing.T) {
	t.Parallel()
	s, dirs, at, stop := trio(t)
	stop["b"]()
	commit(t, at["a"], "without-b")
	stop["c"]()
	stop["a"]()
	delete(s.raft, "b")
	a, _ := s.run(dirs["a"], "a", disk.LogStoreWAL, 3)
	s.run(dirs["b"], "b", disk.LogStoreWAL, 3, a.gossip.Addr())
	commit(t, a, "with-b")
}

// A node with an empty log knows no voters. One message with a high term from a stranger
// would keep it out of the deployment for good, because the leader ignores higher terms.
func TestNewNodeGivesNoVoteToAStranger(t *testing.T) {
	t.Parallel()
	s := &site{tb: t, api: map[string]*Process{}}
	a, _ := s.run(t.TempDir(), "a", disk.LogStoreWAL, 1)
	commit(t, a, "one")
	d, _ := s.run(t.TempDir(), "d", disk.LogStoreWAL, 0)
	stranger, err := wire.Listen(t.Context(), wire.Config{
		Bind: "127.0.0.1:0", Deployment: "east", Node: "x", Logger: hclog.NewNullLogger(),
		Directory: fsm.Directory{ID: "deadbeefdeadbeef", Start: 1, Nonce: "deadbeefdeadbeef"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stranger.Close() }()
	by := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("x"), Addr: []byte("127.0.0.1:9")}
	var vote raft.RequestVoteResponse
	waitFor(t, "d answers", func() bool {
		err = stranger.RequestVote("d", d.wire.LocalAddr(), &raft.RequestVoteRequest{RPCHeader: by, Term: 5000, LastLogIndex: 1, LastLogTerm: 1}, &vote)
		return err == nil || strings.Contains(err.Error(), "not known as a voter")
	})
	var heard raft.AppendEntriesResponse
	beats := stranger.AppendEntries("d", d.wire.LocalAddr(), &raft.AppendEntriesRequest{RPCHeader: by, Term: 5000}, &heard)
	if vote.Granted || err == nil || beats == nil || d.raft.CurrentTerm() >= 5000 {
		t.Errorf("vote %+v, %v; heartbeat %v; term %d", vote, err, beats, d.raft.CurrentTerm())
	}
	s.run(t.TempDir(), "e", disk.LogStoreWAL, 0, a.gossip.Addr(), d.gossip.Addr()) // a and d now meet
	waitFor(t, "d has a log", func() bool { return d.raft.LastIndex() > 0 })
}
