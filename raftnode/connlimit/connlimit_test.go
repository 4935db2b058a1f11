package connlimit_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"testing"

	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
)

// fakePort is a listener whose connections have the addresses that a test chooses.
type fakePort struct {
	net.Listener
	queue []net.Conn
	err   error
}

var errNoMore = errors.New("nothing arrives")

func (p *fakePort) Accept() (net.Conn, error) {
	if len(p.queue) == 0 {
		return nil, p.err
	}
	c := p.queue[0]
	p.queue = p.queue[1:]
	return c, nil
}

// fakeConn is a connection with a chosen remote address.
type fakeConn struct {
	net.Conn
	from net.Addr

	mu     sync.Mutex
	closed bool
}

func (c *fakeConn) RemoteAddr() net.Addr { return c.from }

func (c *fakeConn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return nil
}

func (c *fakeConn) isClosed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

// port is the listener under test.
type port struct {
	t       *testing.T
	fake    *fakePort
	l       *connlimit.Listener
	refused map[connlimit.Reason]int
}

// known is the address of a node.
const known = "10.0.0.9"

func open(t *testing.T, limits connlimit.Limits) *port {
	t.Helper()
	p := &port{t: t, fake: &fakePort{err: errNoMore}, refused: map[connlimit.Reason]int{}}
	p.l = connlimit.New(p.fake, connlimit.Config{
		Limits:  limits,
		Known:   func(a netip.Addr) bool { return a == netip.MustParseAddr(known) },
		Refused: func(r connlimit.Reason) { p.refused[r]++ },
	})
	return p
}

// dial opens a connection and returns its accepted side, or nil if the listener rejected
// it.
func (p *port) dial(from string) (*connlimit.Conn, *fakeConn) {
	p.t.Helper()
	raw := &fakeConn{from: &net.TCPAddr{IP: net.ParseIP(from), Port: 1}}
	p.fake.queue = append(p.fake.queue, raw)
	conn, err := p.l.Accept()
	if errors.Is(err, errNoMore) {
		if !raw.isClosed() {
			p.t.Error("a connection was refused and not closed")
		}
		return nil, raw
	}
	return connlimit.Of(conn), raw
}

// proven opens a connection and proves the identity of its client.
func (p *port) proven(from string, who connlimit.Prover) (*connlimit.Conn, *fakeConn) {
	p.t.Helper()
	c, raw := p.dial(from)
	c.Prove(who)
	return c, raw
}

func TestOneAddress(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 100, PerAddress: 3})
	_, oldest := p.dial("192.0.2.1")
	for range 2 {
		p.proven("192.0.2.1", connlimit.User)
	}
	if c, _ := p.dial("192.0.2.1"); c == nil || !oldest.isClosed() {
		t.Fatal("a new connection does not take the place of the oldest one that proves nothing")
	} else {
		c.Prove(connlimit.User)
	}
	if c, _ := p.dial("192.0.2.1"); c != nil {
		t.Error("an address has more connections than it may")
	}
	if c, _ := p.dial("192.0.2.2"); c == nil {
		t.Error("another address pays for it")
	}
	for _, free := range []string{"127.0.0.1", "::1", known, "::ffff:" + known} {
		for range 10 {
			if c, _ := p.dial(free); c == nil {
				t.Fatalf("%s counts", free)
			}
		}
	}
	if p.refused[connlimit.PerAddress] != 1 || p.refused[connlimit.Displaced] != 1 {
		t.Errorf("told of %v", p.refused)
	}
}

// All addresses of an IPv6 /64 must count as one.
func TestOneNetworkOfIPv6(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 100, PerAddress: 3})
	for i := range 3 {
		p.proven(fmt.Sprintf("2001:db8::%x", i+1), connlimit.User)
	}
	if c, _ := p.dial("2001:db8::ffff"); c != nil {
		t.Error("one network has more connections than an address may")
	}
	if c, _ := p.dial("2001:db8:0:1::1"); c == nil {
		t.Error("another network pays for it")
	}
}

// Clients that hold all connections without credentials must not lock out a client with
// credentials.
func TestStrangersKeepNobodyOut(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 10, Reserve: 2, PerAddress: 5})
	var held []*fakeConn
	for i := range 200 {
		_, raw := p.dial(fmt.Sprintf("192.0.2.%d", i+1))
		held = append(held, raw)
	}
	if p.l.Count() != 10 || !held[0].isClosed() || held[199].isClosed() {
		t.Errorf("%d connections are open", p.l.Count())
	}
	for _, who := range []string{"198.51.100.1", known, "127.0.0.1"} {
		c, raw := p.dial(who)
		if c == nil {
			t.Fatalf("%s is kept out", who)
		}
		c.Prove(connlimit.User)
		for i := range 200 {
			p.dial(fmt.Sprintf("203.0.113.%d", i+1))
		}
		if raw.isClosed() {
			t.Errorf("the connection of %s, which has shown credentials, is closed for strangers", who)
		}
	}
}

func TestNodesAndLoopbackAreTheLastToBeRefused(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 10, Reserve: 2, PerAddress: 5})
	for i := range 10 {
		p.proven(fmt.Sprintf("192.0.2.%d", i+1), connlimit.User)
	}
	if c, _ := p.dial("198.51.100.1"); c != nil {
		t.Error("a stranger is taken when the port is full")
	}
	for _, who := range []string{known, "127.0.0.1"} {
		c, _ := p.dial(who)
		if c == nil {
			t.Fatalf("%s is refused while there is a reserve", who)
		}
		c.Prove(connlimit.User)
	}
	if c, _ := p.dial(known); c != nil {
		t.Error("the port takes more than it may in all")
	}
	if p.l.Count() != 12 || p.refused[connlimit.Total] != 2 {
		t.Errorf("%d connections, told of %v", p.l.Count(), p.refused)
	}
}

// An idle connection must make room for a new one, but the connection of a node must not.
func TestOneNodeCannotHoldEveryConnection(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 6, PerAddress: 6, PerNode: 2})
	var all []*fakeConn
	for _, name := range []string{"other", "greedy", "greedy", "greedy", "greedy", "greedy", "greedy", "greedy"} {
		c, raw := p.dial(known)
		c.ProveNode(name)
		c.ProveNode(name) // with each request
		all = append(all, raw)
	}
	if p.l.Count() != 3 || all[0].isClosed() || !all[5].isClosed() || all[6].isClosed() {
		t.Errorf("%d connections; want that of the other node and the two newest", p.l.Count())
	}
}

func TestStrangersDisplaceNoHandshakeOfANode(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 20, PerAddress: 5, Unproven: 4})
	_, node := p.dial(known)
	for i := range 50 {
		c, _ := p.dial(fmt.Sprintf("192.0.2.%d", i+1))
		c.Idle(i%2 == 0)
	}
	if node.isClosed() {
		t.Error("the node's connection was closed before it could prove anything")
	}
}

func TestIdleConnectionsMakeRoom(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 3, PerAddress: 3})
	node, ofNode := p.proven("192.0.2.1", connlimit.Node)
	node.Idle(true)
	idle, ofIdle := p.proven("192.0.2.2", connlimit.User)
	idle.Idle(true)
	_, busy := p.proven("192.0.2.3", connlimit.User)
	if c, _ := p.proven("192.0.2.4", connlimit.User); c == nil || !ofIdle.isClosed() || ofNode.isClosed() || busy.isClosed() {
		t.Fatal("the idle connection of a user does not make room")
	}
	idle.Idle(false) // the connection is gone, so this must do nothing
	idle.Prove(connlimit.Node)
	again, _ := p.proven("192.0.2.5", connlimit.User)
	if again != nil {
		t.Error("a connection with a request under way made room")
	}
}

// An unproven connection that has made a request, such as a health check, must make room
// after the silent ones and before those of users.
func TestWhoHasSpokenOutlastsTheSilent(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 4, PerAddress: 4})
	health, ofHealth := p.dial("192.0.2.1")
	health.Idle(false)
	health.Idle(true)
	user, ofUser := p.proven("192.0.2.2", connlimit.User)
	user.Idle(true)
	for range 20 {
		p.dial("192.0.2.3")
	}
	if ofHealth.isClosed() || ofUser.isClosed() {
		t.Fatal("the silent displace a connection that has spoken")
	}
	p.proven("192.0.2.4", connlimit.User)
	p.proven("192.0.2.5", connlimit.User)
	if p.proven("192.0.2.6", connlimit.User); !ofHealth.isClosed() || ofUser.isClosed() {
		t.Error("a user makes room before someone without credentials")
	}
}

func TestHandshakesAreBounded(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 100, PerAddress: 100, Unproven: 2})
	_, first := p.dial("192.0.2.1")
	p.dial("192.0.2.2")
	p.dial("192.0.2.3")
	if !first.isClosed() || p.l.Count() != 2 {
		t.Errorf("%d connections prove nothing", p.l.Count())
	}
}

// An unproven connection that has made a request must still count as unproven, because it
// can send the headers of another one.
func TestUnprovenConnectionsAreBoundedAfterARequest(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 100, PerAddress: 100, Unproven: 2})
	for range 10 {
		c, _ := p.dial("192.0.2.1")
		c.Idle(false)
		c.Idle(true)
	}
	if p.l.Count() != 2 {
		t.Errorf("%d connections prove nothing", p.l.Count())
	}
}

func TestAClosedConnectionCountsNoMore(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 2, PerAddress: 2})
	for range 10 {
		for _, prove := range []bool{true, false} {
			c, _ := p.dial("192.0.2.1")
			if c == nil {
				t.Fatal("refused although all are closed")
			}
			if prove {
				c.Prove(connlimit.User)
				c.Idle(true)
			}
			for range 2 {
				if err := c.Close(); err != nil {
					t.Error(err)
				}
			}
		}
	}
	if p.l.Count() != 0 {
		t.Errorf("%d connections are left", p.l.Count())
	}
}

// If the process runs out of descriptors anyway, the listener must close an unproven
// connection.
func TestOutOfDescriptors(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 10, PerAddress: 10})
	_, raw := p.dial("192.0.2.1")
	p.fake.err = &net.OpError{Op: "accept", Err: syscall.EMFILE}
	if _, err := p.l.Accept(); !errors.Is(err, syscall.EMFILE) || !raw.isClosed() {
		t.Errorf("got %v", err)
	}
}

func TestOf(t *testing.T) {
	t.Parallel()
	p := open(t, connlimit.Limits{Total: 10, PerAddress: 10})
	c, raw := p.dial("192.0.2.1")
	if connlimit.Of(tls.Client(c, nil)) != c || connlimit.Of(raw) != nil {
		t.Error("the connection below TLS is not found")
	}
	connlimit.Of(raw).Prove(connlimit.Node)
	connlimit.Of(raw).Idle(true)
}

// The ports together must leave enough descriptors for the log, whatever the limit.
func TestShare(t *testing.T) {
	t.Parallel()
	for _, descriptors := range []uint64{0, 256, 600, 1024, 4096, 1 << 20, 1 << 40} {
		api, raft := connlimit.Share(descriptors)
		all := api.Total + api.Reserve + raft.Total + raft.Reserve
		if descriptors >= 512 && uint64(all)+192 > descriptors || all < 64 || api.Total < 40 || raft.Unproven < 4 || api.Unproven < 40 || api.Unproven > 256 {
			t.Errorf("of %d: %+v and %+v", descriptors, api, raft)
		}
	}
	if n, err := connlimit.Descriptors(); err != nil || n == 0 {
		t.Errorf("%d descriptors, %v", n, err)
	}
}

func FuzzListener(f *testing.F) {
	f.Add([]byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9})
	f.Fuzz(func(t *testing.T, moves []byte) {
		limits := connlimit.Limits{Total: 4, Reserve: 1, PerAddress: 2, Unproven: 3}
		p := open(t, limits)
		var open []*connlimit.Conn
		for _, m := range moves {
			if m < 128 || len(open) == 0 {
				if c, _ := p.dial([]string{"192.0.2.1", "192.0.2.2", "192.0.2.3", known}[m%4]); c != nil {
					open = append(open, c)
				}
			} else {
				c := open[int(m/8)%len(open)]
				switch m % 5 {
				case 0:
					_ = c.Close()
				case 1:
					c.Prove(connlimit.User)
				case 2:
					c.Prove(connlimit.Node)
				case 3:
					c.Idle(true)
				case 4:
					c.Idle(false)
				}
			}
			if n := p.l.Count(); n > limits.Total+limits.Reserve || n < 0 {
				t.Fatalf("%d connections", n)
			}
		}
		for _, c := range open {
			_ = c.Close()
		}
		if p.l.Count() != 0 {
			t.Fatalf("%d connections are left", p.l.Count())
		}
	})
}
