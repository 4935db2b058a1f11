package raftnode

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// minRetryBackoff is the first wait before a retry. Each further wait is twice as long, up
	// to maxRetryBackoff: a lost answer needs only a short wait, an election a longer one.
	minRetryBackoff = 10 * time.Millisecond
	maxRetryBackoff = 160 * time.Millisecond
	// maxInternalErrors is how many internal errors in a row end the retries. A leader with a
	// failing disk steps down, so a retry can reach a healthy one. An error that the
	// request itself causes would repeat forever.
	maxInternalErrors = 5
)

// Propose commits cmd, directly or through the leader. It returns the log index after
// this node has applied the entry, so that clients read their own writes.
//
// It retries through elections until ctx ends, and then returns [fsm.ErrNoLeader]; the
// command may still commit. If the state machine rejects the command, the error is a
// [*fsm.Refusal]. After a lost answer Propose submits the command again, so cmd must be a
// compare-and-set or carry a request id.
func (n *Node) Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error) {
	if err := n.awaitServedFormat(ctx); err != nil {
		return 0, err
	}
	return n.proposeInAnyFormat(ctx, request, cmd)
}

// proposeInAnyFormat is like [Node.Propose], and also works while the log has an old format.
func (n *Node) proposeInAnyFormat(ctx context.Context, request string, cmd fsm.Command) (uint64, error) {
	entry, err := fsm.Encode(fsm.Meta{Request: request, At: fsm.TimeOf(n.cfg.WallClock())}, cmd)
	if err != nil {
		return 0, err
	}
	if err := n.checkFormatSupports(ctx, cmd); err != nil {
		return 0, err
	}
	done, err := n.submitWithRetry(ctx, entry)
	if err != nil {
		return 0, err
	}
	if err := n.Wait(ctx, done.Index); err != nil {
		return 0, fmt.Errorf("%w: committed, but not applied here yet: %w", fsm.ErrNoLeader, err)
	}
	if done.Refusal != nil {
		return done.Index, done.Refusal
	}
	return done.Index, nil
}

// submitWithRetry submits an entry until a leader responds.
func (n *Node) submitWithRetry(ctx context.Context, entry []byte) (done applyResponse, err error) {
	inTransit := false // an attempt got no response, and may still arrive
	err = n.retry(ctx, func() (err error) {
		done, err = n.submit(ctx, entry)
		entry = restampIfDelayed(ctx, entry, err)
		if _, answered := errors.AsType[fsm.Code](err); err != nil && !answered {
			inTransit = true
		}
		return err
	})

	// That attempt may arrive after the reason for a transient refusal has passed. The outcome is
	// then unknown, and the refusal would wrongly say that nothing has changed.
	if inTransit && isTransientRefusal(err) { //mutant:refused-while-an-attempt-is-in-transit
		return done, fmt.Errorf("%w: an attempt got no answer, and may still commit; the next one got: %s",
			fsm.ErrNoLeader, err.Error())
	}
	return done, err
}

// isTransientRefusal reports whether the leader has kept a command out of the log for a reason that may pass.
func isTransientRefusal(err error) bool {
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	return ok && (refusal.Code == fsm.ErrNoSpace || refusal.Reason == fsm.DemotedForwards)
}

// submit returns the leader's answer to an entry.
func (n *Node) submit(ctx context.Context, entry []byte) (applyResponse, error) {
	before := n.leaderTerm()
	if before.leader == n.cfg.ID {
		ctx, cancel := n.untilLeaderDiffers(ctx, before)
		defer cancel()
		return n.apply(ctx, n.cfg.ID, entry)
	}
	if before.leader != "" {
		return n.forwarder.send(ctx, entry)
	}
	return askLeader[applyResponse](ctx, n, methodApply, entry)
}

// retry calls try until it succeeds or fails for good. If ctx ends first, it returns
// [fsm.ErrNoLeader]. The pauses between the attempts grow, and end early when this node
// learns of a new leader.
func (n *Node) retry(ctx context.Context, try func() error) error {
	pause := minRetryBackoff
	faults := 0
	for {
		before := n.leaderTerm() // the attempt may take longer than an election
		err := try()
		if isInternalError(err) {
			faults++
		} else {
			faults = 0
		}
		if err == nil || !retryable(err) || faults == maxInternalErrors {
			return err
		}

		leader, cancel := n.untilLeaderDiffers(ctx, before)
		select {
		case <-time.After(pause/2 + rand.N(pause)):
			pause = min(2*pause, maxRetryBackoff)
		case <-leader.Done():
			pause = minRetryBackoff
		}
		cancel()
		if ctx.Err() != nil {
			return fmt.Errorf("%w: %w", fsm.ErrNoLeader, err)
		}
	}
}

// retryable reports whether a retry may succeed. A leader's decision is final.
func retryable(err error) bool {
	code := fsm.CodeOf(err)
	return code == fsm.ErrNotLeader || code == fsm.ErrNoLeader || code == fsm.ErrInternal
}

// isInternalError reports whether a node answered with an internal error. An error without a code
// comes from the network instead.
func isInternalError(err error) bool {
	code, answered := errors.AsType[fsm.Code](err)
	return answered && code == fsm.ErrInternal
}

// apply commits an entry if this node leads, even before it has caught up. The node that
// submitted the entry is from.
func (n *Node) apply(ctx context.Context, from string, entry []byte) (applyResponse, error) {
	// Check the command and its sender.
	meta, cmd, err := fsm.Decode(entry)
	if err != nil {
		return applyResponse{}, err // keeps undecodable entries out of the log
	}
	if err := fsm.Check(meta, cmd); err != nil { //mutant:bounds-not-checked-at-the-leader
		return applyResponse{}, err
	}
	if err := n.checkFormatChosen(cmd); err != nil {
		return applyResponse{}, err
	}
	if err := n.authorizeProposal(ctx, from, cmd); err != nil {
		return n.unlessRepeated(ctx, meta.Request, err) //mutant:repeat-of-a-demoted-node-refused
	}

	// Check that this node can append the command now.
	if n.cfg.watch.Unusable() || !n.isRaftAllowed() { //mutant:only-voter-does-not-wait
		return applyResponse{}, fsm.ErrNotLeader
	}
	if err := n.checkSpaceFor(cmd); err != nil {
		return n.unlessRepeated(ctx, meta.Request, err) //mutant:repeat-refused-for-space
	}
	if err := n.refuseDelayed(meta, cmd); err != nil {
		return applyResponse{}, err
	}

	// Append it, and wait until Raft has applied it.
	entry, err = n.inFinalizedFormat(entry, meta, cmd)
	if err != nil {
		return applyResponse{}, err
	}
	future, err := n.appendEntry(ctx, &pendingEntry{from: from, request: meta.Request, entry: entry, cmd: cmd})
	if err != nil {
		return applyResponse{}, err
	}
	if n.followerWaits(from, cmd) {
		n.transport.Announce(future.Index())
	}
	refused, _ := future.Response().(error)
	return applyResponse{future.Index(), asRefusal(refused)}, nil
}

// asRefusal returns an error in the form that crosses the network, or nil for nil.
func asRefusal(err error) *fsm.Refusal {
	if refusal, ok := errors.AsType[*fsm.Refusal](err); ok || err == nil {
		return refusal
	}
	return &fsm.Refusal{Code: fsm.CodeOf(err), Message: err.Error()}
}

// unlessRepeated returns the error why, unless the log holds an earlier attempt of the same
// request. It then returns that attempt's result. The response may have been lost before the disk
// filled up or the sender was demoted, and a refusal would wrongly say that nothing has changed.
func (n *Node) unlessRepeated(ctx context.Context, request string, why error) (applyResponse, error) {
	if request == "" || !isTransientRefusal(why) {
		return applyResponse{}, why
	}
	if n.appends.has(request) { //mutant:repeat-refused-while-it-is-queued
		return applyResponse{}, fmt.Errorf("%w: an earlier attempt has no answer yet", fsm.ErrNoLeader)
	}
	last, err := n.lastCommand(n.raft.LastIndex()) // the attempt may not be committed yet
	if err == nil {
		err = n.Wait(ctx, last)
	}
	if err != nil {
		return applyResponse{}, err
	}
	state := n.Applied()
	if seen, refused := state.Repeated(request); seen {
		return applyResponse{state.Index(), asRefusal(refused)}, nil
	}
	return applyResponse{}, why
}

// checkSpaceFor rejects a command that grows the state while disk space is short.
func (n *Node) checkSpaceFor(cmd fsm.Command) error {
	n.mu.Lock()
	lead := n.leadership
	n.mu.Unlock()
	if lead == nil || !fsm.Grows(cmd) {
		return nil
	}
	return lead.checkSpace()
}

// propose commits a command that this node decided on as the leader. It never forwards
// the command, because another leader must decide for itself.
func (n *Node) propose(ctx context.Context, cmd fsm.Command) error {
	return n.proposeFor(ctx, "", cmd)
}

// proposeFor is like propose, for a client's request with an ID.
func (n *Node) proposeFor(ctx context.Context, request string, cmd fsm.Command) error {
	entry, err := fsm.Encode(fsm.Meta{Request: request, At: fsm.TimeOf(n.cfg.WallClock())}, cmd) //mutant:removal-forgets-its-request
	if err != nil {
		return err
	}
	done, err := n.apply(ctx, n.cfg.ID, entry)
	if err == nil && done.Refusal != nil {
		return done.Refusal
	}
	return err
}
