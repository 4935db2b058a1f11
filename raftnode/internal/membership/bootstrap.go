package membership

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// BootstrapInput is everything on which a node bases the decision to start a deployment.
type BootstrapInput struct {
	ID       raft.ServerID
	Address  raft.ServerAddress
	Expect   int             // number of nodes to wait for; 0: join an existing deployment
	HasState bool            // whether this node has state
	Peers    []identity.Peer // nodes that answer; may include this one
}

// Decision is the result of [Bootstrap]: start a deployment with Servers, or wait.
type Decision struct {
	Servers []raft.Server // the first voters; nil: do not start a deployment now
	Wait    string        // why the node waits; empty if that is not worth a log line
	Missing int           // how many of the expected nodes it waits for
}

// Bootstrap decides whether this node starts the deployment. A node that expects only
// itself starts at once. Of several nodes, the one with the lowest id starts, once
// exactly the expected number is up and none has state. An error means that the nodes'
// settings conflict, which only an operator can fix.
func Bootstrap(in BootstrapInput) (Decision, error) {
	if in.HasState || in.Expect <= 0 {
		return Decision{}, nil
	}

	others := slices.DeleteFunc(livePeers(in.Peers), func(p identity.Peer) bool { return p.ID == string(in.ID) })
	if i := slices.IndexFunc(others, func(p identity.Peer) bool { return p.Meta.HasState }); i >= 0 {
		return Decision{Wait: fmt.Sprintf("node %s belongs to the deployment already: waiting to be added",
			others[i].ID)}, nil
	}

	// Collect the nodes that also want to start the deployment. They must all expect the same number.
	servers := []raft.Server{{ID: in.ID, Address: in.Address, Suffrage: raft.Voter}}
	for _, peer := range others {
		switch {
		case peer.Meta.Expect == 0: // joins later
			continue
		case peer.Meta.Expect != in.Expect:
			return Decision{}, fmt.Errorf("bootstrap_expect: this node expects %d nodes, node %s expects %d: "+
				"set the same on all",
				in.Expect, peer.ID, peer.Meta.Expect)
		}
		servers = append(servers, raft.Server{
			ID: raft.ServerID(peer.ID), Address: raft.ServerAddress(peer.Meta.Raft), Suffrage: raft.Voter,
		})
	}

	slices.SortFunc(servers, func(a, b raft.Server) int { return strings.Compare(string(a.ID), string(b.ID)) })
	switch {
	case len(servers) > in.Expect:
		return Decision{}, fmt.Errorf("bootstrap_expect: %d nodes expect to be %d: "+
			"set %d on all, or 0 on those that shall join later",
			len(servers), in.Expect, len(servers))
	case len(servers) < in.Expect:
		missing := in.Expect - len(servers)
		noun := "agents"
		if missing == 1 {
			noun = "agent"
		}
		wait := fmt.Sprintf("%d of %d expected nodes are here, start %d more %s",
			len(servers), in.Expect, missing, noun)
		return Decision{Wait: wait, Missing: missing}, nil
	case servers[0].ID != in.ID:
		return Decision{Wait: fmt.Sprintf("node %s starts the deployment", servers[0].ID)}, nil
	}
	return Decision{Servers: servers}, nil
}
