// Package connlimit limits the connections that a port accepts, both in total and per
// address. Strangers can then exhaust neither the process's file descriptors nor the
// port.
//
// A connection is unproven until its owner calls [Conn.Prove]. When the port is full, a
// new connection replaces the oldest unproven one. Without any, it replaces the one that
// has waited longest for its next request, first among clients without credentials.
//
// So connections without credentials cannot lock out a client with credentials, which
// proves itself within milliseconds. The connection of a node is never replaced.
package connlimit

import (
	"container/list"
	"crypto/tls"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
)

// Limits is how many connections a port accepts.
type Limits struct {
	Total      int // for all addresses
	Reserve    int // in addition to Total, for loopback and known addresses only
	PerAddress int // per address or IPv6 /64; does not apply to loopback and known addresses
	PerNode    int // connections of one node, see [Conn.ProveNode]; 0: no limit of its own
	Unproven   int // unproven connections, including those that wait for another request; 0: Total
}

// Config holds the settings of a [Listener].
type Config struct {
	Limits
	Known   func(netip.Addr) bool // reports whether a node has this address; nil: no address is known
	Refused func(Reason)          // called for every connection that is rejected or replaced; may be nil
}

// Reason says why a connection was rejected or closed.
type Reason string

// The values of [Reason].
const (
	PerAddress Reason = "address"   // too many connections from its address
	Total      Reason = "total"     // too many connections to the port
	Displaced  Reason = "displaced" // unproven or idle, and replaced by a new connection
)

// Reasons returns all values of [Reason].
func Reasons() []Reason { return []Reason{PerAddress, Total, Displaced} }

// Listener accepts connections within limits. Create it with [New].
type Listener struct {
	net.Listener
	cfg Config

	mu              sync.Mutex
	total           int
	sources         map[netip.Prefix]*source
	nodes           map[string][]*Conn // the oldest first
	unprovenTrusted *list.List         // like unproven, for loopback and known addresses
	unproven        *list.List         // of *Conn, the oldest first
	unprovenIdle    *list.List         // of unproven *Conn that wait for another request
	idle            *list.List         // of proven *Conn that wait for a request, the longest first
}

// source holds the connections of one address.
type source struct {
	count    int
	unproven *list.List
}

// New returns a listener that accepts connections from l within the limits of cfg.
func New(l net.Listener, cfg Config) *Listener {
	if cfg.Unproven == 0 {
		cfg.Unproven = cfg.Total
	}
	if cfg.Known == nil {
		cfg.Known = func(netip.Addr) bool { return false }
	}
	if cfg.Refused == nil {
		cfg.Refused = func(Reason) {}
	}
	return &Listener{
		Listener: l, cfg: cfg, sources: map[netip.Prefix]*source{}, nodes: map[string][]*Conn{},
		unprovenTrusted: list.New(), unproven: list.New(), unprovenIdle: list.New(), idle: list.New(),
	}
}

// Accept implements [net.Listener]. It returns a [*Conn].
func (l *Listener) Accept() (net.Conn, error) {
	for {
		raw, err := l.Listener.Accept()
		if err != nil {
			if outOfDescriptors(err) {
				l.makeRoom()
			}
			return nil, err
		}
		conn, displaced, refused := l.admit(raw)
		if displaced != nil {
			_ = displaced.Close() // its owner gets an error
			l.cfg.Refused(Displaced)
		}
		if refused == "" {
			return conn, nil
		}
		_ = raw.Close() // no request was read from it
		l.cfg.Refused(refused)
	}
}

// Count returns the number of open connections.
func (l *Listener) Count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.total
}

func outOfDescriptors(err error) bool {
	errno, ok := asErrno(err)
	return ok && (errno == syscall.EMFILE || errno == syscall.ENFILE)
}

// makeRoom closes one replaceable connection.
func (l *Listener) makeRoom() {
	l.mu.Lock()
	victim := l.victim()
	l.mu.Unlock()
	if victim != nil {
		_ = victim.Close()
		l.cfg.Refused(Displaced)
	}
}

// admit registers a new connection, or returns the reason to reject it. The caller must
// close displaced if it is not nil.
func (l *Listener) admit(raw net.Conn) (conn, displaced *Conn, refused Reason) {
	addr := addressOf(raw)
	trusted := addr.IsLoopback() || l.cfg.Known(addr)
	l.mu.Lock()
	defer l.mu.Unlock()
	key := PrefixOf(addr)
	from := l.sources[key]
	if from == nil {
		from = &source{unproven: list.New()}
	}
	room := l.cfg.Total
	if trusted {
		room += l.cfg.Reserve
	}

	// If the address or the port is at its limit, find a connection to replace.
	switch {
	case !trusted && from.count >= l.cfg.PerAddress: //mutant:address-without-bound
		displaced = oldestOf(from.unproven)
		if displaced == nil {
			return nil, nil, PerAddress
		}
	case l.total >= l.cfg.Total, l.unproven.Len()+l.unprovenTrusted.Len()+l.unprovenIdle.Len() >= l.cfg.Unproven: //mutant:unproven-after-a-request
		displaced = oldestOf(l.unproven, l.unprovenIdle, l.idle, l.unprovenTrusted) //mutant:no-room-for-the-proven,strangers-displace-nodes
		if trusted {
			displaced = l.victim()
		}
		if displaced == nil && l.total >= room {
			return nil, nil, Total
		}
	}
	if displaced != nil {
		l.drop(displaced)
	}

	// Count the new connection as unproven.
	conn = &Conn{Conn: raw, listener: l, key: key, unprovenList: l.unproven}
	if trusted {
		conn.unprovenList = l.unprovenTrusted
	}
	l.sources[key] = from
	l.total++
	from.count++
	conn.listUnproven(from)
	return conn, displaced, ""
}

// victim returns the connection that makes room for loopback, a known address or a descriptor.
func (l *Listener) victim() *Conn {
	return oldestOf(l.unproven, l.unprovenTrusted, l.unprovenIdle, l.idle)
}

// oldestOf returns the oldest connection of the first list that has one.
func oldestOf(lists ...*list.List) *Conn {
	for _, conns := range lists {
		if e := conns.Front(); e != nil {
			c, _ := e.Value.(*Conn)
			return c
		}
	}
	return nil
}

// drop unregisters a connection. The caller holds l.mu.
func (l *Listener) drop(c *Conn) {
	if c.dropped {
		return
	}
	c.dropped = true
	from := l.sources[c.key]
	l.total--
	from.count--
	if from.count == 0 {
		delete(l.sources, c.key)
	}
	c.unlist(from)
	l.nodes[c.name] = slices.DeleteFunc(l.nodes[c.name], func(other *Conn) bool { return other == c })
	if len(l.nodes[c.name]) == 0 {
		delete(l.nodes, c.name)
	}
}

// Conn is a connection that counts toward the limits until it is closed.
type Conn struct {
	net.Conn
	listener     *Listener
	key          netip.Prefix
	unprovenList *list.List // Listener.unproven or Listener.unprovenTrusted
	name         string     // of the node, once ProveNode has counted it

	proven         bool
	node           bool
	dropped        bool
	inUnproven     *list.Element // element of unprovenList
	inSource       *list.Element // element of source.unproven
	inIdle         *list.Element
	inUnprovenIdle *list.Element
}

// unlist removes the connection from all lists of replaceable connections.
func (c *Conn) unlist(from *source) {
	if c.inUnproven != nil {
		c.unprovenList.Remove(c.inUnproven)
		from.unproven.Remove(c.inSource)
		c.inUnproven = nil
		c.inSource = nil
	}
	if c.inIdle != nil {
		c.listener.idle.Remove(c.inIdle)
		c.inIdle = nil
	}
	if c.inUnprovenIdle != nil {
		c.listener.unprovenIdle.Remove(c.inUnprovenIdle)
		c.inUnprovenIdle = nil
	}
}

// listUnproven adds the connection to the end of the lists of unproven ones.
func (c *Conn) listUnproven(from *source) {
	c.inUnproven = c.unprovenList.PushBack(c)
	c.inSource = from.unproven.PushBack(c)
}

// Close implements [net.Conn].
func (c *Conn) Close() error {
	c.listener.mu.Lock()
	c.listener.drop(c)
	c.listener.mu.Unlock()
	return c.Conn.Close()
}

// Prover is the kind of client that has proved its identity on a connection.
type Prover int

// The values of [Prover].
const (
	User Prover = iota // a client with credentials
	Node               // a node of the deployment
)

// Prove records that the client has shown credentials. It does nothing on a nil Conn.
func (c *Conn) Prove(who Prover) {
	if c == nil {
		return
	}
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	if c.dropped || (c.proven && (c.node || who == User)) {
		return
	}
	c.unlist(c.listener.sources[c.key])
	c.proven = true
	c.node = who == Node
}

// ProveNode records that the client is the named node. Nothing else replaces the connections of a
// node. So if it has too many, this closes its oldest. It does nothing on a nil Conn.
func (c *Conn) ProveNode(name string) {
	if c == nil {
		return
	}
	c.Prove(Node)
	if oldest := c.listener.addNodeConn(c, name); oldest != nil {
		_ = oldest.Close() // its owner gets an error
		c.listener.cfg.Refused(Displaced)
	}
}

// addNodeConn adds a connection to those of a node, and returns the one that is too many.
func (l *Listener) addNodeConn(c *Conn, name string) (oldest *Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.dropped || c.name != "" || name == "" || l.cfg.PerNode == 0 {
		return nil
	}
	c.name = name
	l.nodes[name] = append(l.nodes[name], c)
	if len(l.nodes[name]) > l.cfg.PerNode { //mutant:one-node-holds-every-connection
		oldest = l.nodes[name][0]
		l.drop(oldest)
	}
	return oldest
}

// Idle records that the connection waits for its next request, or that a request has
// begun. It does nothing on a nil Conn.
func (c *Conn) Idle(waits bool) {
	if c == nil {
		return
	}

	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	from := c.listener.sources[c.key]
	switch {
	case c.dropped || c.node || (!waits && c.inUnproven != nil): //mutant:node-displaced
		// The connection cannot be replaced, or is in the right list already.
	case waits && c.proven:
		c.unlist(from)
		c.inIdle = c.listener.idle.PushBack(c)
	case waits:
		c.unlist(from)
		c.inUnprovenIdle = c.listener.unprovenIdle.PushBack(c)
	default:
		c.unlist(from)
		if !c.proven {
			c.listUnproven(from)
		}
	}
}

// Of returns the [Conn] inside conn, or nil if no [Listener] has accepted it.
func Of(conn net.Conn) *Conn {
	for {
		switch c := conn.(type) {
		case *Conn:
			return c
		case *tls.Conn:
			conn = c.NetConn()
		default:
			return nil
		}
	}
}
