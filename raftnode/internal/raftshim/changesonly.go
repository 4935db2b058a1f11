package raftshim

import (
	"bytes"

	"github.com/hashicorp/raft"
)

// ChangesOnly is a stable store that does not write a value that it already has.
//
// Raft writes the term again when a candidate returns to its leader, as a follower does after each
// stall. On a slow disk, the leader would step down before it gets the answer.
type ChangesOnly struct{ raft.StableStore }

// Set implements [raft.StableStore].
func (s ChangesOnly) Set(key, value []byte) error {
	if stored, err := s.Get(key); err == nil && bytes.Equal(stored, value) {
		return nil
	}
	return s.StableStore.Set(key, value)
}

// SetUint64 implements [raft.StableStore].
func (s ChangesOnly) SetUint64(key []byte, value uint64) error {
	if stored, err := s.GetUint64(key); err == nil && stored == value {
		return nil
	}
	return s.StableStore.SetUint64(key, value)
}
