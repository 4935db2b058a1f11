package chunked

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
)

// The compressions of new chunks.
const (
	Zlib = "zlib"
	Zstd = "zstd"
	None = "none"
)

// Compressions returns the compressions of new chunks.
func Compressions() []string { return []string{Zlib, Zstd, None} }

// packed is a chunk as the store has it.
type packed struct {
	data        []byte
	compression string
	sum         string // MD5 of the plain bytes
}

// packer compresses one chunk at a time, and reuses its memory.
type packer struct {
	compression string
	out         bytes.Buffer
	deflate     *zlib.Writer
	standard    *zstd.Encoder
}

func (p *packer) pack(plain []byte) (packed, error) {
	chunk := packed{plain, None, fmt.Sprintf("%x", md5.Sum(plain))}
	if p.compression == None {
		return chunk, nil
	}
	small, err := p.compress(plain)
	if len(small) < len(plain) {
		chunk.data, chunk.compression = small, p.compression
	}
	return chunk, err
}

func (p *packer) compress(plain []byte) (small []byte, err error) {
	p.out.Reset()
	p.out.Grow(len(plain) + len(plain)/128) // random bytes grow a little
	switch p.compression {
	case Zlib:
		if p.deflate == nil {
			p.deflate = zlib.NewWriter(nil)
		}
		p.deflate.Reset(&p.out)
		_, err = p.deflate.Write(plain)
		err = errors.Join(err, p.deflate.Close())
		return p.out.Bytes(), err
	case Zstd:
		if p.standard == nil {
			// Cinder needs the content's size in the frame, and a single segment always has it.
			p.standard, err = zstd.NewWriter(nil, zstd.WithSingleSegment(true), zstd.WithEncoderConcurrency(1),
				zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false))
			if err != nil {
				return nil, err
			}
		}
		return p.standard.EncodeAll(plain, p.out.AvailableBuffer()), nil
	}
	return nil, fmt.Errorf("compression %q is not allowed: need zlib, zstd or none", p.compression)
}

// unpacker decompresses one chunk at a time, of any length. It starts no goroutine.
type unpacker struct{ standard *zstd.Decoder }

func (u *unpacker) unpack(compression string, stored *bufio.Reader) (plain io.Reader, err error) {
	switch strings.ToLower(compression) {
	case None, "off", "no":
		return stored, nil
	case Zlib, "gzip": // Cinder's gzip is zlib
		return zlib.NewReader(stored)
	case "bz2", "bzip2":
		return bzip2.NewReader(stored), nil
	case Zstd:
		if u.standard == nil {
			// The bounds keep a forged frame from taking memory. Cinder's window has 2 MiB.
			u.standard, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(ChunkSize), zstd.WithDecoderMaxMemory(ChunkSize))
			if err != nil {
				return nil, err
			}
		}
		return u.standard, u.standard.Reset(stored)
	}
	return nil, fmt.Errorf("unknown compression %q", compression)
}
