package wire

import (
	"errors"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// dialOnlyLayer is a stream layer that only dials. [Transport.receive] handles the accepted
// connections instead of Raft's transport.
type dialOnlyLayer struct{ *streamLayer }

// Accept implements [net.Listener].
func (d dialOnlyLayer) Accept() (net.Conn, error) {
	<-d.ctx.Done()
	return nil, net.ErrClosed
}

// singleConnLayer is a stream layer that accepts a single given connection and never dials.
type singleConnLayer struct {
	conn  *namedConn
	taken chan struct{} // holds one token until the connection is accepted
	ended chan struct{}
	addr  net.Addr
}

// Accept implements [net.Listener].
func (a *singleConnLayer) Accept() (net.Conn, error) {
	select {
	case <-a.taken:
		return a.conn, nil
	case <-a.ended:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (a *singleConnLayer) Close() error {
	close(a.ended)
	return a.conn.Close()
}

// Addr implements [net.Listener].
func (a *singleConnLayer) Addr() net.Addr { return a.addr }

// Dial implements [raft.StreamLayer].
func (*singleConnLayer) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, errors.New("this stream layer only accepts")
}

// receive runs a separate decoder for each accepted connection until the layer closes.
// Raft's transport decodes the messages of all connections into one channel, and does not
// say which connection a message came from. A separate decoder ties each message to the
// node at the other end.
func (t *Transport) receive() {
	for {
		select {
		case conn := <-t.layer.accepted:
			t.layer.tasks.Go(func() { t.serveConn(conn) })
		case <-t.layer.ctx.Done():
			return
		}
	}
}

// serveConn reads the messages of a connection and passes on those that the guard admits.
func (t *Transport) serveConn(conn *namedConn) {
	if t.Guard.MayBeVoter(t.layer.ctx, conn.node) {
		conn.allowLargeMessage()
	}

	from := &singleConnLayer{
		conn:  conn,
		taken: make(chan struct{}, 1),
		ended: make(chan struct{}),
		addr:  t.layer.advertise,
	}
	from.taken <- struct{}{}

	decoder := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: from, Timeout: messageTimeout,
		Logger: hclog.NewNullLogger(), // the other node could flood the log with undecodable messages
	})
	defer func() { _ = decoder.Close() }() // the connection has already ended

	// Raft handles heartbeats outside its main loop, so they need their own check by the guard.
	decoder.SetHeartbeatHandler(func(rpc raft.RPC) {
		if err := t.Guard.AdmitRequest(t.layer.ctx, conn.node, rpc.Command); err != nil {
			rpc.Respond(nil, err)
			return
		}
		conn.allowLargeMessage()
		if handle := t.heartbeat.Load(); handle != nil {
			(*handle)(rpc)
		} else {
			t.deliver(conn, rpc)
		}
	})

	for {
		select {
		case rpc := <-decoder.Consumer():
			if !t.admitAndDeliver(conn, rpc) {
				return
			}
		case <-conn.closed:
			return
		case <-t.layer.ctx.Done():
			return
		}
	}
}

// admitAndDeliver passes a message on if the guard admits it, and reports whether the connection can
// carry another.
func (t *Transport) admitAndDeliver(conn *namedConn, rpc raft.RPC) (more bool) {
	if err := t.Guard.AdmitRequest(t.layer.ctx, conn.node, rpc.Command); err != nil {
		rpc.Respond(nil, err)
		return rpc.Reader == nil // a rejected snapshot's content still fills the connection
	}
	conn.allowLargeMessage()
	if snapshot, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok {
		rpc.Reader = conn.snapshotContent(rpc.Reader, snapshot.Size)
	}
	t.deliver(conn, rpc)
	return true
}

// deliver hands a message to Raft.
func (t *Transport) deliver(conn *namedConn, rpc raft.RPC) {
	select {
	case t.consumer <- rpc:
	case <-conn.closed:
	case <-t.layer.ctx.Done():
	}
}

// Consumer implements [raft.Transport].
func (t *Transport) Consumer() <-chan raft.RPC { return t.consumer }

// SetHeartbeatHandler implements [raft.Transport].
func (t *Transport) SetHeartbeatHandler(handle func(raft.RPC)) { t.heartbeat.Store(&handle) }
