package identity

import (
	"errors"
	"fmt"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm"
)

// MaxMeta is the maximum size of an encoded [Meta] in bytes. memberlist accepts no more.
const MaxMeta = 512

// Meta is what a node tells the others about itself through gossip. Its encoding has at
// most MaxMeta bytes, which leaves about 480 for the text fields.
type Meta struct {
	Deployment string `cbor:"1,keyasint"`
	Raft       string `cbor:"2,keyasint"`           // host:port
	API        string `cbor:"3,keyasint"`           // host:port
	Format     int    `cbor:"4,keyasint"`           // newest entry format that the node reads, from 1
	Version    string `cbor:"5,keyasint,omitempty"` // version of the build
	Expect     int    `cbor:"6,keyasint,omitempty"` // nodes it waits for to start a deployment; 0: it joins one
	HasState   bool   `cbor:"7,keyasint,omitempty"` // whether it has a Raft log or snapshot
	Directory  string `cbor:"8,keyasint,omitempty"` // id of its data directory
	// Incarnation is that of the node's state, and grows with each recovery. A node of an earlier one has
	// been left behind.
	Incarnation uint64 `cbor:"9,keyasint,omitempty"`
}

// Peer is another node or this one, as gossip describes it.
type Peer struct {
	ID    string // the node's name, which is also its Raft server id
	Addr  string // gossip ip:port
	Meta  Meta
	Alive bool // a guess, one or two seconds late and sometimes wrong
}

// validate rejects values that other nodes would reject.
func (m Meta) validate() error {
	errs := []error{
		ValidateName("deployment", m.Deployment),
		ValidateHostPort("raft address", m.Raft),
		ValidateHostPort("api address", m.API),
	}
	if m.Format < 1 {
		errs = append(errs, fmt.Errorf("format %d: must be at least 1", m.Format))
	}
	if m.Expect < 0 {
		errs = append(errs, fmt.Errorf("bootstrap_expect %d: must not be negative", m.Expect))
	}
	return errors.Join(errs...)
}

// Encode encodes m. It rejects metadata that is too long, because memberlist would panic.
func (m Meta) Encode() ([]byte, error) {
	if err := m.validate(); err != nil {
		return nil, err
	}
	raw, err := cbor.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("encode gossip of this node: %w", err)
	}
	if len(raw) > MaxMeta {
		return nil, fmt.Errorf("gossip of this node takes %d bytes, at most %d are allowed: shorten "+
			"deployment (%d), raft address (%d), api address (%d) or version (%d)", len(raw), MaxMeta,
			len(m.Deployment), len(m.Raft), len(m.API), len(m.Version))
	}
	return raw, nil
}

// DecodeMeta decodes and validates the metadata of another node. It ignores unknown
// fields, which a newer release may have added.
func DecodeMeta(raw []byte) (Meta, error) {
	if len(raw) > MaxMeta {
		return Meta{}, fmt.Errorf("gossip meta of %d bytes: at most %d are allowed", len(raw), MaxMeta)
	}

	mode, err := cbor.DecOptions{
		DupMapKey:        cbor.DupMapKeyEnforcedAPF,
		IndefLength:      cbor.IndefLengthForbidden,
		MaxArrayElements: 16,
		MaxMapPairs:      32,
		MaxNestedLevels:  4,
	}.DecMode()
	if err != nil {
		return Meta{}, fmt.Errorf("decode gossip meta: %w", err)
	}

	var m Meta
	if err := mode.Unmarshal(raw, &m); err != nil {
		return Meta{}, fmt.Errorf("decode gossip meta: %w", err)
	}
	if err := m.validate(); err != nil {
		return Meta{}, fmt.Errorf("gossip meta: %w", err)
	}
	return m, nil
}

// The oldest release that a peer may run, which is the previous one. Nodes recognise it by the
// newest log format that it reads.
const (
	OldestPeerRelease = "0.7.0"
	OldestPeerFormat  = int(fsm.PreviousFormat)
)

// ErrOutdated says that a peer runs a release before [OldestPeerRelease].
var ErrOutdated = errors.New("it runs a release before " + OldestPeerRelease +
	": stop it, install the new release, and start it again; see docs/upgrade.md")
