package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// fixedMembership gives all nodes the same standing, with some exceptions.
type fixedMembership struct {
	all  raftshim.Role
	some map[string]raftshim.Role
}

func (r fixedMembership) Role(_ context.Context, node string) raftshim.Role {
	if is, ok := r.some[node]; ok {
		return is
	}
	return r.all
}

func (fixedMembership) CurrentTerm() uint64  { return 0 }
func (fixedMembership) IsLeader(string) bool { return true }

func (fixedMembership) MayLead(context.Context, string) bool { return true }

func (fixedMembership) HasRejoined(context.Context, string, fsm.Directory) bool { return false }

// startTransport runs a transport until the test ends.
func startTransport(t *testing.T, change func(*Config)) *Transport {
	t.Helper()
	cfg := Config{Bind: "127.0.0.1:0", Deployment: "east", Node: "node1", Logger: hclog.NewNullLogger()}
	change(&cfg)
	transport, err := Listen(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	transport.Guard.SetMembership(fixedMembership{all: raftshim.Voter})
	t.Cleanup(func() { _ = transport.Close() })
	return transport
}

// grantVotes makes a transport grant every vote until the test ends.
func grantVotes(t *testing.T, to *Transport) {
	t.Helper()
	var wg sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	wg.Go(func() {
		for {
			select {
			case rpc := <-to.Consumer():
				rpc.Respond(&raft.RequestVoteResponse{Granted: true}, nil)
			case <-ctx.Done():
				return
			}
		}
	})
	t.Cleanup(func() { cancel(); wg.Wait() })
}

func askForVote(from *Transport, node raft.ServerID, to raft.ServerAddress) error {
	return from.RequestVote(node, to, &raft.RequestVoteRequest{ID: []byte(from.name()), Term: 1}, new(raft.RequestVoteResponse))
}

// name returns the node's name.
func (t *Transport) name() raft.ServerID { return raft.ServerID(t.layer.own.node) }

func TestPeersOfOneDeploymentTalkRaft(t *testing.T) {
	t.Parallel()
	a := startTransport(t, func(*Config) {})
	b := startTransport(t, func(c *Config) { c.Node = "node2" })
	grantVotes(t, a)
	grantVotes(t, b)
	for range 3 {
		if err := askForVote(a, b.name(), b.LocalAddr()); err != nil {
			t.Error(err)
		}
		if err := askForVote(b, a.name(), a.LocalAddr()); err != nil {
			t.Error(err)
		}
	}
}

func TestDeploymentsNeverMixOverRaft(t *testing.T) {
	t.Parallel()
	var log testkit.Buffer
	east := startTransport(t, func(c *Config) { c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log}) })
	west := startTransport(t, func(c *Config) { c.Node, c.Deployment = "node2", "west" })
	for range 3 {
		testkit.WantError(t, askForVote(west, east.name(), east.LocalAddr()), `node "node1" belongs to deployment "east", this node to "west"`)
	}
	select {
	case rpc := <-east.Consumer():
		t.Errorf("Raft was reached by a message of another deployment: %v", rpc.Command)
	default:
	}
	testkit.Eventually(t, func() bool { return strings.Contains(log.String(), `deployment \"west\", this node to \"east\"`) })
	if n := strings.Count(log.String(), "connection refused"); n != 1 {
		t.Errorf("logged %d times, want once: %s", n, log.String())
	}
}

func TestTwoNodesOfOneNameRefuseEachOther(t *testing.T) {
	t.Parallel()
	a := startTransport(t, func(*Config) {})
	b := startTransport(t, func(*Config) {})
	testkit.WantError(t, askForVote(a, b.name(), b.LocalAddr()), `the peer is named "node1" as this node is`)
}

func TestOnlyTheNodeThatWasDialedIsTalkedTo(t *testing.T) {
	t.Parallel()
	a := startTransport(t, func(*Config) {})
	b := startTransport(t, func(c *Config) { c.Node = "node2" })
	grantVotes(t, b)
	testkit.WantError(t, askForVote(a, "node3", b.LocalAddr()), `raft peer node3 at `+string(b.LocalAddr())+`: the peer is named "node2"`)
	if err := askForVote(a, "node2", b.LocalAddr()); err != nil {
		t.Error(err)
	}
	_, err := a.layer.Dial(b.LocalAddr(), time.Second)
	testkit.WantError(t, err, "no node is known at this address")
}

func TestStrangersAreDroppedAndPeersStillGetIn(t *testing.T) {
	t.Parallel()
	a := startTransport(t, func(*Config) {})
	b := startTransport(t, func(c *Config) { c.Node = "node2" })
	grantVotes(t, a)
	// Silent clients must not delay other connections.
	for range 8 {
		dial(t, a.LocalAddr())
	}
	for name, words := range map[string]string{
		"another protocol":     "GET / HTTP/1.1\r\n\r\n",
		"a later handshake":    "LOCKSTEP/2" + strings.Repeat("x", 40),
		"an empty deployment":  handshakeMagic + "\x00\x05node9",
		"a name that is noise": handshakeMagic + "\x04east\x02\xff\x00",
	} {
		conn := dial(t, a.LocalAddr())
		if _, err := io.WriteString(conn, words); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(conn); len(got) > 0 {
			t.Errorf("%s was answered %q, %v", name, got, err)
		}
	}
	if err := askForVote(b, a.name(), a.LocalAddr()); err != nil {
		t.Errorf("a peer was kept out: %v", err)
	}
}

// Strangers that hold all permitted handshakes must not lock out a peer. The oldest of
// them must make room.
func TestStrangersThatHoldAllHandshakesMakeRoom(t *testing.T) {
	t.Parallel()
	displaced := make(chan connlimit.Reason, 100)
	a := startTransport(t, func(c *Config) {
		c.Limits = connlimit.Config{
			Total: 40, PerAddress: 10, Unproven: 8, Refused: func(r connlimit.Reason) { displaced <- r },
		}
	})
	b := startTransport(t, func(c *Config) { c.Node = "node2" })
	grantVotes(t, a)
	for range 20 {
		dial(t, a.LocalAddr())
	}
	for range 12 {
		<-displaced
	}
	if err := askForVote(b, a.name(), a.LocalAddr()); err != nil {
		t.Errorf("a peer was kept out: %v", err)
	}
	for range 8 { // strangers may take back their own places, but not the peer's
		dial(t, a.LocalAddr())
	}
	if err := askForVote(b, a.name(), a.LocalAddr()); err != nil {
		t.Errorf("a peer's connection made room: %v", err)
	}
}

func TestAPeerThatNeverAnswersIsGivenUp(t *testing.T) {
	t.Parallel()
	silent, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	a := startTransport(t, func(*Config) {})
	err = askForVote(a, "node2", raft.ServerAddress(silent.Addr().String()))
	testkit.WantError(t, err, "raft peer node2 at "+silent.Addr().String()+": handshake: ")
}

func TestClosingEndsHandshakesUnderWay(t *testing.T) {
	t.Parallel()
	a := startTransport(t, func(*Config) {})
	conn := dial(t, a.LocalAddr())
	testkit.Eventually(t, func() bool { // the handshake has begun
		a.layer.mu.Lock()
		defer a.layer.mu.Unlock()
		return len(a.layer.conns) == 1
	})
	start := time.Now()
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); took > handshakeTimeout/2 {
		t.Errorf("closing took %v: it waited for a stranger", took)
	}
	if err := conn.SetReadDeadline(time.Now().Add(handshakeTimeout / 2)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(conn); err != nil {
		t.Errorf("the stranger's connection has not ended: %v", err)
	}
	if err := a.layer.listener.Close(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("it still listens: closing the listener again returns %v", err)
	}
}

func TestTransportAddressesAreChecked(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*Config){
		`raft address "nowhere"`:               func(c *Config) { c.Bind = "nowhere" },
		"other nodes cannot dial it":           func(c *Config) { c.Bind = "0.0.0.0:0" },
		`raft advertise address "a:b:c"`:       func(c *Config) { c.Advertise = "a:b:c" },
		`raft advertise address "0.0.0.0:1"`:   func(c *Config) { c.Advertise = "0.0.0.0:1" },
		`raft advertise address "127.0.0.1:0"`: func(c *Config) { c.Advertise = "127.0.0.1:0" },
		`deployment ""`:                        func(c *Config) { c.Deployment = "" },
		`node "a/b"`:                           func(c *Config) { c.Node = "a/b" },
	} {
		cfg := Config{Bind: "127.0.0.1:0", Deployment: "east", Node: "node1", Logger: hclog.NewNullLogger()}
		change(&cfg)
		_, err := Listen(t.Context(), cfg)
		testkit.WantError(t, err, want)
	}
	named := startTransport(t, func(c *Config) { c.Advertise = "node1.example.org:9777" })
	if got := named.LocalAddr(); got != "node1.example.org:9777" {
		t.Errorf("advertises %q", got)
	}
}

func FuzzReadHello(f *testing.F) {
	f.Add([]byte(handshakeMagic + "\x04east\x05node1"))
	f.Add([]byte(handshakeMagic + "\xff"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		peer, err := readHello(strings.NewReader(string(raw)))
		if err != nil {
			return
		}
		var b strings.Builder
		if err := peer.write(&b); err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(string(raw), b.String()) {
			t.Errorf("%q was read as %q", raw, b.String())
		}
	})
}

func dial(t *testing.T, address raft.ServerAddress) net.Conn {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", string(address))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestMutedNodeTalksToNobody(t *testing.T) {
	t.Parallel()
	a := startTransport(t, func(*Config) {})
	b := startTransport(t, func(c *Config) { c.Node = "node2" })
	grantVotes(t, a)
	grantVotes(t, b)
	both := func() (to, from error) {
		return askForVote(a, "node2", b.LocalAddr()), askForVote(b, "node1", a.LocalAddr())
	}
	if to, from := both(); to != nil || from != nil {
		t.Fatal(to, from)
	}
	b.layer.mute() // the pools now contain connections in both directions
	for range 3 {
		if to, from := both(); to == nil || from == nil {
			t.Errorf("a muted node talks: %v, %v", to, from)
		}
	}
	b.layer.unmute()
	// The pools may still contain closed connections. Raft drops one with each error.
	_, _ = both()
	if to, from := both(); to != nil || from != nil {
		t.Errorf("the node is no longer muted: %v, %v", to, from)
	}
}

func TestVetEndsConnectionsInBothDirections(t *testing.T) {
	t.Parallel()
	a := startTransport(t, func(c *Config) {
		c.CheckPeer = func(_ context.Context, node string) error { return fmt.Errorf("%s is too old", node) }
	})
	b := startTransport(t, func(c *Config) { c.Node = "node2" })
	grantVotes(t, a)
	grantVotes(t, b)
	testkit.WantError(t, askForVote(a, b.name(), b.LocalAddr()), "node2 is too old")
	if err := askForVote(b, a.name(), a.LocalAddr()); err == nil {
		t.Error("the refused node got a vote")
	}
}
