package msgpack_test

import (
	"bytes"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/lockstep-storage/lockstep/raftnode/internal/msgpack"
)

// values returns a value of each format, as the library writes it.
func values(tb testing.TB) (all [][]byte) {
	tb.Helper()
	sources := []any{nil, true, float32(1.5), 1.5, time.Unix(1, 0), time.Unix(1, 1), time.Unix(1<<35, 1), []any{map[string]any{"a": []any{}}}}
	for _, n := range []int64{1, 200, 1 << 15, 1 << 31, math.MaxInt64} {
		sources = append(sources, n, -n, uint64(n)) //nolint:gosec // it is positive
	}
	for _, n := range []int{0, 1, 2, 4, 8, 15, 16, 200, 300, 70_000} {
		pairs := map[int]bool{}
		for i := range n {
			pairs[i] = true
		}
		sources = append(sources, strings.Repeat("x", n), make([]byte, n), make([]bool, n), pairs, codec.RawExt{Tag: 1, Data: make([]byte, n)})
	}
	for _, source := range sources {
		var value []byte
		if err := codec.NewEncoderBytes(&value, &codec.MsgpackHandle{WriteExt: true}).Encode(source); err != nil {
			tb.Fatal(err)
		}
		all = append(all, value)
	}
	return all
}

func TestValuesPassWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	for _, value := range values(t) {
		from, got := bytes.NewReader(append(value, 0xc0)), make([]byte, len(value)+1)
		if n, err := msgpack.NewReader(from, int64(len(value))).Read(got); err != nil || !bytes.Equal(got[:n], value) || from.Len() != 1 {
			t.Errorf("%.12x: %d of %d bytes, %d left: %v", value, n, len(value), from.Len(), err)
		}
		if n, err := msgpack.NewReader(bytes.NewReader(value[:len(value)-1]), 1<<20).Read(got); n > 0 || err == nil {
			t.Errorf("%.12x without its last byte: %d bytes, %v", value, n, err)
		}
	}
}

func TestFalseLengthsAreRefused(t *testing.T) {
	t.Parallel()
	for _, kind := range []byte{0xc6, 0xc9, 0xdb, 0xdd, 0xdf} {
		if err := msgpack.Check([]byte{0x81, 0xa1, 'x', kind, 0xff, 0xff, 0xff, 0xff, 0xff}); !errors.Is(err, msgpack.ErrTooLong) {
			t.Errorf("%x: %v, want %v", kind, err, msgpack.ErrTooLong)
		}
	}
}

func FuzzReader(f *testing.F) {
	f.Add([]byte{0x82, 0xa1, 'x', 0xc7, 1, 0xff, 0, 1, 0xdc, 0, 1, 0xcb})
	f.Fuzz(func(t *testing.T, stream []byte) {
		got, err := io.ReadAll(msgpack.NewReader(bytes.NewReader(stream), 1<<10))
		if !bytes.HasPrefix(stream, got) || err == nil && len(got) != len(stream) {
			t.Errorf("%x became %x: %v", stream, got, err)
		}
	})
}
