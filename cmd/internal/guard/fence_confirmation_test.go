package guard_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG24_AnOperatorsWordEndsTheWaitOnlyIfItCoversEveryWriter(t *testing.T) {
	const later = 30 * time.Second
	for name, tc := range map[string]struct {
		hostsOff  bool
		lostHosts string
		givenAt   time.Duration
		siteHosts string // empty: Nova does not answer
		hookTakes time.Duration
		wantAfter time.Duration
	}{
		"the whole site":           {hostsOff: true, siteHosts: "c1 c2"},
		"the whole site, later":    {hostsOff: true, siteHosts: "c1 c2", givenAt: later, wantAfter: later},
		"each host by name":        {lostHosts: "c1 c2"},
		"the site, and a name":     {hostsOff: true, siteHosts: "c1", lostHosts: "c2"},
		"a hook that hangs":        {hostsOff: true, siteHosts: "c1 c2", hookTakes: time.Hour, wantAfter: lease.FenceWait},
		"a slow hook":              {hostsOff: true, siteHosts: "c1 c2", hookTakes: later, wantAfter: later},
		"one of the hosts":         {lostHosts: "c1", siteHosts: "c1 c2", wantAfter: lease.FenceWait},
		"a writer beyond the site": {hostsOff: true, siteHosts: "c1", wantAfter: lease.FenceWait},
		"Nova does not answer":     {hostsOff: true, wantAfter: lease.FenceWait},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newGuardedLog(t)
				l.attach("c2")
				hooks := []fsm.StepOffer{{Name: "bmc", Kind: fsm.StepFence}}
				l.do(fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Steps: hooks, Nova: true}},
					fsm.RequestFailover{ID: "f", Cluster: member, Mode: fsm.Forced, Run: &fsm.RunOptions{Servers: true}})
				task := fsm.StepTask{Run: "f", Step: 1, Kind: fsm.StepFence, Name: fsm.GuardFence}
				l.do(fsm.AssignStep{Task: task, State: fsm.StepDue, Term: 1, To: member})
				task = l.state.StepsOf(member)[0].Task
				l.do(fsm.ClaimStep{Task: task})
				time.AfterFunc(tc.givenAt, func() {
					l.do(fsm.AmendRun{ID: "f", HostsOff: tc.hostsOff, LostHosts: strings.Fields(tc.lostHosts)})
				})

				fence := guard.Fence{
					Log: l, Logger: hclog.NewNullLogger(),
					Hook: func(ctx context.Context, _ fsm.StepTask) (steps.Result, error) {
						return steps.Result{}, errors.Join(ticks.Sleep(ctx, tc.hookTakes), errors.New("exit 1"))
					},
					SiteHosts: func(context.Context, *fsm.Run) ([]string, error) {
						if tc.siteHosts == "" {
							return nil, errors.New("503")
						}
						return strings.Fields(tc.siteHosts), nil
					},
				}
				began := time.Now()
				result, err := fence.Run(t.Context(), task)
				took := time.Since(began)
				if err != nil || strings.Join(result.Fenced, " ") != "c1 c2" || took < tc.wantAfter || took > tc.wantAfter+time.Second {
					t.Errorf("got %v and %v after %v, want both hosts after %v", result, err, took, tc.wantAfter)
				}
				if g, _ := l.Applied().Guard("c2"); g.Mode != fsm.GuardFenced {
					t.Errorf("the guard's mode is %s", g.Mode)
				}
			})
		})
	}
}
