package process

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// Preview is the [driverhost.Previewer] of the backend with these options.
type Preview func(ctx context.Context, req driverhost.PreviewRequest, options []byte) ([]driverhost.Flaw, error)

// NewPreviewer returns a previewer that starts a process for each call, like [NewReader].
func NewPreviewer(cfg Config) (driverhost.Previewer, error) {
	cfg.Lock += ".preview"
	if err := cfg.check(); err != nil {
		return nil, err
	}
	return cfg.preview, nil
}

func (c Config) preview(ctx context.Context, req driverhost.PreviewRequest) (flaws []driverhost.Flaw, err error) {
	err = c.unopened(ctx, "start the driver", func(ctx context.Context, driver services, options []byte) error {
		out, err := driver.Preview(ctx, &driverpb.PreviewRequest{
			Options: options, ActiveBackendId: req.ActiveBackendID, Shared: req.Shared,
			Volumes: each(req.Volumes, volumeToWire), Snapshots: each(req.Snapshots, snapshotToWire),
		})
		if status.Code(err) == codes.Unimplemented { // a program for an earlier release
			return errors.ErrUnsupported
		}
		flaws = flawsOf(out)
		return err
	})
	return flaws, err
}

// Preview implements [driverpb.PreviewsServer].
func (s *server) Preview(ctx context.Context, req *driverpb.PreviewRequest) (*driverpb.InheritResponse, error) {
	if s.program.Preview == nil {
		return flawsToWire(nil, errors.ErrUnsupported), nil
	}
	return flawsToWire(s.program.Preview(ctx, driverhost.PreviewRequest{
		ActiveBackendID: req.GetActiveBackendId(), Shared: req.GetShared(),
		Volumes: each(req.GetVolumes(), volumeOf), Snapshots: each(req.GetSnapshots(), snapshotOf),
	}, req.GetOptions())), nil
}
