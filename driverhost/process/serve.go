package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-plugin"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// Open opens a driver. options holds the backend's options from the agent's configuration,
// as a JSON object. ctx ends with the call. For background work, the driver passes
// context.WithoutCancel(ctx) to [driverhost.Allowed].
type Open func(ctx context.Context, req driverhost.OpenRequest, options []byte) (driverhost.Driver, error)

// Sites is the [driverhost.SiteReader] of the backend with these options.
type Sites func(ctx context.Context, options []byte) ([]driverhost.SiteReport, error)

// handshake returns how agent and driver recognise each other. The version is the version
// of driver.proto.
func handshake() plugin.HandshakeConfig {
	return plugin.HandshakeConfig{ProtocolVersion: 1, MagicCookieKey: "LOCKSTEP_DRIVER", MagicCookieValue: "serve"}
}

// pluginName is go-plugin's name for the only service of the process.
const pluginName = "driver"

// maxMessage bounds a message between an agent and a driver, in bytes. The results of a
// failover of a million volumes fit.
const maxMessage = 1 << 30

// errNotStarted is the error of a driver that a user started by hand.
var errNotStarted = errors.New("do not run a driver by hand: the agent starts it for the backends in its configuration")

// Serve serves a driver to the agent that started this process, until the agent closes it
// or ctx ends. Call it once, at the start of main. The kernel kills the process as soon as
// the agent dies, and some time after a lease expired, unless the driver idles.
func Serve(ctx context.Context, open Open, sites Sites) error {
	return Program{Open: open, Sites: sites}.Serve(ctx)
}

// Program is a driver, and what its process can do without opening it.
type Program struct {
	Open    Open
	Sites   Sites
	Preview Preview // may be nil

	// Stall, unless zero, is the deadline for a library that cannot cancel its calls. The process ends if a call other
	// than Stats has for so long called none of [driverhost.Allowed], [driverhost.ReportProgress] and [ReportAlive].
	Stall time.Duration
}

// Serve is like the function [Serve].
func (p Program) Serve(ctx context.Context) error {
	h := handshake()
	if os.Getenv(h.MagicCookieKey) != h.MagicCookieValue {
		return errNotStarted
	}

	_ = unix.Umask(0o077) // the driver's files are private to its user, even if the agent's umask is not
	if err := dumpNoCore(); err != nil {
		return err
	}
	if err := dieWithAgent(); err != nil {
		return err
	}
	if err := keepLock(); err != nil {
		return err
	}
	if err := endWithProcess(); err != nil {
		return err
	}

	// The agent reads these lines and filters them by level.
	logger := hclog.New(&hclog.LoggerOptions{Level: hclog.Info, Output: os.Stderr, JSONFormat: true})
	w, err := newWall(logger)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := newServer(ctx, p, w, logger)
	plugin.Serve(&plugin.ServeConfig{
		HandshakeConfig: h, Logger: logger,
		Plugins: plugin.PluginSet{pluginName: &grpcPlugin{server: s}},
		GRPCServer: func(opts []grpc.ServerOption) *grpc.Server {
			g := grpc.NewServer(append(opts, grpc.MaxRecvMsgSize(maxMessage), grpc.UnaryInterceptor(s.intercept), reusingBuffers())...)
			context.AfterFunc(ctx, g.Stop)
			return g
		},
	})

	_, err = s.Close(ctx, nil)
	return err
}

// dumpNoCore keeps the options, which may hold secrets, out of core dumps. A C library that
// aborts would otherwise write them to the disk.
func dumpNoCore() error {
	var limit unix.Rlimit
	err := unix.Getrlimit(unix.RLIMIT_CORE, &limit)
	if err == nil {
		limit.Cur = 0
		err = unix.Setrlimit(unix.RLIMIT_CORE, &limit)
	}
	if err != nil {
		return fmt.Errorf("limit core dumps: %w", err)
	}
	return nil
}

// grpcPlugin adapts the driver service to go-plugin.
type grpcPlugin struct {
	plugin.NetRPCUnsupportedPlugin

	server *server // nil on the agent's side
}

var _ plugin.GRPCPlugin = (*grpcPlugin)(nil)

// GRPCServer implements [plugin.GRPCPlugin].
func (p *grpcPlugin) GRPCServer(_ *plugin.GRPCBroker, s *grpc.Server) error {
	driverpb.RegisterDriverServer(s, p.server)
	driverpb.RegisterInventoryServer(s, p.server)
	driverpb.RegisterUpkeepServer(s, p.server)
	driverpb.RegisterGroupsServer(s, p.server)
	driverpb.RegisterImagesServer(s, p.server)
	driverpb.RegisterSnapshotsServer(s, p.server)
	driverpb.RegisterConnectionsServer(s, p.server)
	driverpb.RegisterImportsServer(s, p.server)
	driverpb.RegisterDrillsServer(s, p.server)
	driverpb.RegisterVerificationServer(s, p.server)
	driverpb.RegisterDisksServer(s, p.server)
	driverpb.RegisterCopiesServer(s, p.server)
	driverpb.RegisterPreviewsServer(s, p.server)
	driverpb.RegisterBlocksServer(s, p.server)
	driverpb.RegisterPointsServer(s, p.server)
	return nil
}

// GRPCClient implements [plugin.GRPCPlugin].
func (p *grpcPlugin) GRPCClient(_ context.Context, _ *plugin.GRPCBroker, conn *grpc.ClientConn) (any, error) {
	return services{
		driverpb.NewDriverClient(conn), driverpb.NewInventoryClient(conn), driverpb.NewUpkeepClient(conn), driverpb.NewGroupsClient(conn),
		driverpb.NewImagesClient(conn), driverpb.NewSnapshotsClient(conn), driverpb.NewConnectionsClient(conn), driverpb.NewImportsClient(conn),
		driverpb.NewDrillsClient(conn), driverpb.NewCopiesClient(conn), driverpb.NewPreviewsClient(conn), driverpb.NewRecordsClient(conn),
		driverpb.NewBlocksClient(conn), driverpb.NewVerificationClient(conn), driverpb.NewDisksClient(conn), driverpb.NewPointsClient(conn), conn,
	}, nil
}
