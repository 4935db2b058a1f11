package driverhost

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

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
	err := h.onLoan(ctx, req, func(d Disk) (err error) {
		used, err = d.Extents(ctx, req.Extent)
		return err
	})
	return used, err
}

// ReadLent is [Disk].Read for such a volume.
func (h *Host) ReadLent(ctx context.Context, req LoanRequest, into []byte) error {
	return h.onLoan(ctx, req, func(d Disk) error { return d.Read(ctx, into, req.Offset) })
}

// SumLent returns the XXH64 of a range of such a volume, so that a comparison need not fetch it again.
func (h *Host) SumLent(ctx context.Context, req LoanRequest) (uint64, error) {
	sum, buffer := xxhash.New(), make([]byte, 512<<10)
	for part := range req.Split(int64(len(buffer))) {
		if err := h.ReadLent(ctx, LoanRequest{part, req.Loan}, buffer[:part.Length]); err != nil {
			return 0, err
		}
		_, _ = sum.Write(buffer[:part.Length]) // it never fails
	}
	return sum.Sum64(), nil
}

func (h *Host) onLoan(ctx context.Context, req LoanRequest, use func(Disk) error) error {
	found, _ := h.loans.Load(req.Loan)
	l, open := found.(loan)
	if !open || req.Offset < 0 || req.Length > min(MaxSpan, l.size-req.Offset) {
		return errNotLent
	}
	err := use(l)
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

// holds reports whether the source has some bytes at an offset.
func (d borrowedDisk) holds(ctx context.Context, data []byte, offset int64) (same bool, err error) {
	var sum uint64
	if node, req := d.lender(), (LoanRequest{Extent{Offset: offset, Length: int64(len(data))}, d.loan}); node == "" {
		sum, err = d.job.host.SumLent(ctx, req)
	} else {
		sum, err = d.job.cfg.Lenders.Sum(ctx, node, req)
	}
	return sum == xxhash.Sum64(data), awayUnlessRefused(err)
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
