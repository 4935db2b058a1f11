package process

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// server serves the agent's calls with a driver.
type server struct {
	driverpb.UnimplementedDriverServer
	driverpb.UnimplementedInventoryServer
	driverpb.UnimplementedUpkeepServer
	driverpb.UnimplementedGroupsServer
	driverpb.UnimplementedImagesServer
	driverpb.UnimplementedSnapshotsServer
	driverpb.UnimplementedConnectionsServer
	driverpb.UnimplementedImportsServer
	driverpb.UnimplementedDrillsServer
	driverpb.UnimplementedVerificationServer
	driverpb.UnimplementedDisksServer
	driverpb.UnimplementedCopiesServer
	driverpb.UnimplementedPreviewsServer
	driverpb.UnimplementedBlocksServer
	driverpb.UnimplementedPointsServer

	program Program
	wall    *wall
	logger  hclog.Logger
	base    context.Context //nolint:containedctx // the parent of all calls; ends when the process should end
	end     context.CancelCauseFunc

	progress pendingProgress

	mu     sync.Mutex
	driver driverhost.Driver // nil before Open; it never changes afterwards, so calls read it without the lock
	opened bool              // the agent has called Open
	closed bool
	calls  map[uint64]context.CancelCauseFunc
}

var _ driverpb.DriverServer = (*server)(nil)

// errCancelled is the cause of a call's end when the agent cancels it.
var errCancelled = errors.New("the agent cancelled the call")

func newServer(ctx context.Context, p Program, w *wall, logger hclog.Logger) *server {
	s := &server{program: p, wall: w, logger: logger, calls: map[uint64]context.CancelCauseFunc{}}
	s.base, s.end = context.WithCancelCause(ctx)
	return s
}

// request is a request that needs a lease.
type request interface{ GetCall() *driverpb.Call }

// intercept admits every request that needs a lease, before a method of the server handles
// it. A gRPC status means that the driver was not called. The driver's own errors are in
// the responses.
func (s *server) intercept(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	r, ok := req.(request)
	if !ok {
		return handle(ctx, req)
	}
	call := r.GetCall()
	if call.GetId() == 0 || call.GetDeadline() <= 0 {
		return nil, status.Error(codes.InvalidArgument, "call: id and deadline must be greater than 0")
	}

	lease, err := s.wall.extend(time.Duration(call.GetDeadline()))
	if errors.Is(err, driverhost.ErrLeaseEnded) && call.GetLong() { //mutant:long-list-never-arrives
		lease, err = s.wall.since(time.Duration(call.GetDeadline()))
	}
	if err != nil {
		return nil, status.Error(codes.DeadlineExceeded, err.Error())
	}
	if _, opens := req.(*driverpb.OpenRequest); !opens && !s.isOpen() {
		return nil, status.Error(codes.FailedPrecondition, "the driver is not open")
	}

	if changes(info.FullMethod) {
		rest, err := s.wall.work(lease)
		if err != nil {
			return nil, status.Error(codes.DeadlineExceeded, err.Error())
		}
		defer rest()
	}

	ctx, done, err := s.begin(ctx, lease, call.GetId())
	if err != nil {
		return nil, err
	}
	defer done()
	if err := driverhost.Allowed(ctx); err != nil {
		return nil, status.Error(codes.DeadlineExceeded, err.Error())
	}

	ctx, stopWatching := s.watchStall(ctx, lease, info.FullMethod)
	defer stopWatching()
	ctx = s.progress.track(ctx, call.GetProgressId())
	return handle(driverhost.WithFirstTry(ctx, call.GetFirst()), req)
}

func (s *server) isOpen() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.driver != nil && !s.closed
}

// begin returns the context of a call. It ends with the lease, when the agent cancels the
// call, or when the process should end. The caller must call done.
func (s *server) begin(parent context.Context, lease *grant, id uint64) (ctx context.Context, done func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, taken := s.calls[id]; taken {
		return nil, nil, status.Errorf(codes.InvalidArgument, "call: id %d is taken", id)
	}
	ctx, cancel := context.WithCancelCause(driverhost.WithDeadline(parent, lease))
	lapse := context.AfterFunc(lease.ctx, func() { cancel(driverhost.ErrLeaseEnded) })
	end := context.AfterFunc(s.base, func() { cancel(context.Cause(s.base)) })
	s.calls[id] = cancel
	return ctx, func() {
		lapse()
		end()
		cancel(context.Canceled)
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.calls, id)
	}, nil
}

// Open implements [driverpb.DriverServer].
func (s *server) Open(ctx context.Context, req *driverpb.OpenRequest) (*driverpb.OpenResponse, error) {
	after := time.Duration(req.GetKillAfter())
	if after <= 0 {
		return nil, status.Error(codes.InvalidArgument, "kill_after must be greater than 0")
	}

	s.mu.Lock()
	again := s.opened
	s.opened = true
	s.mu.Unlock()
	if again {
		return nil, status.Error(codes.FailedPrecondition, "the driver has been opened before")
	}

	if err := s.wall.open(after); err != nil {
		return nil, status.Error(codes.Internal, err.Error())
	}
	s.logger.SetLevel(hclog.LevelFromString(req.GetLogLevel()))

	// The driver's background work outlives this call and its lease. It therefore gets the
	// deadline of the current lease.
	ctx = driverhost.WithDeadline(ctx, s.wall)
	driver, err := s.program.Open(ctx, driverhost.OpenRequest{
		Node: req.GetNode(), Host: req.GetHost(), Cluster: req.GetCluster(), ActiveBackendID: req.GetActiveBackendId(),
		Token: tokenIn(req), Logger: s.logger, Lease: s.wall, Lock: noLocks, Identities: req.GetIdentities(), Used: req.GetUsed(),
	}, req.GetOptions())
	if err != nil {
		return &driverpb.OpenResponse{Failure: failureOf(err)}, nil
	}

	s.mu.Lock()
	s.driver = driver
	s.mu.Unlock()
	can := driver.Capabilities()
	can.Idles = can.Idles && req.GetMayIdle()
	if can.Idles {
		s.wall.idle()
	}
	return &driverpb.OpenResponse{Capabilities: capabilitiesToWire(can), About: aboutToWire(driver.About())}, nil
}

// Renew implements [driverpb.DriverServer]. A deadline that passed in transit is not an error, because the
// process's own timer (see [wall]) has already ended the lease.
func (s *server) Renew(_ context.Context, req *driverpb.RenewRequest) (*driverpb.Done, error) {
	_, err := s.wall.extend(time.Duration(req.GetDeadline()))
	if errors.Is(err, driverhost.ErrLeaseEnded) {
		err = nil
	}
	if level := hclog.LevelFromString(req.GetLogLevel()); level != hclog.NoLevel {
		s.logger.SetLevel(level)
	}
	return &driverpb.Done{Failure: failureOf(err), Progressed: s.progress.take()}, nil
}

// Cancel implements [driverpb.DriverServer].
func (s *server) Cancel(_ context.Context, req *driverpb.CancelRequest) (*driverpb.Done, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if cancel, ok := s.calls[req.GetId()]; ok {
		cancel(errCancelled)
	}
	return done(nil)
}

// Close implements [driverpb.DriverServer]. A second call does nothing.
func (s *server) Close(context.Context, *driverpb.CloseRequest) (*driverpb.Done, error) {
	s.end(errCancelled)
	s.mu.Lock()
	open := s.driver != nil && !s.closed
	s.closed = true
	s.mu.Unlock()
	if !open {
		return done(nil)
	}
	return done(s.driver.Close())
}
