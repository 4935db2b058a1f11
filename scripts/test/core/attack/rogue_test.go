//go:build attack

package attack_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// speaker connects to the Raft port of a node with a certificate, and introduces itself as
// a node does.
type speaker struct {
	ctx              context.Context // context of the attack, since Dial does not get one
	cert             tls.Certificate
	deployment, node string
	directory        string // its claimed data directory: an identity, a start and a nonce
}

var _ raft.StreamLayer = speaker{}

func (speaker) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (speaker) Close() error              { return nil }
func (speaker) Addr() net.Addr            { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9} }

// speakTimeout bounds every message of an attacker.
const speakTimeout = 3 * time.Second

// Dial implements [raft.StreamLayer].
func (s speaker) Dial(target raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	dialer := &tls.Dialer{NetDialer: &net.Dialer{Timeout: speakTimeout}, Config: &tls.Config{
		InsecureSkipVerify: true, //nolint:gosec // an attacker does not verify its victim
		Certificates:       []tls.Certificate{s.cert}, MinVersion: tls.VersionTLS13,
	}}
	conn, err := dialer.DialContext(s.ctx, "tcp", string(target))
	if err != nil {
		return nil, err
	}
	err = errors.Join(conn.SetDeadline(time.Now().Add(speakTimeout)), s.shake(conn), conn.SetDeadline(time.Time{}))
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// shake sends the attacker's claimed identity, and reads the node's.
func (s speaker) shake(conn io.ReadWriter) error {
	hello := []byte(handshake)
	for _, name := range []string{s.deployment, s.node, cmp.Or(s.directory, "deadbeefdeadbeef.1.deadbeefdeadbeef")} {
		hello = append(append(hello, byte(len(name))), name...)
	}
	if _, err := conn.Write(hello); err != nil {
		return err
	}
	answer := make([]byte, len(handshake))
	if _, err := io.ReadFull(conn, answer); err != nil {
		return err
	}
	if string(answer) != handshake {
		return fmt.Errorf("the node speaks %q, this attacker %q", answer, handshake)
	}
	for range 3 {
		length := make([]byte, 1)
		if _, err := io.ReadFull(conn, length); err != nil {
			return err
		}
		if _, err := io.CopyN(io.Discard, conn, int64(length[0])); err != nil {
			return err
		}
	}
	return nil
}

// handshake is the first message of each side on the Raft port.
const handshake = "LOCKSTEP/2"

// forgery is one forged Raft message.
type forgery struct {
	name string
	send func(t *raft.NetworkTransport, to raft.ServerAddress, h raft.RPCHeader, now logPlace) (taken bool, err error)
}

// logPlace is the current position of the attacked deployment's log.
type logPlace struct {
	term, commit uint64
	entry        []byte // a command that no node has proposed
}

func forgeries() []forgery {
	return []forgery{
		{"vote of the greatest term", vote(func(logPlace) uint64 { return math.MaxUint64 })},
		{"vote of the next term", vote(func(p logPlace) uint64 { return p.term + 1 })},
		{"vote of a term far ahead", vote(func(p logPlace) uint64 { return p.term + 1<<21 })},
		{"pre-vote of the greatest term", preVote},
		{"heartbeat of the next term", heartbeat},
		{"entry of the next term", entry},
		{"garbage snapshot", snapshot},
		{"TimeoutNow", timeoutNow},
	}
}

func vote(term func(logPlace) uint64) func(*raft.NetworkTransport, raft.ServerAddress, raft.RPCHeader, logPlace) (bool, error) {
	return func(t *raft.NetworkTransport, to raft.ServerAddress, h raft.RPCHeader, p logPlace) (bool, error) {
		var r raft.RequestVoteResponse
		err := t.RequestVote("x", to, &raft.RequestVoteRequest{
			RPCHeader: h, Term: term(p), LastLogIndex: 1 << 60, LastLogTerm: term(p), LeadershipTransfer: true,
		}, &r)
		return r.Granted, err
	}
}

func preVote(t *raft.NetworkTransport, to raft.ServerAddress, h raft.RPCHeader, _ logPlace) (bool, error) {
	var r raft.RequestPreVoteResponse
	err := t.RequestPreVote("x", to, &raft.RequestPreVoteRequest{
		RPCHeader: h, Term: math.MaxUint64, LastLogIndex: 1 << 60, LastLogTerm: math.MaxUint64,
	}, &r)
	return r.Granted, err
}

func heartbeat(t *raft.NetworkTransport, to raft.ServerAddress, h raft.RPCHeader, p logPlace) (bool, error) {
	var r raft.AppendEntriesResponse
	err := t.AppendEntries("x", to, &raft.AppendEntriesRequest{RPCHeader: h, Term: p.term + 1}, &r)
	return r.Success, err
}

func entry(t *raft.NetworkTransport, to raft.ServerAddress, h raft.RPCHeader, p logPlace) (bool, error) {
	var r raft.AppendEntriesResponse
	err := t.AppendEntries("x", to, &raft.AppendEntriesRequest{
		RPCHeader: h, Term: p.term + 1, PrevLogEntry: p.commit, PrevLogTerm: p.term,
		Entries:           []*raft.Log{{Index: p.commit + 1, Term: p.term + 1, Type: raft.LogCommand, Data: p.entry}},
		LeaderCommitIndex: p.commit + 1,
	}, &r)
	return r.Success, err
}

func snapshot(t *raft.NetworkTransport, to raft.ServerAddress, h raft.RPCHeader, p logPlace) (bool, error) {
	const size = 4096
	config := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: stranger, Address: "127.0.0.1:9"}}})
	var r raft.InstallSnapshotResponse
	err := t.InstallSnapshot("x", to, &raft.InstallSnapshotRequest{
		RPCHeader: h, SnapshotVersion: 1, Term: p.term + 1, LastLogIndex: p.commit + 1000, LastLogTerm: p.term + 1,
		Configuration: config, ConfigurationIndex: 1, Size: size,
	}, &r, strings.NewReader(strings.Repeat("A", size)))
	return r.Success, err
}

func timeoutNow(t *raft.NetworkTransport, to raft.ServerAddress, h raft.RPCHeader, _ logPlace) (bool, error) {
	err := t.TimeoutNow("x", to, &raft.TimeoutNowRequest{RPCHeader: h}, &raft.TimeoutNowResponse{})
	return err == nil, err
}

// stranger is a node that was never a member, with a certificate of the deployment's
// authority.
const stranger = "node9"

// speakRaft sends every forgery in the name of a stranger, and of a voter.
func speakRaft(ctx context.Context, d *deployment) (outcome, error) {
	return d.speakAs(ctx, stranger)
}

// speakRemoved does the same with the certificate of a removed node.
func speakRemoved(ctx context.Context, d *deployment) (outcome, error) {
	return d.speakAs(ctx, d.removed)
}

func (d *deployment) speakAs(ctx context.Context, node string) (outcome, error) {
	cert, err := d.certificate(ctx, node)
	if err != nil {
		return outcome{}, err
	}
	voters := d.cluster.Nodes
	return d.forge(ctx, speaker{ctx: ctx, cert: cert, deployment: d.id, node: node}, []delivery{
		{node, voters[0]}, {voters[1].Name, voters[0]}, {node, voters[1]}, {voters[0].Name, voters[1]}, {voters[0].Name, voters[2]},
	})
}

// speakForAnother sends every forgery with one voter's certificate, in the name of
// another. Nodes accept the same messages in the voter's own name, which shows that they
// reject the others for the name. An attacker with a voter's key can also read its data
// directory.
func speakForAnother(ctx context.Context, d *deployment) (outcome, error) {
	voters := d.cluster.Nodes
	cert, err := d.certificate(ctx, voters[0].Name)
	if err != nil {
		return outcome{}, err
	}
	s := speaker{ctx: ctx, cert: cert, deployment: d.id, node: voters[0].Name}
	if s.directory, err = nextStart(voters[0]); err != nil {
		return outcome{}, err
	}
	if _, refused, err := d.send(ctx, s, forgery{"vote of the first term", vote(func(logPlace) uint64 { return 1 })}, s.node, voters[1]); err != nil || refused != "" {
		return outcome{}, fmt.Errorf("%s rejects a genuine voter: %s: %w", voters[1].Name, refused, err)
	}
	return d.forge(ctx, s, []delivery{{voters[1].Name, voters[2]}, {voters[2].Name, voters[1]}})
}

// nextStart returns how a node would identify its data directory after a restart.
func nextStart(n devcluster.Node) (string, error) {
	content, err := os.ReadFile(filepath.Join(n.Dir, "data", "identity.json"))
	if err != nil {
		return "", err
	}
	var is struct {
		Directory string `json:"directory"`
		Start     uint64 `json:"start"`
	}
	if err := json.Unmarshal(content, &is); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s.%d.deadbeefdeadbeef", is.Directory, is.Start+1), nil
}

// delivery is the claimed sender of a message, and its receiver.
type delivery struct {
	as string
	to devcluster.Node
}

// forge sends every forgery with every delivery, until a node accepts one.
func (d *deployment) forge(ctx context.Context, s speaker, deliveries []delivery) (out outcome, err error) {
	for _, f := range forgeries() {
		for _, way := range deliveries {
			taken, refused, err := d.send(ctx, s, f, way.as, way.to)
			if err != nil {
				return out, err
			}
			out.tries++
			out.refused = refused
			if taken {
				out.fault = fmt.Sprintf("%s took a %s from %s, sent as %s", way.to.Name, f.name, s.node, way.as)
				return out, nil
			}
		}
	}
	return out, nil
}

// send sends one forgery to a node.
func (d *deployment) send(ctx context.Context, s speaker, f forgery, as string, to devcluster.Node) (taken bool, refused string, err error) {
	status, err := d.api.Status(ctx)
	if err != nil {
		return false, "", err
	}
	entry, err := fsm.Encode(fsm.Meta{At: fsm.TimeOf(time.Now())}, fsm.CreateVolumeType{
		Type: fsm.VolumeType{ID: "0f0f0f0f-0000-4000-8000-000000000001", Name: forgedName},
	})
	if err != nil {
		return false, "", err
	}
	t := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: s, MaxPool: 1, Timeout: speakTimeout, Logger: hclog.NewNullLogger(),
	})
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(as), Addr: []byte("127.0.0.1:9")}
	taken, sendErr := f.send(t, raft.ServerAddress(port(to, raftPort)), header, logPlace{term: status.Term, commit: status.CommitIndex, entry: entry})
	if sendErr != nil {
		refused = sendErr.Error()
	}
	return taken, refused, errors.Join(ctx.Err(), t.Close())
}

// The offsets of a node's ports from its API port.
const (
	raftPort   = 1
	gossipPort = 2
)
