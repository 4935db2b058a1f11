// Package msgpack keeps false lengths away from the decoder of Raft and memberlist. go-msgpack
// v2.1.5 allocates the length that a time claims before it reads it, so ten bytes can take 4 GiB.
package msgpack

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// ErrTooLong is the error for a value that exceeds the limit of its [Reader].
var ErrTooLong = errors.New("message too long")

// Reader passes MessagePack values on only once they have arrived whole. It never reads beyond
// the value that it passes on, so give it a buffered source.
type Reader struct {
	from  io.Reader
	most  int64
	value bytes.Buffer
}

// NewReader returns a reader of values with up to most bytes each.
func NewReader(from io.Reader, most int64) *Reader { return &Reader{from: from, most: most} }

// Read implements [io.Reader]. It returns [io.EOF] only between two values.
func (r *Reader) Read(p []byte) (int, error) {
	if r.value.Len() == 0 {
		if err := r.next(); err != nil {
			r.value.Reset()
			return 0, err
		}
	}
	return r.value.Read(p)
}

// Check returns an error unless message begins with a whole value.
func Check(message []byte) error {
	return NewReader(bytes.NewReader(message), int64(len(message))).next()
}

// next reads a value with all that it contains.
func (r *Reader) next() error {
	// A list or a map adds its items to the number of values that remain to be read.
	for pending := int64(1); pending > 0; pending-- {
		head, err := r.take(1)
		if err != nil {
			return err
		}

		f := formatOf(head[0])
		size, err := r.take(f.lengthBytes)
		if err != nil {
			return err
		}
		for _, b := range size {
			f.length = f.length<<8 | int64(b)
		}

		if f.values > 0 {
			pending += f.length * f.values
		} else if _, err := r.take(f.length + f.fixed); err != nil { //mutant:length-believed
			return err
		}
		if pending > r.most {
			return fmt.Errorf("%w: more than %d bytes", ErrTooLong, r.most)
		}
	}
	return nil
}

// take appends n bytes to the value, and returns them.
func (r *Reader) take(n int64) ([]byte, error) {
	have := r.value.Len()
	if int64(have)+n > r.most {
		return nil, fmt.Errorf("%w: more than %d bytes", ErrTooLong, r.most)
	}
	r.value.Grow(int(n))
	taken := r.value.AvailableBuffer()[:n]
	_, err := io.ReadFull(r.from, taken)
	if errors.Is(err, io.EOF) && have > 0 {
		err = io.ErrUnexpectedEOF
	}
	r.value.Write(taken)
	return taken, err
}

// format says what follows the first byte of a value, by the MessagePack specification.
type format struct {
	lengthBytes int64 // size of the length, unless the first byte holds it
	length      int64
	fixed       int64 // bytes in addition to the length
	values      int64 // 1 for a list and 2 for a map, whose length counts items instead of bytes
}

func formatOf(b byte) format {
	switch {
	case b&0xf0 == 0x80:
		return format{length: int64(b & 0x0f), values: 2}
	case b&0xf0 == 0x90:
		return format{length: int64(b & 0x0f), values: 1}
	case b&0xe0 == 0xa0: // text
		return format{length: int64(b & 0x1f)}
	case b < 0xc4 || b >= 0xe0: // a small number, nil or a flag
		return format{}
	case b <= 0xc6: // bytes
		return format{lengthBytes: 1 << (b - 0xc4)}
	case b <= 0xc9: // an extension with its type
		return format{lengthBytes: 1 << (b - 0xc7), fixed: 1}
	case b <= 0xd3: // a number
		return format{fixed: 1 << (b & 3)}
	case b <= 0xd8: // an extension of a fixed size with its type
		return format{fixed: 1 + 1<<(b-0xd4)}
	case b <= 0xdb: // text
		return format{lengthBytes: 1 << (b - 0xd9)}
	}
	return format{lengthBytes: 2 << (b & 1), values: 1 + int64(b>>1&1)}
}
