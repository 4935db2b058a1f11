package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The two backends of a migration may have no node in common. So a member of the source cluster keeps the
// volume open and serves reads, and a member of the destination cluster fetches the data from there.

// SourceRequest asks for a range of a migration's source volume.
type SourceRequest struct {
	driverhost.Extent

	Loan uint64 // id of the operation that serves the volume
}

// SourcePeers reads migration sources that other nodes serve. An error that wraps [fsm.ErrConflict] fails
// the migration. After any other error, the request is retried.
type SourcePeers interface {
	// Extents asks a node for [Host.SourceExtents].
	Extents(ctx context.Context, node string, req SourceRequest) ([]driverhost.Extent, error)
	// Read asks a node for [Host.ReadSource].
	Read(ctx context.Context, node string, req SourceRequest, into []byte) error
	// Sum asks a node for [Host.ChecksumSource].
	Sum(ctx context.Context, node string, req SourceRequest) (uint64, error)
}

// SourceExtents is [backupstore.Disk].Extents for a migration source that this node serves.
func (h *Host) SourceExtents(ctx context.Context, req SourceRequest) ([]driverhost.Extent, error) {
	return h.sources.Extents(ctx, "", req)
}

// ReadSource is [backupstore.Disk].Read for a migration source that this node serves.
func (h *Host) ReadSource(ctx context.Context, req SourceRequest, into []byte) error {
	return h.sources.Read(ctx, "", req, into)
}

// ChecksumSource returns the XXH64 of at most [driverhost.MaxBlocks] bytes of a migration source that this node serves.
// The destination can then verify its copy without fetching the data again.
func (h *Host) ChecksumSource(ctx context.Context, req SourceRequest) (uint64, error) {
	return h.sources.Sum(ctx, "", req)
}

// serveSource keeps the source volume open for reads until ctx ends.
func (j *job) serveSource(ctx context.Context) error {
	disk, err := j.openDisk(ctx, 1)
	if err != nil {
		return err
	}
	remove := j.env.localSources.add(j.op.ID, servedSource{disk: disk, closed: ctx.Done()})
	defer remove()

	// A committed size tells the destination that the source is ready.
	next := j.progress
	next.Total = disk.size
	if err := j.commitProgress(ctx, next); err != nil {
		return err
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

var errSourceNotOpen = fmt.Errorf("the source is not open: %w", fsm.ErrStale)

// sourceTable holds the migration sources that the members of this node serve. It implements
// [SourcePeers] for this node, and so ignores the node's name.
type sourceTable struct {
	byOperation sync.Map // values are of type servedSource
}

type servedSource struct {
	disk   sizedDisk
	closed <-chan struct{}
}

func (t *sourceTable) add(operation uint64, source servedSource) (remove func()) {
	t.byOperation.Store(operation, source)
	return func() { t.byOperation.Delete(operation) }
}

func (t *sourceTable) Extents(ctx context.Context, _ string, req SourceRequest) ([]driverhost.Extent, error) {
	var extents []driverhost.Extent
	err := t.withDisk(ctx, req, func(disk sizedDisk) (err error) {
		extents, err = disk.Extents(ctx, req.Extent)
		return err
	})
	return extents, err
}

func (t *sourceTable) Read(ctx context.Context, _ string, req SourceRequest, into []byte) error {
	return t.withDisk(ctx, req, func(disk sizedDisk) error { return disk.Read(ctx, into, req.Offset) })
}

func (t *sourceTable) Sum(ctx context.Context, _ string, req SourceRequest) (uint64, error) {
	if req.Length > driverhost.MaxBlocks {
		return 0, fmt.Errorf("checksum of %d bytes: %w", req.Length, fsm.ErrTooLarge)
	}
	var sum uint64
	err := t.withDisk(ctx, req, func(disk sizedDisk) (err error) {
		sum, err = disk.checksum(ctx, req.Extent, nil)
		return err
	})
	return sum, err
}

// withDisk calls read with the disk of a request, and classifies the error as [SourcePeers] requires.
func (t *sourceTable) withDisk(ctx context.Context, req SourceRequest, read func(sizedDisk) error) error {
	entry, _ := t.byOperation.Load(req.Loan)
	source, open := entry.(servedSource)
	if !open || req.Offset < 0 || req.Length > min(driverhost.MaxSpan, source.disk.size-req.Offset) {
		return errSourceNotOpen
	}
	err := read(source.disk)

	// If the source was closed during the read, neither the data nor the error count.
	select {
	case <-source.closed:
		return errSourceNotOpen
	default:
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	return &fsm.Refusal{Code: fsm.ErrConflict, Message: "read the source: " + err.Error()}
}

// sourceDisk is the destination's read-only view of a migration's source.
type sourceDisk struct {
	nullDisk

	env       jobEnv
	operation uint64 // serves the source
}

func (d sourceDisk) Extents(ctx context.Context, within driverhost.Extent) ([]driverhost.Extent, error) {
	peers, node := d.findServer()
	extents, err := peers.Extents(ctx, node, SourceRequest{Extent: within, Loan: d.operation})
	return extents, retryUnlessRefused(err)
}

func (d sourceDisk) Read(ctx context.Context, into []byte, offset int64) error {
	peers, node := d.findServer()
	part := driverhost.Extent{Offset: offset, Length: int64(len(into))}
	err := peers.Read(ctx, node, SourceRequest{Extent: part, Loan: d.operation}, into)
	return retryUnlessRefused(err)
}

func (d sourceDisk) checksum(ctx context.Context, part driverhost.Extent) (uint64, error) {
	peers, node := d.findServer()
	sum, err := peers.Sum(ctx, node, SourceRequest{Extent: part, Loan: d.operation})
	return sum, retryUnlessRefused(err)
}

// findServer returns the node that serves the source, and how to reach it. Each request asks again,
// because the operation may move to another member.
func (d sourceDisk) findServer() (peers SourcePeers, node string) {
	d.env.state.View(func(s *fsm.State) {
		op, _ := s.Operation(d.operation)
		service, _ := s.Service(op.Host)
		node = service.Node
	})
	if node == "" || node == d.env.node || d.env.sourcePeers == nil {
		return d.env.localSources, d.env.node
	}
	return d.env.sourcePeers, node
}

func retryUnlessRefused(err error) error {
	if err == nil || errors.Is(err, fsm.ErrConflict) {
		return err
	}
	return driverhost.RetryAfter(time.Second, err)
}
