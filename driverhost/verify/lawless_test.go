package verify_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-plugin"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// lawless is a driver without process.Serve, which ends every other driver in time. It has no
// optional call.
type lawless struct {
	driverpb.UnimplementedDriverServer
	plugin.NetRPCUnsupportedPlugin

	server *grpc.Server
	options

	mu        sync.Mutex
	killAfter time.Duration
	end       *time.Timer
}

// lawlessFaults are the faults of lawless drivers.
func lawlessFaults() []string {
	return []string{"ignores the lease", "has no timer", "has a timer of its own"}
}

func serveLawless() error {
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}); err != nil {
		return err
	}
	d := &lawless{}
	if os.Getenv("LOCKSTEP_DRIVER") != "" { // an agent has started it
		go func() {
			_, _ = io.Copy(io.Discard, os.Stdin)
			os.Exit(1) // the agent is dead
		}()
	}
	plugin.Serve(&plugin.ServeConfig{
		ProtocolVersion: 1, MagicCookieKey: "LOCKSTEP_DRIVER", MagicCookieValue: "serve",
		Plugins: plugin.PluginSet{"driver": d},
		GRPCServer: func(opts []grpc.ServerOption) *grpc.Server {
			d.server = grpc.NewServer(opts...)
			return d.server
		},
	})
	return nil
}

func (d *lawless) GRPCServer(_ *plugin.GRPCBroker, s *grpc.Server) error {
	driverpb.RegisterDriverServer(s, d)
	return nil
}

func (d *lawless) GRPCClient(context.Context, *plugin.GRPCBroker, *grpc.ClientConn) (any, error) {
	return nil, nil //nolint:nilnil // a driver is no client
}

func (d *lawless) Sites(context.Context, *driverpb.SitesRequest) (*driverpb.SitesResponse, error) {
	return &driverpb.SitesResponse{Sites: []*driverpb.Site{{BackendId: "default", Identity: "a", InUse: true}, {BackendId: "site-b", Identity: "b"}}}, nil
}

func (d *lawless) Open(_ context.Context, req *driverpb.OpenRequest) (*driverpb.OpenResponse, error) {
	o, err := decode(req.GetOptions())
	if err != nil {
		return nil, err
	}
	d.options, d.killAfter = o, time.Duration(req.GetKillAfter())
	d.extend(req.GetCall().GetDeadline())
	return &driverpb.OpenResponse{}, nil
}

func (d *lawless) Renew(_ context.Context, req *driverpb.RenewRequest) (*driverpb.Done, error) {
	d.extend(req.GetDeadline())
	return &driverpb.Done{}, nil
}

// extend sets a timer that does not run while the process is stopped. The contract asks for
// one of the kernel.
func (d *lawless) extend(deadline int64) {
	now, err := driverhost.BootTime()
	if err != nil || d.Fault != "has a timer of its own" {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.end != nil {
		d.end.Stop()
	}
	d.end = time.AfterFunc(time.Duration(deadline)+d.killAfter-now, func() { os.Exit(1) })
}

func (d *lawless) Cancel(context.Context, *driverpb.CancelRequest) (*driverpb.Done, error) {
	return &driverpb.Done{}, nil
}

func (d *lawless) Close(context.Context, *driverpb.CloseRequest) (*driverpb.Done, error) {
	go d.server.GracefulStop() // it waits for this call
	return &driverpb.Done{}, nil
}

func (d *lawless) Stats(context.Context, *driverpb.BackendRequest) (*driverpb.StatsResponse, error) {
	return &driverpb.StatsResponse{At: time.Now().UnixNano(), Targets: []*driverpb.TargetStats{{BackendId: "site-b"}}}, nil
}

func (d *lawless) FreezeBackend(context.Context, *driverpb.BackendRequest) (*driverpb.Done, error) {
	return &driverpb.Done{}, nil
}

func (d *lawless) ThawBackend(context.Context, *driverpb.BackendRequest) (*driverpb.Done, error) {
	return &driverpb.Done{}, nil
}

func (d *lawless) CreateVolume(_ context.Context, req *driverpb.VolumeRequest) (*driverpb.VolumeResponse, error) {
	now, err := driverhost.BootTime()
	if err != nil {
		return nil, err
	}
	if d.Fault != "ignores the lease" && int64(now) >= req.GetCall().GetDeadline() {
		return nil, status.Error(codes.DeadlineExceeded, "the lease has ended")
	}
	path := d.path(req.GetVolume())
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return nil, err
	}
	return &driverpb.VolumeResponse{Update: &driverpb.VolumeUpdate{ProviderLocation: &path}}, os.Truncate(path, req.GetVolume().GetSizeGib()<<30)
}

func (d *lawless) path(v *driverpb.Volume) string { return filepath.Join(d.Dir, v.GetId()) }

func (d *lawless) DeleteVolume(_ context.Context, req *driverpb.VolumeRequest) (*driverpb.Done, error) {
	return &driverpb.Done{}, os.RemoveAll(d.path(req.GetVolume()))
}

func (d *lawless) ExtendVolume(_ context.Context, req *driverpb.ExtendVolumeRequest) (*driverpb.VolumeResponse, error) {
	return &driverpb.VolumeResponse{}, os.Truncate(d.path(req.GetVolume()), req.GetNewSizeGib()<<30)
}

func (d *lawless) CreateSnapshot(context.Context, *driverpb.SnapshotRequest) (*driverpb.SnapshotResponse, error) {
	return &driverpb.SnapshotResponse{}, nil
}

func (d *lawless) DeleteSnapshot(context.Context, *driverpb.SnapshotRequest) (*driverpb.Done, error) {
	return &driverpb.Done{}, nil
}
