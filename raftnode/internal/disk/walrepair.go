package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
	"golang.org/x/sys/unix"
)

// The segment format of raft-wal: a header, followed by frames. A frame has eight
// bytes and a payload that is padded to a multiple of eight. A commit frame ends each
// batch. It has no payload, and contains the checksum of everything since the previous
// commit.
const (
	walHeader  = 32
	walFrame   = 8
	walEntry   = 1
	walIndex   = 2
	walCommit  = 3
	walPadding = walFrame - 1
)

// walTail describes the content of a segment that is not sealed yet.
type walTail struct {
	end     int64  // end of the committed frames
	walked  int64  // end of all frames; greater than end after an uncommitted batch
	entries uint64 // number of committed entries
	index   int64  // position of the committed index; 0 without one
}

// repairTail repairs the last segment if the process stopped while it was being sealed.
// The batch that seals a segment contains the segment's index. The recovery of raft-wal
// v0.4.2 handles that batch wrongly in two cases:
//
//   - After a crash or on a full disk, the batch may not be committed. The recovery
//     still uses its index.
//   - The batch may be committed, but the crash came before the next segment began.
//     The recovery does not begin that segment.
//
// Either way the log opens, but rejects every entry with "segment is sealed".
//
// In the first case, repairTail wipes the frames of the batch, and the segment continues
// where they began. No node has acknowledged an uncommitted batch. In the second case, it
// begins the next segment. An interrupted wipe can be repeated, because it erases the
// first frame last.
func repairTail(dir string, state *types.PersistentState) (repaired bool, err error) {
	last := len(state.Segments) - 1
	if last < 0 || !state.Segments[last].SealTime.IsZero() {
		return false, nil
	}
	s := state.Segments[last]
	tail, err := wipeUncommitted(dir, s)
	if err != nil || tail.index == 0 { //mutant:sealed-segment-stays-last
		return false, err
	}

	// The segment has a committed index, so record it as sealed, and begin the next segment.
	s.SealTime = time.Now()
	s.IndexStart = uint64(tail.index) //nolint:gosec // an offset is not negative
	s.MaxIndex = s.BaseIndex + tail.entries - 1
	state.Segments[last] = s
	next := types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: s.MaxIndex + 1, MinIndex: s.MaxIndex + 1,
		SizeLimit: s.SizeLimit, Codec: s.Codec, CreateTime: s.SealTime,
	}
	state.NextSegmentID++
	state.Segments = append(state.Segments, next)
	return true, nil
}

// wipeUncommitted overwrites the frames of an uncommitted batch. It also makes sure that
// the segment has all its space. A segment without a file is empty.
func wipeUncommitted(dir string, s types.SegmentInfo) (tail walTail, err error) {
	file, err := os.OpenFile(segmentPath(dir, s), os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		return tail, nil
	}
	if err != nil {
		return tail, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if err := allocate(file, int64(segmentSpace(uint64(s.SizeLimit)))); err != nil {
		return tail, fmt.Errorf("allocate %s: %w", file.Name(), err)
	}
	tail, err = readTail(file)
	if err != nil || tail.walked == tail.end { //mutant:uncommitted-index-seals
		return tail, err
	}

	// Erase the first frame last, so that an interrupted wipe can be repeated.
	if err := wipe(file, tail.end+walFrame, tail.walked); err != nil {
		return tail, err
	}
	return tail, wipe(file, tail.end, tail.end+walFrame)
}

// allocate gives a segment its full space. raft-wal does that only when it creates a
// segment, and the disk may have been full then. The node fills a segment to its end, so
// it needs all of the space.
func allocate(file *os.File, size int64) error {
	err := unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, size)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return nil // raft-wal also works without it
	}
	return err
}

func wipe(file *os.File, from, to int64) error {
	zeros := make([]byte, 64<<10)
	for ; from < to; from += int64(len(zeros)) {
		if _, err := file.WriteAt(zeros[:min(int64(len(zeros)), to-from)], from); err != nil {
			return err
		}
	}
	return file.Sync()
}

// readTail walks through the frames of a segment. Like raft-wal, it trusts the last
// commit if entries follow it, and otherwise verifies its checksum.
func readTail(file *os.File) (walTail, error) {
	info, err := file.Stat()
	if err != nil {
		return walTail{}, err
	}
	empty := walTail{end: walHeader, walked: walHeader}
	w := segmentScan{size: info.Size(), at: empty, good: empty, before: empty}
	var frame [walFrame]byte
	for more := true; more; {
		_, err := file.ReadAt(frame[:], w.at.walked)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return walTail{}, err
		}
		more = w.step(frame)
	}

	// If no entry follows the last commit, that commit may be torn, so verify its checksum.
	committed := w.good
	if w.good.end > walHeader && w.at.entries == w.good.entries {
		ok, err := sumMatches(file, w.start, w.good.end-walFrame, w.sum)
		if err != nil {
			return walTail{}, err
		}
		if !ok {
			committed = w.before
		}
	}
	committed.walked = w.at.walked
	return committed, nil
}

// segmentScan is the state of a walk through a segment.
type segmentScan struct {
	size   int64
	at     walTail
	good   walTail // up to the last commit
	before walTail // up to the commit before that
	start  int64   // start of the last committed batch
	sum    uint32  // expected checksum of that batch
}

// step processes one frame, and reports whether another may follow.
func (w *segmentScan) step(frame [walFrame]byte) (more bool) {
	value := binary.LittleEndian.Uint32(frame[4:])
	length := walFrame + (int64(value)+walPadding)&^walPadding
	switch frame[0] {
	default:
		return false
	case walEntry:
		w.at.entries++
	case walIndex:
		w.at.index = w.at.walked + walFrame
	case walCommit:
		length = walFrame
		w.at.end = w.at.walked + walFrame
		w.sum = value
		w.start = 0 // the first batch includes the header
		if w.good.end > walHeader {
			w.start = w.good.end
		}
		w.before = w.good
		w.good = w.at
	}

	if w.at.walked+length > w.size {
		w.at.walked += walFrame // truncated, or not a frame: the rest is unknown
		return false
	}
	w.at.walked += length
	return true
}

func sumMatches(file *os.File, from, to int64, want uint32) (bool, error) {
	h := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	if _, err := io.Copy(h, io.NewSectionReader(file, from, to-from)); err != nil {
		return false, err
	}
	return h.Sum32() == want, nil
}

// repairWAL repairs the last segment, and every segment that is recorded as sealed but has
// no index. Raft would panic on such a segment.
//
// The releases df4a9ef and 94e01b46 leave one whenever they truncate the end of the log,
// because they use raft-wal v0.4.0. Raft truncates the end when a deposed leader has
// entries that no other node has. A repair that a crash interrupts can be repeated.
func repairWAL(dir string) (err error) {
	var meta metadb.BoltMetaDB
	state, err := meta.Load(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, meta.Close()) }()

	repaired, err := repairTail(dir, &state)
	if err != nil {
		return fmt.Errorf("repair the last segment: %w", err)
	}

	// Write the missing index of each sealed segment.
	for i, s := range state.Segments {
		if s.SealTime.IsZero() || s.IndexStart != 0 {
			continue
		}
		if state.Segments[i].IndexStart, err = sealSegment(dir, s); err != nil {
			return fmt.Errorf("seal segment %s: %w", segment.FileName(s), err)
		}
		repaired = true
	}

	if !repaired {
		return nil
	}
	return meta.CommitState(state)
}

// sealSegment writes the index of a segment and returns its position.
func sealSegment(dir string, s types.SegmentInfo) (index uint64, err error) {
	if _, err := wipeUncommitted(dir, s); err != nil {
		return 0, err
	}
	w, err := segment.NewFiler(dir, fs.New()).RecoverTail(s)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	return w.ForceSeal()
}

func segmentPath(dir string, s types.SegmentInfo) string {
	return filepath.Join(dir, segment.FileName(s))
}
