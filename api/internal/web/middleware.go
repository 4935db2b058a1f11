package web

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
)

// Config holds the parameters of a [Middleware]. All fields but the authenticator, Admin,
// Proxies and the write limits are required.
type Config struct {
	Node    Node
	Log     hclog.Logger
	Timeout time.Duration // of one request, including the wait for an election

	Authenticator auth.Authenticator     // nil trusts the name that a client gives
	Admin         func(user string) bool // whether such a name has the role admin; nil lets everyone do everything
	Policies      func() *auth.Policies
	Proxies       []netip.Prefix // whose forwarded headers count

	// VolumeKeys finds out within some time which keys a failover would lack. It may be nil.
	VolumeKeys func(ctx context.Context, cluster, group, target string, within time.Duration) preflight.KeyReport

	// Reaches returns nil if a planned failover of the cluster between the sites can succeed. It may be nil.
	Reaches func(ctx context.Context, cluster, from, to string) error

	// Prepare lets a driver work for a planned failover before the gates close. It may be nil.
	Prepare func(ctx context.Context, cmd fsm.RequestFailover, from string)

	// Measured returns the last measurements of a cluster's targets.
	Measured func(cluster string) []preflight.Measurement

	// KnownNodes returns the nodes as this one sees them.
	KnownNodes func(context.Context) []preflight.Node

	// FromItself reports whether the caller has this node's own key. It may be nil.
	FromItself func(*http.Request) bool

	// Relay passes a change on to the leader, which answers it, and reports whether it did.
	Relay func(x *Exchange) (relayed bool, err error)

	WritesPerSecond, WriteBurst int // limits for the writes of a project; 0 means none
	Connections                 int // limit of the listener
}

// Middleware checks who sends a request, what the caller may do, and how often.
type Middleware struct {
	Config

	// Request bodies have three separate byte budgets, so that neither unauthenticated clients nor users can keep an
	// operator from requesting a failover.
	ofStrangers, ofUsers, ofOperators *Shares

	waiting *Shares // event streams and blocking reads
	running *Shares // requests of users who are not operators
	writes  *Pacer
}

// New returns the middleware of a server.
func New(cfg Config) *Middleware {
	return &Middleware{
		Config:      cfg,
		ofStrangers: NewShares("request bodies", maxBodiesOfOne, maxBodiesOfOne/16),
		ofUsers:     BodyShares("request bodies"),
		ofOperators: BodyShares("request bodies"),
		waiting:     NewShares("event streams and blocking reads", maxWaiting, maxWaitingOfOne),
		running:     NewShares("requests", int64(cfg.Connections/2), int64(cfg.Connections/8)),
		writes:      NewPacer(cfg.WritesPerSecond, cfg.WriteBurst),
	}
}

// Handler answers an exchange or returns the error to answer with.
type Handler func(x *Exchange) error

// Route is one line of a route table.
type Route struct {
	Method, Path string // the path in the router's notation

	Access

	Since   int  // first minor version of the surface that has the route; 0 means all
	Acts    bool // changes something for the user, although its method only reads
	Waits   bool // a blocking read or a stream, without a request timeout
	OfNodes bool // called by nodes: no write limit and no idempotency key applies
	Local   bool // changes only the node that answers: it needs no leader, and may be repeated
	Done    int  // status for a retry of a request that succeeded, if its record is gone
	Handle  Handler

	// Serve replaces [Exchange.Serve] on a surface with checks of its own. It then has to
	// call it.
	Serve Handler
}

// Serve authorizes the caller and calls the handler of a route. The request timeout
// applies unless the route waits for a change.
func (x *Exchange) Serve(rt Route) error {
	policies, err := x.authorize(rt.Access)
	if err != nil {
		return err
	}

	if !x.reads() {
		if err := fsm.CheckText("reason", x.Query.Get("reason")); err != nil {
			return err
		}
	}

	if rt.Waits {
		return x.whileAllowed(policies, func() error {
			if x.reads() {
				return rt.Handle(x)
			}
			return x.once(rt)
		})
	}
	return x.Within(x.mw.Timeout, func() error {
		if rt.OfNodes { //mutant:nodes-are-paced
			return rt.Handle(x)
		}
		if rt.Local {
			return rt.Handle(x)
		}
		if rt.Public || x.reads() && !rt.Acts { //mutant:demoted-node-keeps-changes
			return x.once(rt)
		}
		return x.change(rt)
	})
}

// change calls the handler of a route that changes something. A demoted node relays the request to the leader
// instead, also if it learns of its demotion only from the refusal of the change.
func (x *Exchange) change(rt Route) error {
	if relayed, err := x.mw.Relay(x); relayed || err != nil {
		return err
	}
	refused := x.once(rt)
	if !x.demoted(refused) { //mutant:demotion-refuses-a-change
		return refused
	}
	if relayed, err := x.mw.Relay(x); relayed || err != nil {
		return err
	}
	return refused
}

// demoted reports whether the leader has refused the first change of a request because an
// operator has just taken this node's vote. This node then knows it, too.
func (x *Exchange) demoted(err error) bool {
	refused, ok := RefusedFor(err, fsm.ErrConflict)
	return ok && refused.Reason == fsm.DemotedForwards && !x.wrote && x.mw.Node.Linearize(x.Context()) == nil
}

// Keys of the values that a server gives to the contexts of its requests.
type (
	drainKey struct{}
	connKey  struct{}
)

// WithDrain returns a context for the requests of a server that stops when drain closes.
func WithDrain(ctx context.Context, drain <-chan struct{}) context.Context {
	return context.WithValue(ctx, drainKey{}, drain)
}

// Draining returns a channel that closes when the server stops, so that blocking reads
// can answer at once. It returns nil, which never closes, without a server.
func Draining(ctx context.Context) <-chan struct{} {
	ch, _ := ctx.Value(drainKey{}).(<-chan struct{})
	return ch
}

// WithConn returns a context for the requests on a connection.
func WithConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, connlimit.Of(c))
}

// Conn returns the connection of the request, on which to record who the client has proved to
// be. It is nil, and records nothing, if the listener does not count connections.
func (x *Exchange) Conn() *connlimit.Conn {
	c, _ := x.Context().Value(connKey{}).(*connlimit.Conn)
	return c
}

// reads reports whether the request's method changes nothing.
func (x *Exchange) reads() bool {
	switch x.Request.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return true
	}
	return false
}
