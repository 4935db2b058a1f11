package gossip

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// holdStreams opens streams to a gossip port and sends nothing on them.
func holdStreams(t *testing.T, addr string, count int) {
	t.Helper()
	for range count {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
	}
}

// A client that reaches the gossip port must be able to hold only a few streams.
func TestGossipStreamsAreBounded(t *testing.T) {
	t.Parallel()
	var refused atomic.Int64
	cfg := memberlist.DefaultLANConfig()
	cfg.BindAddr, cfg.BindPort, cfg.LogOutput = "127.0.0.1", 0, io.Discard
	transport, err := newTransport(cfg, nil, func(connlimit.Reason) { refused.Add(1) })
	if err != nil {
		t.Fatal(err)
	}
	var taking sync.WaitGroup
	taking.Go(func() { // like memberlist, which reads from each stream until its timeout
		for {
			select {
			case conn := <-transport.StreamCh():
				defer conn.Close()
			case <-transport.closed:
				return
			}
		}
	})
	const tried, most = 100, 24
	holdStreams(t, net.JoinHostPort("127.0.0.1", strconv.Itoa(cfg.BindPort)), tried)
	testkit.Eventually(t, func() bool { return refused.Load() >= tried-most })
	if err := transport.Shutdown(); err != nil {
		t.Error(err)
	}
	taking.Wait()
}

// Nodes must find each other while a stranger holds streams.
func TestNodesMeetWhileStreamsAreHeld(t *testing.T) {
	t.Parallel()
	a, _ := start(t, "a", func(*Config) {})
	holdStreams(t, a.Addr(), 100)
	start(t, "b", func(c *Config) { c.Seeds = []string{a.Addr()} })
	testkit.Eventually(t, func() bool { return seesExactly(a, "a", "b") })
}

// endless returns the start of an endless message: a ping from a node with a very long
// name.
func endless() io.Reader {
	return io.MultiReader(strings.NewReader("\x00\x81\xa4Node\xdb\x7f\xff\xff\xff"), strings.NewReader(strings.Repeat("x", 2*maxStreamBytes)))
}

// A node must read only the start of an endless stream into memory.
func TestGossipStreamsAreShort(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	defer near.Close()
	go func() { _, _ = io.Copy(far, endless()) }() // the node closes the stream before the end
	defer far.Close()
	if err := near.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if n, err := io.Copy(io.Discard, newStream(near, nil)); !errors.Is(err, errLongStream) || n != 0 {
		t.Errorf("%d bytes: %v", n, err)
	}
}

// The same limit must apply to the answer on a stream that this node has opened.
func TestGossipAnswersAreShort(t *testing.T) {
	t.Parallel()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var tasks sync.WaitGroup
	tasks.Go(func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		_, _ = io.Copy(conn, endless()) // the node closes the stream before the end
		_ = conn.Close()
	})
	defer tasks.Wait()
	defer l.Close()
	transport, err := newTransport(&memberlist.Config{BindAddr: "127.0.0.1"}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = transport.Shutdown() }()
	conn, err := transport.DialAddressTimeout(memberlist.Address{Addr: l.Addr().String()}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if n, err := io.Copy(io.Discard, conn); !errors.Is(err, errLongStream) || n != 0 {
		t.Errorf("%d bytes: %v", n, err)
	}
}

// named returns a node with an invented name, as anyone with the gossip key can announce
// it.
func named(name string) *memberlist.Node {
	raw, err := someMeta().Encode()
	if err != nil {
		panic(err)
	}
	return &memberlist.Node{Name: name, Addr: net.IPv4(127, 0, 0, 1), Port: 7, Meta: raw}
}

// Invented names must not grow the list beyond its limit. A registered node must be
// listed anyway. A new node may replace a name that has been dead for long.
func TestNamesInGossipAreBounded(t *testing.T) {
	t.Parallel()
	g, _ := start(t, "a", func(c *Config) { c.IsMember = func(node string) bool { return node == "voter" || node == "lost" } })
	v := g.delegate
	join := func(name string) error {
		err := v.NotifyAlive(named(name))
		if err == nil {
			v.NotifyJoin(named(name))
		}
		return err
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(join("lost"))
	for i := 2; i < MaxNames; i++ {
		must(join(fmt.Sprintf("fake%d", i)))
	}
	refused := func(name string) {
		t.Helper()
		if err := join(name); !errors.Is(err, errFull) {
			t.Errorf("%s: %v", name, err)
		}
	}
	refused("newcomer")
	must(join("fake2"))
	must(join("voter"))
	must(v.NotifyMerge([]*memberlist.Node{named("newcomer")})) // a full list must not reject the whole exchange

	v.NotifyLeave(named("fake3"))
	must(v.makeRoom("fake2", time.Now().Add(deadNodeRetention+time.Second))) // fake2 is already listed, but the call still forgets fake3
	if _, ok := v.find("fake3"); ok {
		t.Error("a node that has left and never registered is listed for ever")
	}

	v.NotifyLeave(named("lost"))
	v.NotifyLeave(named("fake9"))
	refused("newcomer") // memberlist still remembers the node
	if err := v.makeRoom("newcomer", time.Now().Add(deadNodeRetention+time.Second)); err != nil {
		t.Error(err)
	}
	if _, ok := v.find("fake9"); ok {
		t.Error("a name that is gone is kept")
	}
	if _, ok := v.find("lost"); !ok {
		t.Error("a node that has registered was forgotten")
	}
}
