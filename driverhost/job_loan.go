package driverhost

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The two backends of a migration may share no node. So a member at the source opens the volume and lends
// it, and the member at the destination reads it from there.

// LoanRequest asks for a range of a volume that a member has lent.
type LoanRequest struct {
	Extent

	Loan uint64 // the operation
}

// Lenders reaches the members of other nodes. An error that wraps [fsm.ErrConflict] fails the migration.
// After any other, the request is repeated.
type Lenders interface {
	// Extents asks a node for [Host.LentExtents].
	Extents(ctx context.Context, node string, req LoanRequest) ([]Extent, error)
	// Read asks a node for [Host.ReadLent].
	Read(ctx context.Context, node string, req LoanRequest, into []byte) error
	// Sum asks a node for [Host.SumLent].
	Sum(ctx context.Context, node string, req LoanRequest) (uint64, error)
}

// loan is a volume that a job keeps open.
type loan struct {
	sizedDisk

	ended <-chan struct{}
}

var errNotLent = fmt.Errorf("the source is not open: %w", fsm.ErrStale)

// lend serves reads until the job is cancelled.
func (j *job) lend(ctx context.Context) error {
	disk, err := j.openBlocks(ctx, 1)
	if err != nil {
		return err
	}
	j.host.loans.Store(j.op.ID, loan{disk, ctx.Done()})
	defer j.host.loans.Delete(j.op.ID)
	next := j.progress
	next.Total = disk.size
	if err := j.commit(ctx, next); err != nil {
		return err
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

// LentExtents is [Disk].Extents for a volume that a member of this node has lent.
func (h *Host) LentExtents(ctx context.Context, req LoanRequest) (used []Extent, _ error) {
	err := h.onLoan(ctx, req, func(d sizedDisk) (err error) {
		used, err = d.Extents(ctx, req.Extent)
		return err
	})
	return used, err
}

// ReadLent is [Disk].Read for such a volume.
func (h *Host) ReadLent(ctx context.Context, req LoanRequest, into []byte) error {
	return h.onLoan(ctx, req, func(d sizedDisk) error { return d.Read(ctx, into, req.Offset) })
}

// SumLent returns the XXH64 of at most [MaxBlocks] of such a volume, so that a comparison need not fetch them again.
func (h *Host) SumLent(ctx context.Context, req LoanRequest) (sum uint64, _ error) {
	if req.Length > MaxBlocks {
		return 0, fmt.Errorf("sum of %d bytes: %w", req.Length, fsm.ErrTooLarge)
	}
	err := h.onLoan(ctx, req, func(d sizedDisk) (err error) {
		sum, err = d.sum(ctx, req.Extent, nil)
		return err
	})
	return sum, err
}

func (h *Host) onLoan(ctx context.Context, req LoanRequest, use func(sizedDisk) error) error {
	found, _ := h.loans.Load(req.Loan)
	l, open := found.(loan)
	if !open || req.Offset < 0 || req.Length > min(MaxSpan, l.size-req.Offset) {
		return errNotLent
	}
	err := use(l.sizedDisk)
	select {
	case <-l.ended:
		return errNotLent
	default:
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	return &fsm.Refusal{Code: fsm.ErrConflict, Message: "read the source: " + err.Error()}
}

// borrowedDisk reads the source of a migration from the member that owes its loan now.
type borrowedDisk struct {
	nowhere

	job  *job
	loan uint64
}

func (d borrowedDisk) Extents(ctx context.Context, within Extent) (used []Extent, err error) {
	if node, req := d.lender(), (LoanRequest{within, d.loan}); node == "" {
		used, err = d.job.host.LentExtents(ctx, req)
	} else {
		used, err = d.job.cfg.Lenders.Extents(ctx, node, req)
	}
	return used, awayUnlessRefused(err)
}

func (d borrowedDisk) Read(ctx context.Context, into []byte, offset int64) error {
	node, req := d.lender(), LoanRequest{Extent{Offset: offset, Length: int64(len(into))}, d.loan}
	if node == "" {
		return awayUnlessRefused(d.job.host.ReadLent(ctx, req, into))
	}
	return awayUnlessRefused(d.job.cfg.Lenders.Read(ctx, node, req, into))
}

// lender returns the node to ask, or "" for this one.
func (d borrowedDisk) lender() (node string) {
	d.job.state.View(func(s *fsm.State) {
		op, _ := s.Operation(d.loan)
		if svc, _ := s.Service(op.Host); svc.Node != d.job.svc.Node && d.job.cfg.Lenders != nil {
			node = svc.Node
		}
	})
	return node
}

func awayUnlessRefused(err error) error {
	if err == nil || errors.Is(err, fsm.ErrConflict) {
		return err
	}
	return RetryAfter(time.Second, err)
}
