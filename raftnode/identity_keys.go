package raftnode

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The leader records the key with which each member proves its name, so that a removal can revoke it
// when the member no longer answers. The member's own word would not do: it could name another key.

// IsRevoked reports whether the deployment refuses the certificates of a node that have a key.
func (n *Node) IsRevoked(node, key string) bool {
	var record fsm.NodeKey
	n.View(func(s *fsm.State) { record, _ = s.NodeKey(node, key) })
	return record.Revoked
}

// recordKeys records the keys of all members. It only logs an error, because the next round retries.
func (n *Node) recordKeys(ctx context.Context, servers []raft.Server) {
	for _, server := range servers {
		if err := n.recordKey(ctx, string(server.ID)); err != nil {
			n.logger.Debug("key not recorded", "peer", server.ID, "error", err)
			return
		}
	}
}

// recordKey records the key that a node has last shown to this one, if it is new.
func (n *Node) recordKey(ctx context.Context, id string) error {
	if n.cfg.ShownKey == nil {
		return nil
	}
	cmd := fsm.RecordNodeKey{Node: id, Key: n.cfg.ShownKey(id)}
	isNew := false
	n.View(func(s *fsm.State) {
		_, known := s.NodeKey(cmd.Node, cmd.Key)
		isNew = cmd.Key != "" && !known
	})
	if !isNew {
		return nil
	}
	return n.propose(ctx, cmd)
}

// revokeKeys revokes all keys of a node that an operator removes. The state records no key without TLS.
func (n *Node) revokeKeys(ctx context.Context, id string) error {
	if err := n.recordKey(ctx, id); err != nil {
		return err
	}
	hasKeys := false
	n.View(func(s *fsm.State) { hasKeys = len(s.KeysOfNode(id)) > 0 })
	if !hasKeys {
		return nil
	}
	return n.propose(ctx, fsm.RevokeNodeKeys{Node: id})
}
