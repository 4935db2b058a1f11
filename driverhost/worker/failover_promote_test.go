package worker_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// TestG9_DriverErrorDecidesTheReport maps the driver's errors to reports. Members
// continue to serve only if the driver guarantees that nothing is promoted.
func TestG9_DriverErrorDecidesTheReport(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		answer error
		phase  fsm.Phase
		status fsm.ReplicationStatus
		ended  bool
		known  bool // the attempt ended before it began anything
		serves bool
	}{
		"success": {phase: fsm.Switching, status: fsm.ReplicationFailedOver, serves: true},
		"invalid target": {
			answer: fmt.Errorf("site-b: %w", driverhost.ErrInvalidReplicationTarget),
			phase:  fsm.Failed, status: fsm.ReplicationEnabled, serves: true,
		},
		"unable": {
			answer: fmt.Errorf("array: %w", driverhost.ErrUnableToFailOver),
			phase:  fsm.Failed, status: fsm.ReplicationFailoverError, serves: true,
		},
		"target unreachable": {answer: driverhost.ErrTargetUnreachable, phase: fsm.Promoting, status: fsm.ReplicationFailingOver, ended: true, known: true},
		"not begun":          {answer: fmt.Errorf("no token: %w", driverhost.ErrNotBegun), phase: fsm.Promoting, status: fsm.ReplicationFailingOver, ended: true, known: true},
		"process lost":       {answer: driverhost.ErrDriverLost, phase: fsm.Promoting, status: fsm.ReplicationFailingOver, ended: true},
		"fenced":             {answer: driverhost.ErrFenced, phase: fsm.Promoting, status: fsm.ReplicationFailingOver, ended: true},
		"any other error":    {answer: errBroken, phase: fsm.Promoting, status: fsm.ReplicationFailingOver, ended: true},
		"too long for the log": {
			answer: errors.New(strings.Repeat("\xff", 2<<20)),
			phase:  fsm.Promoting, status: fsm.ReplicationFailingOver, ended: true,
		},
	}
	for name, test := range tests {
		bubble(t, name, func(t *testing.T) {
			n := member(t)
			n.on("failover", answers(test.answer))
			n.promote(fsm.Forced)
			f, cl := n.failover("f"), n.cluster(clusterName)
			if f.Phase != test.phase || cl.ReplicationStatus != test.status || f.Ended != test.ended || n.serves() != test.serves {
				t.Errorf("phase %s, status %s, ended %v, serves %v; want %+v", f.Phase, cl.ReplicationStatus, f.Ended, n.serves(), test)
			}
			if test.ended && f.Unknown == test.known {
				t.Errorf("outcome unknown: %v", f.Unknown)
			}
			if calls := n.count("failover"); calls != 1 {
				t.Errorf("the driver was called %d times", calls)
			}
		})
	}
	bubble(t, "not begun after the lease has lapsed: does not count as an attempt", func(t *testing.T) {
		n := member(t)
		n.on("failover", func(context.Context) error { n.lease.lapse(); return driverhost.ErrNotBegun })
		n.promote(fsm.Forced)
		if f := n.failover("f"); !f.LeaseLost || len(f.NotBegun) != 0 {
			t.Errorf("lease lost: %v, not begun by %q", f.LeaseLost, f.NotBegun)
		}
	})
}

func TestResultsAreStagedBeforeTheSwitch(t *testing.T) {
	t.Parallel()
	many := func(count, size int) (results []driverhost.VolumeResult) {
		for i := range count {
			results = append(results, driverhost.VolumeResult{
				VolumeID: fmt.Sprint("v", i), Failed: i%5 == 0, Error: "no replica",
				ReplicationDriverData: new(strings.Repeat("d", size)),
			})
		}
		return results
	}
	tests := map[string]struct {
		results []driverhost.VolumeResult
		want    uint64
		failed  uint64
		staged  int // minimum number of commands
	}{
		"none":                {},
		"more than one chunk": {results: many(2500, 0), want: 2500, failed: 500, staged: 3},
		"large results":       {results: many(1000, 2<<10), want: 1000, failed: 200, staged: 3},
		"one volume twice":    {results: slices.Concat(many(7, 0), many(5, 0)), want: 7, failed: 2, staged: 1},
		"not UTF-8":           {results: []driverhost.VolumeResult{{VolumeID: "v", Error: "\xff", ProviderID: new("\xfe")}}, want: 1, staged: 1},
	}
	for name, test := range tests {
		bubble(t, name, func(t *testing.T) {
			n := member(t)
			n.results.Volumes = test.results
			n.promote(fsm.Forced)
			f := n.failover("f")
			if f.Phase != fsm.Switching || f.Results != test.want || f.FailedCount != test.failed {
				t.Errorf("phase %s with %d results, %d failed; want %d and %d", f.Phase, f.Results, f.FailedCount, test.want, test.failed)
			}
			if staged := n.proposed("StageResults"); staged < test.staged {
				t.Errorf("the member staged the results in %d commands, want at least %d", staged, test.staged)
			}
			if calls := n.count("failover"); calls != 1 {
				t.Errorf("the driver was called %d times", calls)
			}
		})
	}
	bubble(t, "an oversized result fails only its own volume", func(t *testing.T) {
		n := member(t)
		n.results.Volumes = append(many(5, 0)[1:], many(1, 2<<20)...)
		n.results.Volumes[4].Failed = false
		n.promote(fsm.Forced)
		if f := n.failover("f"); f.Phase != fsm.Switching || f.Results != 5 || f.FailedCount != 1 || n.count("failover") != 1 {
			t.Errorf("%s with %d results, %d failed; the driver got the calls %q", f.Phase, f.Results, f.FailedCount, n.heard())
		}
	})
	bubble(t, "a new claim stages a lost chunk again", func(t *testing.T) {
		n := member(t)
		n.results.Volumes = many(10, 0)
		n.loseCommands(func(cmd fsm.Command) error {
			if _, ok := cmd.(fsm.StageResults); ok {
				return fsm.ErrNoLeader
			}
			return nil
		})
		n.promote(fsm.Forced)
		n.loseCommands(nil)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if f := n.failover("f"); f.Results != 10 || n.proposed("Claim") < 2 {
			t.Errorf("%d results with %d claims", f.Results, n.proposed("Claim"))
		}
	})
}

func TestPlannedSwitchover(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		demote, failover, reopen error
		heard                    []string // calls after the claim
		phase                    fsm.Phase
		ended                    bool
		unknown                  bool
		epoch                    uint64
		site                     string
	}{
		"demotes, then promotes": {
			heard: []string{"demote default for site-b@2", "failover default to site-b@2", "completed site-b@2"},
			phase: fsm.Switching, epoch: 2, site: "site-b",
		},
		"refused: reopens the old site": {
			failover: driverhost.ErrUnableToFailOver,
			heard:    []string{"demote default for site-b@2", "failover default to site-b@2", "failover site-b to default@2", "completed default@2"},
			phase:    fsm.Failed, epoch: 2, site: "default",
		},
		"refused, and the old site does not reopen: unknown": {
			failover: driverhost.ErrUnableToFailOver, reopen: errBroken, unknown: true,
			heard: []string{"demote default for site-b@2", "failover default to site-b@2", "failover site-b to default@2"},
			phase: fsm.Promoting, ended: true, epoch: 1, site: "default",
		},
		"refused, and reopening is refused too: unknown": {
			failover: driverhost.ErrUnableToFailOver, reopen: driverhost.ErrUnableToFailOver, unknown: true,
			heard: []string{"demote default for site-b@2", "failover default to site-b@2", "failover site-b to default@2"},
			phase: fsm.Promoting, ended: true, epoch: 1, site: "default",
		},
		"demotion fails: promotes nothing, reopens the old site": {
			demote: errBroken,
			heard:  []string{"demote default for site-b@2", "failover site-b to default@2", "completed default@2"},
			phase:  fsm.Failed, epoch: 2, site: "default",
		},
		"the member cannot reach the target: another member may": {
			demote: driverhost.ErrTargetUnreachable,
			heard:  []string{"demote default for site-b@2"},
			phase:  fsm.Promoting, ended: true, epoch: 1, site: "default",
		},
		"demoted, promotion not begun: reopens the old site": {
			failover: driverhost.ErrTargetUnreachable,
			heard:    []string{"demote default for site-b@2", "failover default to site-b@2", "failover site-b to default@2", "completed default@2"},
			phase:    fsm.Failed, epoch: 2, site: "default",
		},
		"demoted, promotion not begun, and the old site does not reopen: unknown": {
			failover: driverhost.ErrTargetUnreachable, reopen: driverhost.ErrNotBegun, unknown: true,
			heard: []string{"demote default for site-b@2", "failover default to site-b@2", "failover site-b to default@2"},
			phase: fsm.Promoting, ended: true, epoch: 1, site: "default",
		},
		"promotion breaks: unknown, and the old site stays closed": {
			failover: errBroken, unknown: true,
			heard: []string{"demote default for site-b@2", "failover default to site-b@2"},
			phase: fsm.Promoting, ended: true, epoch: 1, site: "default",
		},
	}
	for name, test := range tests {
		bubble(t, name, func(t *testing.T) {
			n := member(t)
			n.on("demote", answers(test.demote))
			n.on("failover", func(context.Context) error {
				if n.count("failover") == 1 && test.demote == nil {
					return test.failover
				}
				return test.reopen
			})
			before := len(n.heard())
			n.promote(fsm.Planned)
			if got := n.heard()[before:]; !slices.Equal(got, test.heard) {
				t.Errorf("the driver got the calls %q, want %q", got, test.heard)
			}
			f, cl := n.failover("f"), n.cluster(clusterName)
			if f.Phase != test.phase || f.Ended != test.ended || f.Unknown != test.unknown || cl.Epoch != test.epoch || cl.ActiveBackendID != test.site {
				t.Errorf("phase %s, ended %v, epoch %d, site %s; want %+v", f.Phase, f.Ended, cl.Epoch, cl.ActiveBackendID, test)
			}
		})
	}
}

func TestG16_ClaimAndCallBelongToOneLease(t *testing.T) {
	t.Parallel()
	tests := map[string]func(l *lease){
		"the lease lapses":                            (*lease).lapse,
		"the lease lapses and is granted again":       func(l *lease) { l.lapse(); l.grant() },
		"the process is stopped":                      (*lease).lapseSilently,
		"the lease lapses twice and is granted again": func(l *lease) { l.lapse(); l.grant(); l.lapse(); l.grant() },
	}
	for name, during := range tests {
		bubble(t, name+" while the claim is committed", func(t *testing.T) {
			n := member(t)
			first := true
			n.loseCommands(func(cmd fsm.Command) error {
				if _, ok := cmd.(fsm.Claim); ok && first {
					first = false
					n.must(cmd) // the claim commits, then time passes
					during(n.lease)
				}
				return nil
			})
			n.on("failover", func(context.Context) error {
				if n.proposed("Claim") < 2 {
					t.Error("the driver was called under a claim from a lapsed lease")
				}
				return nil
			})
			n.promote(fsm.Forced)
			time.Sleep(time.Second)
			n.lease.grant()
			time.Sleep(10 * time.Second)
			synctest.Wait()
			if f := n.failover("f"); f.Phase != fsm.Switching {
				t.Errorf("after a new claim, the failover is %s", f.Phase)
			}
		})
	}
	bubble(t, "the lease lapses during the call", func(t *testing.T) {
		n := member(t)
		n.on("failover", untilCancelled)
		n.promote(fsm.Forced)
		n.lease.lapse()
		synctest.Wait()
		if f := n.failover("f"); !f.Ended || !f.Unknown {
			t.Errorf("ended %v, unknown %v: the call was not cancelled", f.Ended, f.Unknown)
		}
	})
	bubble(t, "the lease lapses before the old site is reopened", func(t *testing.T) {
		n := member(t)
		n.on("failover", func(context.Context) error { n.lease.lapseSilently(); return driverhost.ErrUnableToFailOver })
		n.promote(fsm.Planned)
		if f := n.failover("f"); n.count("failover") != 1 || !f.Ended || !f.Unknown {
			t.Errorf("ended %v, unknown %v; the driver got the calls %q", f.Ended, f.Unknown, n.heard())
		}
	})
	bubble(t, "the lease lapses between demotion and promotion", func(t *testing.T) {
		n := member(t)
		n.on("demote", func(context.Context) error { n.lease.lapseSilently(); return nil })
		n.promote(fsm.Planned)
		if calls := n.count("failover"); calls != 0 || !n.failover("f").Ended {
			t.Errorf("the driver got the calls %q", n.heard())
		}
	})
}

func TestG16_ReplacedExecutor(t *testing.T) {
	t.Parallel()
	bubble(t, "the host cancels its call and ignores the result", func(t *testing.T) {
		n := member(t)
		cancelled := false
		n.on("failover", func(ctx context.Context) error {
			<-ctx.Done()
			cancelled = true
			return nil // promotes despite its cancellation
		})
		n.promote(fsm.Forced)
		n.assign("f", otherHost)
		synctest.Wait()
		if f := n.failover("f"); !cancelled || f.Phase != fsm.Promoting || f.Executor != otherHost || f.Ended {
			t.Errorf("cancelled %v, failover %+v", cancelled, f)
		}
	})
	bubble(t, "a claim that commits late ends the call of the previous claim", func(t *testing.T) {
		n := member(t)
		n.on("failover", untilCancelled)
		n.promote(fsm.Forced)
		n.on("failover", nil)
		n.must(fsm.Claim{Failover: "f", Attempt: 1, Host: hostName})
		synctest.Wait()
		if f := n.failover("f"); f.Phase != fsm.Switching || n.count("failover") != 2 || n.proposed("Claim") != 2 {
			t.Errorf("phase %s, the driver got the calls %q", f.Phase, n.heard())
		}
	})
	bubble(t, "each of its calls has its own token", func(t *testing.T) {
		n := member(t)
		n.loseCommands(func(cmd fsm.Command) error {
			if _, ok := cmd.(fsm.AttemptEnded); ok {
				return fsm.ErrNoLeader // the log never learns the outcome of the first call
			}
			return nil
		})
		n.on("failover", func(context.Context) error {
			if n.count("failover") == 1 {
				return errBroken
			}
			return nil
		})
		n.promote(fsm.Forced)
		time.Sleep(time.Minute)
		synctest.Wait()
		if f := n.failover("f"); f.Phase != fsm.Switching || len(n.tokens) != 2 || !n.tokens[0].Less(n.tokens[1]) {
			t.Errorf("phase %s, calls with tokens %v", f.Phase, n.tokens)
		}
	})
	bubble(t, "a rejected claim leads to no call", func(t *testing.T) {
		n := member(t)
		n.loseCommands(func(cmd fsm.Command) error {
			if _, ok := cmd.(fsm.Claim); ok && n.failover("f").Executor == hostName {
				n.assign("f", otherHost)
			}
			return nil
		})
		n.promote(fsm.Forced)
		if calls := n.count("failover"); calls != 0 {
			t.Errorf("the driver got the calls %q", n.heard())
		}
	})
	bubble(t, "a claim whose answer was lost is repeated", func(t *testing.T) {
		n := member(t)
		n.loseCommands(func(cmd fsm.Command) error {
			if _, ok := cmd.(fsm.Claim); ok && n.proposed("Claim") == 1 {
				n.must(cmd)
				return fsm.ErrNoLeader
			}
			return nil
		})
		n.promote(fsm.Forced)
		time.Sleep(time.Second)
		synctest.Wait()
		if f := n.failover("f"); f.Phase != fsm.Switching || n.count("failover") != 1 {
			t.Errorf("phase %s, the driver got the calls %q", f.Phase, n.heard())
		}
	})
}

func TestG3_DrainWaitsForTheCallsInFlight(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		let := make(chan struct{})
		n.on("create", func(ctx context.Context) error {
			<-ctx.Done()
			<-let // a driver that returns late after its cancellation
			return context.Cause(ctx)
		})
		n.create("v")
		n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
		time.Sleep(time.Second)
		if n.proposed("MemberDrained") != 0 {
			t.Error("the member drained with a call in flight")
		}
		close(let)
		synctest.Wait()
		if n.proposed("MemberDrained") != 1 {
			t.Errorf("the member reported its drain %d times", n.proposed("MemberDrained"))
		}
		time.Sleep(time.Minute)
		if n.count("create") != 1 {
			t.Error("the member began a call during the drain")
		}
		n.on("create", nil)
		n.must(fsm.AbortFailover{ID: "f"})
		time.Sleep(time.Minute)
		synctest.Wait()
		if v := n.volume("v"); v.Status != fsm.StatusAvailable {
			t.Errorf("after the abort the volume is %s", v.Status)
		}
	})
}
