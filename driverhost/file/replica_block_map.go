package file

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// sum identifies the content of a block. It is a SHA-256, cut to 128 bits.
type sum [16]byte

func sumOf(data []byte) sum {
	h := sha256.Sum256(data)
	return sum(h[:len(sum{})])
}

// stamp identifies one state of a source file. The zero stamp matches no state.
type stamp struct {
	Site    string `json:"site,omitempty"` // random id of the site's directory
	Inode   uint64 `json:"inode,omitempty"`
	Size    int64  `json:"size,omitempty"`
	ModTime int64  `json:"mtime_ns,omitempty"`
}

const (
	// settled is how old a file's last change must be before its stamp is trusted. Two
	// writes within one tick of the file system's clock leave the same time.
	settled = 2 * time.Second

	// readAgain is the age of a file's last change at which the file is read once more.
	// The time of a file changes when a write begins. The data of a direct write, or of
	// one whose buffer must be paged in, can arrive seconds later. By then, the stamp has
	// settled.
	readAgain = time.Minute
)

// reading is the state of a source when it was read.
type reading struct {
	stamp

	Read   int64  `json:"read_ns,omitempty"` // start of the reading, in ns
	Closed string `json:"closed,omitempty"`  // id of the closing of the site after which it was read; empty if the site was open
}

// valid reports whether a source at an open site need not be read again. Now is the source's
// current stamp.
func (r reading) valid(now stamp, at time.Time) bool {
	if now == (stamp{}) || r.stamp != now {
		return false
	}
	again := time.Unix(0, now.ModTime).Add(readAgain)
	return at.Before(again) || !time.Unix(0, r.Read).Before(again) //mutant:no-second-look
}

// validWhenClosed is valid for a planned switchover, which does not trust times. The source
// must have been read since its site was closed.
func (r reading) validWhenClosed(now stamp, closed string) bool {
	return closed != "" && r.Closed == closed && now != (stamp{}) && r.stamp == now //mutant:whole-map-read-again
}

// stampOf returns the stamp of an open file at the site. The stamp is zero if the last
// change is so recent, or so far in the future, that the time could hide another write.
func stampOf(siteID string, stat *unix.Stat_t, now time.Time) stamp {
	changed := time.Unix(stat.Mtim.Unix())
	if now.Sub(changed) < settled {
		return stamp{}
	}
	return stamp{Site: siteID, Inode: stat.Ino, Size: stat.Size, ModTime: changed.UnixNano()}
}

// blockMap describes the content of a replica: the sums of all blocks that are not zero.
type blockMap struct {
	BlockSize int64
	Size      int64
	Compared  bool    // the replica has been equal to its source at least once
	Source    reading // reading of the source that it equals; zero if that is not certain
	Sums      map[int64]sum
}

// sameData reports whether two files have the same data, apart from zeros at the end.
func (m blockMap) sameData(other blockMap) bool {
	return m.BlockSize == other.BlockSize && maps.Equal(m.Sums, other.Sums)
}

// digest is equal for maps with the same data.
func (m blockMap) digest() string {
	s := sumOf(m.appendBlocks(nil))
	return hex.EncodeToString(s[:])
}

func (m blockMap) appendBlocks(out []byte) []byte {
	for _, index := range slices.Sorted(maps.Keys(m.Sums)) {
		out = binary.BigEndian.AppendUint64(out, uint64(index))
		s := m.Sums[index]
		out = append(out, s[:]...)
	}
	return out
}

type mapHeader struct {
	Version   int     `json:"version"`
	BlockSize int64   `json:"block_size"`
	Size      int64   `json:"size"`
	Compared  bool    `json:"compared"`
	Source    reading `json:"source"`
	Blocks    int64   `json:"blocks"`
}

const (
	mapVersion    = 1
	mapRecordSize = 8 + len(sum{})
)

var errMap = errors.New("damaged block map")

// encode returns a JSON line, the blocks in order, and the SHA-256 of both.
func (m blockMap) encode() ([]byte, error) {
	header, err := json.Marshal(mapHeader{
		Version: mapVersion, BlockSize: m.BlockSize, Size: m.Size,
		Compared: m.Compared, Source: m.Source, Blocks: int64(len(m.Sums)),
	})
	if err != nil {
		return nil, err
	}
	out := slices.Grow(append(header, '\n'), len(m.Sums)*mapRecordSize+sha256.Size)
	out = m.appendBlocks(out)
	h := sha256.Sum256(out)
	return append(out, h[:]...), nil
}

func decodeMap(data []byte) (blockMap, error) {
	line, _, _ := bytes.Cut(data, []byte{'\n'})
	h, err := decodeMapHeader(line) // first, because a newer version may have another checksum
	if err != nil {
		return blockMap{}, err
	}
	return h.withBlocks(data, len(line)+1)
}

// withBlocks returns the map whose file begins with this header. Its blocks follow at start.
func (h mapHeader) withBlocks(data []byte, start int) (blockMap, error) {
	if len(data) < start+sha256.Size {
		return blockMap{}, errMap
	}
	body, tail := data[:len(data)-sha256.Size], data[len(data)-sha256.Size:]
	if h := sha256.Sum256(body); !bytes.Equal(h[:], tail) {
		return blockMap{}, errMap
	}

	records := body[start:]
	if len(records)%mapRecordSize != 0 || h.Blocks != int64(len(records)/mapRecordSize) {
		return blockMap{}, errMap
	}

	m := blockMap{
		BlockSize: h.BlockSize, Size: h.Size, Compared: h.Compared, Source: h.Source, Sums: make(map[int64]sum, h.Blocks),
	}
	for record := range slices.Chunk(records, mapRecordSize) {
		index := binary.BigEndian.Uint64(record)
		if index >= uint64(blocksOf(h.Size, h.BlockSize)) {
			return blockMap{}, errMap
		}
		m.Sums[int64(index)] = sum(record[8:])
	}
	return m, nil
}

func decodeMapHeader(line []byte) (h mapHeader, err error) {
	if json.Unmarshal(line, &h) == nil && h.Version == mapVersion && validGeometry(h.BlockSize, h.Size) {
		return h, nil
	}
	if err := checkVersion(line); err != nil {
		return mapHeader{}, fmt.Errorf("block map: %w", err)
	}
	return mapHeader{}, errMap
}

// maxSize is the maximum size of a volume in bytes: 1 EiB.
const maxSize = 1 << 60

func validGeometry(blockSize, size int64) bool {
	return blockSize >= MinBlockSize && blockSize <= MaxBlockSize && blockSize&(blockSize-1) == 0 && size >= 0 && size <= maxSize
}

// blocksOf returns the number of blocks in a file of the given size.
func blocksOf(size, blockSize int64) int64 { return (size + blockSize - 1) / blockSize }

// readMap reads the map of a replica. If there is no usable map, the error wraps errMap
// or fs.ErrNotExist. The caller must then read the replica to make a new one.
func (s *site) readMap(name string) (blockMap, error) {
	data, err := readFile(s.blockMap(name))
	if err != nil {
		return blockMap{}, err
	}
	return decodeMap(data)
}

// peekMap returns the reading of the source that a replica equals. It reads only the start of the
// map, because that of a full volume of 100 GiB has 37 MB. Whole is nil unless that was all of it.
func (s *site) peekMap(name string) (source reading, whole *blockMap, err error) {
	data, err := readStart(s.blockMap(name), maxHeader)
	if err != nil {
		return reading{}, nil, err
	}
	line, _, _ := bytes.Cut(data, []byte{'\n'})
	h, err := decodeMapHeader(line)
	if err != nil || len(data) == maxHeader {
		return h.Source, nil, err
	}
	if m, err := h.withBlocks(data, len(line)+1); err == nil {
		whole = &m
	}
	return h.Source, whole, nil
}

func (s *site) writeMap(name string, m blockMap) error {
	data, err := m.encode()
	if err != nil {
		return err
	}
	return s.replaceFile(s.blockMap(name), data)
}

// resize adapts the map to a new size of the replica.
func (m *blockMap) resize(size int64) {
	m.Size = size
	maps.DeleteFunc(m.Sums, func(index int64, _ sum) bool { return index >= blocksOf(size, m.BlockSize) })
}

// readBlocks reads a file, and returns its map.
func readBlocks(ctx context.Context, path string, blockSize int64) (blockMap, error) {
	f, err := openRead(path)
	if err != nil {
		return blockMap{}, err
	}
	m := blockMap{BlockSize: blockSize, Sums: make(map[int64]sum)}
	fi, err := f.Stat()
	if err == nil {
		m.Size = fi.Size()
		err = eachBlock(ctx, f, m.Size, m.BlockSize, func(index int64, data []byte) error {
			m.Sums[index] = sumOf(data)
			return nil
		})
	}
	return m, errors.Join(err, f.Close())
}
