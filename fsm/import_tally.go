package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
)

// Hash identifies the content of a record, or of a set of records. Its text is hexadecimal.
type Hash [sha256.Size]byte

// String implements [fmt.Stringer].
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// MarshalText implements [encoding.TextMarshaler].
func (h Hash) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h[:]), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (h *Hash) UnmarshalText(text []byte) error {
	decoded, err := hex.AppendDecode(nil, text)
	if err != nil || len(decoded) != len(h) {
		return fmt.Errorf("a hash has %d hexadecimal digits: %w", 2*len(h), ErrInvalid)
	}
	*h = Hash(decoded)
	return nil
}

// Hash covers the secret of the record, so compare those of unsealed records. The log holds none
// of them: its reader could test guesses of a password.
func (r Record) Hash() Hash {
	r.Shown = nil
	return sha256.Sum256(r.encoded())
}

// Tally describes a set of records, whatever their order, and whether or not their secrets are sealed.
type Tally struct {
	Records     uint64 `cbor:"1,keyasint,omitempty" json:"records"`
	Volumes     uint64 `cbor:"2,keyasint,omitempty" json:"volumes"`
	Snapshots   uint64 `cbor:"3,keyasint,omitempty" json:"snapshots"`
	Attachments uint64 `cbor:"4,keyasint,omitempty" json:"attachments"`
	Digest      Hash   `cbor:"5,keyasint" json:"digest"` // the sum of their hashes, so that each batch can update it
}

// TallyOf returns the tally that a state has after it has imported exactly these records.
func TallyOf(records []Record) (t Tally) {
	for _, r := range records {
		t.count(r, 1)
	}
	return t
}

// count adds a record if by is 1, and takes it away if by is -1.
func (t *Tally) count(r Record, by int) {
	step := uint64(by) //nolint:gosec // a negative number wraps, and so subtracts
	t.Records += step
	switch {
	case r.Volume != nil:
		t.Volumes += step
	case r.Snapshot != nil:
		t.Snapshots += step
	case r.Attachment != nil:
		t.Attachments += step
	}

	// The digest is a 256-bit number with the lowest byte first. It ignores the text of secrets.
	r, _ = r.WithSecrets(func(string) (string, error) { return "secret", nil })
	carry := 0
	for i, digit := range r.Hash() {
		carry += int(t.Digest[i]) + by*int(digit)
		t.Digest[i] = byte(carry)
		carry >>= 8
	}
}
