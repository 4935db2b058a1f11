package term

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// Probe bounds the search for why a request got no answer.
const Probe = 2 * time.Second

// Leaderless is the error of a node that is up but cannot reach a leader.
type Leaderless struct {
	node    string
	why     string
	heard   string // when it last heard from a leader
	refused bool   // the other nodes reject this node; they may have a leader
}

// Error implements error.
func (e *Leaderless) Error() string { return fmt.Sprintf("node %s answers, but %s", e.node, e.why) }

// Exit returns the error of a command that has shown what the node knew.
func (e *Leaderless) Exit() error {
	return Exit(ExitNoLeader, fmt.Errorf("%w: the output may be old, and this node cannot make changes. %s", e, e.heard))
}

// heard says how old the state of a node may be.
func heard(s client.Status) string {
	since, err := time.ParseDuration(s.LastContact)
	if err != nil {
		return "It has not heard from a leader since it started."
	}
	return fmt.Sprintf("It last heard from a leader %s ago.", advice.Duration(since))
}

// WithoutLeader explains why a node with this status cannot reach a leader. asked is the
// error of a request that needs one.
func WithoutLeader(s client.Status, asked error) *Leaderless {
	e := &Leaderless{node: s.Node, refused: s.Expelled} //mutant:refused-node-told-to-wait
	e.heard = heard(s)
	refusal, said := errors.AsType[*client.Error](asked)
	switch {
	case s.Expelled:
		e.why = "the other nodes refuse it"
	case s.Leader == "":
		e.why = "knows no leader"
	case said:
		e.why = "reaches no leader: " + refusal.Message
	default:
		e.why = fmt.Sprintf("reaches no leader (the last one was %s)", s.Leader)
	}
	return e
}

// withReadiness appends why the node is not ready, unless the error already says so.
func (e *Leaderless) withReadiness(notReady string) *Leaderless {
	if notReady != "" && !strings.Contains(e.why, notReady) {
		e.why += " (not ready: " + notReady + ")"
	}
	return e
}

// diagnose replaces a timeout with its cause where it can. A node without a leader holds a
// request for longer than many commands wait, so the timeout alone hides the reason.
func (a *App) diagnose(ctx context.Context, err error) error {
	if _, ok := errors.AsType[*exitError](err); ok || !late(err) && ExitCode(err) != ExitNoLeader { //mutant:silent-leader-taken-for-no-node
		return err
	}
	c, newErr := client.New(a.Addrs, a.options(-1))
	if newErr != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, Probe)
	defer cancel()
	s, statusErr := c.Status(ctx)
	if statusErr != nil {
		return a.unready(ctx, c, err)
	}
	if s.Leader != "" && !s.Expelled {
		if _, leadErr := c.AllClusters(ctx, client.Linearizable); !client.Passing(leadErr) {
			return slow(s.Node, err)
		}
	}
	return Exit(ExitNoLeader, WithoutLeader(s, err).withReadiness(s.NotReady))
}

// late reports whether a request timed out. It returns false if no node could be reached
// at all.
func late(err error) bool {
	_, ok := errors.AsType[*client.UnreachableError](err)
	return ok && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrDeadline))
}

// unready asks the readiness endpoint, which needs no token, because this caller may not
// read the status.
func (a *App) unready(ctx context.Context, c *client.Client, err error) error {
	refused, ok := errors.AsType[*client.Error](c.Ready(ctx))
	if !ok || !late(err) {
		return err
	}
	return Exit(ExitNoLeader, &Leaderless{node: "at " + c.Address(), why: "is " + refused.Message})
}

// slow returns the error for a node that reaches its leader but did not answer this
// request in time.
func slow(node string, err error) error {
	if !late(err) {
		return err
	}
	return fmt.Errorf("node %s is up, but the request timed out: retry with a longer --timeout", node)
}
