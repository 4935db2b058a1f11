//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	// connectTimeout bounds how long librados looks for a monitor.
	connectTimeout = 5 * time.Second
	// operationTimeout bounds each request to a cluster. It is longer than the time after
	// which Ceph replaces a dead OSD by another one.
	operationTimeout = 30 * time.Second
)

// site is one Ceph cluster of the backend, and manages the connection to its pool.
type site struct {
	id      string
	cfg     SiteConfig
	names   naming
	monitor *monitor
	stalls  stallDetector // of the other site's mirror daemon
	rights  rightsChecker

	onlyProbes bool // it belongs to a [prober], which needs one connection

	trimBacklog    trimBacklog
	journalRepairs journalRepairs

	// Only for Nova's pool, see [site.quarantinedDisks].
	listingQuarantined atomic.Bool
	quarantined        atomic.Pointer[driverhost.Aside]

	mu           sync.Mutex
	identity     string       // of the storage that the site is bound to; empty if it is not bound
	pool         *pool        // nil if not connected
	dialing      *dialAttempt // the running attempt to connect, or nil
	closed       bool
	wasDenied    bool           // the last connection had no right to the pool
	asked        time.Time      // when the oldest running read of the report began
	answeredLate time.Time      // when a read of the report last ended too late
	retired      []*pool        // blocklisted or denied connections; calls may still use them
	users        sync.WaitGroup // calls that use a connection
	calls        int            // how many of those are in withPool
	sampleAfter  string         // the image id after which sampleImages reads
	contents     siteContents
	setup        siteSetup
	schedule     siteSchedule
	handles      sync.Map // of jobs, as keys, while their images are open
}

// pool is a connection to the pool of a site.
type pool struct {
	naming

	conn     *rados.Conn
	io       *rados.IOContext
	identity string
	user     string     // of the connection
	backend  string     // see [backendIn]
	granted  sync.Map   // its keys are the rights that the connection is known to have
	breaking sync.Mutex // held while conn breaks locks without a blocklist

	blocklistedUntil sync.Map // the time for each address that this connection has blocklisted

	kind       connectionKind
	siblings   []*pool // the site's connections by kind, see [pool.forCall]; nil for a single connection
	openImages *openImages

	space  atomic.Pointer[siteSpace] // as last read through any connection; only the standard one has it
	limits recentLimits

	// Exactly one of these is set. Each leads to the other handle of the same pool.
	deletions *pool // works in a full pool; see [pool.openForDeletions]
	ordinary  *pool

	unreadable *unreadableImages
	repairing  sync.Mutex // see [pool.repairJournal]; only that of the standard connection counts
}

// dialAttempt is an attempt to connect.
type dialAttempt struct {
	done chan struct{}
	pool *pool
	err  error
}

// connect returns the connection to the site. All callers share one attempt, which
// continues when ctx ends.
func (s *site) connect(ctx context.Context) (*pool, error) {
	s.mu.Lock()
	if s.pool != nil || s.closed {
		defer s.mu.Unlock()
		return s.pool, s.errClosed()
	}
	d := s.dialing
	if d == nil {
		d = &dialAttempt{done: make(chan struct{})}
		s.dialing = d
		go s.dial(d)
	}
	s.mu.Unlock()
	select {
	case <-d.done:
		return d.pool, d.err
	case <-ctx.Done():
		return nil, fmt.Errorf("site %s: connect: %w", s.id, context.Cause(ctx))
	}
}

func (s *site) dial(d *dialAttempt) {
	p, err := s.open()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		d.err = fmt.Errorf("site %s: %w", s.id, err)
	} else if s.closed {
		p.close()
		d.err = s.errClosed()
	} else {
		d.pool = p
		s.pool = p
		s.wasDenied = false
	}
	s.dialing = nil
	close(d.done)
}

// open makes a new connection. It checks the access only after a denial, because that read waits for an OSD.
func (s *site) open() (*pool, error) {
	s.mu.Lock()
	wasDenied := s.wasDenied
	s.mu.Unlock()
	if s.onlyProbes {
		return openPool(s.cfg, s.names, operationTimeout, standardConnection)
	}
	p, err := openConnections(s.cfg, s.names)
	if err != nil || !wasDenied {
		return p, err
	}
	if err := p.checkAccess(s.cfg); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func (s *site) errClosed() error {
	if s.closed {
		return fmt.Errorf("site %s: the driver is closed", s.id)
	}
	return nil
}

// openPool connects to a pool. commandTimeout bounds each command to a monitor or manager.
func openPool(cfg SiteConfig, names naming, commandTimeout time.Duration, kind connectionKind) (*pool, error) {
	conn, err := cfg.newConn()
	if err != nil {
		return nil, err
	}

	options := map[string]string{
		"client_mount_timeout": seconds(connectTimeout),
		"rados_mon_op_timeout": seconds(commandTimeout),
		"rados_osd_op_timeout": seconds(operationTimeout),

		// A deleted parent waits in the trash, and Ceph removes it with its last clone.
		"rbd_move_parent_to_trash_on_remove": "true",
	}
	maps.Copy(options, kind.options())
	if cfg.Keyring != "" {
		options["keyring"] = cfg.Keyring
	}
	for name, value := range options {
		if err := conn.SetConfigOption(name, value); err != nil {
			conn.Shutdown()
			return nil, fmt.Errorf("set %s: %w", name, err)
		}
	}

	if err := conn.Connect(); err != nil {
		conn.Shutdown()
		return nil, fmt.Errorf("connect: %w", err)
	}

	p := &pool{naming: names, conn: conn, user: cfg.User, kind: kind, unreadable: newUnreadableImages(cfg, names)}
	p.openImages = newOpenImages(p)
	if p.io, err = conn.OpenIOContext(cfg.Pool); err != nil {
		conn.Shutdown()
		return nil, fmt.Errorf("open pool %s: %w", cfg.Pool, err)
	}
	fsid, err := conn.GetFSID()
	if err != nil {
		p.close()
		return nil, fmt.Errorf("read the identity of the cluster: %w", err)
	}

	p.identity = fmt.Sprintf("%s/%d", fsid, p.io.GetPoolID())
	if p.backend, err = backendIn(conn, cfg); err != nil {
		p.close()
		return nil, err
	}
	if p.deletions, err = p.openForDeletions(cfg.Pool); err != nil {
		p.close()
		return nil, fmt.Errorf("open pool %s: %w", cfg.Pool, err)
	}

	// The short timeout comes last, so that slow monitors do not keep the site from connecting.
	if kind == snapshotConnection {
		if err := conn.SetConfigOption("rados_mon_op_timeout", seconds(monitorsWithin)); err != nil {
			p.close()
			return nil, fmt.Errorf("set rados_mon_op_timeout: %w", err)
		}
	}
	return p, nil
}

func seconds(d time.Duration) string { return fmt.Sprint(int(d.Seconds())) }

// close closes the connection, unless abandoned work still uses it. It then ends with the process.
func (p *pool) close() {
	if !p.unreadable.close() {
		return
	}
	if p.siblings == nil {
		p.disconnect()
	}
	for _, sibling := range p.siblings {
		sibling.disconnect()
	}
}

func (p *pool) disconnect() {
	p.openImages.awaitRemoval()
	if p.deletions != nil {
		p.deletions.io.Destroy()
	}
	p.io.Destroy()
	p.conn.Shutdown()
}

// withPool calls do with the connection that ctx permits. If another client has blocklisted it, the next call
// connects again. Its token then decides whether it may still change anything. So does the next call
// after Ceph has denied the pool, because only a new connection gets corrected rights at once.
func (s *site) withPool(ctx context.Context, do func(*pool) error) error {
	p, err := s.connect(ctx)
	if err != nil {
		return err
	}
	if err := s.beginCall(); err != nil {
		return err
	}
	defer s.endCall()
	err = do(p.forCall(ctx))
	switch cephCode(err) {
	case codeBlocklisted:
		s.retire(p, err)
	case codeDenied:
		if denial := p.checkAccess(s.cfg); denial != nil {
			s.retire(p, denial)
			err = fmt.Errorf("site %s: %w", s.id, denial)
		}
	}
	return withErrno(err)
}

// beginCall counts a call as a user of the site's connections, until endCall.
func (s *site) beginCall() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return s.errClosed()
	}
	if s.calls >= maxSiteCalls {
		return fmt.Errorf("site %s: %w", s.id, errTooManyCalls)
	}
	s.calls++
	s.users.Add(1)
	return nil
}

func (s *site) endCall() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls--
	s.users.Done()
}

// retire makes the next call connect again.
func (s *site) retire(p *pool, cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pool == p.standard() {
		s.retired = append(s.retired, s.pool)
		s.pool = nil
		s.wasDenied = cephCode(cause) == codeDenied
	}
}

// bind notes which storage the site must have. An empty identity changes nothing.
func (s *site) bind(identity string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if identity != "" {
		s.identity = identity
	}
}

func (s *site) boundIdentity() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.identity
}

// refuseCalls makes all further calls fail.
func (s *site) refuseCalls() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

// close waits for the calls that use the connections, then closes them. It does not wait for
// a cluster that does not answer: what is on its way there ends with the process. Nor does it wait
// for [site.checkSchedule], because a manager that is down would then delay every shutdown.
func (s *site) close() {
	s.refuseCalls()
	if s.isOverdue() {
		return
	}
	s.users.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pool != nil {
		s.retired = append(s.retired, s.pool)
	}
	for _, p := range s.retired {
		p.close()
	}
	s.pool = nil
	s.retired = nil
}
