package driverhost

import (
	"context"
	"fmt"
	"syscall"
)

// ReturnEstimator is a [PointKeeper] that tells the dry run of a failover what capacity the returns to points need.
type ReturnEstimator interface {
	// EstimateReturn returns what a ReturnToPoint would take now from each limit of the capacity at req.Site. The
	// volumes there may still be replicas, so the request has no token. The call changes nothing, takes no lock,
	// and skips a volume that lacks the point. It should end within a second, and may extrapolate from a sample.
	EstimateReturn(ctx context.Context, req PointRequest) ([]ReturnDemand, error)
}

// ReturnDemand is what returns to recovery points take from one limit of a site's capacity.
type ReturnDemand struct {
	Limit   string // such as "the quota of pool volumes"; the agent adds up the demands with the same name
	Objects bool   // the amounts count objects, and not bytes

	Needed uint64
	Free   uint64
	Total  uint64
}

// Spared returns how much must stay free for the writes of servers: 5% of the total. In storage that is fuller
// than that, a small return still proceeds if it leaves 100 times what it takes.
func (d ReturnDemand) Spared() uint64 { return min(d.Total/20, 100*d.Needed) }

// Fits reports whether the returns leave [ReturnDemand.Spared] free.
func (d ReturnDemand) Fits() bool { return d.Needed+d.Spared() <= d.Free }

// Check returns an error with [syscall.ENOSPC] unless the demand fits.
func (d ReturnDemand) Check() error {
	if d.Fits() {
		return nil
	}
	return capacityError{d}
}

// capacityError is a demand that does not fit.
type capacityError struct{ d ReturnDemand }

func (e capacityError) Error() string {
	d := e.d
	return fmt.Sprintf("it needs up to %s, but %s has %s free, of which %s must stay free: add capacity, and it continues by itself",
		d.format(d.Needed), d.Limit, d.format(d.Free), d.format(d.Spared()))
}

// Unwrap returns the error that the agent knows.
func (capacityError) Unwrap() error { return syscall.ENOSPC }

func (d ReturnDemand) format(amount uint64) string {
	const mib, gib = 1 << 20, 1 << 30
	switch {
	case d.Objects:
		return fmt.Sprint(amount, " objects")
	case amount < gib:
		return fmt.Sprintf("%.1f MiB", float64(amount)/mib)
	}
	return fmt.Sprintf("%.1f GiB", float64(amount)/gib)
}
