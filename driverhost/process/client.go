package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-plugin"
	"github.com/hashicorp/go-plugin/runner"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// Config configures the driver process of one service. StartTimeout and Options are
// optional.
type Config struct {
	Command []string      // absolute path of the program, and its arguments, which every user of the machine can read
	Options []byte        // options of the backend, as a JSON object; they may hold secrets
	Lock    string        // absolute path of the service's lock file; New creates its directory
	Kill    time.Duration // K: maximum time from a lease's end until no driver process is left; must be positive

	// Secret has the names of options that hold secrets, besides those with names like
	// password or token. The agent removes their values from what the driver says.
	Secret []string

	// KeepLog leaves the secrets in what the driver logs, for a logger that looks for them.
	KeepLog bool

	// ReadOptions replaces Options before each start of a process, for options that may be
	// unreadable for a while.
	ReadOptions func() ([]byte, error) `json:"-"`

	// StartTimeout bounds the time from the start of the process to its first answer. The
	// default is a minute, because a busy or stalled node takes long.
	StartTimeout time.Duration

	// EndIdle ends even an idle driver after its lease, as it would end with a running call.
	EndIdle bool
}

// The schedule within K, counted from the end of the lease. Calls are cancelled at 0.
func (c Config) termAfter() time.Duration { return c.Kill / 4 } // SIGTERM, by the agent
func (c Config) killAfter() time.Duration { return c.Kill / 2 } // SIGKILL, by the kernel's timer and by the agent
// reapWithin is how long after SIGKILL a process may still exist before the agent reports
// it as stuck. The last quarter of K covers that report and late timers.
func (c Config) reapWithin() time.Duration { return c.Kill / 4 }

// slowExit is how long a healthy process may take to close its storage, or to exit. No guarantee
// depends on it.
const slowExit = time.Second

// New returns an opener that runs each driver in its own process.
func New(cfg Config) (driverhost.Opener, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	return cfg.open, nil
}

// check validates the configuration and sets defaults.
func (c *Config) check() error {
	switch {
	case len(c.Command) == 0 || !filepath.IsAbs(c.Command[0]):
		return fmt.Errorf("command: %q is not the absolute path of a program", c.Command)
	case !filepath.IsAbs(c.Lock):
		return fmt.Errorf("lock: %q is not an absolute path", c.Lock)
	case c.Kill <= 0:
		return fmt.Errorf("kill: %v is not greater than 0", c.Kill)
	}
	if c.StartTimeout <= 0 {
		c.StartTimeout = time.Minute
	}
	if err := os.MkdirAll(filepath.Dir(c.Lock), 0o700); err != nil {
		return fmt.Errorf("directory of the lock: %w", err)
	}
	return nil
}

// remote is the agent's side of a driver in another process.
type remote struct {
	cfg     Config
	lease   driverhost.Deadline
	logger  hclog.Logger
	onCall  func(driverhost.Call)
	censor  censor
	child   *child
	plugin  *plugin.Client
	sockets socketDir
	driver  services
	calls   atomic.Uint64
	working atomic.Int64 // running calls that may change the storage
	idles   atomic.Bool  // the driver is open, and has the capability

	about        driverhost.About        // as reported at Open
	capabilities driverhost.Capabilities // as reported at Open

	said     lastLines // of the driver's log
	progress progressRelay

	alive context.Context //nolint:containedctx // ends when no driver process is left
	wg    sync.WaitGroup
}

var _ driverhost.Process = (*remote)(nil)

// open waits until no process of the previous driver is left, starts a new process, and
// opens the driver in it.
func (c Config) open(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
	if req.OnStuck == nil {
		req.OnStuck = func(bool) {}
	}
	if req.OnCall == nil {
		req.OnCall = func(driverhost.Call) {}
	}
	if req.Lock == nil {
		req.Lock = grantAtOnce
	}
	logger := req.Logger
	if logger == nil {
		logger = hclog.NewNullLogger()
	}

	lock, err := c.awaitPredecessor(ctx, logger, req.OnStuck)
	if err != nil {
		return nil, err
	}
	if req.OnAlone != nil {
		req.OnAlone()
	}
	if err := c.readOptions(); err != nil {
		return nil, c.markIfNothingLeft(errors.Join(err, lock.Close()))
	}

	r := &remote{cfg: c, lease: req.Lease, logger: logger, onCall: req.OnCall, censor: newCensor(c.Options, c.Secret)}
	if err := r.start(ctx, lock, req.OnStuck); err != nil {
		return nil, c.markIfNothingLeft(err)
	}
	r.wg.Go(func() { r.serveLocks(req.Lock) }) //nolint:contextcheck // a driver may need locks from now until it has ended

	// A driver that hangs at a lost site does not notice that its Open was cancelled.
	stop := context.AfterFunc(ctx, func() { r.child.signal(unix.SIGKILL) }) //mutant:hung-open-goes-on
	err = r.open(ctx, req)
	stop()
	if err == nil {
		return r, nil
	}

	closed := r.Close()                           //nolint:contextcheck // the cleanup must run even if ctx has ended
	if errors.Is(err, driverhost.ErrDriverLost) { // both say how the process ended
		return nil, c.markIfNothingLeft(r.said.explain(err, r.censor))
	}
	return nil, c.markIfNothingLeft(errors.Join(err, closed))
}

func (c *Config) readOptions() (err error) {
	if c.ReadOptions != nil {
		c.Options, err = c.ReadOptions()
	}
	return err
}

// open opens the driver in the process.
func (r *remote) open(ctx context.Context, req driverhost.OpenRequest) error {
	out, err := r.driver.Open(ctx, &driverpb.OpenRequest{
		Call: callWith(req.Token), Node: req.Node, Host: req.Host, Cluster: req.Cluster, ActiveBackendId: req.ActiveBackendID,
		Options: r.cfg.Options, KillAfter: int64(r.cfg.killAfter()), LogLevel: r.logger.GetLevel().String(), Identities: req.Identities, Used: req.Used,
		Directory: utf8Of(r.cfg.Lock + ".files"), MayIdle: !r.cfg.EndIdle, MaySave: req.Save != nil,
	})
	if req.Save != nil && out.GetCapabilities().GetSaves() {
		r.wg.Go(func() { r.serveSaves(req.Save) }) // a driver may save from now until it has ended
	}
	r.about, r.capabilities = aboutOf(out.GetAbout()), capabilitiesOf(out.GetCapabilities())
	r.idles.Store(r.capabilities.Idles && !r.cfg.EndIdle)
	return err
}

// markIfNothingLeft adds [driverhost.ErrNothingLeft] to the error of a failed open if the
// service's lock is free.
func (c Config) markIfNothingLeft(err error) error {
	lock, lockErr := tryLock(c.Lock)
	if lock == nil || lockErr != nil {
		return err
	}
	return fmt.Errorf("%w (%w)", errors.Join(err, lock.Close()), driverhost.ErrNothingLeft)
}

// awaitPredecessor returns the service's lock. A driver that outlived its agent may still
// hold the lock, and may still be working.
func (c Config) awaitPredecessor(ctx context.Context, logger hclog.Logger, report func(stuck bool)) (*os.File, error) {
	lock, err := tryLock(c.Lock)
	if lock != nil || err != nil {
		return lock, err
	}
	logger.Warn("waiting for earlier driver processes", "lock", c.Lock, "pids", Holders(c.Lock))
	patient, cancel := context.WithTimeout(ctx, c.killAfter()+c.reapWithin())
	defer cancel()
	lock, err = waitLock(patient, c.Lock)
	if lock != nil || patient.Err() == nil || ctx.Err() != nil {
		return lock, err
	}
	report(true)
	logger.Error("earlier driver processes do not end, power the node off if they cannot be killed",
		"lock", c.Lock, "pids", Holders(c.Lock))
	if lock, err = waitLock(ctx, c.Lock); err != nil {
		return nil, err
	}
	report(false)
	return lock, nil
}

// start starts the process and connects to it.
func (r *remote) start(ctx context.Context, lock *os.File, report func(stuck bool)) error {
	sockets, err := makeSockets()
	if err != nil {
		return errors.Join(fmt.Errorf("directory of the driver's socket: %w", err), lock.Close())
	}
	r.sockets = sockets

	stop := func() bool { return true }
	r.plugin = plugin.NewClient(&plugin.ClientConfig{
		HandshakeConfig: handshake(), Plugins: plugin.PluginSet{pluginName: &grpcPlugin{}},
		AllowedProtocols: []plugin.Protocol{plugin.ProtocolGRPC}, StartTimeout: r.cfg.StartTimeout,
		AutoMTLS: true, UnixSocketConfig: &plugin.UnixSocketConfig{TempDir: sockets.Name()}, //mutant:driver-without-certificates
		Logger: quiet{Logger: hclog.NewNullLogger(), driver: r.overhear()}, SkipHostEnv: true,
		GRPCDialOptions: []grpc.DialOption{
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage)), grpc.WithUnaryInterceptor(r.intercept),
		},
		RunnerFunc: func(_ hclog.Logger, spec *exec.Cmd, _ string) (runner.Runner, error) {
			c, err := start(r.cfg.Command, spec.Env, lock, r.logger) //nolint:contextcheck // the process outlives ctx
			if err != nil {
				return nil, err
			}
			r.child = c
			stop = context.AfterFunc(ctx, func() { c.signal(unix.SIGKILL) })
			return c, nil
		},
	})

	client, err := r.plugin.Client()
	stop()
	if r.child == nil {
		_ = lock.Close() // closes the lock if the process was never started; otherwise it is closed already
		return errors.Join(fmt.Errorf("start %s: %w", r.cfg.Command[0], err), sockets.remove())
	}

	// From here on the process exists. r.alive ends once it and all its children are gone.
	alive, dead := context.WithCancel(context.WithoutCancel(ctx))
	r.alive = alive
	r.wg.Go(func() {
		<-r.child.gone
		dead()
	})
	r.wg.Go(func() { r.child.oversee(r.cfg.reapWithin(), report) })

	if err == nil {
		var raw any
		raw, err = client.Dispense(pluginName)
		r.driver, _ = raw.(services)
	}
	if err != nil {
		return r.notStarted(err) //nolint:contextcheck // the cleanup must run even if ctx has ended
	}

	r.wg.Go(r.guard)
	r.wg.Go(r.renewals)
	return nil
}

// notStarted ends a process that has failed to start, and returns why it failed. Its last lines
// usually say so, as those of a Python program with a missing module do.
func (r *remote) notStarted(err error) error {
	err = fmt.Errorf("start %s: %w", r.cfg.Command[0], r.child.cause(err))
	closed := r.Close()
	return errors.Join(r.said.explain(err, r.censor), closed)
}

// services are the gRPC services of a driver's process.
type services struct {
	driverpb.DriverClient
	driverpb.InventoryClient
	driverpb.UpkeepClient
	driverpb.GroupsClient
	driverpb.ImagesClient
	driverpb.SnapshotsClient
	driverpb.ConnectionsClient
	driverpb.ImportsClient
	driverpb.DrillsClient
	driverpb.CopiesClient
	driverpb.PreviewsClient
	driverpb.RecordsClient
	driverpb.BlocksClient
	driverpb.VerificationClient
	driverpb.DisksClient
	driverpb.PointsClient

	conn *grpc.ClientConn
}
