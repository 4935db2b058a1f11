package audit

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Record is one line of an audit file.
type Record struct {
	Number uint64 `json:"number"` // counts the records of the node, from 1
	Node   string `json:"node"`   // that answered
	api.Decision

	// Ended is set in the record of a failover's end. No request causes that record.
	Ended *End `json:"ended,omitempty"`

	// Outcome is set in the records that the end of a run causes.
	Outcome *Outcome `json:"outcome,omitempty"`

	// Dropped counts the decisions before this record that are not in the files, because
	// the disk did not take them. The node's log has them.
	Dropped uint64 `json:"dropped,omitempty"`

	Previous string `json:"previous"` // hash of the record before; empty in the first one
	Hash     string `json:"hash"`     // SHA-256 of the line up to this field, in hex
}

// End names a failover that has ended at the time of the record.
type End struct {
	Failover string    `json:"failover"`
	Phase    fsm.Phase `json:"phase"`
	SHA256   string    `json:"sha256"` // of [api.FailoverRecord], in hex
}

// hashField precedes the hash of a line. The hash is last, so that it covers the bytes of
// the line and not what a JSON library makes of them.
const hashField = `,"hash":"`

// appendTo adds the record as a line, and sets its hash.
func (r *Record) appendTo(lines *bytes.Buffer) error {
	const end = "\"}\n"
	start := lines.Len()
	r.Hash = ""
	if err := json.NewEncoder(lines).Encode(r); err != nil {
		return fmt.Errorf("encode record: %w", err)
	}
	lines.Truncate(lines.Len() - len(hashField+end))
	r.Hash = hashOf(lines.Bytes()[start:])
	lines.WriteString(hashField + r.Hash + end)
	return nil
}

func hashOf(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

var errChanged = errors.New("its hash does not match its content")

// version is the newest version of a record that this release reads. A record without the
// field "version" has version 1.
const version = 1

// ErrNewer says that a record has a newer version than this release reads.
var ErrNewer = errors.New("use the release that wrote it")

// checkVersion returns an error that wraps [ErrNewer] for the line of a newer record.
func checkVersion(line []byte) error {
	if !bytes.Contains(line, []byte(`"version"`)) {
		return nil // parsing every line twice would take long
	}
	var marked struct {
		Version int `json:"version"`
	}
	if json.Unmarshal(line, &marked) == nil && marked.Version > version {
		return fmt.Errorf("a record has version %d, and this release reads up to %d: %w", marked.Version, version, ErrNewer)
	}
	return nil
}

// parse returns the record of a line without its line feed. It returns an error if the
// line is not as it was written.
func parse(line []byte) (Record, error) {
	var r Record
	if len(line) >= maxLine {
		return r, fmt.Errorf("it is no record: the line is longer than %d bytes, which is the limit", maxLine)
	}
	if err := json.Unmarshal(line, &r); err != nil {
		return r, fmt.Errorf("it is no record: %w", err)
	}
	text, ok := bytes.CutSuffix(line, []byte(hashField+r.Hash+`"}`))
	if !ok || hashOf(text) != r.Hash {
		return r, errChanged
	}
	return r, nil
}
