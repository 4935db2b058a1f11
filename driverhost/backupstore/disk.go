package backupstore

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Disk is the volume or snapshot that a job has opened. Its ranges may have any length, and those that do not overlap
// may be used concurrently.
type Disk interface {
	// Extents returns the parts of a range that may hold other bytes than zeros, in order.
	Extents(ctx context.Context, within driverhost.Extent) ([]driverhost.Extent, error)

	// Changed returns the parts that may differ from the backup's parent. Both lists may differ from
	// call to call, so they must not decide what is stored.
	Changed(ctx context.Context, within driverhost.Extent) ([]driverhost.Extent, error)

	Read(ctx context.Context, into []byte, offset int64) error
	Write(ctx context.Context, data []byte, offset int64) error
	Zero(ctx context.Context, part driverhost.Extent) error
}

// Progress lets a copy continue where an earlier call with the same bytes has stopped.
type Progress struct {
	// From is zero, or a value of done that an earlier call has reported. That call may have got further.
	From int64

	// Reached reports how many bytes of its work a copy need not repeat. It is cheap, and is called
	// by one goroutine at a time.
	Reached func(done, total int64)
}
