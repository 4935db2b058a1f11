package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/julienschmidt/httprouter"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/auth/session"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cinder"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/ui"
	v1 "github.com/lockstep-storage/lockstep/api/internal/v1"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
)

// Limits of every server.
const (
	defaultRequestTimeout = 30 * time.Second
	defaultConnections    = 4096
	readHeaderTimeout     = 10 * time.Second
	idleTimeout           = 2 * time.Minute
	maxHeaderBytes        = 20 << 10 // a Keystone token can take 16 KiB //mutant:headers-without-bound
	shutdownGrace         = 10 * time.Second
	restTimeout           = time.Second            // to discard the rest of a body that the handler did not read //mutant:unwanted-body-holds-its-connection
	silentGrace           = 100 * time.Millisecond // for a new connection to send its first request during shutdown
)

// Config holds the parameters and callbacks of a [Server].
type Config struct {
	Node       Node         // required
	Logger     hclog.Logger // nil logs nothing
	Deployment string       // required: requests from peers must name it
	Version    string       // build version

	// Certificates prove the identity of other nodes. If nil, the server accepts every
	// request that names the deployment as coming from one of its nodes.
	Certificates Certificates

	// Peers passes the changes of users on to the leader while an operator has taken this
	// node's vote. If nil, the node tries to commit them itself.
	Peers *PeerClient

	// Authenticator identifies users by their tokens. If nil, the server trusts the name
	// that a client gives, as Cinder's noauth does.
	Authenticator auth.Authenticator

	// Sessions has the sessions of the pages. If nil, only this server knows them, and only until it stops.
	Sessions *session.Store

	// Admin reports whether a noauth user has the role admin. Other users have the role
	// member. If nil, every noauth user may do everything, as in Cinder.
	Admin func(user string) bool

	// Policies returns the rules for what users may do. Nil means the default policies.
	Policies func() *auth.Policies

	// Proxies are the addresses of load balancers. Only their forwarded headers count.
	Proxies []netip.Prefix

	// RequestTimeout bounds one request, including the wait for an election. Zero means
	// 30 s.
	RequestTimeout time.Duration

	// WritesPerSecond and WriteBurst limit the writes of each project: the average rate
	// and the burst. Operators are exempt. Zero means no limit.
	WritesPerSecond, WriteBurst int

	// Connections is the listener's connection limit. Ordinary users' requests use at
	// most half of it, and one user's at most an eighth. Operators are exempt. Zero
	// means 4096.
	Connections int

	// Local returns the host of this node's service in a cluster, or "" if the node does
	// not serve the cluster now. Nil means that it never does.
	Local func(cluster string) string

	// Manageable lists the volumes that could be adopted at the current site of a
	// cluster or a standalone service: the first ones after a reference, and at most
	// limit. Nil means none.
	Manageable func(ctx context.Context, cluster, after string, limit int) ([]Existing, error)

	// ManageableSnapshots is like Manageable, for snapshots.
	ManageableSnapshots func(ctx context.Context, cluster, after string, limit int) ([]ExistingSnapshot, error)

	// CheckBackup has a member of a cluster check that a volume backup's chain and key exist. It returns the
	// backup's fault, or "". An error means that no member could tell. If nil, every backup passes.
	CheckBackup func(ctx context.Context, cluster, id string) (fault string, err error)

	// PeerTimeout returns how long this node may take to answer a method of a peer. If it is nil or
	// returns 0, RequestTimeout applies.
	PeerTimeout func(method string) time.Duration

	// PreviewImport returns what the check of an import would report about the volumes of a cluster
	// after one, and changes nothing. If nil, the storage counts as not checked.
	PreviewImport func(ctx context.Context, cluster, after string) (fsm.ReportChecked, error)

	// BackupCatalogs reads the catalogs of the node's backup stores. If nil, such requests are refused.
	BackupCatalogs BackupCatalogs

	// LostWrites is like Manageable, for the copies that only one site has.
	LostWrites func(ctx context.Context, cluster, site, after string, limit int) ([]LostCopy, error)

	// EstimateReturns asks a member what capacity the returns to recovery points of a forced failover would need.
	// If nil, a dry run lacks that check.
	EstimateReturns func(ctx context.Context, scope preflight.ReturnScope) (preflight.ReturnCapacity, error)

	// Disks asks a member of a cluster about the disks that Nova keeps itself. If nil, a dry run finds no disk.
	Disks func(ctx context.Context, q DiskQuestion) (DiskAnswer, error)

	// Connect makes the driver of a cluster connect a server to a volume, and returns how
	// to reach it. Nil means that no driver does that.
	Connect func(ctx context.Context, cluster string, c Connection) (json.RawMessage, error)

	// Barbican has the keys. If nil, requests that need a key or a certificate are refused.
	Barbican Barbican

	// SkipSignatures lets a signed image pass like any other.
	SkipSignatures bool

	// VolumeKeys finds out within some time which keys a failover would lack. It may be nil.
	VolumeKeys func(ctx context.Context, cluster, group, target string, within time.Duration) preflight.KeyReport

	// Glance has the images. If nil, requests that name an image are refused.
	Glance Glance

	// NovaAttachment asks Nova, with a user's token, for the ID of the attachment by which a
	// server uses a volume. It returns "" without one. Nil means that there is no Nova.
	NovaAttachment func(ctx context.Context, token, server, volume string) (string, error)

	// Compute is Nova, with the node's own account. The server reads from it for the plans of servers,
	// and marks repaired hosts as up. Nil means that there is no Nova.
	Compute instances.Compute

	// DefaultZone is the availability zone of a new volume or group for which nothing else
	// names one. Empty means any.
	DefaultZone string

	// ZoneFallback lets a request for an unknown zone count as one that names none.
	ZoneFallback bool

	// Placement has the filters and weighers that choose a pool. Nil means Cinder's defaults.
	Placement *scheduler.Rules

	// Recalled returns the last contacts that restarted members have on disk. A preflight uses them
	// while no member of the cluster has measured. It may be nil.
	Recalled func(cluster string) []Replication

	// Reaches returns nil if some member of the cluster can execute a planned failover
	// from one site to the other, and every live member can follow it there. Otherwise the
	// error names the members, the reasons and what to do. An empty from checks the target
	// alone. A nil function skips the check.
	Reaches func(ctx context.Context, cluster, from, to string) error

	// Prepare lets a driver work for a planned failover from a site, right before the command is
	// proposed. It must return when ctx ends. It may be nil.
	Prepare func(ctx context.Context, cmd fsm.RequestFailover, from string)

	// Replication returns what a member of a cluster last measured of its replication
	// targets, preferably the member on this node. Nil means nothing.
	Replication func(cluster string) []Replication

	// Lags returns, by site, the lag in each minute of the last day, the newest last. It may be nil.
	Lags func(cluster string, now time.Time) map[string][]preflight.LagStep

	// HourlyLags is like Lags for each hour of 30 days.
	HourlyLags func(cluster string, now time.Time) map[string][]preflight.LagStep

	// LastServerPlan returns what a periodic check has last found about the instances in a forced failover of a
	// cluster to a target. It must not wait for Nova. The plan is empty if nothing is known, as with nil.
	LastServerPlan func(cl *fsm.Cluster, target string) instances.Plan

	// LastUnselectedServers returns the ids of the instances for which that check has found only disks of Nova, and
	// no records of them. It must not wait for Nova. Nil means none.
	LastUnselectedServers func() []string

	// RenewCertificate checks a certificate in PEM, and makes it the node's. It is nil without TLS.
	RenewCertificate func(certificate []byte) error

	// AnswerGuard answers the lease request of a compute host's guard, or returns [ErrUnknownGuard].
	// If nil, guards are refused.
	AnswerGuard func(request []byte) ([]byte, error)

	// GuardIsDown reports whether a compute host's guard has stopped renewing its lease here. It may be nil.
	GuardIsDown func(host string) bool

	// Keys returns the ids of the node's keys for the secrets of drivers. Nil means none.
	Keys func() []string

	// Sealer keeps the secrets of records that move in or out, and opens the connection info of attachments.
	// If nil, such records are refused, and each read of an attachment asks a driver.
	Sealer Sealer

	// Space returns the size and the free space of the site in use in GiB, as this node's
	// service in a cluster last measured them. A value below zero is unknown. Nil means
	// that all are.
	Space func(cluster string) (total, free float64)

	// LogLevel returns the log level of a node, which may be this one. It first changes
	// the level to set, unless set is [hclog.NoLevel]. If nil, the server knows only
	// this node and its Logger.
	LogLevel func(ctx context.Context, node string, set hclog.Level) (hclog.Level, error)

	// Audit records the answer to a user who asked for a change, or whom the node refused.
	// The answer waits for it, so it must return soon. Nil means that only Logger gets it.
	Audit func(Decision)

	// Ready returns why the node is not ready. If nil, the server derives it from the
	// node's [Status].
	Ready func() error

	// ServesUsers reports whether a node that is not ready should still get requests from a load
	// balancer, because only some of its backends have failed. It may be nil.
	ServesUsers func() bool

	// Metrics is the registry that the server adds its metrics to and that /metrics
	// shows. Nil means a new registry.
	Metrics *prometheus.Registry
}

// Server answers HTTP requests for one node.
type Server struct {
	cfg     Config
	node    Node
	log     hclog.Logger
	web     *web.Middleware
	cinder  *cinder.Handlers
	v1      *v1.Handlers
	ui      *ui.Handlers
	routes  []web.Route // of every surface; the server answers 404 to everything else
	router  *httprouter.Router
	metrics *metrics

	decisions *web.Decisions
	// asked counts the bytes of requests from nodes. Its own budget keeps users from
	// delaying a lease renewal.
	asked *web.Shares
	// guardBodies does the same for the guards of compute hosts.
	guardBodies *web.Shares

	described func() (description, error) // built on first use
}

// New returns a server for cfg. It fails if cfg lacks a required field or if the
// registry already holds another server's metrics.
func New(cfg Config) (*Server, error) {
	if cfg.Node == nil {
		return nil, errors.New("api: Node is required")
	}
	if cfg.Deployment == "" {
		return nil, errors.New("api: Deployment is required")
	}
	if cfg.RequestTimeout < 0 {
		return nil, fmt.Errorf("api: RequestTimeout %s must not be negative", cfg.RequestTimeout)
	}

	cfg.setDefaults()
	s := &Server{cfg: cfg, node: cfg.Node, log: cfg.Logger.Named("api"), asked: web.BodyShares("questions of nodes"), decisions: web.NewDecisions()}
	s.guardBodies = web.BodyShares("requests of guards")

	var err error
	if s.metrics, err = newMetrics(cfg.Metrics); err != nil {
		return nil, fmt.Errorf("api: register metrics: %w", err)
	}
	if err := s.addSurfaces(); err != nil {
		return nil, fmt.Errorf("api: %w", err)
	}

	s.described = sync.OnceValues(s.describe)
	s.router = s.newRouter()
	return s, nil
}

func (s *Server) measured(cluster string) []preflight.Measurement {
	known := s.cfg.Replication(cluster)
	if len(known) == 0 && s.cfg.Recalled != nil {
		known = s.cfg.Recalled(cluster)
	}
	return v1.Measurements(known)
}

// addSurfaces creates the handlers of every surface and collects their routes.
func (s *Server) addSurfaces() error {
	s.web = web.New(web.Config{
		Node: s.node, Log: s.log, Timeout: s.cfg.RequestTimeout,
		Authenticator: s.cfg.Authenticator, Admin: s.cfg.Admin, Policies: s.cfg.Policies, Reaches: s.cfg.Reaches, Relay: s.relay, VolumeKeys: s.cfg.VolumeKeys,
		WritesPerSecond: s.cfg.WritesPerSecond, WriteBurst: s.cfg.WriteBurst, Connections: s.cfg.Connections,
		Measured: s.measured, KnownNodes: s.knownNodes, Prepare: s.cfg.Prepare, Proxies: s.cfg.Proxies, FromItself: s.fromItself,
	})

	var unseal func(context.Context, string) (string, error)
	if s.cfg.Sealer != nil {
		unseal = s.cfg.Sealer.Unseal
	}
	var err error
	if s.cinder, err = cinder.New(kit.Config{
		Log: s.log, Local: s.cfg.Local, Space: s.cfg.Space, LogLevel: s.cfg.LogLevel,
		Glance: s.cfg.Glance, NovaAttachment: s.cfg.NovaAttachment, DefaultZone: s.cfg.DefaultZone, ManageableSnapshots: s.cfg.ManageableSnapshots,
		ZoneFallback: s.cfg.ZoneFallback, Placement: cmp.Or(s.cfg.Placement, new(scheduler.DefaultRules())), ServerHost: s.cfg.serverHost,
		Barbican: s.cfg.Barbican, SkipSignatures: s.cfg.SkipSignatures, Unseal: unseal, Compute: s.cfg.Compute,
		Manageable: func(ctx context.Context, cluster, after string, limit int) ([]kit.Existing, error) {
			found, err := s.cfg.Manageable(ctx, cluster, after, limit)
			return cinder.Convert[kit.Existing](found), err
		},
		Connect: func(ctx context.Context, cluster string, c kit.Connection) (json.RawMessage, error) {
			return s.cfg.Connect(ctx, cluster, Connection(c))
		},
	}); err != nil {
		return err
	}

	if s.v1, err = v1.New(v1.Config{
		CheckBackup: s.cfg.CheckBackup, CheckKey: s.cfg.checkKey, RestoreForOwner: s.cfg.restoreForOwner, Disks: s.cfg.Disks,
		Node: s.node, Log: s.log, Deployment: s.cfg.Deployment, Version: s.cfg.Version, Timeout: s.cfg.RequestTimeout, Compute: s.cfg.Compute,
		GuardIsDown: s.cfg.GuardIsDown,
		Ready:       s.whyNotReady, Replication: s.cfg.Replication, Keys: s.cfg.Keys, Sealer: s.cfg.Sealer, ConnectionInfo: s.cinder.ConnectionInfo,
		LostWrites: s.cfg.LostWrites, PreviewImport: s.cfg.PreviewImport, Lags: s.cfg.Lags, RenewCertificate: s.cfg.RenewCertificate,
		BackupCatalogs: s.cfg.BackupCatalogs, HourlyLags: s.cfg.HourlyLags, Measured: s.measured, KnownNodes: s.knownNodes, LastServerPlan: s.cfg.LastServerPlan,
		LastUnselectedServers: s.cfg.LastUnselectedServers, EstimateReturns: s.cfg.EstimateReturns,
	}); err != nil {
		return err
	}

	if s.ui, err = ui.New(ui.Config{Inside: s.inside, Changed: s.changed, LogIn: logIn(s.cfg.Authenticator), Sessions: s.cfg.Sessions}); err != nil {
		return err
	}

	s.routes = slices.Concat(s.plainRoutes(), s.v1.Routes(), s.cinder.Routes(), s.ui.Routes())
	return web.CheckAccess(s.routes)
}

// setDefaults sets every optional field that New was not given.
func (cfg *Config) setDefaults() {
	cfg.RequestTimeout = cmp.Or(cfg.RequestTimeout, defaultRequestTimeout)
	cfg.Connections = cmp.Or(cfg.Connections, defaultConnections)

	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	cfg.setDriverDefaults()

	if cfg.Audit == nil {
		cfg.Audit = func(Decision) {}
	}
	if cfg.Policies == nil {
		cfg.Policies = auth.DefaultPolicies
	}
	if cfg.Sessions == nil {
		cfg.Sessions = session.New(session.Config{})
	}
	if cfg.Metrics == nil {
		cfg.Metrics = prometheus.NewRegistry()
	}
	if cfg.LogLevel == nil {
		cfg.LogLevel = cfg.ownLogLevel
	}
}

// setDriverDefaults sets each missing callback to one that answers like a node without drivers.
func (cfg *Config) setDriverDefaults() {
	if cfg.Local == nil {
		cfg.Local = func(string) string { return "" }
	}
	if cfg.Manageable == nil {
		cfg.Manageable = func(context.Context, string, string, int) ([]Existing, error) { return nil, nil }
	}
	if cfg.ManageableSnapshots == nil {
		cfg.ManageableSnapshots = func(context.Context, string, string, int) ([]ExistingSnapshot, error) { return nil, nil }
	}
	if cfg.PeerTimeout == nil {
		cfg.PeerTimeout = func(string) time.Duration { return 0 }
	}
	if cfg.PreviewImport == nil {
		cfg.PreviewImport = func(context.Context, string, string) (fsm.ReportChecked, error) {
			return fsm.ReportChecked{Done: true, Unchecked: "the storage"}, nil
		}
	}
	if cfg.Disks == nil {
		cfg.Disks = func(context.Context, DiskQuestion) (DiskAnswer, error) { return DiskAnswer{}, nil }
	}
	if cfg.LostWrites == nil {
		cfg.LostWrites = func(context.Context, string, string, string, int) ([]LostCopy, error) { return nil, nil }
	}
	if cfg.Keys == nil {
		cfg.Keys = func() []string { return nil }
	}
	if cfg.CheckBackup == nil {
		cfg.CheckBackup = func(context.Context, string, string) (string, error) { return "", nil }
	}
	if cfg.Connect == nil {
		cfg.Connect = func(context.Context, string, Connection) (json.RawMessage, error) { return nil, errors.ErrUnsupported }
	}
	if cfg.Lags == nil {
		cfg.Lags = func(string, time.Time) map[string][]preflight.LagStep { return nil }
	}
	if cfg.HourlyLags == nil {
		cfg.HourlyLags = func(string, time.Time) map[string][]preflight.LagStep { return nil }
	}
	if cfg.LastServerPlan == nil {
		cfg.LastServerPlan = func(*fsm.Cluster, string) instances.Plan { return instances.Plan{} }
	}
	if cfg.LastUnselectedServers == nil {
		cfg.LastUnselectedServers = func() []string { return nil }
	}
	if cfg.Replication == nil {
		cfg.Replication = func(string) []Replication { return nil }
	}
	if cfg.Space == nil {
		cfg.Space = func(string) (total, free float64) { return -1, -1 }
	}
}

func (cfg *Config) serverHost(ctx context.Context, id string) (host, project string, err error) {
	if cfg.Compute == nil {
		return "", "", errors.ErrUnsupported
	}
	server, err := cfg.Compute.Server(ctx, id)
	return server.Host, server.Project, err
}

func (cfg *Config) checkKey(ctx context.Context, id string) error {
	if cfg.Barbican == nil {
		return errors.New("this node has no auth.keystone in its configuration")
	}
	_, err := cfg.Barbican.Secret(ctx, "", id)
	return err
}

func (cfg *Config) restoreForOwner(ctx context.Context, b *fsm.VolumeBackup, v *fsm.Volume, commit func(key string) error) error {
	return kit.RestoreForOwner(ctx, cfg.Barbican, b, v, commit)
}

// ownLogLevel is the default for LogLevel. It knows only this node.
func (cfg *Config) ownLogLevel(_ context.Context, node string, set hclog.Level) (hclog.Level, error) {
	if node != cfg.Node.Status().Node {
		return hclog.NoLevel, fmt.Errorf("%w: %s", ErrUnreachable, node)
	}
	if set != hclog.NoLevel {
		cfg.Logger.SetLevel(set)
	}
	return cfg.Logger.GetLevel(), nil
}

// Handler returns the handler for every route.
func (s *Server) Handler() http.Handler { return http.HandlerFunc(s.serve) }

// silentConns tracks connections that have not sent a request yet. The server closes
// them itself because [http.Server.Shutdown] would wait five seconds for each.
type silentConns struct {
	mu   sync.Mutex
	open map[net.Conn]bool
}

func (s *silentConns) note(c net.Conn, state http.ConnState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state == http.StateNew {
		s.open[c] = true
	} else {
		delete(s.open, c)
	}
}

func (s *silentConns) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.open {
		_ = c.Close() // the server's read returns the error
	}
}

// Serve answers requests on l until ctx ends. It then closes idle and silent connections
// and ends blocking reads and event streams. Other requests get ten seconds to finish
// before Serve returns.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	base := web.WithDrain(context.WithoutCancel(ctx), ctx.Done())
	silent := silentConns{open: map[net.Conn]bool{}}
	srv := &http.Server{
		Handler:           s.Handler(),
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          s.log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
		BaseContext:       func(net.Listener) context.Context { return base },
		ConnContext:       web.WithConn,
		ConnState: func(c net.Conn, state http.ConnState) {
			connlimit.Of(c).Idle(state == http.StateIdle)
			silent.note(c, state)
		},
	}

	var counting sync.WaitGroup
	defer counting.Wait()
	whileServing, stopCounting := context.WithCancel(ctx)
	defer stopCounting()
	counting.Go(func() { s.v1.Run(whileServing) })

	var serveErr error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		serveErr = srv.Serve(l)
	}()
	select {
	case <-ended:
		return fmt.Errorf("serve %s: %w", l.Addr(), serveErr)
	case <-ctx.Done():
	}

	grace, cancel := context.WithTimeout(base, shutdownGrace)
	defer cancel()
	defer time.AfterFunc(silentGrace, silent.close).Stop() //mutant:silent-connections-hold-up-the-stop
	err := srv.Shutdown(grace)
	if err != nil {
		err = errors.Join(fmt.Errorf("shut down %s: %w", l.Addr(), err), srv.Close())
	}
	<-ended
	return err
}
