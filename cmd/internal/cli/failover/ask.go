package failover

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

// submit calls request, which requests a failover or a run. With wait, it prints meanwhile why there is no
// leader. If the outcome is unknown, the command's error says until when the request may take effect.
//
//nolint:revive // the flag is --wait
func submit(ctx context.Context, a *term.App, c *client.Client, wait bool, request func() error) (err error) {
	begin := time.Now()
	if wait {
		waiting := &lines{w: a.Err}
		watchingLeader(ctx, c, waiting.warn, func() { err = request() })
	} else {
		err = request()
	}

	noteUnknownOutcome(ctx, a, c, err, begin)
	return err
}

// noteUnknownOutcome adds the expiry of a request to the command's error, unless the request has certainly failed.
func noteUnknownOutcome(ctx context.Context, a *term.App, c *client.Client, err error, begin time.Time) {
	refusal, answered := errors.AsType[*client.Error](err)
	interrupted := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, term.ErrDeadline) || errors.Is(err, context.Canceled)

	// The client retries if a node may have received the request, so a quick failure means that none has.
	neverSent := !answered && !interrupted && time.Since(begin) < time.Second
	if !client.Passing(err) || neverSent {
		return
	}

	var expiresIn time.Duration
	if answered && refusal.ExpiresIn > 0 {
		expiresIn = refusal.ExpiresIn
		// The node's message names the expiry of its own attempt, which may not have been the last one.
		refusal.Message = "No leader could be reached in time."
	} else {
		expiresIn = askExpiry(ctx, c)
	}

	if expiresIn <= 0 {
		a.Caveat = "the request may still take effect, and no node says that it expires: look with 'lockstep status'"
		return
	}
	a.Caveat = "the request may still take effect until " + term.Clock(time.Now().Add(expiresIn)) + ", and then it expires"
}

// askExpiry returns how long an abandoned request may still take effect, or 0 if no node names a limit.
// It needs no leader, and asks even if the command's time is up.
func askExpiry(ctx context.Context, c *client.Client) time.Duration {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), term.Probe)
	defer cancel()
	s, err := c.Status(ctx)
	if err != nil {
		return 0
	}
	left, _ := time.ParseDuration(s.RequestsExpireIn) // 0 if absent
	return left
}

// expiryWait is how long a leader on slow disks may take to end a request that it has committed late.
const expiryWait = 30 * time.Second

// hasExpired reports whether the leader ends a failover because its request was committed late.
func hasExpired(ctx context.Context, c *client.Client, f client.Failover) bool {
	ctx, cancel := context.WithTimeout(ctx, expiryWait)
	defer cancel()

	for now, err := range c.FollowFailover(ctx, f.ID) {
		if err != nil {
			return false
		}
		mayStillExpire := now.Phase == client.PhaseDraining || now.Phase == client.PhasePreparing
		if !mayStillExpire {
			return now.Expired
		}
	}
	return false
}

// send requests the failover of name. During a long outage the request may expire, and the client's retries then
// only return the expired failover. A user who is still waiting wants the failover, so send makes a new request,
// unless the user has chosen the request's key.
func (f *failoverFlags) send(ctx context.Context, a *term.App, c *client.Client, name string) (record client.Failover, err error) {
	for {
		begin := time.Now()
		err = submit(ctx, a, c, f.wait, func() error {
			return clusterOrHost(name, func(cluster, host string) (err error) {
				record, err = c.RequestRun(ctx, f.request(cluster, host), f.key)
				return err
			})
		})
		if err != nil || f.key != "" {
			return record, err
		}

		expired := time.Since(begin) >= fsm.RequestLifetime && hasExpired(ctx, c, record)
		if !expired {
			return record, nil
		}
		a.Err.Printf("request %s has expired without a leader; asking again\n", record.ID)
	}
}
