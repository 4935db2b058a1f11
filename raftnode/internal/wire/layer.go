package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
)

const (
	// handshakeMagic begins the handshake of each side. Its number changes with the
	// handshake.
	handshakeMagic = "LOCKSTEP/2"
	// handshakeTimeout limits connecting, and separately the handshake.
	handshakeTimeout = 4 * time.Second
	// refusalLogInterval is how often this node logs rejected connections, because any
	// machine can cause them.
	refusalLogInterval = 10 * time.Second
)

// Dialer opens connections, as a [net.Dialer] does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// streamLayer provides TCP or TLS connections on which both sides first identify their
// node and deployment. Raft itself does not check identities.
type streamLayer struct {
	dialer         Dialer
	own            handshakeHello
	checkDirectory func(node string, is fsm.Directory) error
	checkPeer      func(ctx context.Context, node string) error
	certificates   Certificates
	dials          *dials
	listener       *connlimit.Listener
	advertise      net.Addr
	logger         hclog.Logger
	refusals       connlimit.LogLimit
	guard          *raftshim.Guard

	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	accepted chan *namedConn // connections after a successful handshake
	tasks    sync.WaitGroup

	mu    sync.Mutex
	open  map[*peerConn]struct{} // TLS connections after a successful handshake
	muted bool
	conns map[*trackedConn]bool // all connections, incoming and outgoing
}

func newStreamLayer(ctx context.Context, cfg Config) (*streamLayer, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", cfg.Bind)
	if err != nil {
		return nil, fmt.Errorf("raft address %q: %w", cfg.Bind, err)
	}
	advertise, err := advertiseAddress(cfg.Advertise, listener.Addr())
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}

	if cfg.CheckPeer == nil {
		cfg.CheckPeer = func(context.Context, string) error { return nil }
	}

	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l := &streamLayer{
		own: handshakeHello{
			deployment: cfg.Deployment,
			node:       cfg.Node,
			directory:  identity.DirectoryText(cfg.Directory),
		},
		checkDirectory: cfg.CheckDirectory,
		dialer:         cmp.Or[Dialer](cfg.Dialer, new(net.Dialer)),
		checkPeer:      cfg.CheckPeer,
		certificates:   cfg.Certificates,
		dials:          newDials(cfg.VerifiedAddress),
		listener:       connlimit.New(listener, cfg.Limits),
		advertise:      advertise,
		logger:         cfg.Logger.Named("transport"),
		refusals:       connlimit.LogLimit{Every: refusalLogInterval, Most: 1},
		guard:          raftshim.NewGuard(cfg.Logger.Named("transport")),
		ctx:            ctx,
		cancel:         cancel,
		accepted:       make(chan *namedConn),
		open:           make(map[*peerConn]struct{}),
		conns:          make(map[*trackedConn]bool),
	}
	l.tasks.Go(l.listen)
	return l, nil
}

// hostPort is an address that may contain a host name, which other nodes resolve when
// they dial.
type hostPort string

func (hostPort) Network() string  { return "tcp" }
func (a hostPort) String() string { return string(a) }

// advertiseAddress returns the address that other nodes should dial.
func advertiseAddress(configured string, listening net.Addr) (net.Addr, error) {
	if configured != "" {
		if err := identity.ValidateHostPort("raft advertise address", configured); err != nil {
			return nil, err
		}
		return hostPort(configured), nil
	}
	if tcp, ok := listening.(*net.TCPAddr); ok && tcp.IP.IsUnspecified() {
		return nil, fmt.Errorf("raft address %s: other nodes cannot dial it: set the address to advertise", listening)
	}
	return listening, nil
}

// listen accepts connections until the listener is closed. Each handshake runs in its own
// goroutine, so a silent stranger cannot block the peers.
func (l *streamLayer) listen() {
	for {
		conn, err := l.listener.Accept()
		if err != nil {
			if l.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			l.logRejection("accept", err)
			// The process has probably run out of file descriptors. Some will become
			// free.
			select {
			case <-time.After(100 * time.Millisecond):
			case <-l.ctx.Done():
			}
			continue
		}
		l.tasks.Go(func() { l.receive(conn) }) // the listener limits how many run at a time
	}
}

// receive runs the handshake on an incoming connection, and passes the connection on.
func (l *streamLayer) receive(raw net.Conn) {
	counted := connlimit.Of(raw)
	raw, err := l.track(raw)
	if err != nil {
		return // the peer will dial again
	}

	var peer handshakeHello
	conn, err := l.runHandshake(raw, func(raw net.Conn) (conn net.Conn, err error) {
		conn, peer, err = l.serverHandshake(raw)
		return conn, err
	})
	if err != nil {
		if l.ctx.Err() == nil {
			l.logRejection(raw.RemoteAddr().String(), err)
		}
		return
	}

	counted.ProveNode(peer.node) //mutant:strangers-hold-handshakes
	named := newNamedConn(conn, peer.node)
	select {
	case l.accepted <- named:
	case <-l.ctx.Done():
		_ = named.Close() // Raft never saw the connection
	}
}

// logRejection logs a rejected connection, within a limit, because any machine that reaches
// the port can cause one.
func (l *streamLayer) logRejection(peer string, err error) {
	if suppressed, ok := l.refusals.Allow(time.Now()); ok {
		l.logger.Warn("connection refused", "peer", peer, "error", err, "suppressed", suppressed)
	}
}

// Dial implements [raft.StreamLayer]. The address must come from [Transport.addressOf].
func (l *streamLayer) Dial(target raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	node, address, ok := strings.Cut(string(target), nodeSeparator)
	if !ok {
		return nil, fmt.Errorf("raft peer at %s: no node is known at this address", target)
	}
	conn, err := l.dial(node, address, timeout)
	l.dials.record(node, address, err, time.Now())
	return conn, err
}

func (l *streamLayer) dial(node, address string, timeout time.Duration) (net.Conn, error) {
	// The timeout from Raft is for a whole message. A peer that does not answer at all
	// should be retried sooner.
	dialing, cancel := context.WithTimeout(l.ctx, min(timeout, handshakeTimeout))
	defer cancel()
	raw, err := l.dialer.DialContext(dialing, "tcp", address)
	if err != nil {
		return nil, err
	}
	raw, err = l.track(raw)
	if err != nil {
		return nil, err
	}
	conn, err := l.runHandshake(raw, func(raw net.Conn) (net.Conn, error) { return l.clientHandshake(raw, node) })
	if err != nil {
		return nil, fmt.Errorf("raft peer %s at %s: %w", node, address, err)
	}
	return newDialledConn(conn), nil //mutant:raft-answer-with-a-false-length
}

// Addr implements [net.Listener]. It returns the address that other nodes should dial.
func (l *streamLayer) Addr() net.Addr { return l.advertise }

// Close implements [net.Listener]. It waits for running handshakes.
func (l *streamLayer) Close() error {
	l.cancel()
	err := l.listener.Close()
	l.tasks.Wait()
	return err
}

// errMuted is the error for connections while this node's disk hangs.
var errMuted = errors.New("the disk of this node does not answer")

// mute closes all connections, and blocks new ones until unmute.
func (l *streamLayer) mute() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.muted = true
	for conn := range l.conns {
		_ = conn.Conn.Close() // the user of the connection gets an error
	}
	clear(l.conns)
}

func (l *streamLayer) unmute() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.muted = false
}

// track registers conn so that mute can close it. It closes conn at once while the layer
// is muted.
func (l *streamLayer) track(conn net.Conn) (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.muted {
		_ = conn.Close() // unused so far
		return nil, errMuted
	}
	tracked := &trackedConn{Conn: conn, layer: l}
	l.conns[tracked] = true
	return tracked, nil
}

// trackedConn is a connection that its layer knows until it is closed.
type trackedConn struct {
	net.Conn
	layer *streamLayer
}

// Close implements [net.Conn].
func (c *trackedConn) Close() error {
	c.layer.mu.Lock()
	delete(c.layer.conns, c)
	c.layer.mu.Unlock()
	return c.Conn.Close()
}
