package gossip

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/memberlist"

	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

const (
	// maxJoinInterval is the longest pause between two attempts to reach missing peers. The
	// first pause is twice minJoinInterval, and each further one doubles. A node that sees no
	// other node tries three times as often as maxJoinInterval.
	maxJoinInterval = 3 * time.Second
	minJoinInterval = 250 * time.Millisecond
	// joinFailuresBeforeWarning is how many rounds in a row may fail before the node logs a warning.
	// Nodes that start together find each other in the second or third round.
	joinFailuresBeforeWarning = 4
	// joinsPerRound limits the addresses that the node tries per round, because each dead
	// address costs dialTimeout.
	joinsPerRound = 8
	dialTimeout   = 2 * time.Second
	// leaveTimeout is how long a stopping node waits for another node to receive its
	// leave message. The other nodes detect the loss anyway.
	leaveTimeout = 500 * time.Millisecond
	// maxForeignDeployments limits how many other deployments the node remembers. It logs each
	// of them only once.
	maxForeignDeployments = 64
	// logLines limits memberlist's log lines within logEvery, because anyone can cause a
	// line with one packet.
	logLines = 20
	logEvery = 10 * time.Second
	maxLine  = 512 // bytes
)

// memberlist panics on metadata that is longer than it accepts.
var _ [memberlist.MetaMaxSize - identity.MaxMeta]struct{}

// Config holds the settings with which a node finds the others. Fields without a default
// are required.
type Config struct {
	Bind            string                 // host:port for TCP and UDP; port 0 selects a free one
	Advertise       string                 // ip:port that the others use; default: the listening address
	Node            string                 // the name of this node
	Meta            identity.Meta          // what this node tells the others about itself
	Seeds           []string               // host:port of some other nodes; the node's own address is ignored
	Resolver        Resolver               // of the seeds' names; default: the system's
	KnownAddresses  func() []string        // returns further addresses, from the replicated state; optional
	IsMember        func(node string) bool // reports whether a node is registered; default: no node is
	Keys            [][]byte               // decrypt gossip; the first one also encrypts; none: plain text
	IsMemberAddress func(netip.Addr) bool  // reports whether a member has registered the address; optional
	Refused         func(connlimit.Reason) // called for every stream that is rejected or displaced; optional
	Logger          hclog.Logger

	// ProbeEvery is the time between two probes of other nodes, at least 300ms. A node has half
	// of it to answer.
	ProbeEvery time.Duration
}

// Resolver returns the IP addresses of a host, as a [net.Resolver] does.
type Resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
}

// List tells which nodes exist, where they are, and whether they seem to be alive. All of
// this is a hint: no guarantee may depend on it.
type List struct {
	list           *memberlist.Memberlist
	delegate       *delegate
	addr           string // ip:port that the others use
	seeds          []string
	resolver       Resolver
	knownAddresses func() []string
	logger         hclog.Logger
	keys           *memberlist.Keyring // nil: gossip is unencrypted

	update  sync.Mutex             // serializes UpdateMeta
	problem atomic.Pointer[string] // see [List.Problem]; never nil
}

// New starts to listen, but contacts no other node before Run. A caller that does not
// call Run must call Close.
func New(cfg Config) (*List, error) {
	if err := errors.Join(identity.ValidateName("node", cfg.Node), checkKeys(cfg.Keys)); err != nil {
		return nil, err
	}
	meta, err := cfg.Meta.Encode()
	if err != nil {
		return nil, err
	}

	g := &List{
		seeds:          slices.Clone(cfg.Seeds),
		resolver:       cmp.Or[Resolver](cfg.Resolver, net.DefaultResolver),
		knownAddresses: cfg.KnownAddresses,
		logger:         cfg.Logger.Named("gossip"),
	}
	g.problem.Store(new(string))
	if g.knownAddresses == nil {
		g.knownAddresses = func() []string { return nil }
	}
	g.delegate = newDelegate(cfg, meta, g.logger)

	listConfig, err := memberlistConfig(cfg, g.delegate)
	if err != nil {
		return nil, err
	}
	g.keys = listConfig.Keyring
	if err := g.SetKeys(cfg.Keys); err != nil {
		return nil, err
	}

	transport, err := newTransport(listConfig, cfg.IsMemberAddress, cfg.Refused)
	if err != nil {
		return nil, fmt.Errorf("gossip address %q: %w", cfg.Bind, err)
	}
	listConfig.Transport = transport
	g.list, err = memberlist.Create(listConfig)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("gossip address %q: %w", cfg.Bind, err), transport.Shutdown())
	}
	g.addr = g.list.LocalNode().Address()
	return g, nil
}

// memberlistConfig returns settings that detect a failed node within one or two seconds.
// Faster settings would report live nodes as dead whenever a busy machine answers late.
func memberlistConfig(cfg Config, view *delegate) (*memberlist.Config, error) {
	host, port, err := splitIPPort("gossip address", cfg.Bind)
	if err != nil {
		return nil, err
	}

	c := memberlist.DefaultLANConfig()
	c.Name = cfg.Node
	c.BindAddr = host
	c.BindPort = port
	c.AdvertisePort = port
	if cfg.Advertise != "" {
		c.AdvertiseAddr, c.AdvertisePort, err = splitIPPort("gossip advertise address", cfg.Advertise)
		if err != nil {
			return nil, err
		}
	}

	if len(cfg.Keys) > 0 {
		if c.Keyring, err = memberlist.NewKeyring(nil, cfg.Keys[0]); err != nil {
			return nil, fmt.Errorf("gossip key of %d bytes: %w", len(cfg.Keys[0]), err)
		}
	}

	c.EnableCompression = false // checkPacket rejects compressed messages
	c.TCPTimeout = dialTimeout
	c.ProbeInterval = max(cfg.ProbeEvery, 300*time.Millisecond)
	c.ProbeTimeout = c.ProbeInterval / 2
	c.SuspicionMult = 3
	c.GossipInterval = 200 * time.Millisecond // probes carry news, too
	// The full exchange repairs what lost messages have missed, such as a node's new
	// address.
	c.PushPullInterval = 10 * time.Second
	// Without this setting, memberlist rejects a crashed node that returns at a new
	// address.
	c.DeadNodeReclaimTime = 5 * time.Second

	c.Delegate = view
	c.Events = view
	c.Alive = view
	c.Merge = view
	c.LogOutput = newMemberlistLog(view.logger)
	return c, nil
}

// splitIPPort rejects host names, because memberlist would treat one as "any address".
func splitIPPort(field, addr string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil || net.ParseIP(host) == nil {
		return "", 0, fmt.Errorf("%s %q: must be an IP address and a port, as in 192.0.2.1:9778", field, addr)
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("%s %q: the port must be 0 to 65535", field, addr)
	}
	return host, int(number), nil
}

// Run joins the other nodes, and retries whenever one is missing, until ctx ends. It then
// announces that this node leaves, and closes gossip.
func (g *List) Run(ctx context.Context) error {
	failed := 0
	wait := minJoinInterval
	for ctx.Err() == nil {
		err := g.join(ctx)
		if err == nil {
			failed = 0
		} else {
			failed++
		}

		// Report a failure that lasts.
		if failed == joinFailuresBeforeWarning {
			g.logger.Warn("some seeds unreachable, retrying", "error", err)
		}
		problem := ""
		if failed >= joinFailuresBeforeWarning && g.isAlone() {
			problem = explainJoinError(err)
		}
		g.problem.Store(&problem)

		// Back off, but less while this node sees no other.
		wait = min(2*wait, maxJoinInterval)
		if g.isAlone() {
			wait = min(wait, maxJoinInterval/3)
		}
		select {
		case <-time.After(jitter(wait)):
		case <-ctx.Done():
		}
	}
	if err := g.list.Leave(leaveTimeout); err != nil {
		g.logger.Debug("gossip did not confirm the leave", "error", err)
	}
	return g.Close()
}

// Problem returns why this node has found no other one in its last attempts. It is empty
// while this node sees another one, or has not tried for long enough.
func (g *List) Problem() string { return *g.problem.Load() }

// explainJoinError returns an error of [List.join] for users. A node closes a stream that none of
// its keys decrypts, without an answer.
func explainJoinError(err error) string {
	text := identity.ShortText(err.Error())
	if errors.Is(err, io.EOF) || strings.HasSuffix(text, io.EOF.Error()) {
		text += ": if a node runs there, give this one the same gossip.key_file"
	}
	return text
}

// Close stops gossip at once, without telling the other nodes.
func (g *List) Close() error {
	if err := g.list.Shutdown(); err != nil {
		return fmt.Errorf("close gossip: %w", err)
	}
	return nil
}

// jitter varies a pause by up to a quarter, so that nodes that started together do not
// act together.
func jitter(d time.Duration) time.Duration {
	return d - d/4 + rand.N(d/2+1)
}

// join contacts the known addresses at which it sees no live node.
func (g *List) join(ctx context.Context) error {
	missing := g.missingAddresses(ctx)
	rand.Shuffle(len(missing), func(i, j int) { missing[i], missing[j] = missing[j], missing[i] })
	var errs []error
	for _, addr := range missing[:min(len(missing), joinsPerRound)] {
		if ctx.Err() != nil {
			break
		}
		errs = append(errs, g.joinOne(addr))
	}
	return errors.Join(errs...)
}

// joinOne exchanges the lists with one node.
func (g *List) joinOne(addr string) error {
	_, err := g.list.Join([]string{addr})
	return cmp.Or(errors.Unwrap(err), err) // without memberlist's wrapper around a single error
}

// missingAddresses returns the addresses of seeds, registered nodes and dead peers at which it
// sees no live peer. It includes dead peers because memberlist forgets them.
func (g *List) missingAddresses(ctx context.Context) []string {
	wanted := slices.Concat(g.seeds, g.knownAddresses())
	alive := make(map[string]bool)
	for _, peer := range g.Peers() {
		if peer.Alive {
			alive[peer.Addr] = true
		} else {
			wanted = append(wanted, peer.Addr)
		}
	}
	var missing []string
	for _, name := range wanted {
		for _, addr := range g.resolve(ctx, name) {
			if !alive[addr] && !slices.Contains(missing, addr) {
				missing = append(missing, addr)
			}
		}
	}
	return missing
}

// resolve returns the ip:port pairs of a host:port, because peers are listed by IP
// address. It returns a name that it cannot resolve unchanged, so that Join reports the
// error.
func (g *List) resolve(ctx context.Context, name string) []string {
	host, port, err := net.SplitHostPort(name)
	if err != nil {
		return []string{name}
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	ips, err := g.resolver.LookupHost(ctx, host)
	if err != nil || len(ips) == 0 {
		return []string{name}
	}
	addrs := make([]string, len(ips))
	for i, ip := range ips {
		addrs[i] = net.JoinHostPort(ip, port)
	}
	return addrs
}

func (g *List) isAlone() bool {
	alive := 0
	for _, peer := range g.Peers() {
		if peer.Alive {
			alive++
		}
	}
	return alive <= 1
}

// Addr returns the ip:port that the others use.
func (g *List) Addr() string { return g.addr }

// Peers returns all listed nodes, including this one and dead ones, sorted by name.
func (g *List) Peers() []identity.Peer { return g.delegate.list() }

// Peer returns the listed node with the given name.
func (g *List) Peer(id string) (identity.Peer, bool) { return g.delegate.find(id) }

// UpdateMeta publishes new metadata of this node. It blocks for up to half a second, and
// rejects a change of the deployment.
func (g *List) UpdateMeta(meta identity.Meta) error {
	raw, err := meta.Encode()
	if err != nil {
		return err
	}
	if meta.Deployment != g.delegate.deployment {
		return fmt.Errorf("deployment %q: a node of %q cannot change it", meta.Deployment, g.delegate.deployment)
	}
	g.update.Lock()
	defer g.update.Unlock()
	g.delegate.setMeta(raw)
	if err := g.list.UpdateNode(leaveTimeout); err != nil {
		// The next full exchange carries the update.
		g.logger.Debug("gossip did not confirm the update", "error", err)
	}
	return nil
}

// memberlistLog forwards memberlist's log lines at their level. It drops the lines about
// nodes of other deployments, because delegate has logged those once.
type memberlistLog struct {
	to    hclog.Logger
	lines connlimit.LogLimit
}

func newMemberlistLog(to hclog.Logger) *memberlistLog {
	return &memberlistLog{to: to, lines: connlimit.LogLimit{Every: logEvery, Most: logLines}}
}

// Write implements [io.Writer]. Each call from memberlist contains one line.
func (l *memberlistLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(errForeign.Error())) {
		return len(line), nil
	}

	suppressed, ok := l.lines.Allow(time.Now())
	if suppressed > 0 {
		l.to.Warn("suppressed lines of memberlist", "lines", suppressed)
	}
	if !ok {
		return len(line), nil
	}

	text := strings.TrimSpace(strings.ToValidUTF8(string(line[:min(len(line), maxLine)]), "?"))
	if i := strings.Index(text, "["); i >= 0 {
		text = text[i:] // skip the timestamp
	}
	tag, text, _ := strings.Cut(text, " ")
	text = strings.TrimPrefix(text, "memberlist: ")

	switch tag {
	case "[ERR]", "[WARN]":
		l.to.Warn(text)
	case "[INFO]":
		l.to.Info(text)
	default:
		l.to.Debug(text)
	}
	return len(line), nil
}
