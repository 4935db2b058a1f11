package fsm

import "math"

// Directory identifies a node's data directory and its current start. A node that lost
// its directory has also lost its votes and the entries that it acknowledged. The other
// nodes must not take it for the node that they know, even under the same name.
type Directory struct {
	ID    string `cbor:"1,keyasint,omitempty"` // random, created with the directory
	Start uint64 `cbor:"2,keyasint,omitempty"` // grows by one with a start, if the one before was registered
	Nonce string `cbor:"3,keyasint,omitempty"` // random, new whenever Start grows
}

// Follows reports whether d can be a later state of known: the same directory, in the
// same start or in a later one. A directory that was restored from a copy is in an
// earlier start, or repeats one with another nonce.
func (d Directory) Follows(known Directory) bool {
	if known.ID == "" {
		return true
	}
	return d.ID == known.ID && (d.Start > known.Start || d.Start == known.Start && d.Nonce == known.Nonce)
}

// startLeft is the start of a data directory that a recovery has left behind. No later
// start exists, so no node accepts the directory any more.
const startLeft = math.MaxUint64

// Left reports whether a recovery has left the directory behind.
func (d Directory) Left() bool { return d.Start == startLeft }
