package raftnode

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// Upgrade says which log format the deployment uses, and whether it can use a newer one.
type Upgrade struct {
	Finalized uint8         // the format that the deployment uses
	Next      uint8         // the newest format that a node reads; Finalized if there is no newer one
	Due       time.Duration // until the leader finalizes Next by itself; 0: it does not, or not yet
	Nodes     []NodeFormat  // sorted by id
}

// NodeFormat says which log formats a node reads.
type NodeFormat struct {
	ID      string
	Release string
	Format  uint8 // the newest format that it reads; 0 if the node has not answered yet
	Alive   bool
	Problem string // why Next cannot be finalized because of this node; empty if it can
}

// Upgrade returns what this node knows about the log formats of all members. It is up to
// some seconds old, and [Node.FinalizeFormat] asks all members again.
func (n *Node) Upgrade() (Upgrade, error) {
	servers, err := n.servers()
	if err != nil {
		return Upgrade{}, err
	}

	u := Upgrade{Finalized: n.finalizedFormat()}
	u.Next = u.Finalized
	for _, s := range servers {
		id := string(s.ID)
		alive, _, _ := n.roster.Reachability(id)
		meta := n.metaOf(id)
		format := uint8(max(0, min(meta.Format, 255))) //nolint:gosec // it fits
		u.Nodes = append(u.Nodes, NodeFormat{
			ID:      id,
			Release: meta.Version,
			Format:  format,
			Alive:   alive || id == n.cfg.ID,
		})
		u.Next = max(u.Next, format)
	}
	slices.SortFunc(u.Nodes, func(a, b NodeFormat) int { return strings.Compare(a.ID, b.ID) })

	if common := n.commonFormat(servers); common > u.Finalized {
		u.Next = common // a node of a still newer release delays nothing
	}
	if u.Next == u.Finalized {
		return u, nil
	}

	// There is a newer format. Report which nodes prevent it, and when the leader will finalize it.
	for i := range u.Nodes {
		if err := n.checkCanFinalize(u.Nodes[i].ID, u.Next); err != nil {
			u.Nodes[i].Problem = err.Error()
		}
	}
	if leader, ok := n.leaderID(); ok {
		reported, _ := n.roster.LastIdentity(leader)
		if leader == n.cfg.ID {
			reported = n.ownIdentity()
		}
		u.Due = reported.FinalizesIn
	}
	return u, nil
}

// inFinalizedFormat returns an entry that is no newer than the finalized format, or than its
// command requires. A member could send a newer one, which other nodes may be unable to
// read.
func (n *Node) inFinalizedFormat(entry []byte, meta fsm.Meta, cmd fsm.Command) ([]byte, error) {
	if entry[0] <= n.finalizedFormat() { //mutant:newer-format-by-a-member
		return entry, nil
	}
	return fsm.Encode(meta, cmd)
}

// finalizedFormat returns the log format that the deployment uses, as far as this node knows.
func (n *Node) finalizedFormat() (format uint8) {
	n.View(func(s *fsm.State) { format = s.Format() })
	return format
}

// metaOf returns what a member last said about itself. It is zero if the member has not
// answered yet.
func (n *Node) metaOf(id string) identity.Meta {
	if id == n.cfg.ID {
		return n.cfg.Meta
	}
	reported, _ := n.roster.LastIdentity(id)
	return reported.Meta
}

// checkCanFinalize returns why a format cannot be finalized because of a member, or nil.
func (n *Node) checkCanFinalize(id string, format uint8) error {
	if n.roster.IsOutdated(id) {
		return refuseNode(id, "node %q cannot take part: %v", id, identity.ErrOutdated)
	}
	if alive, _, _ := n.roster.Reachability(id); !alive && id != n.cfg.ID {
		return refuseNode(id, "node %q does not answer, so it is not known whether it reads log format %d: "+
			"start it, or remove it with 'lockstep node remove %s'",
			id, format, id)
	}
	return n.checkReadsFormat(id, format)
}

// checkReadsFormat returns an error if a member has said that it does not read a format.
func (n *Node) checkReadsFormat(id string, format uint8) error {
	if meta := n.metaOf(id); meta.Format > 0 && meta.Format < int(format) {
		return refuseNode(id, "node %q runs release %s, which reads log formats up to %d, not %d: "+
			"install the new release on it",
			id, meta.Version, meta.Format, format)
	}
	return nil
}

// checkFormatSupports returns an error if cmd needs a newer log format than the deployment uses. The
// leader checks that, too. But a leader of an earlier release ignores a field that it does
// not know, and would commit something other than what was asked for.
func (n *Node) checkFormatSupports(ctx context.Context, cmd fsm.Command) (err error) {
	n.View(func(s *fsm.State) { err = s.Supports(cmd) })
	if err == nil || n.Linearize(ctx) != nil {
		return err
	}
	n.View(func(s *fsm.State) { err = s.Supports(cmd) }) // the format may just have been finalized
	return err
}

// FinalizeFormat lets the deployment use a log format. Afterwards no release that does not
// read the format can take part. It returns an error if a member does not read the format
// or does not answer, and nil if the format is finalized already.
func (n *Node) FinalizeFormat(ctx context.Context, format uint8) error {
	var done indexResponse
	err := n.retry(ctx, func() (err error) {
		done, err = askLeader[indexResponse](ctx, n, methodFinalize, format)
		return err
	})
	if err != nil {
		return err
	}
	if err := n.Wait(ctx, done.Index); err != nil {
		return fmt.Errorf("%w: committed, but not applied here yet: %w", fsm.ErrNoLeader, err)
	}
	return nil
}

// finalizeTimeout bounds the wait for the commit of a format.
const finalizeTimeout = 10 * time.Second

// finalize asks all members whether they read a format, and then finalizes it. It holds
// the lock for changes of the membership, so that no node joins in between.
func (n *Node) finalize(ctx context.Context, format uint8) (indexResponse, error) {
	lead, err := n.leading()
	if err != nil {
		return indexResponse{}, err
	}

	err = lead.withMembershipLock(ctx, func() error {
		if n.finalizedFormat() >= format {
			return nil
		}

		servers, err := n.servers()
		if err != nil {
			return err
		}
		n.probeAll(ctx, servers)
		if ctx.Err() != nil { // some answers may be old
			return fmt.Errorf("%w: %w", fsm.ErrNoLeader, context.Cause(ctx))
		}
		for _, s := range servers {
			if err := n.checkCanFinalize(string(s.ID), format); err != nil { //mutant:finalized-without-a-member
				return err
			}
		}

		// No node may join before the outcome is known, even if the request has ended.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalizeTimeout)
		defer cancel()
		if err := n.propose(ctx, fsm.FinalizeFormat{Format: format}); err != nil {
			return err
		}
		n.logger.Info("log format finalized", "format", format)
		return nil
	})
	return indexResponse{n.replica.Index()}, err
}

// commonFormat returns the newest format that all servers read, according to their last
// answers. It is 0 if one of them has not answered yet.
func (n *Node) commonFormat(servers []raft.Server) uint8 {
	common := int(fsm.Format)
	for _, s := range servers {
		common = min(common, n.metaOf(string(s.ID)).Format)
	}
	return uint8(max(common, 0)) //nolint:gosec // at most fsm.Format
}

// chooseInitialFormat makes a new deployment use the newest log format that all its founders read. If
// one of them does not answer now, the deployment starts with the format of the previous release,
// which every peer reads.
func (lead *leadership) chooseInitialFormat(ctx context.Context) error {
	n := lead.node
	if n.replica.Index() > 0 {
		return nil
	}
	servers, err := n.servers()
	if err != nil {
		return err
	}
	n.probeAll(ctx, servers)
	format := max(n.commonFormat(servers), fsm.PreviousFormat)
	return n.propose(ctx, fsm.FirstCommand(format))
}

// checkFormatChosen rejects commands until the leader has chosen the log format of a new deployment,
// or has left that of an old log. The choice is a deployment's first command, so a next leader can
// tell whether it was made.
func (n *Node) checkFormatChosen(cmd fsm.Command) error {
	if _, chooses := cmd.(fsm.FinalizeFormat); chooses || !n.hasOldFormat() {
		return nil
	}
	return fsm.ErrNotLeader
}

// pendingFormat is a format that all members read, and that is not finalized yet.
type pendingFormat struct {
	format uint8         // 0: no such format
	since  time.Duration // on the node's clock; when this leader first saw that all members read it
}

// finalizeWhenDue finalizes a format once all members have read it for the configured
// time. The time begins anew with each leader.
func (lead *leadership) finalizeWhenDue(ctx context.Context) {
	n := lead.node
	servers, err := n.servers()
	if err != nil || n.cfg.FinalizeAfter == 0 {
		return
	}

	// Track since when all members have read the same newer format.
	next := pendingFormat{format: n.commonFormat(servers), since: n.cfg.Clock()}
	if next.format <= n.finalizedFormat() {
		next = pendingFormat{}
	}
	lead.mu.Lock()
	if next.format == lead.pending.format {
		next.since = lead.pending.since
	}
	changed := next != lead.pending
	lead.pending = next
	lead.mu.Unlock()
	if next.format == 0 {
		return
	}
	if changed {
		n.logger.Info("all nodes read a new log format", "format", next.format, "finalized_in", n.cfg.FinalizeAfter)
	}

	// Finalize it once the time is over, and all members are reachable.
	if n.cfg.timeUntil(next.since+n.cfg.FinalizeAfter) > 0 {
		return
	}
	for _, s := range servers {
		if n.checkCanFinalize(string(s.ID), next.format) != nil {
			return
		}
	}
	if _, err := n.finalize(ctx, next.format); err != nil {
		n.logger.Debug("log format not finalized", "format", next.format, "error", err)
	}
}

// finalizesIn returns how long it takes until this leader finalizes the next format by
// itself. It returns 0 if it will not, and at least a second otherwise.
func (lead *leadership) finalizesIn() time.Duration {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	if lead.pending.format == 0 {
		return 0
	}
	return max(lead.node.cfg.timeUntil(lead.pending.since+lead.node.cfg.FinalizeAfter), time.Second)
}

// checkOwnRelease returns an error if the deployment uses a log format that this release does not
// read. The leader must report that, or a majority of trustedPeers. It ignores responses from
// before since.
func (n *Node) checkOwnRelease(servers []raft.Server, since time.Time) error {
	trusted := n.trustedPeers(servers)
	leader, _ := n.leaderID() // an outdated node still gets its leader's heartbeats

	var reporters []string
	var format uint8
	var leaderReports bool
	for _, id := range trusted {
		response := n.roster.ResponseSince(id, since)
		if response.FinalizedFormat <= fsm.Format {
			continue
		}
		reporters = append(reporters, id)
		format = max(format, response.FinalizedFormat)
		if response.IsLeader && id == leader {
			leaderReports = true
		}
	}

	if !leaderReports && 2*len(reporters) <= len(trusted) {
		return nil
	}
	slices.Sort(reporters)
	return fmt.Errorf("%w: the deployment uses a newer log format (says %s): %w",
		errExpelled, strings.Join(reporters, ", "), &fsm.FormatError{Found: format, Reads: fsm.Format})
}

// trustedPeers returns the other voters. A node without a log knows no voters, and trusts the
// reachable nodes that have a log.
func (n *Node) trustedPeers(servers []raft.Server) (ids []string) {
	for _, s := range servers {
		if id := string(s.ID); id != n.cfg.ID && s.Suffrage == raft.Voter {
			ids = append(ids, id)
		}
	}
	if len(servers) > 0 {
		return ids
	}
	for _, p := range n.roster.ReachablePeers() {
		if p.Meta.HasState {
			ids = append(ids, p.ID)
		}
	}
	return ids
}
