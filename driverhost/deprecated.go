package driverhost

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Pause is the earlier name of [RetryDelay].
//
// Deprecated: Use [RetryDelay].
func Pause(err error) (pause time.Duration, ok bool) { return RetryDelay(err) }

// Because is the earlier name of [WithCause].
//
// Deprecated: Use [WithCause].
func Because(cause fsm.Reason, err error) error { return WithCause(cause, err) }

// Summer is the earlier name of [BlockChecksummer].
//
// Deprecated: Use [BlockChecksummer].
type Summer = BlockChecksummer

// LoanRequest is the earlier name of [SourceRequest].
//
// Deprecated: Use [SourceRequest].
type LoanRequest = SourceRequest

// Lenders is the earlier name of [SourcePeers].
//
// Deprecated: Use [SourcePeers].
type Lenders = SourcePeers

// LentExtents is the earlier name of [Host.SourceExtents].
//
// Deprecated: Use [Host.SourceExtents].
func (h *Host) LentExtents(ctx context.Context, req SourceRequest) ([]Extent, error) {
	return h.SourceExtents(ctx, req)
}

// ReadLent is the earlier name of [Host.ReadSource].
//
// Deprecated: Use [Host.ReadSource].
func (h *Host) ReadLent(ctx context.Context, req SourceRequest, into []byte) error {
	return h.ReadSource(ctx, req, into)
}

// SumLent is the earlier name of [Host.ChecksumSource].
//
// Deprecated: Use [Host.ChecksumSource].
func (h *Host) SumLent(ctx context.Context, req SourceRequest) (uint64, error) {
	return h.ChecksumSource(ctx, req)
}
