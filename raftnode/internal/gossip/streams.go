package gossip

import (
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/memberlist"

	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
)

// Limits on incoming gossip streams. A node opens one every few seconds, for
// milliseconds. But any machine that reaches the port can open streams, too.
const (
	maxStreams      = 16
	maxLocalStreams = 8 // additional streams for this machine and for nodes
	maxStreamsOfOne = 4 // per address
)

// transport wraps memberlist's own transport. It limits the number of streams, and drops
// messages that no node sends.
type transport struct {
	*memberlist.NetTransport
	keys     *memberlist.Keyring // nil: gossip is unencrypted
	logf     func(format string, args ...any)
	listener *connlimit.Listener
	streams  chan net.Conn
	packets  chan *memberlist.Packet
	closed   chan struct{}
	pump     sync.WaitGroup
	shutdown func() error
}

var _ memberlist.NodeAwareTransport = (*transport)(nil)

// portTries is how often newTransport looks for a port that is free for both TCP and UDP.
const portTries = 10

// newTransport listens at the address in c, and sets the chosen port and the logger in c.
// It calls refused for each stream that it rejects or closes to accept another. Streams from the
// address of a node are the last of these.
func newTransport(
	c *memberlist.Config, isMemberAddress func(netip.Addr) bool, refused func(connlimit.Reason),
) (*transport, error) {
	c.Logger = hclog.NewNullLogger().StandardLogger(nil) // memberlist requires a *log.Logger
	c.Logger.SetOutput(c.LogOutput)
	c.LogOutput = nil // memberlist accepts either Logger or LogOutput, not both
	// With port 0, the TCP port that the system chooses may be in use for UDP. Try again with another.
	cfg := &memberlist.NetTransportConfig{BindAddrs: []string{c.BindAddr}, BindPort: c.BindPort, Logger: c.Logger}
	inner, err := memberlist.NewNetTransport(cfg)
	for try := 1; err != nil && c.BindPort == 0 && try < portTries; try++ {
		inner, err = memberlist.NewNetTransport(cfg)
	}
	if err != nil {
		return nil, err
	}
	if c.BindPort == 0 {
		c.BindPort = inner.GetAutoBindPort()
		c.AdvertisePort = c.BindPort
	}

	t := &transport{
		NetTransport: inner, keys: c.Keyring, logf: c.Logger.Printf,
		streams: make(chan net.Conn), packets: make(chan *memberlist.Packet), closed: make(chan struct{}),
	}
	t.listener = connlimit.New(streamListener{t}, connlimit.Config{
		Total: maxStreams, Reserve: maxLocalStreams, PerAddress: maxStreamsOfOne, //mutant:gossip-streams-unbounded
		Known: isMemberAddress, Refused: refused,
	})
	t.shutdown = sync.OnceValue(t.end)
	t.pump.Go(t.passStreams)
	t.pump.Go(t.passPackets)
	return t, nil
}

// StreamCh implements [memberlist.Transport].
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// PacketCh implements [memberlist.Transport].
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// DialAddressTimeout implements [memberlist.NodeAwareTransport]. It checks answers like
// incoming streams, because any machine may be listening there.
func (t *transport) DialAddressTimeout(addr memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := t.NetTransport.DialAddressTimeout(addr, timeout)
	if err != nil {
		return nil, err
	}
	return newStream(conn, t.keys), nil
}

// Shutdown implements [memberlist.Transport].
func (t *transport) Shutdown() error { return t.shutdown() }

func (t *transport) end() error {
	err := t.NetTransport.Shutdown() // delivers all accepted streams before it returns
	close(t.closed)
	t.pump.Wait()
	return err
}

// passStreams hands memberlist the streams that the limits allow.
func (t *transport) passStreams() {
	for {
		conn, err := t.listener.Accept()
		if err != nil {
			return
		}
		select {
		case t.streams <- newStream(conn, t.keys):
		case <-t.closed:
			_ = conn.Close() // memberlist never saw the stream
		}
	}
}

// passPackets hands memberlist the packets that pass the check.
func (t *transport) passPackets() {
	for {
		select {
		case packet := <-t.NetTransport.PacketCh():
			if err := checkPacket(packet.Buf, t.keys); err != nil { //mutant:gossip-packets-unchecked
				t.logf("[WARN] memberlist: dropped a packet from %s: %v", packet.From, err)
				continue
			}
			select {
			case t.packets <- packet:
			case <-t.closed:
			}
		case <-t.closed:
			return
		}
	}
}

// streamListener presents the streams that memberlist's transport accepts as a [net.Listener].
type streamListener struct{ t *transport }

// Accept implements [net.Listener].
func (a streamListener) Accept() (net.Conn, error) {
	select {
	case conn := <-a.t.NetTransport.StreamCh():
		return conn, nil
	case <-a.t.closed:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (streamListener) Close() error { return nil }

// Addr implements [net.Listener].
func (streamListener) Addr() net.Addr { return &net.TCPAddr{} }

// stream is a stream with one message in each direction, which is all that memberlist
// sends. The first Read reads the whole message and checks it.
type stream struct {
	net.Conn
	message func() (io.Reader, error)
}

func newStream(conn net.Conn, keys *memberlist.Keyring) *stream {
	return &stream{Conn: conn, message: sync.OnceValues(func() (io.Reader, error) { return readMessage(conn, keys) })}
}

// Read implements [io.Reader].
func (s *stream) Read(b []byte) (int, error) {
	message, err := s.message()
	if err != nil {
		return 0, err
	}
	return message.Read(b)
}
