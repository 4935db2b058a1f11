package wire

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// serverHandshake runs the handshake for an incoming connection. It sends nothing until the peer
// has identified itself. It then sends its own name even to a peer that it rejects, so
// that the peer can log a useful reason.
func (l *streamLayer) serverHandshake(raw net.Conn) (net.Conn, handshakeHello, error) {
	conn := raw
	if l.certificates != nil {
		conn = tls.Server(raw, l.certificates.Listen())
	}
	peer, err := readHello(conn)
	if err != nil {
		return nil, peer, err
	}
	if err := l.own.write(conn); err != nil {
		return nil, peer, err
	}
	admitted, err := l.admitPeer(conn, peer, l.guard.HasRejoined)
	if err != nil {
		return nil, peer, err
	}
	return admitted, peer, l.guard.AdmitConnection(l.ctx, peer.node)
}

// clientHandshake runs the handshake for a connection that this node has dialled to reach node.
func (l *streamLayer) clientHandshake(raw net.Conn, node string) (net.Conn, error) {
	conn := raw
	if l.certificates != nil {
		conn = tls.Client(raw, l.certificates.Dial(node))
	}
	if err := l.own.write(conn); err != nil {
		return nil, err
	}
	peer, err := readHello(conn)
	if err != nil {
		return nil, err
	}
	if peer.deployment == l.own.deployment && peer.node != node {
		return nil, fmt.Errorf("the peer is named %q", peer.node)
	}
	// The votes of a node with another directory must not count.
	return l.admitPeer(conn, peer, func(context.Context, string, fsm.Directory) bool { return false })
}

// runHandshake runs a handshake on raw, with a time limit of handshakeTimeout. It also ends the
// handshake when the layer closes. If it returns an error, it has closed raw.
func (l *streamLayer) runHandshake(raw net.Conn, handshake func(net.Conn) (net.Conn, error)) (net.Conn, error) {
	stop := context.AfterFunc(l.ctx, func() { _ = raw.Close() }) // unblocks the handshake, which then returns an error
	defer stop()
	err := raw.SetDeadline(time.Now().Add(handshakeTimeout))
	if err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	conn, err := handshake(raw)
	if err == nil {
		err = raw.SetDeadline(time.Time{})
	}
	if err != nil {
		_ = raw.Close() // the handshake's error says more
		return nil, err
	}
	return conn, nil
}

// handshakeHello is what each side sends about itself after handshakeMagic. A length of one byte
// precedes each field.
type handshakeHello struct {
	deployment, node, directory string
}

// checkPeer returns an error if the peer belongs to another deployment or uses this node's
// name.
func (h handshakeHello) checkPeer(peer handshakeHello) error {
	if peer.deployment != h.deployment {
		return fmt.Errorf("node %q belongs to deployment %q, this node to %q", peer.node, peer.deployment, h.deployment)
	}
	if peer.node == h.node {
		return fmt.Errorf("the peer is named %q as this node is: every node needs a name of its own", peer.node)
	}
	return nil
}

// write sends h. Its fields must be valid names.
func (h handshakeHello) write(w io.Writer) error {
	var b strings.Builder
	b.WriteString(handshakeMagic)
	for _, name := range []string{h.deployment, h.node, h.directory} {
		b.WriteByte(byte(len(name)))
		b.WriteString(name)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// readHello reads the other side's hello, and not a byte more, because Raft reads the
// rest.
func readHello(r io.Reader) (handshakeHello, error) {
	magic := make([]byte, len(handshakeMagic))
	if _, err := io.ReadFull(r, magic); err != nil {
		return handshakeHello{}, fmt.Errorf("handshake: %w", err)
	}
	if string(magic) != handshakeMagic {
		return handshakeHello{}, fmt.Errorf("handshake: got %q, want %q", magic, handshakeMagic)
	}
	var names [3]string
	for i, field := range []string{"deployment", "node", "directory"} {
		name, err := readName(r)
		if err == nil {
			err = identity.ValidateName(field, name)
		}
		if err != nil {
			return handshakeHello{}, fmt.Errorf("handshake: %w", err)
		}
		names[i] = name
	}
	return handshakeHello{deployment: names[0], node: names[1], directory: names[2]}, nil
}

func readName(r io.Reader) (string, error) {
	var length [1]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return "", err
	}
	name := make([]byte, length[0])
	_, err := io.ReadFull(r, name)
	return string(name), err
}

// nodeSeparator separates a node's name from its address. It cannot occur in a name.
const nodeSeparator = "@"

// admitPeer checks the name, deployment and data directory of a peer, and returns the
// connection if they are accepted. If this node knows another directory of the peer,
// hasRejoined decides. Over TLS, the certificate must contain the same name.
func (l *streamLayer) admitPeer(
	conn net.Conn, peer handshakeHello, hasRejoined func(context.Context, string, fsm.Directory) bool,
) (net.Conn, error) {
	if err := l.own.checkPeer(peer); err != nil {
		return nil, err
	}
	if l.checkDirectory != nil {
		directory, err := identity.ParseDirectory(peer.directory)
		if err != nil {
			return nil, err
		}
		if err := l.checkDirectory(peer.node, directory); err != nil && !hasRejoined(l.ctx, peer.node, directory) { //mutant:leader-with-a-new-directory-refused
			return nil, err
		}
	}

	secured, ok := conn.(*tls.Conn)
	if !ok {
		return conn, l.checkPeer(l.ctx, peer.node)
	}
	if err := l.checkCertificateName(secured, peer.node); err != nil {
		return nil, err
	}
	if err := l.checkPeer(l.ctx, peer.node); err != nil {
		return nil, err
	}

	// Track the connection, so that dropExpired can close it when the certificate expires.
	c := &peerConn{Conn: secured}
	c.forget = sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.open, c)
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[c] = struct{}{}
	return c, nil
}

// checkCertificateName returns an error unless the peer's certificate contains the given name.
func (l *streamLayer) checkCertificateName(conn *tls.Conn, name string) error {
	state := conn.ConnectionState()
	node, err := l.certificates.Node(&state)
	if err == nil && node != name {
		err = fmt.Errorf("the peer says that it is %q and shows the certificate of %q", name, node)
	}
	return err
}
