package driverhost

import (
	"context"
	"iter"
)

const (
	// MaxBlocks is the most bytes that one call reads or writes, so a failover waits only briefly.
	MaxBlocks = 4 << 20

	// MaxSpan is the most bytes that one call zeroes, or tells the extents of.
	MaxSpan = 256 << 20

	// MaxBlocksNote is the greatest length of [OpenedBlocks].Note in bytes.
	MaxBlocksNote = 16 << 10
)

// BlockDriver is a driver with the capability Blocks. It reads and writes the bytes of a disk as a
// server sees them, and never guesses a format from them.
//
// Reads, writes and zeroings of one job may run concurrently, on ranges that do not overlap. Between
// calls, an open job sends no write to the storage, and is no obstacle to a failover. The agent opens
// it again after any interruption, perhaps on another member or at another site. So a process may
// forget a job when it is told a greater token, or after a day without a call. A call for a job that
// is not open fails with fs.ErrInvalid.
type BlockDriver interface {
	// OpenBlocks prepares the other calls of a job, and replaces what this process has open for it.
	OpenBlocks(ctx context.Context, req BlocksJob) (OpenedBlocks, error)

	// Extents returns the parts of a range that may hold other bytes than zeros, in order and without
	// overlaps. The whole range is always a right answer.
	Extents(ctx context.Context, req BlocksRequest) ([]Extent, error)

	// ChangedExtents is like Extents, for the parts that may differ from what the job Since has read.
	ChangedExtents(ctx context.Context, req BlocksRequest) ([]Extent, error)

	// ReadBlocks fills a buffer of the range's length. The caller reuses it once the call has succeeded.
	ReadBlocks(ctx context.Context, req BlocksRequest, into []byte) error

	// WriteBlocks writes data of the range's length. The caller reuses them once the call has succeeded.
	WriteBlocks(ctx context.Context, req BlocksRequest, data []byte) error

	// ZeroBlocks makes a range read as zeros.
	ZeroBlocks(ctx context.Context, req BlocksRequest) error

	// FlushBlocks makes the writes durable that have returned. It ignores the range.
	FlushBlocks(ctx context.Context, req BlocksRequest) error

	// CloseBlocks removes all that the storage has for a job, also what another process has left. It
	// succeeds for a job that was never opened. With req.Track, the driver may keep a mark for
	// ChangedExtents, in place of the volume's earlier one. Neither a mark nor the remains of a job
	// may hinder another call, and DeleteVolume removes both.
	CloseBlocks(ctx context.Context, req BlocksJob) error
}

// BlockChecksummer is a [BlockDriver] in another process, which can compare a range without sending it. The package
// process offers this for every driver.
type BlockChecksummer interface {
	// SumBlocks returns the XXH64 of what ReadBlocks would read.
	SumBlocks(ctx context.Context, req BlocksRequest) (uint64, error)
}

// Drafter is a [BlockDriver] with the capability Drafts.
type Drafter interface {
	// PublishBlocks makes the flushed draft of a job the volume, and succeeds if it has done that before.
	// The job need not be open in this process.
	PublishBlocks(ctx context.Context, req BlocksJob) (VolumeUpdate, error)
}

// BlocksJob says which bytes a job needs.
type BlocksJob struct {
	Token    Token
	Job      string // a UUID
	Volume   Volume
	Snapshot *Snapshot // read it in place of the volume
	Write    bool      // no server uses the volume

	// Draft comes with Write. The job gives all its bytes to a volume that need not exist yet. No
	// replica may pass for whole with a part of them, see [Drafter]. The draft may begin with any bytes.
	Draft bool

	// Freeze says that a server may write. The job reads the volume as it was when it was first opened.
	Freeze bool

	// Resume says that the job was open before. If the active site lacks its whole frozen copy,
	// OpenBlocks fails with fs.ErrNotExist, and makes no new one.
	Resume bool

	Track bool   // a later job may name this one as Since
	Since string // an earlier job on this volume; the driver may have forgotten it
	Note  string // the last one that OpenBlocks has returned
}

// OpenedBlocks is the result of OpenBlocks.
type OpenedBlocks struct {
	Size int64 // in bytes

	// Note is what another process must know to continue or close the job. It enters the log, so it
	// holds no secret.
	Note string

	// Again says that the job is not open yet. The agent commits Note and repeats the call, up to 16
	// times. So a driver can record an attachment before it makes it.
	Again bool
}

// BlocksRequest names a range of an open job. It lies within the size, and need not be aligned.
type BlocksRequest struct {
	Extent

	Token Token // with which the job was opened
	Job   string
}

// Extent is a range of bytes.
type Extent struct {
	Offset int64
	Length int64
}

// End returns the offset after the last byte.
func (e Extent) End() int64 { return e.Offset + e.Length }

// Split yields the parts of the range, each of a size. The last may be shorter.
func (e Extent) Split(size int64) iter.Seq[Extent] {
	return func(yield func(Extent) bool) {
		for at := e.Offset; at < e.End(); at += size {
			if !yield(Extent{Offset: at, Length: min(size, e.End()-at)}) {
				return
			}
		}
	}
}
