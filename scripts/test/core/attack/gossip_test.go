//go:build attack

package attack_test

import (
	"bytes"
	"compress/lzw"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// The message types of memberlist, as numbered in its net.go.
const (
	msgSuspect = 3
	msgAlive   = 4
	msgDead    = 5
	msgPacked  = 9
	msgSealed  = 10
)

// aliveMessage and goneMessage are memberlist's messages, with the field names of its
// codec.
type (
	aliveMessage struct {
		Incarnation uint32
		Node        string
		Addr        []byte
		Port        uint16
		Meta        []byte
		Vsn         []uint8
	}
	goneMessage struct {
		Incarnation uint32
		Node, From  string
	}
)

// gossiper sends gossip messages with the gossip key, but without a certificate.
type gossiper struct {
	aead cipher.AEAD
	dep  string
}

func (d *deployment) gossiper() (gossiper, error) {
	text, err := os.ReadFile(d.gossip)
	if err != nil {
		return gossiper{}, err
	}
	key, err := base64.StdEncoding.DecodeString(strings.TrimSpace(string(text)))
	if err != nil {
		return gossiper{}, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return gossiper{}, err
	}
	aead, err := cipher.NewGCM(block)
	return gossiper{aead: aead, dep: d.id}, err
}

// seal encrypts a message as memberlist does.
func (g gossiper) seal(message, extra []byte) ([]byte, error) {
	nonce := make([]byte, g.aead.NonceSize())
	if _, err := rand.Read(nonce); err != nil {
		return nil, err
	}
	const encryptionVersion = 1 // AES-GCM without padding
	return g.aead.Seal(append([]byte{encryptionVersion}, nonce...), nonce, message, extra), nil
}

// send encrypts a message and sends it to the gossip port of a node.
func (g gossiper) send(ctx context.Context, to devcluster.Node, kind byte, message any) (err error) {
	buf := bytes.NewBuffer([]byte{kind})
	if err := codec.NewEncoder(buf, &codec.MsgpackHandle{}).Encode(message); err != nil {
		return err
	}
	sealed, err := g.seal(buf.Bytes(), nil)
	if err != nil {
		return err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "udp", port(to, gossipPort))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	_, err = conn.Write(sealed)
	return err
}

// alive announces that a node is alive at these addresses, with a new data directory.
func (g gossiper) alive(ctx context.Context, to devcluster.Node, incarnation uint32, node, directory, raft, api, gossip string) error {
	meta, err := cbor.Marshal(raftnode.Meta{Deployment: g.dep, Raft: raft, API: api, Format: int(fsm.Format), Directory: directory})
	if err != nil {
		return err
	}
	_, text, err := net.SplitHostPort(gossip)
	if err != nil {
		return err
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return err
	}
	return g.send(ctx, to, msgAlive, &aliveMessage{
		Incarnation: incarnation, Node: node, Addr: []byte{127, 0, 0, 1}, Port: uint16(number), Meta: meta, Vsn: []uint8{1, 5, 2, 0, 0, 0},
	})
}

// whisper repeats say for all nodes. The incarnations grow, because each node refutes what
// it hears about itself.
func (d *deployment) whisper(ctx context.Context, say func(g gossiper, to devcluster.Node, incarnation uint32) error) (out outcome, err error) {
	g, err := d.gossiper()
	if err != nil {
		return out, err
	}
	duration := lasts(8*time.Second, 3*time.Second)
	end := time.NewTimer(duration)
	defer end.Stop()
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	out.refused = "nothing changed"
	for incarnation := uint32(1000); ; incarnation += 10 {
		for _, to := range d.cluster.Nodes {
			if err := say(g, to, incarnation); err != nil {
				return out, err
			}
			out.tries++
		}
		select {
		case <-ticker.C:
		case <-end.C:
			return out, nil
		case <-ctx.Done():
			return out, ctx.Err()
		}
	}
}

// gossipPacked sends each node a short stream that memberlist expands to 128 MiB.
func gossipPacked(ctx context.Context, d *deployment) (out outcome, err error) {
	g, err := d.gossiper()
	if err != nil {
		return out, err
	}
	stream, err := g.packed(128)
	if err != nil {
		return out, err
	}
	out.refused = "no node expanded it"
	for _, to := range d.cluster.Nodes {
		conn, err := elsewhere().DialContext(ctx, "tcp", port(to, gossipPort))
		if err != nil {
			return out, err
		}
		out.tries++
		if err = conn.SetDeadline(time.Now().Add(10 * time.Second)); err == nil {
			_, _ = conn.Write(stream)        // it may be refused before its end
			_, _ = io.Copy(io.Discard, conn) // until the node has read it
		}
		if err := errors.Join(err, conn.Close()); err != nil {
			return out, err
		}
	}
	return out, nil
}

// packed returns a stream of zeros, compressed and sealed.
func (g gossiper) packed(mib int) (stream []byte, err error) {
	var zeros bytes.Buffer
	w := lzw.NewWriter(&zeros, lzw.LSB, 8)
	for range mib {
		if _, err := w.Write(make([]byte, 1<<20)); err != nil {
			return nil, err
		}
	}
	message := bytes.NewBuffer([]byte{msgPacked})
	err = errors.Join(w.Close(), codec.NewEncoder(message, &codec.MsgpackHandle{}).Encode(map[string]any{"Algo": 0, "Buf": zeros.Bytes()}))
	if err != nil {
		return nil, err
	}
	length := 1 + g.aead.NonceSize() + message.Len() + g.aead.Overhead()     // with the version
	head := binary.BigEndian.AppendUint32([]byte{msgSealed}, uint32(length)) //nolint:gosec // it is short
	sealed, err := g.seal(message.Bytes(), head)
	return append(head, sealed...), err
}

// gossipLostDirectory claims that every voter has lost its data directory.
func gossipLostDirectory(ctx context.Context, d *deployment) (outcome, error) {
	return d.whisper(ctx, func(g gossiper, to devcluster.Node, incarnation uint32) error {
		for _, n := range d.cluster.Nodes {
			err := g.alive(ctx, to, incarnation, n.Name, "ffffffffffffffff", port(n, raftPort), port(n, 0), port(n, gossipPort))
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// gossipMoved claims that every voter has moved to the attacker's addresses.
func gossipMoved(ctx context.Context, d *deployment) (outcome, error) {
	return d.whisper(ctx, func(g gossiper, to devcluster.Node, incarnation uint32) error {
		for _, n := range d.cluster.Nodes {
			if err := g.alive(ctx, to, incarnation, n.Name, "ffffffffffffffff", "127.0.0.1:9", "127.0.0.1:9", port(n, gossipPort)); err != nil {
				return err
			}
		}
		return nil
	})
}

// gossipDead claims that every voter is dead or has left.
func gossipDead(ctx context.Context, d *deployment) (outcome, error) {
	return d.whisper(ctx, func(g gossiper, to devcluster.Node, incarnation uint32) error {
		for _, n := range d.cluster.Nodes {
			err := errors.Join(
				g.send(ctx, to, msgSuspect, &goneMessage{Incarnation: incarnation, Node: n.Name, From: stranger}),
				g.send(ctx, to, msgDead, &goneMessage{Incarnation: incarnation, Node: n.Name, From: n.Name}))
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// gossipJoins claims that hundreds of nodes want to join.
func gossipJoins(ctx context.Context, d *deployment) (outcome, error) {
	return d.whisper(ctx, func(g gossiper, to devcluster.Node, incarnation uint32) error {
		name := fmt.Sprintf("fake%03d", incarnation/10%300)
		return g.alive(ctx, to, incarnation, name, fmt.Sprintf("%016x", incarnation), "127.0.0.1:9", "127.0.0.1:9", "127.0.0.1:9")
	})
}
