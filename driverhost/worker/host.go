package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// State gives access to the replicated state and its changes.
type State interface {
	// ViewFor calls fn with the state. fn must neither keep nor change it. changed is closed
	// at the first change after that state that [fsm.State.Concerns] the cluster of a service.
	ViewFor(host string, fn func(*fsm.State)) (changed <-chan struct{})

	// Applied returns the state for longer reads, which would otherwise delay commits. All
	// readers share it, so they must not change it.
	Applied() *fsm.State
}

// view is the state as one service sees it.
type view struct {
	state State
	host  string
}

// View is [State.ViewFor] the service.
func (v view) View(fn func(*fsm.State)) (changed <-chan struct{}) { return v.state.ViewFor(v.host, fn) }

// Applied is [State.Applied].
func (v view) Applied() *fsm.State { return v.state.Applied() }

// Proposer commits commands through the leader, wherever it is.
type Proposer interface {
	// Propose commits cmd and returns its log index once the local state includes it. It
	// retries through elections until ctx ends. A request id makes it safe to repeat a
	// command that is not a compare-and-set.
	Propose(ctx context.Context, request string, cmd fsm.Command) (index uint64, err error)
}

// Lease is the time-bounded right of one service to serve.
type Lease interface {
	// Run requests and renews the lease until ctx ends.
	Run(ctx context.Context)

	// Current returns a context that ends with the lease, or nil if no lease is held.
	// changed is closed when that changes. Two calls return the same context only if the
	// lease did not expire in between.
	Current() (held context.Context, changed <-chan struct{})

	driverhost.Deadline
}

// Service is one service of this node.
type Service struct {
	Host    string            // node@backend
	Node    string            // this node
	Cluster string            // empty outside clusters
	Targets []string          // configured replication targets
	Zones   map[string]string // availability zones by backend id: of "default", and of each target that has its own
	Open    driverhost.Opener
	Sites   driverhost.SiteReader
	Preview driverhost.Previewer // may be nil
	Lease   Lease

	// DriverEnded reports whether no process of a driver is left. It may be nil.
	DriverEnded func() bool

	// Probe measures the replication in place of the driver. It may be nil.
	Probe ReplicationProbe

	// ContactFile keeps the last measurement in which the active site worked over a restart. Empty
	// keeps it in memory only.
	ContactFile string

	// ComputeHosts has, by backend id, the zones and aggregates of Nova that are at a site. It may be empty.
	ComputeHosts map[string][]string

	// Pools replaces what the driver reports for each pool, where it is not zero.
	Pools driverhost.PoolSettings

	// Functions says that placement evaluates those of the pools, so the log needs the figures that they read.
	Functions bool

	ImageCache fsm.ImageCache
}

// Config configures a host. Fields without a default are required.
type Config struct {
	State       State
	Proposer    Proposer
	Services    []Service
	Concurrency int           // maximum number of concurrent volume operations for one service; default 16
	Retry       time.Duration // first pause after a failure, doubled up to 32 times its length; default 100ms
	StatsEvery  time.Duration // interval between measurements of a backend; default 2s
	Logger      hclog.Logger
	Sealer      Sealer       // without one, the secrets that drivers report are not kept
	Images      ImageService // without one, operations with images fail
	Backups     Backups      // without a store, the log refuses backups
	AwaitImport bool         // a new deployment waits for the records of a Cinder

	SourcePeers SourcePeers // without them, volumes migrate only within the node

	// Key returns the bytes of a key. An error of [driverhost.RetryAfter] says that Barbican is unavailable.
	// Nil fails what needs one.
	Key func(ctx context.Context, id string) ([]byte, error)

	// CheckSpareKey returns nil if Barbican has a spare of a scheduled backup's key. It may be nil.
	CheckSpareKey func(ctx context.Context, id string) error

	// OnCall, if not nil, is called after each call to a driver's process, from any
	// goroutine.
	OnCall func(host string, call driverhost.Call)
}

// Host runs one worker for each service of the node.
type Host struct {
	workers []*worker
	state   State
	backups Backups
	sources sourceTable
}

// New returns a host. [Host.Run] starts it.
func New(cfg Config) (*Host, error) {
	if cfg.State == nil || cfg.Proposer == nil || cfg.Logger == nil {
		return nil, errors.New("state, proposer and logger are required")
	}

	if cfg.Concurrency == 0 {
		cfg.Concurrency = 16
	}
	if cfg.Retry == 0 {
		cfg.Retry = 100 * time.Millisecond
	}
	if cfg.StatsEvery == 0 {
		cfg.StatsEvery = 2 * time.Second
	}

	h := &Host{state: cfg.State, backups: cfg.Backups}
	starts := newStartLimiter()
	for _, svc := range cfg.Services {
		if svc.Host == "" || svc.Open == nil || svc.Sites == nil || svc.Lease == nil {
			return nil, fmt.Errorf("service %q: host, open, sites and lease are required", svc.Host)
		}
		if slices.ContainsFunc(h.workers, func(w *worker) bool { return w.svc.Host == svc.Host }) {
			return nil, fmt.Errorf("service %q is configured twice", svc.Host)
		}
		h.workers = append(h.workers, newWorker(cfg, svc, starts, &h.sources))
	}
	return h, nil
}

// Run runs the services until ctx ends and every driver is closed. A service that cannot work
// reports why, and tries again. It does not affect the others.
func (h *Host) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { <-ctx.Done() }) // keep running without any service
	for _, w := range h.workers {
		wg.Go(func() { w.run(ctx) })
		for store := range h.backups.Catalogs {
			monitor := w.operations.jobEnv.monitorOfStore(store)
			wg.Go(func() { monitor.runProbes(ctx) })
			wg.Go(func() { monitor.runBackfill(ctx) })
		}
	}
	wg.Wait()
}

// Ready returns an error unless every service of this node has reported that it works at
// the committed site. A service whose gate a failover or a move keeps closed counts as ready,
// because the service cannot change that. So does a standby with a lease.
func (h *Host) Ready() error {
	for _, w := range h.workers {
		if err := w.ready(); err != nil {
			return fmt.Errorf("service %s: %w", w.svc.Host, err)
		}
	}
	return nil
}

// AnyReady reports whether at least one service is ready, in the sense of [Host.Ready].
func (h *Host) AnyReady() bool {
	return slices.ContainsFunc(h.workers, func(w *worker) bool { return w.ready() == nil })
}

// Serves returns this node's service in a cluster, if it would admit a volume operation
// now.
func (h *Host) Serves(cluster string) (host string, ok bool) {
	w, err := h.workerIn(cluster)
	if err != nil || w.gate.admits(fsm.CallVolume) != nil {
		return "", false
	}
	return w.svc.Host, true
}

// Drivers returns the state of each service's driver, by host.
func (h *Host) Drivers() map[string]DriverHealth {
	all := map[string]DriverHealth{}
	for _, w := range h.workers {
		all[w.svc.Host] = w.status.driverHealth()
	}
	return all
}

// Stats returns the last measurement of each service's backend, by host.
func (h *Host) Stats() map[string]driverhost.Stats {
	all := map[string]driverhost.Stats{}
	for _, w := range h.workers {
		if s, ok := w.measurements.lastStats(); ok {
			all[w.svc.Host] = s
		}
	}
	return all
}

// workerIn returns the worker of this node's service in a cluster, or [fsm.ErrNotFound].
func (h *Host) workerIn(cluster string) (*worker, error) {
	for _, w := range h.workers {
		svc := fsm.Service{Host: w.svc.Host, Cluster: w.svc.Cluster}
		if svc.ClusterName() == cluster {
			return w, nil
		}
	}
	return nil, fmt.Errorf("cluster %s has no service here: %w", cluster, fsm.ErrNotFound)
}
