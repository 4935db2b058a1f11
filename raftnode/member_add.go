package raftnode

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/membership"
)

// The leader adds each new node that gossip reports. If gossip does not find a node, an
// operator can tell the leader its address. That address is a hint like all of gossip: the
// leader then asks the node itself, and adds it by the same rules as any other.

// addPeerTimeout is how long the leader takes at most to add a node that answers gossip.
const addPeerTimeout = 10 * time.Second

// AddPeer lets the leader look for a node at its gossip address, a host:port. It returns the
// name of the node once that is a member, which it may have been before.
func (n *Node) AddPeer(ctx context.Context, address string) (id string, err error) {
	if err := checkAddress(address); err != nil {
		return "", err
	}
	err = n.retry(ctx, func() error {
		id, err = askLeader[string](ctx, n, methodAdd, address)
		return err
	})
	return id, err
}

// checkAddress rejects an address that no node can have. Another node may have sent it.
func checkAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	number, portErr := strconv.ParseUint(port, 10, 16)
	ip, ipErr := netip.ParseAddr(host)
	validName := ipErr != nil && isHostName(host)
	validIP := ipErr == nil && !ip.IsUnspecified() && !ip.IsMulticast()
	validPort := portErr == nil && number > 0
	if err == nil && validPort && (validName || validIP) {
		return nil
	}
	return &fsm.Refusal{
		Code:    fsm.ErrInvalid,
		Field:   "address",
		Value:   address,
		Allowed: []string{"host:port"},
		Message: fmt.Sprintf("address %.64q must be the host:port at which the new node gossips, "+
			"such as 192.0.2.4:9778",
			address),
	}
}

// isHostName reports whether host has the length and the characters of a DNS name.
func isHostName(host string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789.-_"
	return host != "" && len(host) <= 253 && strings.Trim(strings.ToLower(host), allowed) == ""
}

// addPeer answers AddPeer if this node leads.
func (n *Node) addPeer(ctx context.Context, address string) (id string, err error) {
	lead, err := n.leading()
	if err != nil {
		return "", err
	}
	if err := checkAddress(address); err != nil {
		return "", err
	}
	// Search for one node at a time, so that many requests cannot make this node dial without end.
	select {
	case lead.addPeerLock <- struct{}{}:
		defer func() { <-lead.addPeerLock }()
	default:
		return "", refuseAddress(address, "the leader still looks for another node: try again in a few seconds")
	}
	id, err = n.peers.Find(ctx, address)
	if err != nil {
		return "", refuseAddress(address, err.Error())
	}
	return id, lead.awaitMember(ctx, id)
}

func refuseAddress(address, why string) error {
	return &fsm.Refusal{Code: fsm.ErrConflict, Field: "address", Value: address, Message: why}
}

// awaitMember waits until the leader has added a node that gossip has found. It returns why
// that is not possible, in words that repeat nothing of what the node's API said.
func (lead *leadership) awaitMember(ctx context.Context, id string) error {
	n := lead.node
	ctx, cancel := context.WithTimeout(ctx, addPeerTimeout)
	defer cancel()
	tick := time.NewTicker(probeTick)
	defer tick.Stop()

	for {
		why, final := n.whyNotAdded(ctx, id)
		// Read the configuration last: whyNotAdded may refuse a node that was just added, because it has a log.
		servers, err := n.servers()
		if err != nil {
			return err
		}
		if server, _ := findServer(servers, id); server != nil { //mutant:unfit-node-counts-as-added
			return nil
		}

		if now, err := n.leading(); err != nil || now != lead {
			return fsm.ErrNotLeader
		}
		if final {
			return refuseNode(id, "node %q cannot join: %s", id, why)
		}
		if !receive(ctx, tick.C) {
			return refuseNode(id, "node %q was found, but has not joined: %s", id, why)
		}
	}
}

// whyNotAdded returns why the leader does not add a node, and whether a person must change that.
func (n *Node) whyNotAdded(ctx context.Context, id string) (why string, final bool) {
	hint, _ := n.peers.Peer(id)
	hint.ID = id
	probed := n.probe(ctx, hint)

	if probed.BadCertificate() {
		return fmt.Sprintf("its certificate has expired, is revoked, or is not from this deployment's CA: "+
			"create one with 'lockstep security tls cert create %s'",
			id), true
	}
	if !probed.Answered() {
		return fmt.Sprintf("its API does not answer the leader, %s: let that connect to %s",
			n.cfg.ID, hint.Meta.API), false
	}

	n.roster.Record(hint, probed, time.Now())
	in, err := n.observeMembers(ctx, new(memberTimers))
	if err != nil {
		return err.Error(), false
	}
	if why := membership.Step(in).Blocked[raft.ServerID(id)]; why != "" {
		return why, true
	}
	return fmt.Sprintf("the log of the leader, %s, says more", n.cfg.ID), false
}
