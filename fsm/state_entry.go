package fsm

import (
	"fmt"

	"github.com/fxamacker/cbor/v2"
)

// header precedes the command in an entry.
type header struct {
	Request string `cbor:"1,keyasint,omitempty"`
	At      Time   `cbor:"2,keyasint,omitempty"`
}

// Encode returns the log entry of cmd: format, kind, header and body. The format is the
// oldest one that expresses cmd, so that earlier releases can read what they know. Header
// and body are CBOR (RFC 8949). Of m, the entry holds only Request and At, because the log knows the
// rest. Encode returns [ErrTooLarge] for an entry over [MaxEntry], and the error of
// [Check] for a field over its bound.
func Encode(m Meta, cmd Command) ([]byte, error) {
	if err := Check(m, cmd); err != nil {
		return nil, err
	}

	kind := kindOf(cmd)
	if kind == 0 {
		return nil, fmt.Errorf("%T is not declared: %w", cmd, ErrInternal)
	}
	format, _ := needs(cmd)
	if format > Format {
		return nil, &FormatError{Found: format, Reads: Format}
	}

	head, err := cbor.Marshal(header{Request: m.Request, At: m.At})
	if err != nil {
		return nil, fmt.Errorf("encode header: %w", err)
	}
	body, err := cbor.Marshal(cmd)
	if err != nil {
		return nil, fmt.Errorf("encode %T: %w", cmd, err)
	}

	entry := make([]byte, 0, 2+len(head)+len(body))
	entry = append(entry, format, byte(kind))
	entry = append(append(entry, head...), body...)
	if len(entry) > MaxEntry {
		return nil, refuse(ErrTooLarge, EntryTooLarge, len(entry), MaxEntry)
	}
	return entry, nil
}

// Decode is the inverse of [Encode]. It returns the command and the parts of its Meta
// that the entry holds. It accepts any bytes, and returns [ErrInvalid] if it cannot read
// them. For an entry of a newer format than [Format], that is a [*FormatError].
func Decode(entry []byte) (Meta, Command, error) { return decode(entry, Format) }

// decode decodes an entry like a release whose newest format is reads.
func decode(entry []byte, reads uint8) (Meta, Command, error) {
	if len(entry) < 2 || len(entry) > MaxEntry {
		return Meta{}, nil, fmt.Errorf("entry of %d bytes: %w", len(entry), ErrInvalid)
	}

	format, d := entry[0], declared(Kind(entry[1]))
	if format > reads {
		return Meta{}, nil, &FormatError{Found: format, Reads: reads}
	}
	if d.decode == nil || d.format > format {
		return Meta{}, nil, fmt.Errorf("entry of format %d, kind %d: %w", format, entry[1], ErrInvalid)
	}

	var head header
	body, err := cbor.UnmarshalFirst(entry[2:], &head)
	if err != nil {
		return Meta{}, nil, fmt.Errorf("header of an entry of kind %d: %w: %w", entry[1], ErrInvalid, err)
	}
	cmd, err := d.decode(body, format)
	if err != nil {
		return Meta{}, nil, fmt.Errorf("body of an entry of kind %d: %w: %w", entry[1], ErrInvalid, err)
	}

	// A field of the command may need a newer format than its kind does.
	if needed, _ := needs(cmd); needed > format {
		return Meta{}, nil, fmt.Errorf("entry of format %d with %T, which needs format %d: %w", format, cmd, needed, ErrInvalid)
	}
	return Meta{Request: head.Request, At: head.At}, cmd, nil
}
