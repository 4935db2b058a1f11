package fsm

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

const snapshotMagic = "lockstep snapshot"

// bufferSize is the buffer size for snapshot streams. The streams of Raft's snapshot
// stores have only small buffers.
const bufferSize = 64 << 10

type preamble struct {
	Magic  string `cbor:"1,keyasint"`
	Format uint8  `cbor:"2,keyasint"` // the finalized log format
	Index  uint64 `cbor:"3,keyasint"`
	Origin uint32 `cbor:"4,keyasint,omitempty"`

	Autopilot Autopilot `cbor:"5,keyasint,omitzero"`
	Move      Move      `cbor:"6,keyasint,omitzero"`
}

type sectionHead struct {
	Section uint8  `cbor:"1,keyasint"`
	Count   uint64 `cbor:"2,keyasint"`
}

// allSections returns the sections of all tables, in the order of a snapshot.
func (s *State) allSections() (all []section) {
	for t := range s.tables {
		all = append(all, t.sections(s)...)
	}
	return all
}

// WriteTo writes s as a snapshot. It streams, so it needs memory for only one record.
// Equal states write equal bytes.
func (s *State) WriteTo(w io.Writer) (int64, error) {
	counter := &countingWriter{w: w}
	buffered := bufio.NewWriterSize(counter, bufferSize)
	err := s.encode(cbor.NewEncoder(buffered))
	if err == nil {
		err = buffered.Flush()
	}
	if err != nil {
		return counter.n, fmt.Errorf("write snapshot: %w", err)
	}
	return counter.n, nil
}

// Digest returns the SHA-256 of the snapshot of s. Replicas that have applied the same
// log have equal digests.
func (s *State) Digest() ([sha256.Size]byte, error) {
	h := sha256.New()
	buffered := bufio.NewWriter(h)
	if err := errors.Join(s.encode(cbor.NewEncoder(buffered)), buffered.Flush()); err != nil {
		return [sha256.Size]byte{}, fmt.Errorf("digest: %w", err)
	}
	return [sha256.Size]byte(h.Sum(nil)), nil
}

func (s *State) encode(enc *cbor.Encoder) error {
	if err := enc.Encode(preamble{snapshotMagic, s.format, s.index, s.origin, s.autopilot, s.move}); err != nil {
		return err
	}
	for _, sec := range s.allSections() {
		if sec.optional && sec.count == 0 {
			continue
		}
		if err := enc.Encode(sectionHead{sec.number, uint64(sec.count)}); err != nil {
			return err
		}
		if err := sec.write(enc); err != nil {
			return err
		}
	}
	return enc.Encode(sectionHead{Section: sectionEnd})
}

// ReadState reads a snapshot that [State.WriteTo] wrote. It returns an error if the
// snapshot is torn, damaged or of a newer format. No input makes ReadState panic, or
// return a state on which a later command panics.
func ReadState(r io.Reader) (*State, error) {
	mode, err := cbor.DecOptions{MaxArrayElements: MaxServers}.DecMode() // the longest list of any record
	if err != nil {
		return nil, fmt.Errorf("set up the decoder: %w", err)
	}
	dec := mode.NewDecoder(bufio.NewReaderSize(r, bufferSize))

	var pre preamble
	if err := dec.Decode(&pre); err != nil {
		return nil, fmt.Errorf("read snapshot: %w", noEOF(err))
	}
	if pre.Magic != snapshotMagic || pre.Format == 0 {
		return nil, fmt.Errorf("read snapshot: %q of format %d is not a snapshot: %w", pre.Magic, pre.Format, ErrInvalid)
	}
	if pre.Format > Format {
		return nil, fmt.Errorf("read snapshot: %w", &FormatError{Found: pre.Format, Reads: Format})
	}

	s := NewState()
	s.index, s.origin, s.format, s.autopilot, s.move = pre.Index, pre.Origin, pre.Format, pre.Autopilot, pre.Move
	sections := s.allSections()

	for {
		var head sectionHead
		if err := dec.Decode(&head); err != nil {
			return nil, fmt.Errorf("read snapshot: %w", noEOF(err))
		}
		if head.Section == sectionEnd {
			if err := s.whole(); err != nil {
				return nil, err
			}
			return s, nil
		}
		if err := readSection(dec, head, sections); err != nil {
			return nil, fmt.Errorf("read section %d of the snapshot: %w", head.Section, noEOF(err))
		}
	}
}

// ReadableSnapshot reads the beginning of a snapshot, and returns a [*FormatError] if the
// snapshot has a newer format than this build reads. It does not check anything else.
func ReadableSnapshot(r io.Reader) error {
	var pre preamble
	err := cbor.NewDecoder(r).Decode(&pre)
	if err == nil && pre.Magic == snapshotMagic && pre.Format > Format {
		return &FormatError{Found: pre.Format, Reads: Format}
	}
	return nil
}

// whole rejects a snapshot that breaks an assumption of the rules: every service and
// every unfinished failover or run has its cluster.
func (s *State) whole() error {
	for svc := range s.Services() {
		if _, ok := s.clusters.Get(svc.ClusterName()); !ok {
			return fmt.Errorf("read snapshot: service %q without its cluster: %w", svc.Host, ErrInvalid)
		}
	}
	for f := range tree.Values(s.failovers) {
		if _, ok := s.clusters.Get(f.Cluster); !ok && !f.Phase.Terminal() {
			return fmt.Errorf("read snapshot: failover %q without its cluster: %w", f.ID, ErrInvalid)
		}
	}
	for r := range tree.Values(s.liveRuns) {
		if _, ok := s.clusters.Get(r.Cluster); !ok {
			return fmt.Errorf("read snapshot: run %q without its cluster: %w", r.ID, ErrInvalid)
		}
	}
	return nil
}

func readSection(dec *cbor.Decoder, head sectionHead, known []section) error {
	for _, sec := range known {
		if sec.number == head.Section {
			return sec.read(dec, head.Count)
		}
	}
	return ErrInvalid
}

// noEOF replaces io.EOF, so that a truncated snapshot does not look like a complete one.
func noEOF(err error) error {
	if err == io.EOF { //nolint:errorlint // the decoder returns it bare at the end of the stream
		return io.ErrUnexpectedEOF
	}
	return err
}

type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}
