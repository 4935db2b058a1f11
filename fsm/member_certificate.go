package fsm

import (
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// NodeKey is the public key of a node's certificate. A revocation names the key, because a renewal keeps it.
// The record outlasts its node and every restore.
type NodeKey struct {
	Node    string `cbor:"1,keyasint"`
	Key     string `cbor:"2,keyasint"`           // SHA-256 of the certificate's SubjectPublicKeyInfo, in hex
	Index   uint64 `cbor:"3,keyasint,omitempty"` // log index at which the leader first saw it; 0 if it never did
	Revoked bool   `cbor:"4,keyasint,omitempty"`
}

type nodeKeyTable struct {
	nodeKeys tree.Map[string, *NodeKey] // node/key
}

func (t *nodeKeyTable) copyFrom(s *State) { t.nodeKeys = tree.Copy(s.nodeKeys) }

func (t *nodeKeyTable) sections(*State) []section {
	return []section{sectionOf(91, t.nodeKeys, t.putNodeKey)}
}

func (t *nodeKeyTable) putNodeKey(k *NodeKey) { t.nodeKeys.Set(tree.ChildKey(k.Node, k.Key), k) }

// NodeKey returns the record of a node's key, if the leader has seen it or an operator has revoked it.
func (s *State) NodeKey(node, key string) (NodeKey, bool) {
	return deref(s.nodeKeys.Get(tree.ChildKey(node, key)))
}

// NodeKeys yields the keys of all nodes, by node.
func (s *State) NodeKeys() iter.Seq[NodeKey] { return tree.Values(s.nodeKeys) }

// KeysOfNode returns the keys of a node that are on record.
func (s *State) KeysOfNode(node string) (keys []NodeKey) {
	tree.EachChild(s.nodeKeys, node, func(_ string, k *NodeKey) bool {
		keys = append(keys, *k)
		return true
	})
	return keys
}

// RecordNodeKey records a key with which a node has proved its name to the leader. Repeating it is harmless.
type RecordNodeKey struct {
	Node string `cbor:"1,keyasint"`
	Key  string `cbor:"2,keyasint"`
}

func (c RecordNodeKey) apply(s *State, m Meta) error { //nolint:unparam // as all commands
	if _, known := s.NodeKey(c.Node, c.Key); !known {
		s.putNodeKey(&NodeKey{Node: c.Node, Key: c.Key, Index: m.Index})
	}
	return nil
}

// RevokeNodeKeys makes all nodes refuse the certificates of a node that have a key. It cannot be undone.
type RevokeNodeKeys struct {
	Node string `cbor:"1,keyasint"`
	Key  string `cbor:"2,keyasint,omitempty"` // empty: all keys of the node that are on record
}

func (c RevokeNodeKeys) apply(s *State, _ Meta) error {
	if err := checkName("node", c.Node); err != nil {
		return err
	}
	keys := s.KeysOfNode(c.Node)
	if c.Key != "" {
		known, _ := s.NodeKey(c.Node, c.Key)
		keys = []NodeKey{{Node: c.Node, Key: c.Key, Index: known.Index}}
	}
	if len(keys) == 0 {
		return refuseField(ErrNotFound, NodeKeyUnknown, "node", c.Node)
	}
	for _, k := range keys {
		k.Revoked = true
		s.putNodeKey(&k)
	}
	return nil
}

// restoreRevocations adds the revocations of a backup, which may come from an earlier deployment.
func (s *State) restoreRevocations(from *State) {
	for k := range from.NodeKeys() {
		if k.Revoked {
			s.putNodeKey(&k)
		}
	}
	for token := range tree.Values(from.revokedTokens) {
		s.putRevokedToken(&token)
	}
}
