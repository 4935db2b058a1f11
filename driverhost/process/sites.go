package process

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// readTimeout bounds one read of the sites, including the start of its process.
const readTimeout = time.Minute

// NewReader returns a reader for the sites of a backend. Each read starts a process that
// opens no driver and needs no lease. The reader has its own lock, so it works while a
// driver is open.
func NewReader(cfg Config) (driverhost.SiteReader, error) {
	cfg.Lock += ".sites"
	if err := cfg.check(); err != nil {
		return nil, err
	}
	return cfg.readSites, nil
}

func (c Config) readSites(ctx context.Context) (reports []driverhost.SiteReport, err error) {
	err = c.unopened(ctx, "read the sites", func(ctx context.Context, driver services, options []byte) (err error) {
		reports, err = readSites(ctx, driver, options)
		return err
	})
	return reports, err
}

// unopened starts a process for one read, which opens no driver.
func (c Config) unopened(ctx context.Context, what string, read func(context.Context, services, []byte) error) (err error) {
	if err := c.readOptions(); err != nil {
		return err
	}
	now, err := driverhost.BootTime()
	if err != nil {
		return err
	}

	lock, err := tryLock(c.Lock)
	if err == nil && lock == nil {
		err = fmt.Errorf("the process of an earlier read is still running: it holds %s", c.Lock)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}

	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	r := &remote{cfg: c, lease: brief(now + readTimeout), logger: hclog.NewNullLogger(), onCall: func(driverhost.Call) {}, censor: newCensor(c.Options, c.Secret)}
	if err := r.start(ctx, lock, func(bool) {}); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	defer func() { err = errors.Join(err, r.Close()) }() //nolint:contextcheck // the cleanup must run even if ctx has ended
	return read(ctx, r.driver, c.Options)
}

// brief is the deadline of a process that only reads.
type brief time.Duration

// Deadline implements [driverhost.Deadline].
func (b brief) Deadline() (until time.Duration, renewed <-chan struct{}) {
	if now, err := driverhost.BootTime(); err != nil || now >= time.Duration(b) {
		return 0, nil
	}
	return time.Duration(b), nil
}

func readSites(ctx context.Context, driver driverpb.DriverClient, options []byte) ([]driverhost.SiteReport, error) {
	out, err := driver.Sites(ctx, &driverpb.SitesRequest{Options: options, Awaited: driverhost.Awaited(ctx)})
	if status.Code(err) == codes.Unimplemented {
		// The handshake is the same in both protocols. Sites is the first call to a program, and
		// the only safe one: the other messages of df4a9ef have fields with other meanings.
		return nil, fmt.Errorf("%w: it lacks the call Sites, like a program for the release 0.1.0: "+
			"change it as docs/upgrade.md says, and restart the agent", driverhost.ErrProtocol)
	}
	if err != nil {
		return nil, fmt.Errorf("read the sites: %w", err)
	}
	return each(out.GetSites(), func(s *driverpb.Site) driverhost.SiteReport {
		return driverhost.SiteReport{
			BackendID: s.GetBackendId(), Identity: s.GetIdentity(), Token: tokenOf(s.GetToken()),
			InUse: s.GetInUse(), Since: tokenOf(s.GetSince()), Volumes: s.GetVolumes(), Error: s.GetError(),
			Silent: s.GetSilent(), Pulse: s.GetPulse(), PulseEvery: time.Duration(s.GetPulseEvery()),
			Aside: driverhost.Aside{Copies: s.GetAside().GetCopies(), Mark: s.GetAside().GetMark(), Where: s.GetAside().GetWhere()},
		}
	}), nil
}

// Sites implements [driverpb.DriverServer].
func (s *server) Sites(ctx context.Context, req *driverpb.SitesRequest) (*driverpb.SitesResponse, error) {
	reports, err := s.program.Sites(driverhost.WithAwaited(ctx, req.GetAwaited()), req.GetOptions())
	return &driverpb.SitesResponse{Failure: failureOf(err), Sites: each(reports, func(r driverhost.SiteReport) *driverpb.Site {
		return &driverpb.Site{
			BackendId: utf8Of(r.BackendID), Identity: utf8Of(r.Identity), Token: tokenToWire(r.Token),
			InUse: r.InUse, Since: tokenToWire(r.Since), Volumes: r.Volumes, Error: utf8Of(r.Error),
			Silent: r.Silent, Pulse: utf8Of(r.Pulse), PulseEvery: int64(r.PulseEvery),
			Aside: &driverpb.Aside{Copies: r.Aside.Copies, Mark: utf8Of(r.Aside.Mark), Where: utf8Of(r.Aside.Where)},
		}
	})}, nil
}
