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

// encodedChunk is a chunk as the store has it.
type encodedChunk struct {
	data        []byte
	compression string
	sum         string // MD5 of the plain bytes
}

// chunkEncoder compresses one chunk at a time, and reuses its memory.
type chunkEncoder struct {
	compression string
	out         bytes.Buffer
	zlibWriter  *zlib.Writer
	zstdEncoder *zstd.Encoder
}

// encode compresses a chunk, unless that saves nothing. The result is valid until the next call.
func (p *chunkEncoder) encode(plain []byte) (encodedChunk, error) {
	chunk := encodedChunk{data: plain, compression: None, sum: fmt.Sprintf("%x", md5.Sum(plain))}
	if p.compression == None {
		return chunk, nil
	}
	compressed, err := p.compress(plain)
	if len(compressed) < len(plain) {
		chunk.data = compressed
		chunk.compression = p.compression
	}
	return chunk, err
}

func (p *chunkEncoder) compress(plain []byte) (compressed []byte, err error) {
	p.out.Reset()
	p.out.Grow(len(plain) + len(plain)/128) // random bytes grow a little

	switch p.compression {
	case Zlib:
		if p.zlibWriter == nil {
			p.zlibWriter = zlib.NewWriter(nil)
		}
		p.zlibWriter.Reset(&p.out)
		_, err = p.zlibWriter.Write(plain)
		err = errors.Join(err, p.zlibWriter.Close())
		return p.out.Bytes(), err
	case Zstd:
		if p.zstdEncoder == nil {
			// Cinder needs the content's size in the frame, and a single segment always has it.
			p.zstdEncoder, err = zstd.NewWriter(nil, zstd.WithSingleSegment(true), zstd.WithEncoderConcurrency(1),
				zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false))
			if err != nil {
				return nil, err
			}
		}
		return p.zstdEncoder.EncodeAll(plain, p.out.AvailableBuffer()), nil
	}
	return nil, fmt.Errorf("compression %q is not allowed: need zlib, zstd or none", p.compression)
}

// chunkDecoder decompresses one chunk at a time, of any length. It starts no goroutine.
type chunkDecoder struct{ zstdDecoder *zstd.Decoder }

func (u *chunkDecoder) decode(compression string, stored *bufio.Reader) (plain io.Reader, err error) {
	switch strings.ToLower(compression) {
	case None, "off", "no":
		return stored, nil
	case Zlib, "gzip": // Cinder's gzip is zlib
		return zlib.NewReader(stored)
	case "bz2", "bzip2":
		return bzip2.NewReader(stored), nil
	case Zstd:
		if u.zstdDecoder == nil {
			// The bounds keep a forged frame from taking memory. Cinder's window has 2 MiB.
			u.zstdDecoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1),
				zstd.WithDecoderMaxWindow(ChunkSize), zstd.WithDecoderMaxMemory(ChunkSize))
			if err != nil {
				return nil, err
			}
		}
		return u.zstdDecoder, u.zstdDecoder.Reset(stored)
	}
	return nil, fmt.Errorf("unknown compression %q", compression)
}
