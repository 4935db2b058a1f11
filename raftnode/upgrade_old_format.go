package raftnode

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A node serves no log format before [fsm.PreviousFormat]. Until its applied state has that format,
// it proposes nothing for its callers, ends no linearizable read, and asks for no lease. So no caller
// changes the state or the storage by the rules of an older format.
//
// No operator has to finalize that format. A leader of this release does it before it leads, and a
// follower of the previous release's leader asks for it.

// hasOldFormat reports whether the applied state has a log format that this release does not serve.
// That also holds for the empty state, and for the early entries while a node replays its log.
func (n *Node) hasOldFormat() bool { return n.finalizedFormat() < fsm.PreviousFormat }

// awaitServedFormat waits until the applied state has a log format that this release serves. If ctx
// ends first, it returns [fsm.ErrNoLeader].
func (n *Node) awaitServedFormat(ctx context.Context) error {
	for {
		var format uint8
		changed := n.View(func(s *fsm.State) { format = s.Format() })
		if format >= fsm.PreviousFormat { //mutant:old-format-served
			return nil
		}
		if !receive(ctx, changed) {
			return fmt.Errorf("%w: %w", fsm.ErrNoLeader, cmp.Or(n.FormatProblem(), context.Cause(ctx)))
		}
	}
}

// formatAfter returns the log format that an old one is raised to.
//
// Format 1 first becomes format 2. If release 0.1.0 has written the whole log, its rules last until
// that entry. They hide which volumes have missed a failover, and the step to format 3 would forget those.
func formatAfter(old uint8) uint8 {
	if old == 1 { //mutant:format-1-raised-in-one-step
		return 2
	}
	return fsm.PreviousFormat
}

// leaveOldFormat finalizes [fsm.PreviousFormat], unless the log has that already. It waits for no
// member: one that cannot read the format is outdated, and takes no part until it is upgraded.
func (lead *leadership) leaveOldFormat(ctx context.Context) error {
	n := lead.node
	for n.hasOldFormat() {
		format := formatAfter(n.finalizedFormat())
		if err := n.propose(ctx, fsm.FinalizeFormat{Format: format}); err != nil {
			return err
		}
		n.logger.Warn("log format of an earlier release finalized", "format", format)
	}
	return nil
}

// askToLeaveOldFormat asks a leader of the previous release to finalize that release's format, until
// the applied state has it or ctx ends.
func (n *Node) askToLeaveOldFormat(ctx context.Context) {
	tick := time.NewTicker(10 * n.cfg.Interval)
	defer tick.Stop()
	for receive(ctx, tick.C) && n.hasOldFormat() {
		attempt, cancel := context.WithTimeout(ctx, n.cfg.Timing.commitTimeout())

		// Only a state that has caught up tells the format of the deployment.
		if n.catchUp(attempt) == nil && n.hasOldFormat() {
			format := n.finalizedFormat()
			if err := n.FinalizeFormat(attempt, formatAfter(format)); err != nil && ctx.Err() == nil {
				n.noteFormatProblem(format, err)
			}
		}
		cancel()
	}
}

// noteFormatProblem records why the leader keeps an old log format, and logs each new reason.
func (n *Node) noteFormatProblem(format uint8, refusal error) {
	// The refusal is not wrapped, because its code must not become that of other requests.
	problem := fmt.Errorf("the deployment uses log format %d, and this release needs format %d: "+
		"run 'lockstep upgrade finalize' at the leader, which has answered: %s", format, fsm.PreviousFormat, refusal.Error())

	n.mu.Lock()
	isNew := n.formatProblem == nil || n.formatProblem.Error() != problem.Error()
	n.formatProblem = problem
	n.mu.Unlock()

	if isNew {
		n.logger.Error("node cannot serve", "error", problem)
	}
}

// FormatProblem returns why a leader of the previous release keeps a log format that this node does not
// serve, or nil. Such a reason needs an operator.
func (n *Node) FormatProblem() error {
	if !n.hasOldFormat() {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.formatProblem
}
