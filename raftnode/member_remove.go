package raftnode

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/membership"
)

// nodeRemoval asks the leader to remove a node. The log keeps the ID of the client's request.
type nodeRemoval struct {
	fsm.RemoveNode

	Request string `cbor:"100,keyasint,omitempty"`

	revokes bool // an operator has asked; a node that the leader retires may return
}

// RemovePeer removes a node from the deployment, through the leader. The request names
// the data directory that is registered now. So a repeated or late request cannot remove
// the node after it has returned with another directory. The ID of the client's request may
// be empty.
func (n *Node) RemovePeer(ctx context.Context, request, id string) error {
	node, _ := n.registration(id)
	removal := nodeRemoval{ID: id, Directory: node.Directory.ID, Request: request}
	asked := false
	return n.retry(ctx, func() error {
		_, err := askLeader[struct{}](ctx, n, methodRemove, removal)
		if asked && fsm.CodeOf(err) == fsm.ErrNotFound {
			return nil // an earlier attempt removed the node, but its answer was lost
		}
		asked = true
		return err
	})
}

// removePeer removes a node if this node leads. It holds the configuration lock
// throughout, so that the leader cannot add the node with a new directory in the
// meantime.
func (n *Node) removePeer(ctx context.Context, removal nodeRemoval) error {
	lead, err := n.leading()
	if err != nil {
		return err
	}
	removal.revokes = true
	return lead.withMembershipLock(ctx, func() error { return n.removeNode(ctx, lead, removal) })
}

// removeNode removes a node, for an operator or because it is dead. The caller holds the lock
// for changes of the membership.
func (n *Node) removeNode(ctx context.Context, lead *leadership, removal nodeRemoval) error {
	// Check that the node may be removed.
	registered, err := n.checkRemoval(removal.RemoveNode)
	if err != nil {
		return err
	}
	if err := n.checkQuorumWithout(ctx, removal.ID); err != nil {
		return err
	}
	servers, err := n.servers()
	if err != nil {
		return err
	}
	if registered && !hasServer(servers, removal.ID) {
		if err := n.revokeRemoved(ctx, removal); err != nil {
			return err
		}
		return n.deregisterRemoved(ctx, lead, removal) // an earlier request ended before it was done
	}

	// Delete its services, which get no lease until this function returns.
	unblock, err := n.deleteServices(ctx, lead, removal.ID)
	defer unblock()
	if err != nil {
		return err
	}

	// A leader cannot remove itself. The caller retries with the next leader.
	if removal.ID == n.cfg.ID {
		return n.transferLeadership(ctx, nil)
	}

	// Revoke its certificate first. Otherwise a new leader could take it back in between.
	if err := n.revokeRemoved(ctx, removal); err != nil {
		return err
	}

	// Remove it from the Raft configuration, but only in the same term. Raft identifies a server
	// by name only. In a later term the name may belong to a node with a new directory.
	if current, err := n.leading(); err != nil || current != lead {
		return fsm.ErrNotLeader
	}
	action := membership.Action{Change: membership.Remove, Server: raft.Server{ID: raft.ServerID(removal.ID)}}
	if err := n.changeMembers(ctx, action); err != nil {
		return err
	}
	if !registered {
		return nil
	}
	return n.deregisterRemoved(ctx, lead, removal)
}

func (n *Node) revokeRemoved(ctx context.Context, removal nodeRemoval) error {
	if !removal.revokes {
		return nil
	}
	return n.revokeKeys(ctx, removal.ID)
}

// deregisterRemoved drops the registration of a node that Raft has removed. If the node still
// runs, it may have registered its services again just before, and got a lease for them. It
// cannot do either any more, so deregisterRemoved waits until the lease has ended. A refusal would
// say that the node was not removed.
func (n *Node) deregisterRemoved(ctx context.Context, lead *leadership, removal nodeRemoval) error {
	request := removal.Request
	for {
		unblock, err := n.deleteServices(ctx, lead, removal.ID) //mutant:half-a-removal
		unblock()
		if err == nil {
			err = n.proposeFor(ctx, request, removal.RemoveNode)
			if refusal, ok := errors.AsType[*fsm.Refusal](err); !ok || refusal.Reason != fsm.NodeHasService {
				return err
			}
			request = "" // the log would answer the same request with the same refusal
		}
		if fsm.CodeOf(err) != fsm.ErrConflict { //mutant:removed-and-refused
			return err
		}
		if !receive(ctx, time.After(n.cfg.Interval)) {
			return fmt.Errorf("%w: node %q is removed, and its services may still hold a lease: %w",
				fsm.ErrNoLeader, removal.ID, context.Cause(ctx))
		}
	}
}

// checkRemoval rejects the removal if the node has returned with another directory, or is
// already removed. A server without a registration may be removed: it was there when the
// deployment started and has not registered yet. The leader registers every other node
// before it adds it.
func (n *Node) checkRemoval(removal fsm.RemoveNode) (registered bool, err error) {
	var refusal error
	n.View(func(s *fsm.State) { refusal = removal.Check(s) })
	if refusal == nil {
		return true, nil
	}
	if fsm.CodeOf(refusal) != fsm.ErrNotFound || removal.Directory != "" {
		return false, refusal
	}

	// The node has no registration, but may be in the Raft configuration.
	servers, err := n.servers()
	if err != nil {
		return false, err
	}
	if hasServer(servers, removal.ID) {
		return false, nil
	}
	return false, refusal
}

// checkQuorumWithout rejects the removal of a voter if the other voters have no live majority
// without it. The deployment could then commit nothing, not even the return of the voter.
// It asks every other voter now, because earlier answers may be out of date.
func (n *Node) checkQuorumWithout(ctx context.Context, id string) error {
	servers, err := n.servers()
	if err != nil {
		return err
	}
	if !hasVoter(servers, id) {
		return nil
	}
	n.probeVoters(ctx, servers, id)
	down, others := n.voterHealth(servers).OtherVotersDown(raft.ServerID(id))

	// The only voter passes here. It cannot transfer leadership, which transferLeadership reports.
	if others == 0 || 2*len(down) < others { //mutant:last-majority-removed,half-the-voters-suffice
		return nil
	}
	return refuseNode(id, "node %q votes, and without it only %d of the %d other voters are up: "+
		"nothing could be committed any more: "+
		"start %s first, or remove what is lost of them with 'lockstep node remove NODE'",
		id, others-len(down), others, strings.Join(down, ", "))
}

// voterHealth returns as much of a [membership.Input] as it takes to count the voters that are up.
func (n *Node) voterHealth(servers []raft.Server) membership.Input {
	return membership.Input{
		Leader:     raft.ServerID(n.cfg.ID),
		Servers:    servers,
		Peers:      n.reachableNodes(),
		Registered: n.registeredDirectories(),
	}
}

// registeredDirectories returns the id of each node's registered data directory.
func (n *Node) registeredDirectories() map[raft.ServerID]string {
	registered := map[raft.ServerID]string{}
	n.View(func(s *fsm.State) {
		for node := range s.Nodes() {
			registered[raft.ServerID(node.ID)] = node.Directory.ID
		}
	})
	return registered
}

// deleteServices removes the services of a node that is being removed. It fails if one of
// them may still hold a lease, because the operator must stop the node first. A live node
// registers its services again at once. They get no lease until the caller calls unblock,
// even after an error.
func (n *Node) deleteServices(ctx context.Context, lead *leadership, id string) (unblock func(), err error) {
	var hosts, blocked []string
	var span time.Duration
	n.View(func(s *fsm.State) {
		span = leaseSpanOf(s, id)
		for svc := range s.Services() {
			if svc.Node == id {
				hosts = append(hosts, svc.Host)
			}
		}
	})

	unblock = func() {
		for _, host := range blocked {
			lead.leases.Unblock(host)
		}
	}

	for _, host := range hosts {
		if now := n.cfg.Clock(); !lead.leases.Block(host, span, now) {
			return unblock, lead.leaseHeldError(ctx, host, id, span, now)
		}
		blocked = append(blocked, host) //mutant:lease-during-a-removal

		// An earlier attempt may have removed the service. That error must not reach the caller, for whom "not
		// found" means that the node is gone.
		if err := n.deleteLost(ctx, lead, host, id, span); err != nil && fsm.CodeOf(err) != fsm.ErrNotFound { //mutant:removed-by-its-service
			return unblock, err
		}
	}
	return unblock, nil
}

// deleteLost removes a service whose node was lost for good.
func (n *Node) deleteLost(ctx context.Context, lead *leadership, host, node string, span time.Duration) error {
	if now := n.cfg.Clock(); !lead.leases.Block(host, span, now) {
		return lead.leaseHeldError(ctx, host, node, span, now)
	}
	if err := n.clearStuck(ctx, host); err != nil {
		lead.leases.Unblock(host) //mutant:locked-out-though-not-deleted
		return err
	}
	return lead.decideBlocked(ctx, "", host, fsm.DeleteService{Host: host, Term: lead.term(), Lost: true})
}

// clearStuck marks a stuck driver as ended. By removing its node, the operator confirms
// that the driver no longer runs. Other members can then take over its operations.
func (n *Node) clearStuck(ctx context.Context, host string) error {
	var svc fsm.Service
	n.View(func(s *fsm.State) { svc, _ = s.Service(host) })
	if !svc.Stuck {
		return nil
	}
	return n.propose(ctx, fsm.ReportStuck{Host: host})
}

// serviceRemoval asks the leader to remove one particular registration of a service.
type serviceRemoval struct {
	Host       string `cbor:"1,keyasint"`
	Registered uint64 `cbor:"2,keyasint"`
	Request    string `cbor:"3,keyasint,omitempty"` // ID of the client's request
}

// RemoveService removes a service without a lease, through the leader. The request names
// the registration that this node knows. The service may register again at once, even in
// another cluster, and a repeated or late request does not remove that new registration.
// The ID of the client's request may be empty.
func (n *Node) RemoveService(ctx context.Context, request, host string) error {
	q := serviceRemoval{Host: host, Request: request}
	n.View(func(s *fsm.State) {
		svc, _ := s.Service(host)
		q.Registered = svc.Registered
	})
	return n.tellLeader(ctx, methodRemoveService, q)
}

// removeService removes a service if this node leads. If the named registration is
// already gone, it reports success, because the answer to an earlier request may have
// been lost.
func (n *Node) removeService(ctx context.Context, q serviceRemoval) error {
	lead, err := n.leading()
	if err != nil {
		return err
	}

	var svc fsm.Service
	var span time.Duration
	n.View(func(s *fsm.State) {
		svc, _ = s.Service(q.Host)
		span = leaseSpanOf(s, svc.Node)
	})

	switch {
	case q.Registered != 0 && svc.Registered != q.Registered:
		return nil // the named registration is already gone
	case svc.Host == "":
		return &fsm.Refusal{
			Code:    fsm.ErrNotFound,
			Field:   "host",
			Value:   q.Host,
			Message: fmt.Sprintf("service %q could not be found", q.Host),
		}
	}

	if now := n.cfg.Clock(); !lead.leases.Block(q.Host, span, now) { //mutant:service-removed-under-a-lease
		return lead.leaseHeldError(ctx, q.Host, svc.Node, span, now)
	}
	return lead.decideBlocked(ctx, q.Request, q.Host, fsm.DeleteService{
		Host:       q.Host,
		Term:       lead.term(),
		Registered: q.Registered,
	})
}

// leaseHeldError returns the error for the removal of a service that may still hold a lease. It
// tells the operator to stop the node only if that is reachable. The lease of a node that was
// just stopped is still current, and the operator then only has to wait.
func (lead *leadership) leaseHeldError(ctx context.Context, host, node string, span, now time.Duration) error {
	if lead.leases.Live(host, now) && lead.node.requireReachable(ctx, node) == nil {
		return refuseLease(host, fmt.Sprintf(
			"service %q holds a lease: "+
				"take its backend out of the configuration of node %q, or stop that node, and try again",
			host, node))
	}
	left := lead.leases.GoneAt(host, span) - now
	return refuseLease(host, fmt.Sprintf("service %q may still hold a lease: try again in %v",
		host, max(left, time.Second).Round(time.Second)))
}
