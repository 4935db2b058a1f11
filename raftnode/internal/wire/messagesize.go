package wire

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/msgpack"
)

const (
	// maxMessage is the maximum size of a Raft message in bytes. A leader divides entries
	// that need more.
	maxMessage = 64 * fsm.MaxEntry
	// maxFirstMessage limits the first message of a node that is not known as a voter. It
	// leaves room for Raft's read buffer and a vote.
	maxFirstMessage = 512 << 10
	// messageSlack is the allowance for everything in a message except its entries.
	messageSlack        = 1 << 20
	maxMessageWithSlack = maxMessage + messageSlack

	// A stalled snapshot blocks all of Raft on this node. So for each snapshotStep bytes,
	// the node waits at most snapshotPause.
	snapshotStep  = 256 << 10
	snapshotPause = 10 * time.Second
)

// namedConn is an accepted connection from a node whose name is known. The name comes
// from the node's certificate, or from the handshake if nodes have no certificates.
type namedConn struct {
	net.Conn

	node      string
	once      sync.Once
	closed    chan struct{}
	bytesLeft atomic.Int64 // bytes that may arrive before the next message is decoded

	raw    *bufio.Reader
	values *msgpack.Reader // of raw, until the node is known as a voter
	voter  atomic.Bool
}

func newNamedConn(conn net.Conn, node string) *namedConn {
	raw := bufio.NewReader(conn)
	c := &namedConn{
		Conn:   conn,
		node:   node,
		closed: make(chan struct{}),
		raw:    raw,
		values: msgpack.NewReader(raw, maxFirstMessage),
	}
	c.bytesLeft.Store(maxFirstMessage)
	return c
}

// Read implements [net.Conn]. It fails once a message is too long, because Raft decodes a
// whole message before any check can reject it.
func (c *namedConn) Read(p []byte) (int, error) {
	if c.bytesLeft.Load() <= 0 { //mutant:message-without-end
		return 0, fmt.Errorf("a message of node %q is longer than %d bytes", c.node, maxMessage)
	}
	var from io.Reader = c.values //mutant:raft-message-with-a-false-length
	if c.voter.Load() {           // the content of its snapshots is not MessagePack
		from = c.raw
	}
	n, err := from.Read(p)
	c.bytesLeft.Add(-int64(n))
	return n, err
}

// Close implements [net.Conn].
func (c *namedConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// allowLargeMessage allows the next message to be as long as that of a leader. Call it between two messages.
func (c *namedConn) allowLargeMessage() {
	c.bytesLeft.Store(maxMessageWithSlack)
	c.voter.Store(true)
}

// dialledConn is a dialled connection. The node that answers on it may have no vote.
type dialledConn struct {
	net.Conn

	values *msgpack.Reader
}

func newDialledConn(conn net.Conn) net.Conn {
	return dialledConn{conn, msgpack.NewReader(bufio.NewReader(conn), maxFirstMessage)}
}

// Read implements [net.Conn].
func (c dialledConn) Read(p []byte) (int, error) { return c.values.Read(p) }

// snapshotReader reads the content of a snapshot from a connection, and fails if the sender
// stalls.
type snapshotReader struct {
	conn   *namedConn
	from   io.Reader
	step   int           // bytes received in this step
	waited time.Duration // waiting time in this step
}

// snapshotContent returns the content of a snapshot with the given size.
func (c *namedConn) snapshotContent(from io.Reader, size int64) io.Reader {
	c.bytesLeft.Add(size)
	return &snapshotReader{conn: c, from: from}
}

// Read implements [io.Reader]. It counts only the time that it waits for the sender, and
// not the time that a slow local disk needs between two calls.
func (s *snapshotReader) Read(p []byte) (int, error) {
	began := time.Now()
	if err := s.conn.SetReadDeadline(began.Add(snapshotPause - s.waited)); err != nil { //mutant:snapshot-stands-still
		return 0, err
	}
	n, err := s.from.Read(p)
	s.step += n
	s.waited += time.Since(began)
	if s.step >= snapshotStep {
		s.step = 0
		s.waited = 0
	}
	if err != nil {
		_ = s.conn.SetReadDeadline(time.Time{}) // the next message may take any time to arrive
	}
	return n, err
}

// entriesThatFit returns the first entries that fit into one message, and at least one.
func entriesThatFit(entries []*raft.Log) []*raft.Log {
	size := 0
	for i, e := range entries {
		size += len(e.Data) + len(e.Extensions)
		if size > maxMessage && i > 0 { //mutant:message-not-divided
			return entries[:i]
		}
	}
	return entries
}
