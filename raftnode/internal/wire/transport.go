package wire

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
)

// RPCsInFlight is how many messages of a pipeline may lack their answer. Raft must use a pipeline
// only through [raftshim.Transport].
const RPCsInFlight = 128

const (
	idlePerPeer    = 3               // idle connections that the transport keeps
	messageTimeout = 5 * time.Second // for one message, without the content of a snapshot
)

// Config holds the settings of a node's Raft transport. Fields without a default are
// required.
type Config struct {
	Bind            string                                    // host:port to listen on; port 0 selects a free one
	Advertise       string                                    // host:port that the others dial; default: the listening address
	Deployment      string                                    // both sides check it on every connection
	Directory       fsm.Directory                             // of this node
	CheckDirectory  func(node string, is fsm.Directory) error // checks a peer's data directory; nil: no check
	CheckPeer       func(context.Context, string) error       // the last check of an identified peer; nil: no check
	VerifiedAddress func(node string) (string, bool)          // returns the address that a peer has proved; nil: none
	Node            string                                    // the name of this node
	Certificates    Certificates                              // TLS certificates of the nodes; nil: plain TCP
	Limits          connlimit.Config                          // limits on incoming connections; default: those for 4096 descriptors
	Dialer          Dialer                                    // default: a [net.Dialer]
	Logger          hclog.Logger
}

// Listen starts to listen and returns Raft's transport. The transport keeps running after
// ctx ends, because Raft still needs it to hand over leadership during its shutdown. Raft
// then closes it.
func Listen(ctx context.Context, cfg Config) (*Transport, error) {
	err := errors.Join(identity.ValidateName("deployment", cfg.Deployment), identity.ValidateName("node", cfg.Node))
	if err != nil {
		return nil, err
	}

	if cfg.VerifiedAddress == nil {
		cfg.VerifiedAddress = func(string) (string, bool) { return "", false }
	}
	if cfg.Limits.Total == 0 {
		_, cfg.Limits.Limits = connlimit.Share(connlimit.Enough)
	}

	layer, err := newStreamLayer(ctx, cfg)
	if err != nil {
		return nil, err
	}
	t := &Transport{
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream:          dialOnlyLayer{layer},
			MaxPool:         idlePerPeer,
			MaxRPCsInFlight: RPCsInFlight,
			Timeout:         messageTimeout,
			Logger:          cfg.Logger.Named("transport"),
		}),
		layer: layer, Guard: layer.guard, consumer: make(chan raft.RPC),
	}
	layer.tasks.Go(t.receive)
	return t, nil
}

// Transport is Raft's transport over a [streamLayer], which authenticates both ends of a
// connection.
type Transport struct {
	*raft.NetworkTransport // sends this node's messages
	layer                  *streamLayer
	Guard                  *raftshim.Guard
	consumer               chan raft.RPC
	heartbeat              atomic.Pointer[func(raft.RPC)]
}

// Mute closes all connections, and blocks new ones until unmute.
func (t *Transport) Mute() { t.layer.mute() }

// Unmute undoes mute.
func (t *Transport) Unmute() { t.layer.unmute() }

// WatchCertificates regularly closes connections whose certificate is no longer valid,
// until ctx ends.
func (t *Transport) WatchCertificates(ctx context.Context) { t.layer.watchCertificates(ctx) }

// Dialled returns the address at which Raft dials a peer next, and why the last attempt
// failed, if it was recent. The configured address is the one in the Raft configuration.
func (t *Transport) Dialled(node, configured string) (address, failure string) {
	return t.layer.dials.address(node, configured), t.layer.dials.failure(node, time.Now())
}

// addressOf returns the address that identifies a peer to Raft's transport. It contains
// the peer's name, so the transport never reuses a connection for another node that has
// taken over the address.
func (t *Transport) addressOf(id raft.ServerID, configured raft.ServerAddress) raft.ServerAddress {
	address := t.layer.dials.address(string(id), string(configured)) //mutant:proven-address-not-dialled
	return raft.ServerAddress(string(id) + nodeSeparator + address)
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
)

// AppendEntriesPipeline implements [raft.Transport].
func (t *Transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	pipe, err := t.NetworkTransport.AppendEntriesPipeline(id, t.addressOf(id, target))
	if err != nil {
		return nil, err
	}
	return pipeline{pipe}, nil
}

// pipeline divides messages like [Transport.AppendEntries].
type pipeline struct{ raft.AppendPipeline }

// AppendEntries implements [raft.AppendPipeline].
func (p pipeline) AppendEntries(
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	args.Entries = entriesThatFit(args.Entries)
	return p.AppendPipeline.AppendEntries(args, resp)
}

// AppendEntries implements [raft.Transport]. It sends only the entries that fit into one
// message. Raft continues after the last entry that remains in args.
func (t *Transport) AppendEntries(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	args.Entries = entriesThatFit(args.Entries)
	if err := t.NetworkTransport.AppendEntries(id, t.addressOf(id, target), args, resp); err != nil {
		return err
	}
	return t.Guard.CheckResponseTerm(t.layer.ctx, string(id), args.Term, resp.Term)
}

// RequestVote implements [raft.Transport].
func (t *Transport) RequestVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	if err := t.NetworkTransport.RequestVote(id, t.addressOf(id, target), args, resp); err != nil {
		return err
	}
	return t.Guard.CheckResponseTerm(t.layer.ctx, string(id), args.Term, resp.Term)
}

// RequestPreVote implements [raft.WithPreVote].
func (t *Transport) RequestPreVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if err := t.NetworkTransport.RequestPreVote(id, t.addressOf(id, target), args, resp); err != nil {
		return err
	}
	return t.Guard.CheckResponseTerm(t.layer.ctx, string(id), args.Term, resp.Term)
}

// InstallSnapshot implements [raft.Transport].
func (t *Transport) InstallSnapshot(
	id raft.ServerID,
	target raft.ServerAddress,
	args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse,
	data io.Reader,
) error {
	if err := t.NetworkTransport.InstallSnapshot(id, t.addressOf(id, target), args, resp, data); err != nil {
		return err
	}
	return t.Guard.CheckResponseTerm(t.layer.ctx, string(id), args.Term, resp.Term)
}

// TimeoutNow implements [raft.Transport].
func (t *Transport) TimeoutNow(
	id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	return t.NetworkTransport.TimeoutNow(id, t.addressOf(id, target), args, resp)
}
