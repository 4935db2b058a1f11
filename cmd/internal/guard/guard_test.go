package guard_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const member = "node1@files"

// memoryLog commits each command at once.
type memoryLog struct {
	t     *testing.T
	mu    sync.Mutex
	state *fsm.State
}

func (l *memoryLog) Applied() *fsm.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.Clone()
}

func (l *memoryLog) Propose(_ context.Context, _ string, cmd fsm.Command) (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	index := l.state.Index() + 1
	return index, l.state.Apply(fsm.Meta{Index: index, Term: 1, At: fsm.TimeOf(time.Now())}, cmd)
}

func (l *memoryLog) do(commands ...fsm.Command) {
	for _, cmd := range commands {
		if _, err := l.Propose(l.t.Context(), "", cmd); err != nil {
			l.t.Errorf("%T: %v", cmd, err)
		}
	}
}

func (l *memoryLog) attach(host string) {
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: host, VolumeID: host, HostName: host, Status: fsm.AttachAttached}})
}

// newGuardedLog returns a log in which the hosts c1 and c2 have enforcing guards, and c1 has a volume.
func newGuardedLog(t *testing.T) *memoryLog {
	l := &memoryLog{t: t, state: fsm.NewState()}
	l.do(fsm.FinalizeFormat{Format: fsm.Format},
		fsm.RegisterNode{Node: fsm.Node{ID: "node1", Site: "default"}}, fsm.RegisterNode{Node: fsm.Node{ID: "node2", Site: "site-b"}},
		fsm.RegisterService{Host: member, Node: "node1", Targets: []string{"site-b"}},
		fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "bmc", Kind: fsm.StepFence}}}})
	for _, host := range []string{"c1", "c2"} {
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: host, Size: 1, Host: member, Replicated: true}})
		l.do(fsm.EndOperation{Operation: l.state.Index(), Host: member, Epoch: 1},
			fsm.AddGuard{Host: host, Site: "default", TokenHash: guard.TokenHash("token of " + host)},
			fsm.SetGuardMode{Host: host, Enforce: true})
		l.do(fsm.ReportGuard{Host: host, Version: l.state.Index(), Enforcing: true})
	}
	l.attach("c1")
	return l
}

// newFence returns a running fence step in such a log.
func newFence(t *testing.T) (*memoryLog, fsm.StepTask) {
	l := newGuardedLog(t)
	return l, l.beginFence()
}

func (l *memoryLog) beginFence() fsm.StepTask {
	task := fsm.StepTask{Run: "f", Step: 1, Kind: fsm.StepFence, Name: fsm.GuardFence}
	l.do(fsm.RequestFailover{ID: "f", Cluster: member, Mode: fsm.Forced},
		fsm.AssignStep{Task: task, State: fsm.StepDue, Term: 1, To: member})
	task = l.state.StepsOf(member)[0].Task
	l.do(fsm.ClaimStep{Task: task})
	return task
}

func TestG24_WhenTheFenceEnds(t *testing.T) {
	release := func(host string) func(*memoryLog) {
		return func(l *memoryLog) {
			l.do(fsm.SetGuardMode{Host: host})
			l.attach(host)
		}
	}
	for name, tc := range map[string]struct {
		hookTakes time.Duration
		hookNames string
		hookErr   error
		meanwhile func(*memoryLog)
		wantAfter time.Duration
		want      string // the fenced hosts; empty if the step fails
	}{
		"the BMC hangs":         {hookTakes: time.Hour, wantAfter: lease.FenceWait, want: "c1"},
		"the hook fails":        {hookNames: "c1", hookErr: errors.New("exit 1"), wantAfter: lease.FenceWait, want: "c1"},
		"the hook is faster":    {hookTakes: time.Second, hookNames: "c1", wantAfter: time.Second, want: "c1"},
		"the hook omits a host": {hookNames: "c2", wantAfter: lease.FenceWait, want: "c1"},
		"a new writer":          {meanwhile: func(l *memoryLog) { l.attach("c2") }, wantAfter: 2 * lease.FenceWait, want: "c1 c2"},
		"an unguarded writer":   {meanwhile: release("c2"), wantAfter: lease.FenceWait},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, task := newFence(t)
				hook := func(ctx context.Context, _ fsm.StepTask) (steps.Result, error) {
					return steps.Result{Fenced: strings.Fields(tc.hookNames)}, errors.Join(ticks.Sleep(ctx, tc.hookTakes), tc.hookErr)
				}
				if tc.meanwhile != nil {
					time.AfterFunc(time.Minute, func() { tc.meanwhile(l) })
				}
				began := time.Now()
				result, err := guard.Fence{Log: l, Hook: hook, Logger: hclog.NewNullLogger()}.Run(t.Context(), task)
				if strings.Join(result.Fenced, " ") != tc.want || time.Since(began) != tc.wantAfter || (err != nil) != (tc.want == "") {
					t.Errorf("got %v and %v after %v, want %q after %v", result, err, time.Since(began), tc.want, tc.wantAfter)
				}
			})
		})
	}
}

func newVoter(committed *memoryLog, logged *raftnode.Logged) *guard.Voter {
	began := time.Now()
	return &guard.Voter{
		Log: committed, Logged: func() (raftnode.Logged, error) { return *logged, nil }, Leads: func() bool { return true },
		Clock: func() time.Duration { return time.Since(began) }, Logger: hclog.NewNullLogger(),
	}
}

func askAsC1(t *testing.T, v *guard.Voter, report lease.Report) lease.Answer {
	t.Helper()
	return ask(t, v, lease.Request{Host: "c1", Token: "token of c1", Report: report})
}

func ask(t *testing.T, v *guard.Voter, question lease.Request) (answer lease.Answer) {
	t.Helper()
	request, errRequest := json.Marshal(question)
	body, err := v.Answer(request)
	if err := errors.Join(errRequest, err, json.Unmarshal(body, &answer)); err != nil {
		t.Fatal(err)
	}
	return answer
}

func TestG24_AVoterGrantsByItsLogAndOrdersByItsCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		committed, task := newFence(t)
		ahead := &memoryLog{t: t, state: committed.Applied()}
		ahead.do(fsm.RevokeGuards{Task: task})
		var logged raftnode.Logged
		v := newVoter(committed, &logged)
		for i, now := range []raftnode.Logged{
			{State: committed.Applied(), Counts: true}, {State: ahead.Applied(), Counts: true}, {State: committed.Applied()},
		} {
			logged = now
			if answer := askAsC1(t, v, lease.Report{}); answer.Granted != (i == 0) || answer.Order.Mode != lease.Enforce {
				t.Errorf("log %d: granted %t with the order %+v", i, answer.Granted, answer.Order)
			}
			time.Sleep(lease.MaxStateAge)
		}
	})
}

func TestAVoterReportsOnlyCommittedRevocations(t *testing.T) {
	committed, _ := newFence(t)
	committed.do(fsm.RecordNodeKey{Node: "node2", Key: "b"}, fsm.RevokeNodeKeys{Node: "node3", Key: "c"})
	ahead := &memoryLog{t: t, state: committed.Applied()}
	ahead.do(fsm.RevokeNodeKeys{Node: "node2"})
	v := newVoter(committed, &raftnode.Logged{State: ahead.Applied(), Counts: true})
	if got := askAsC1(t, v, lease.Report{}).Revoked; !slices.Equal(got, []lease.NodeKey{{Node: "node3", Key: "c"}}) {
		t.Errorf("got %v, want only the key of node3", got)
	}
}

func TestG24_ATokenIsGoodForOneGuard(t *testing.T) {
	l, _ := newFence(t)
	v := newVoter(l, &raftnode.Logged{State: l.Applied(), Counts: true})
	for _, body := range []string{`{"host": "c2", "token": "token of c1"}`, `{"host": "c3"}`, `{}`, `[`} {
		if _, err := v.Answer([]byte(body)); !errors.Is(err, api.ErrUnknownGuard) {
			t.Errorf("%s: got %v", body, err)
		}
	}
}

func TestG24_OnlyAChangedReportOfThisLineageIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newFence(t)
		v := newVoter(l, &raftnode.Logged{State: l.Applied(), Counts: true})
		go func() { _ = v.Run(t.Context()) }()
		version := askAsC1(t, v, lease.Report{}).Order.Version
		entriesFor := func(report lease.Report) uint64 {
			before := l.Applied().Index()
			askAsC1(t, v, report)
			time.Sleep(lease.RenewInterval)
			return l.Applied().Index() - before
		}
		got := [...]uint64{
			entriesFor(lease.Report{Obeyed: version, Enforcing: true}),
			entriesFor(lease.Report{Obeyed: lease.Version{Lineage: 7, Index: version.Index}}),
			entriesFor(lease.Report{Obeyed: version}),
		}
		if got != [...]uint64{0, 0, 1} {
			t.Errorf("the reports have written %v entries", got)
		}
	})
}

func TestAVoterNoticesAGuardThatStopsAsking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newFence(t)
		v := newVoter(l, &raftnode.Logged{State: l.Applied(), Voters: []string{"node1"}})
		v.Node = "node1"
		nonVoter := newVoter(l, &raftnode.Logged{State: l.Applied()})
		time.Sleep(lease.Duration)
		askAsC1(t, v, lease.Report{})
		if v.IsDown("c2") {
			t.Error("a guard is down before it could ask a restarted voter")
		}
		time.Sleep(lease.Duration)
		if v.IsDown("c1") || !v.IsDown("c2") || nonVoter.IsDown("c2") {
			t.Error("want only c2 to be down, and only at the voter")
		}
	})
}

func TestG24_AVoterRefusesAVolumeAsSoonAsItsLogHasTheDetachment(t *testing.T) {
	committed, _ := newFence(t)
	ahead := &memoryLog{t: t, state: committed.Applied()}
	ahead.do(fsm.DeleteAttachments{VolumeID: "c1", ID: "c1"})
	uses := []lease.Use{{Guest: "db", Volume: "c1"}}
	for logged, want := range map[*memoryLog][]lease.Use{committed: nil, ahead: uses} {
		v := newVoter(committed, &raftnode.Logged{State: logged.Applied(), Counts: true})
		if got := ask(t, v, lease.Request{Host: "c1", Token: "token of c1", Uses: uses}).Refused; !slices.Equal(got, want) {
			t.Errorf("the voter refuses %v, want %v", got, want)
		}
	}
}

func TestTheLargestRequestFitsTheNodesOfEveryRelease(t *testing.T) {
	use := lease.Use{Guest: strings.Repeat("g", 36), Volume: strings.Repeat("v", 64)}
	body, err := json.Marshal(lease.Request{
		Host: strings.Repeat("h", 255), Token: strings.Repeat("t", 255), Uses: slices.Repeat([]lease.Use{use}, lease.MaxUses),
		Problem: strings.Repeat("<", 255), Enforcing: true,
	})
	if err != nil || len(body) > 4<<10 {
		t.Errorf("got %d bytes and %v, want at most 4 KiB", len(body), err)
	}
}

func TestAProblemWithAnOrderReachesTheLogUnlikeACheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newFence(t)
		l.do(fsm.SetGuardMode{Host: "c1"})
		v := newVoter(l, &raftnode.Logged{State: l.Applied(), Counts: true})
		go func() { _ = v.Run(t.Context()) }()
		askAsC1(t, v, lease.Report{Problem: "the disk is full"})
		ask(t, v, lease.Request{Host: "c1", Token: " token of c1 ", Check: true})
		time.Sleep(lease.RenewInterval)
		if g, _ := l.Applied().Guard("c1"); g.Problem != "the disk is full" || g.Confirmed {
			t.Errorf("the guard is %+v", g)
		}
	})
}

func TestG24_TheFenceRecordsWhatRanBeforeIt(t *testing.T) {
	for name, tc := range map[string]struct {
		novaTakes     time.Duration
		wantRevokedAt time.Duration
		want          []string
	}{
		"Nova answers": {novaTakes: time.Second, wantRevokedAt: time.Second, want: []string{"db"}},
		"Nova is slow": {novaTakes: time.Minute, wantRevokedAt: 5 * time.Second, want: []string{"db"}},
		"Nova hangs":   {novaTakes: time.Hour, wantRevokedAt: 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, task := newFence(t)
				fence := guard.Fence{Log: l, Logger: hclog.NewNullLogger()}
				fence.Hook = func(context.Context, fsm.StepTask) (steps.Result, error) { return steps.Result{}, errors.New("exit 1") }
				fence.Running = func(ctx context.Context) ([]fsm.RunningServer, error) {
					if err := ticks.Sleep(ctx, tc.novaTakes); err != nil {
						return nil, err
					}
					return []fsm.RunningServer{{ID: "db", Host: "c1"}, {ID: "elsewhere", Host: "c2"}}, nil
				}
				began := time.Now()
				_, err := fence.Run(t.Context(), task)
				revokedAt := time.Since(began) - lease.FenceWait
				if g, _ := l.Applied().Guard("c1"); err != nil || revokedAt != tc.wantRevokedAt || !slices.Equal(g.Running, tc.want) {
					t.Errorf("got %v, a revocation after %v and %v; want %v and %v", err, revokedAt, g.Running, tc.wantRevokedAt, tc.want)
				}
			})
		})
	}
}
