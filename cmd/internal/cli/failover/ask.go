package failover

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

// asking calls ask, which requests a failover or a run. With wait, it shows meanwhile why there is no
// leader. If the outcome is unknown, the command's error says until when the request may take effect.
func asking(ctx context.Context, a *term.App, c *client.Client, wait bool, ask func() error) (err error) { //nolint:revive // the flag is --wait
	begin := time.Now()
	if wait {
		waiting := &lines{w: a.Err}
		watchingLeader(ctx, c, func(reason []string) { waiting.warn(reason, time.Since(begin)) }, func() { err = ask() })
	} else {
		err = ask()
	}
	noteUnknown(ctx, a, c, err, begin)
	return err
}

// noteUnknown adds the expiry of a request to the command's error, unless the request has certainly failed.
func noteUnknown(ctx context.Context, a *term.App, c *client.Client, err error, begin time.Time) {
	refusal, answered := errors.AsType[*client.Error](err)
	cut := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, term.ErrDeadline) || errors.Is(err, context.Canceled)
	unsent := !answered && !cut && time.Since(begin) < time.Second // the client retries if a node may have got the request
	if !client.Passing(err) || unsent {
		return
	}
	var left time.Duration
	if answered && refusal.ExpiresIn > 0 {
		left = refusal.ExpiresIn
		refusal.Message = "No leader could be reached in time." // the node names the time of its own attempt, which may not be the last
	} else {
		left = askExpiry(ctx, c)
	}
	a.Caveat = "the request may still take effect, and no node says that it expires: look with 'lockstep status'"
	if left > 0 {
		a.Caveat = "the request may still take effect until " + term.Clock(time.Now().Add(left)) + ", and then it expires"
	}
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
		if err != nil || now.Phase != client.PhaseDraining && now.Phase != client.PhasePreparing {
			return err == nil && now.Expired
		}
	}
	return false
}

// send requests the failover of name. An early attempt may expire during a long outage, and a repeat
// only finds that. A user who still waits wants the failover, so send then asks anew.
func (f *failoverFlags) send(ctx context.Context, a *term.App, c *client.Client, name string) (record client.Failover, err error) {
	for {
		begin := time.Now()
		err = asking(ctx, a, c, f.wait, func() error {
			return clusterOrHost(name, func(cluster, host string) (err error) {
				record, err = c.RequestRun(ctx, f.request(cluster, host), f.key)
				return err
			})
		})
		if err != nil || f.key != "" || time.Since(begin) < fsm.RequestLifetime || !hasExpired(ctx, c, record) {
			return record, err
		}
		a.Err.Printf("request %s has expired without a leader; asking again\n", record.ID)
	}
}
