package wire

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
	"github.com/lockstep-storage/lockstep/raftnode/internal/msgpack"
	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// A node must not read an endless message to its end. From a voter, it may read as much
// as the longest message has, and from other nodes only a little.
func TestMessagesWithoutAnEnd(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		is          raftshim.Role
		least, most int
	}{
		"of a voter":             {is: raftshim.Voter, least: maxMessage, most: maxMessageWithSlack + 1<<20},
		"of a node without vote": {is: raftshim.Nonvoter, least: 1 << 10, most: maxFirstMessage + 1<<20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startTransport(t, func(*Config) {})
			a.Guard.SetMembership(fixedMembership{all: tc.is})
			b := startTransport(t, func(c *Config) { c.Node = "node2" })
			conn, err := b.layer.Dial(raft.ServerAddress(a.name())+nodeSeparator+a.LocalAddr(), time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			// An AppendEntries message with endless entries of 1 MiB each.
			head := append([]byte{0, 0x81, 0xa7}, "Entries"...)
			if _, err := conn.Write(append(head, 0xdd, 0x7f, 0xff, 0xff, 0xff)); err != nil {
				t.Fatal(err)
			}
			entry := append([]byte{0x81, 0xa4, 'D', 'a', 't', 'a', 0xc6, 0, 0x10, 0, 0}, make([]byte, 1<<20)...)
			sent := 0
			for err == nil && sent < 4*maxMessage {
				var n int
				n, err = conn.Write(entry)
				sent += n
			}
			if err == nil || sent < tc.least || sent > tc.most+16<<20 { // the kernel's buffers take some more
				t.Errorf("%d bytes were taken: %v", sent, err)
			}
		})
	}
}

// The decoder would allocate 4 GiB for this time, and wait for its bytes.
func TestFalseLengthsEndTheConnection(t *testing.T) {
	t.Parallel()
	message := []byte{0x81, 0xa1, 'x', 0xc9, 0xff, 0xff, 0xff, 0xff, 0xff}
	b := startTransport(t, func(c *Config) { c.Node = "node2" })
	a, err := newStreamLayer(t.Context(), Config{
		Bind: "127.0.0.1:0", Deployment: "east", Node: "node1", Logger: hclog.NewNullLogger(),
		Limits: connlimit.Config{Limits: connlimit.Limits{Total: 1}},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	dialled, err := b.layer.Dial(raft.ServerAddress(a.own.node+nodeSeparator+a.Addr().String()), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	accepted := <-a.accepted
	defer func() { _, _ = dialled.Close(), accepted.Close() }()
	for name, ends := range map[string][2]net.Conn{"message": {dialled, accepted}, "answer": {accepted, dialled}} {
		if _, err := ends[0].Write(message); err != nil {
			t.Fatal(err)
		}
		if n, err := ends[1].Read(make([]byte, 64)); !errors.Is(err, msgpack.ErrTooLong) {
			t.Errorf("%s: %d bytes reach the decoder, %v", name, n, err)
		}
	}
}

// A leader must divide entries that are too long for one message, and must send at least
// one.
func TestEntriesOfOneMessage(t *testing.T) {
	t.Parallel()
	entry := func(size int) *raft.Log { return &raft.Log{Data: make([]byte, size)} }
	whole := entry(maxMessage / 2)
	for name, tc := range map[string]struct {
		entries []*raft.Log
		want    int
	}{
		"none":               {nil, 0},
		"few":                {[]*raft.Log{entry(1), entry(2)}, 2},
		"just as many":       {[]*raft.Log{whole, whole}, 2},
		"too many":           {[]*raft.Log{whole, whole, entry(1), entry(1)}, 2},
		"one that is larger": {[]*raft.Log{entry(maxMessage + 1), entry(1)}, 1},
	} {
		if got := len(entriesThatFit(tc.entries)); got != tc.want {
			t.Errorf("%s: %d entries, want %d", name, got, tc.want)
		}
	}
}

// A snapshot must fail if its sender stalls or sends almost nothing. A slow snapshot must
// not fail, and the time that the local disk needs must not count.
func TestSnapshotThatStandsStill(t *testing.T) {
	for name, tc := range map[string]struct {
		chunk  int
		every  time.Duration
		disk   time.Duration // delay of the local disk between two reads
		comes  bool
		within time.Duration
	}{
		"at once":             {chunk: 1 << 20, every: 0, disk: 0, comes: true, within: time.Second},
		"slowly":              {chunk: 64 << 10, every: time.Second, disk: 0, comes: true, within: time.Minute},
		"to a slow disk":      {chunk: 1 << 20, every: 0, disk: time.Minute, comes: true, within: time.Hour},
		"not at all":          {chunk: 1, every: time.Hour, disk: 0, comes: false, within: snapshotPause},
		"a byte now and then": {chunk: 1, every: time.Second, disk: 0, comes: false, within: snapshotPause},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const size = 1 << 20
				mine, theirs := net.Pipe()
				var wg sync.WaitGroup
				wg.Go(func() {
					for sent := 0; sent < size; sent += tc.chunk {
						time.Sleep(tc.every)
						if _, err := theirs.Write(make([]byte, tc.chunk)); err != nil {
							return
						}
					}
				})
				conn := newNamedConn(mine, "node2")
				conn.allowLargeMessage()
				from := conn.snapshotContent(io.LimitReader(conn, size), size)
				began := time.Now()
				n, err := io.Copy(sleepy{&bytes.Buffer{}, tc.disk}, from)
				if (err == nil && n == size) != tc.comes || time.Since(began) > tc.within {
					t.Errorf("%d bytes after %v: %v", n, time.Since(began), err)
				}
				_ = mine.Close()
				wg.Wait()
			})
		})
	}
}

// sleepy is a slow disk.
type sleepy struct {
	io.Writer

	each time.Duration
}

func (s sleepy) Write(p []byte) (int, error) {
	time.Sleep(s.each)
	return s.Writer.Write(p)
}

// A message must count as one from the node at the other end of its connection.
func TestMessagesAreOfTheNodeThatSentThem(t *testing.T) {
	t.Parallel()
	a := startTransport(t, func(*Config) {})
	b := startTransport(t, func(c *Config) { c.Node = "node2" })
	rogue := startTransport(t, func(c *Config) { c.Node = "node9" })
	former := startTransport(t, func(c *Config) { c.Node = "node8" })
	a.Guard.SetMembership(fixedMembership{all: raftshim.Voter, some: map[string]raftshim.Role{"node9": raftshim.Nonvoter, "node8": raftshim.NonMember}})
	grantVotes(t, a)
	var beaten atomic.Int32
	a.SetHeartbeatHandler(func(rpc raft.RPC) { beaten.Add(1); rpc.Respond(&raft.AppendEntriesResponse{}, nil) })
	beat := func(from *Transport, sender string) error {
		message := &raft.AppendEntriesRequest{ID: []byte(sender), Addr: []byte("x:1"), Term: 1}
		return from.AppendEntries("node1", a.LocalAddr(), message, new(raft.AppendEntriesResponse))
	}
	if err := beat(b, "node2"); err != nil || beaten.Load() != 1 {
		t.Errorf("a heartbeat of a voter: %v", err)
	}
	if err := askForVote(b, "node1", a.LocalAddr()); err != nil {
		t.Errorf("a vote for a voter: %v", err)
	}
	testkit.WantError(t, beat(b, "node3"), `names node "node3" as its sender and comes from node "node2"`)
	testkit.WantError(t, beat(rogue, "node2"), `names node "node2" as its sender and comes from node "node9"`)
	testkit.WantError(t, beat(rogue, "node9"), `comes from node "node9", which is not a voter`)
	testkit.WantError(t, askForVote(rogue, "node1", a.LocalAddr()), "which is not a voter")
	if err := beat(former, "node8"); err == nil || strings.Contains(err.Error(), "not a voter") {
		t.Error("a node that is not a member is heard")
	}
	// The guard must reject a snapshot without reading it, whatever its size.
	message := &raft.InstallSnapshotRequest{ID: []byte("node9"), SnapshotVersion: 1, Size: 1 << 20, Configuration: raft.EncodeConfiguration(raft.Configuration{})}
	if err := rogue.InstallSnapshot("node1", a.LocalAddr(), message, new(raft.InstallSnapshotResponse), bytes.NewReader(make([]byte, 1<<20))); err == nil {
		t.Error("a snapshot of a non-voter is taken")
	}
	if n := beaten.Load(); n != 1 {
		t.Errorf("%d heartbeats have reached Raft", n)
	}
}

// The guard must check the term in an answer like the term in a message.
func TestTermsInAnswers(t *testing.T) {
	t.Parallel()
	var term atomic.Uint64
	a := startTransport(t, func(*Config) {})
	b := startTransport(t, func(c *Config) { c.Node = "node2" })
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case rpc := <-b.Consumer():
				if _, ok := rpc.Command.(*raft.RequestVoteRequest); ok {
					rpc.Respond(&raft.RequestVoteResponse{Term: term.Load()}, nil)
				} else {
					rpc.Respond(&raft.AppendEntriesResponse{Term: term.Load()}, nil)
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	ask := func() []error {
		by := raft.RPCHeader{ID: []byte("node1"), Addr: []byte("x:1")}
		return []error{
			a.RequestVote("node2", b.LocalAddr(), &raft.RequestVoteRequest{RPCHeader: by, Term: 5}, new(raft.RequestVoteResponse)),
			a.AppendEntries("node2", b.LocalAddr(), &raft.AppendEntriesRequest{RPCHeader: by, Term: 5, PrevLogEntry: 1}, new(raft.AppendEntriesResponse)),
		}
	}
	for is, want := range map[raftshim.Role]map[uint64]bool{
		raftshim.Voter:    {5: true, 6: true, 5 + 1<<20: true, 6 + 1<<20: false, math.MaxUint64: false},
		raftshim.Nonvoter: {5: true, 6: false, math.MaxUint64: false},
	} {
		a.Guard.SetMembership(fixedMembership{all: is})
		for answered, believed := range want {
			term.Store(answered)
			for _, err := range ask() {
				if (err == nil) != believed {
					t.Errorf("standing %d answers with term %d: %v", is, answered, err)
				}
			}
		}
	}
}
