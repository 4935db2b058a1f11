package fsm

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/fxamacker/cbor/v2"
	"github.com/tidwall/btree"
)

// A snapshot is a CBOR sequence (RFC 8742): a preamble, the sections, and an end marker.
// A section is a head and its records in key order. Derived data, such as orders and
// indexes, is not written.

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
}

// section is the number of a kind of record in a snapshot: append only.
type section uint8

const (
	sectionNodes section = iota + 1
	sectionServices
	sectionClusters
	sectionFailovers
	sectionStages
	sectionResults
	sectionVolumeTypes
	sectionVolumes
	sectionSnapshots
	sectionOperations
	sectionRequests
	sectionEnd
	sectionAttachments
	sectionQuotas
	sectionGroupTypes
	sectionGroups
	sectionSites
	sectionRefusals
	sectionOldSites
	sectionRecoveries
	sectionParts
	sectionEvents
	sectionWebhooks
	sectionFailures
	sectionLocks
	sectionInitiators
)

type sectionHead struct {
	Section section `cbor:"1,keyasint"`
	Count   uint64  `cbor:"2,keyasint"`
}

type stagedResult struct {
	Cluster string       `cbor:"1,keyasint"`
	Result  VolumeResult `cbor:"2,keyasint"`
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
	steps := [...]func() error{
		func() error { return enc.Encode(preamble{snapshotMagic, s.format, s.index, s.origin, s.autopilot}) },
		func() error { return encodeSection(enc, sectionNodes, &s.nodes) },
		func() error { return encodeSection(enc, sectionServices, &s.services) },
		func() error { return encodeSection(enc, sectionClusters, &s.clusters) },
		func() error { return encodeSection(enc, sectionFailovers, &s.failovers) },
		func() error { return encodeSection(enc, sectionStages, &s.staged) },
		func() error { return s.encodeResults(enc) },
		func() error { return encodeSection(enc, sectionVolumeTypes, &s.volumeTypes) },
		func() error { return s.encodeVolumes(enc) },
		func() error { return encodeSection(enc, sectionSnapshots, &s.snapshots) },
		func() error { return encodeOptional(enc, sectionAttachments, &s.attachments) },
		func() error { return encodeOptional(enc, sectionQuotas, &s.quotas) },
		func() error { return encodeOptional(enc, sectionGroupTypes, &s.groupTypes) },
		func() error { return encodeOptional(enc, sectionGroups, &s.groups) },
		func() error { return encodeOptional(enc, sectionSites, &s.sites) },
		func() error { return encodeOptional(enc, sectionOldSites, &s.oldSites) },
		func() error { return encodeOptional(enc, sectionRecoveries, &s.recoveries) },
		func() error { return encodeOptional(enc, sectionParts, &s.parts) },
		func() error { return encodeOptional(enc, sectionEvents, &s.events) },
		func() error { return encodeOptional(enc, sectionWebhooks, &s.webhooks) },
		func() error { return encodeOptional(enc, sectionFailures, &s.failures) },
		func() error { return encodeOptional(enc, sectionLocks, &s.locks) },
		func() error { return encodeOptional(enc, sectionInitiators, &s.initiators) },
		func() error { return encodeSection(enc, sectionOperations, &s.operations) },
		func() error { return s.requests.encode(enc) },
		func() error { return enc.Encode(sectionHead{Section: sectionEnd}) },
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// encodeOptional writes a section unless it is empty. Snapshots that are older than the
// section lack it too.
func encodeOptional[K cmp.Ordered, V any](enc *cbor.Encoder, kind section, m *btree.Map[K, V]) error {
	if m.Len() == 0 {
		return nil
	}
	return encodeSection(enc, kind, m)
}

func encodeSection[K cmp.Ordered, V any](enc *cbor.Encoder, kind section, m *btree.Map[K, V]) error {
	err := enc.Encode(sectionHead{kind, uint64(m.Len())})
	m.Scan(func(_ K, v V) bool {
		if err == nil {
			err = enc.Encode(v)
		}
		return err == nil
	})
	return err
}

func (s *State) encodeVolumes(enc *cbor.Encoder) error {
	err := enc.Encode(sectionHead{sectionVolumes, uint64(s.volumes.Len())})
	s.volumes.Scan(func(_ string, r *record) bool {
		if err == nil {
			err = enc.Encode(new(r.unpack()))
		}
		return err == nil
	})
	return err
}

func (s *State) encodeResults(enc *cbor.Encoder) error {
	var count uint64
	s.staged.Scan(func(_ string, st *stage) bool { count += uint64(st.results.Len()); return true })
	err := enc.Encode(sectionHead{sectionResults, count})
	s.staged.Scan(func(cluster string, st *stage) bool {
		st.results.Scan(func(_ string, r VolumeResult) bool {
			if err == nil {
				err = enc.Encode(stagedResult{cluster, r})
			}
			return err == nil
		})
		return err == nil
	})
	return err
}

// ReadState reads a snapshot that [State.WriteTo] wrote. It returns an error if the
// snapshot is torn, damaged or of a newer format. No input makes ReadState panic, or
// return a state on which a later command panics.
func ReadState(r io.Reader) (*State, error) {
	dec := cbor.NewDecoder(bufio.NewReaderSize(r, bufferSize))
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
	s.index, s.origin, s.format, s.autopilot = pre.Index, pre.Origin, pre.Format, pre.Autopilot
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
		if err := s.decodeEitherSection(dec, head); err != nil {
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
// every unfinished failover has its cluster.
func (s *State) whole() error {
	for svc := range s.Services() {
		if _, ok := s.clusters.Get(svc.ClusterName()); !ok {
			return fmt.Errorf("read snapshot: service %q without its cluster: %w", svc.Host, ErrInvalid)
		}
	}
	for f := range values(&s.failovers) {
		if _, ok := s.clusters.Get(f.Cluster); !ok && !f.Phase.Terminal() {
			return fmt.Errorf("read snapshot: failover %q without its cluster: %w", f.ID, ErrInvalid)
		}
	}
	return nil
}

func (s *State) decodeSection(dec *cbor.Decoder, head sectionHead) error {
	switch head.Section {
	case sectionNodes:
		return decodeSection(dec, head, func(v *Node) { s.nodes.Set(v.ID, v) })
	case sectionServices:
		return decodeSection(dec, head, s.restoreService)
	case sectionClusters:
		return decodeSection(dec, head, func(v *Cluster) { s.clusters.Set(v.Name, v) })
	case sectionFailovers:
		return decodeSection(dec, head, s.restoreFailover)
	case sectionStages, sectionResults:
		return s.decodeStages(dec, head)
	case sectionVolumeTypes:
		return decodeSection(dec, head, func(v *VolumeType) { s.volumeTypes.Set(v.ID, v) })
	case sectionVolumes:
		return s.decodeVolumes(dec, head)
	case sectionSnapshots:
		return decodeSection(dec, head, s.restoreSnapshot)
	case sectionOperations:
		return decodeSection(dec, head, s.putOperation)
	case sectionRequests:
		return s.requests.decode(dec, head)
	case sectionRefusals:
		return decodeSection(dec, head, s.requests.restoreRefusal)
	case sectionAttachments:
		return decodeSection(dec, head, s.putAttachment)
	case sectionQuotas:
		return decodeSection(dec, head, func(v *Quota) { s.quotas.Set(v.ProjectID, v) })
	case sectionGroupTypes:
		return decodeSection(dec, head, func(v *GroupType) { s.groupTypes.Set(v.ID, v) })
	case sectionGroups:
		return decodeSection(dec, head, s.addGroup)
	case sectionSites:
		return decodeSection(dec, head, s.restoreSite)
	case sectionOldSites:
		return decodeSection(dec, head, s.restoreOldSite)
	case sectionRecoveries, sectionParts, sectionEvents, sectionWebhooks, sectionFailures, sectionLocks, sectionInitiators:
		return s.decodeRare(dec, head)
	case sectionEnd:
	}
	return ErrInvalid
}

// decodeRare reads recoveries, the parts of a backup, events, how far each webhook has
// got, failures, locks and initiators.
func (s *State) decodeRare(dec *cbor.Decoder, head sectionHead) error {
	switch head.Section { //nolint:exhaustive // decodeSection has the others
	case sectionRecoveries:
		return decodeSection(dec, head, func(v *Recovery) { s.recoveries.Set(v.Incarnation, v) })
	case sectionParts:
		return decodeSection(dec, head, func(v *backupPart) { s.parts.Set(v.Offset, v) })
	case sectionEvents:
		return decodeSection(dec, head, func(v *Event) { s.events.Set(v.Number, v) })
	case sectionFailures:
		return decodeSection(dec, head, s.putFailure)
	case sectionLocks:
		return decodeSection(dec, head, s.putLock)
	case sectionInitiators:
		return decodeSection(dec, head, s.putInitiator)
	}
	return decodeSection(dec, head, func(v *Webhook) { s.webhooks.Set(v.Name, v) })
}

func decodeSection[V any](dec *cbor.Decoder, head sectionHead, put func(*V)) error {
	for range head.Count {
		v := new(V)
		if err := dec.Decode(v); err != nil {
			return err
		}
		put(v)
	}
	return nil
}

func (s *State) decodeStages(dec *cbor.Decoder, head sectionHead) error {
	if head.Section == sectionStages {
		return decodeSection(dec, head, func(v *stage) { s.staged.Set(v.Cluster, v) })
	}
	return decodeSection(dec, head, func(v *stagedResult) {
		if st, ok := s.staged.Get(v.Cluster); ok {
			st.results.Set(v.Result.VolumeID, v.Result)
		}
	})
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
