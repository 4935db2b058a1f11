package cls

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

var errTruncated = errors.New("the answer is truncated")

// decoder reads Ceph's encoding: little-endian integers, and strings and lists that begin with
// their length. After the first error, every read returns zero.
type decoder struct {
	data []byte
	err  error
}

func (d *decoder) take(size int) []byte {
	if d.err == nil && size > len(d.data) {
		d.err = errTruncated
	}
	if d.err != nil {
		return make([]byte, size)
	}
	taken := d.data[:size]
	d.data = d.data[size:]
	return taken
}

func (d *decoder) uint8() uint8   { return d.take(1)[0] }
func (d *decoder) bool() bool     { return d.uint8() != 0 }
func (d *decoder) uint32() uint32 { return binary.LittleEndian.Uint32(d.take(4)) }
func (d *decoder) uint64() uint64 { return binary.LittleEndian.Uint64(d.take(8)) }
func (d *decoder) string() string { return string(d.take(d.length())) }

func (d *decoder) time() time.Time {
	seconds := d.uint32()
	nanoseconds := d.uint32()
	return time.Unix(int64(seconds), int64(nanoseconds))
}

// length reads the length of a string or a list. It never exceeds the remaining input.
func (d *decoder) length() int {
	length := d.uint32()
	if uint64(length) > uint64(len(d.data)) {
		d.err = errTruncated
		return 0
	}
	return int(length)
}

// nested passes a byte string to parse, and skips what parse leaves unread.
func (d *decoder) nested(parse func(*decoder)) {
	inner := &decoder{data: d.take(d.length())}
	if d.err != nil {
		return
	}
	parse(inner)
	d.err = inner.err
}

// structure reads a versioned structure. Later versions of Ceph append fields, which are
// skipped. A structure that declares itself incompatible with the known version is an error.
func (d *decoder) structure(known uint8, parse func(*decoder)) {
	version := d.uint8()
	oldestCompatible := d.uint8()
	if oldestCompatible > known {
		d.err = fmt.Errorf("the answer has encoding %d, and the driver reads %d: upgrade the driver", version, known)
		return
	}
	d.nested(parse)
}

// String decodes a stored string. It returns "" for anything else.
func String(stored []byte) string { return (&decoder{data: stored}).string() }

// encoder writes Ceph's encoding.
type encoder []byte

func (e encoder) uint8(n uint8) encoder   { return append(e, n) }
func (e encoder) uint32(n uint32) encoder { return binary.LittleEndian.AppendUint32(e, n) }
func (e encoder) uint64(n uint64) encoder { return binary.LittleEndian.AppendUint64(e, n) }
func (e encoder) string(s string) encoder { return append(e.uint32(uint32(len(s))), s...) }

// structure appends fields as a structure of version 1.
func (e encoder) structure(fields encoder) encoder {
	return e.uint8(1).uint8(1).string(string(fields))
}
