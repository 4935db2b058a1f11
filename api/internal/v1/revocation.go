package v1

import (
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// revokePeer answers POST /v1/peers/{id}/revoke.
func (h *Handlers) revokePeer(x *web.Exchange) error {
	var asked client.PeerRevocation
	if err := x.Decode(h.schemas, "peer_revoke", &asked); err != nil {
		return err
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}

	cmd := fsm.RevokeNodeKeys{Node: x.Param("id"), Key: asked.Key}
	if cutsOffNode(x.State, cmd) {
		if err := h.checkQuorumWithout(x, cmd.Node); err != nil {
			return err
		}
	}

	if err := x.Commit(cmd.Node, cmd); err != nil {
		return err
	}
	h.Log.Warn("certificate revoked", "peer", cmd.Node, "key", cmd.Key, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// cutsOffNode reports whether a revocation may include the key that the node uses now. That is
// the valid one that the leader has seen last.
func cutsOffNode(state *fsm.State, cmd fsm.RevokeNodeKeys) bool {
	named, _ := state.NodeKey(cmd.Node, cmd.Key)
	isNewer := func(k fsm.NodeKey) bool { return !k.Revoked && k.Index > named.Index }
	return cmd.Key == "" || !slices.ContainsFunc(state.KeysOfNode(cmd.Node), isNewer)
}

// checkQuorumWithout returns an error if the other voters could not elect a leader without a node.
func (h *Handlers) checkQuorumWithout(x *web.Exchange, id string) error {
	peers, err := h.Node.Peers(x.Context())
	if err != nil {
		return err
	}
	nodes := Nodes(peers)
	if !slices.ContainsFunc(nodes, func(n preflight.Node) bool { return n.ID == id && n.Voter }) {
		return nil
	}
	needed := preflight.CountVotes(nodes).Needed()

	// A node whose key was just revoked may still count as alive.
	others := preflight.CountVotes(slices.DeleteFunc(nodes, func(n preflight.Node) bool { return n.ID == id || isCutOff(x.State, n.ID) }))
	if others.Able() >= needed {
		return nil
	}
	return web.NewFault(http.StatusConflict, "Node %s votes, and without it only %d of the %d needed voters are up. "+
		"First give it a new certificate, or start the other voters.", id, others.Able(), needed)
}

// isCutOff reports whether all keys that a node has used are revoked.
func isCutOff(state *fsm.State, node string) bool {
	keys := state.KeysOfNode(node)
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(k fsm.NodeKey) bool { return !k.Revoked })
}
