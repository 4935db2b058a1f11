package fsm_test

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// The tests in this file are named after the guarantees of the design. Each fails if its
// rule is broken.

func TestG1_OneUnfinishedFailover(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.ask("f1", "site-b")
	another := fsm.RequestFailover{ID: "f2", Cluster: dev, Target: "site-c", Mode: fsm.Forced}
	for _, step := range []func(){
		func() {}, // draining
		func() { l.drain("f1"); l.assign("f1", n1) },
		func() { l.claim("f1") },
		func() { l.do(l.ended("f1")) },
		func() { l.assign("f1", n2); l.claim("f1") },
	} {
		step()
		if r := l.refusal(another, fsm.ErrFailingOver); r.Field != "cluster" || r.Value != dev {
			t.Errorf("in phase %s, the refusal names %s %q", l.failover("f1").Phase, r.Field, r.Value)
		}
	}
	l.do(fsm.RequestFailover{ID: "f1", Cluster: dev, Target: "site-b", Mode: fsm.Forced}) // a repeated request returns the same failover
	l.do(fsm.RequestFailover{ID: "f3", Cluster: lone, Target: "site-b", Mode: fsm.Forced})
	l.do(l.completed("f1", 0))
	l.do(another) // a committed switch holds up no other failover
	equal(t, "phase of the earlier failover", l.failover("f1").Phase, fsm.Done)
	l.refused(fsm.RequestFailover{ID: "f4", Cluster: dev, Target: "default", Mode: fsm.Forced}, fsm.ErrFailingOver)
}

func TestG2_OneSwitchPerEpochAndEpochsOnlyGrow(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	equal(t, "first epoch", l.cluster(dev).Epoch, 1)
	l.claimed("f1", "site-b")
	completed := l.completed("f1", 0)
	l.do(completed)
	l.refused(completed, fsm.ErrStale)
	equal(t, "epoch after a switch", l.cluster(dev).Epoch, 2)
	l.tell()
	l.do(fsm.FinishFailover{Failover: "f1", Attempt: 1, Term: l.term})
	l.refused(completed, fsm.ErrStale)

	l.claimed("f2", "site-c")
	l.do(l.driverRefuses("f2", fsm.UnableToFailOver))
	equal(t, "epoch after a failed failover", l.cluster(dev).Epoch, 2)
	l.failsOver("f3", "default")
	equal(t, "epoch after a failback", l.cluster(dev).Epoch, 3)
	equal(t, "epoch in the record", l.failover("f3").Epoch, 3)

	// Epochs outlive the members, because storage rejects epochs that it has seen.
	for _, host := range []string{n1, n2, n3} {
		l.do(fsm.DeleteService{Host: host, Term: l.term, Lost: true})
	}
	l.do(fsm.RegisterService{Host: n1, Node: "node1", Cluster: dev})
	equal(t, "epoch after all members were replaced", l.cluster(dev).Epoch, 3)
}

func TestG5_EveryFailoverEnds(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		drains, claims, ends, lapses bool
		live                         []string
		want                         fsm.Phase
	}{
		"no member ever comes back":                  {want: fsm.Failed},
		"members never drain and lose their lease":   {live: []string{n2}, want: fsm.Failed},
		"every attempt ends with an unknown outcome": {drains: true, claims: true, ends: true, live: []string{n1, n2, n3}, want: fsm.Failed},
		"every executor hangs in the call":           {drains: true, claims: true, live: []string{n1, n2, n3}, want: fsm.Failed},
		"every attempt loses its lease":              {drains: true, claims: true, lapses: true, live: []string{n1, n2, n3}, want: fsm.Failed},
		"no executor ever claims":                    {drains: true, live: []string{n1, n2, n3}, want: fsm.Failed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.ask("f1", "site-b")
			if tc.drains {
				l.drain("f1")
			}
			for range 10_000 {
				f := l.failover("f1")
				if f.Phase.Terminal() {
					equal(t, "phase", f.Phase, tc.want)
					return
				}
				l.now += second
				switch {
				case f.Phase == fsm.Promoting && tc.claims && f.ClaimIndex == 0:
					l.claim("f1")
				case f.Phase == fsm.Promoting && tc.ends && !f.Ended:
					l.do(l.ended("f1"))
				case f.Phase == fsm.Promoting && tc.lapses && !f.Ended:
					l.do(l.lapsed("f1"))
				}
				o := l.sees()
				for _, host := range []string{n1, n2, n3} {
					out := !slices.Contains(tc.live, host) || l.s.Overdue(host, o)
					o.Live[host], o.LeaseExpired[host] = !out, out
				}
				l.do(l.s.Plan(o)...)
			}
			t.Fatalf("the failover has not ended after hours: %+v", l.failover("f1"))
		})
	}
}

func TestG6_ReadersSeeNoneOfTheSwitchOrAllOfIt(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	for _, id := range []string{"bad", "moved", "plain"} {
		l.volume(id, true)
		l.snapshot("snap-"+id, id)
	}
	l.volume("local", false)
	l.claimed("f1", "site-b")
	before := l.read()
	l.stage("f1", fsm.VolumeResult{VolumeID: "bad", Failed: true})
	l.stage("f1", fsm.VolumeResult{VolumeID: "moved", ProviderLocation: "/b/moved"})
	equal(t, "state before the switch", l.read(), before)
	if r := l.refusal(l.completed("f1", 3), fsm.ErrConflict); r.Field != "results" || r.Value != "3" {
		t.Errorf("the refusal names %s %q", r.Field, r.Value)
	}
	l.refused(l.completed("f1", 1), fsm.ErrConflict)
	l.do(l.completed("f1", 2))
	unsettled := l.read()
	equal(t, "cluster", l.cluster(dev).ActiveBackendID, "site-b")
	equal(t, "failed volume", l.vol("bad").ReplicationStatus, fsm.ReplicationFailoverError)
	equal(t, "its snapshot", l.snap("snap-bad").Status, fsm.StatusError)
	equal(t, "moved volume", l.vol("moved").ProviderLocation, "/b/moved")
	equal(t, "its status", l.vol("moved").ReplicationStatus, fsm.ReplicationFailedOver)
	equal(t, "volume without a result", l.vol("plain").ReplicationStatus, fsm.ReplicationFailedOver)
	equal(t, "volume that is not replicated", l.vol("local").ReplicationStatus, fsm.ReplicationNotCapable)
	equal(t, "results", l.failover("f1").Results, 2)
	equal(t, "failed results", l.failover("f1").FailedCount, 1)
	l.settle()
	equal(t, "state after the results are settled", l.read(), unsettled)
	equal(t, "commands of the leader", len(l.s.Plan(l.sees())), 0)
}

func TestG7_OneRequestIDHasOneEffect(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	make1 := fsm.CreateVolume{Volume: fsm.Volume{ID: "v1", Size: 1, Host: n1}}
	if err := l.request("r1", make1); err != nil {
		t.Fatal(err)
	}
	l.finishOps(n1)
	if err := l.request("r2", fsm.DeleteVolume{ID: "v1"}); err != nil {
		t.Fatal(err)
	}
	l.finishOps(n1)
	if err := l.request("r1", make1); err != nil {
		t.Fatalf("repeated request: %v", err)
	}
	if _, there := l.s.Volume("v1"); there {
		t.Error("the repeated request created the volume again")
	}
	if seen, err := l.s.Repeated("r1"); !seen || err != nil {
		t.Errorf("Repeated = %t, %v", seen, err)
	}

	// A repeated request gets the same refusal, although it would succeed now.
	if err := l.request("r3", fsm.ExtendVolume{ID: "v2", Size: 2}); fsm.CodeOf(err) != fsm.ErrNotFound {
		t.Fatal(err)
	}
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v2", Size: 1, Host: n1}})
	l.finishOps(n1)
	if err := l.request("r3", fsm.ExtendVolume{ID: "v2", Size: 2}); fsm.CodeOf(err) != fsm.ErrNotFound {
		t.Errorf("repeated after a refusal: %v", err)
	}
}

func TestG9_NothingPromotedLeavesMembersServingElseGatesStayClosed(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		end    func(l *log)
		phase  fsm.Phase
		status fsm.ReplicationStatus
		gate   error
	}{
		"aborted while draining": {
			func(l *log) { l.do(fsm.AbortFailover{ID: "f1"}) }, fsm.Aborted, fsm.ReplicationEnabled, nil,
		},
		"aborted before the first claim": {
			func(l *log) { l.drain("f1"); l.assign("f1", n1); l.do(fsm.AbortFailover{ID: "f1"}) },
			fsm.Aborted, fsm.ReplicationEnabled, nil,
		},
		"target refused": {
			func(l *log) {
				l.drain("f1")
				l.assign("f1", n1)
				l.claim("f1")
				l.do(l.driverRefuses("f1", fsm.InvalidReplicationTarget))
			}, fsm.Failed, fsm.ReplicationEnabled, nil,
		},
		"unable to fail over": {
			func(l *log) {
				l.drain("f1")
				l.assign("f1", n1)
				l.claim("f1")
				l.do(l.driverRefuses("f1", fsm.UnableToFailOver))
			}, fsm.Failed, fsm.ReplicationFailoverError, nil,
		},
		"given up before the first claim": {
			func(l *log) { l.do(fsm.FinalizeFormat{Format: 2}); l.drain("f1"); l.do(l.giveUp("f1")) }, fsm.Failed, fsm.ReplicationEnabled, nil,
		},
		"given up before the first claim, in the first log format": {
			func(l *log) { l.drain("f1"); l.do(l.giveUp("f1")) }, fsm.Failed, fsm.ReplicationFailoverError, nil,
		},
		"refused after an attempt with an unknown outcome": {
			func(l *log) {
				l.drain("f1")
				l.assign("f1", n1)
				l.claim("f1")
				l.do(l.ended("f1"))
				l.assign("f1", n2)
				l.claim("f1")
				l.do(l.driverRefuses("f1", fsm.InvalidReplicationTarget))
			}, fsm.Failed, fsm.ReplicationFailoverError, fsm.ErrHeld,
		},
		"refused after a replaced executor had claimed": {
			func(l *log) {
				l.drain("f1")
				l.assign("f1", n1)
				l.claim("f1")
				l.assign("f1", n2)
				l.claim("f1")
				l.do(l.driverRefuses("f1", fsm.UnableToFailOver))
			}, fsm.Failed, fsm.ReplicationFailoverError, fsm.ErrHeld,
		},
		"refused after a second claim of the same attempt": {
			func(l *log) {
				l.drain("f1")
				l.assign("f1", n1)
				l.claim("f1")
				l.claim("f1")
				l.do(l.driverRefuses("f1", fsm.UnableToFailOver))
			}, fsm.Failed, fsm.ReplicationFailoverError, fsm.ErrHeld,
		},
		"no member could begin": {
			func(l *log) { l.drain("f1"); l.nothingBegun(n1, n2, n3); l.do(l.s.Plan(l.sees())...) },
			fsm.Failed, fsm.ReplicationEnabled, nil,
		},
		"not begun, and the site in use reopened": {
			func(l *log) {
				l.drain("f1")
				l.assign("f1", n1)
				l.claim("f1")
				l.do(l.driverRefuses("f1", fsm.NotBegun))
			}, fsm.Failed, fsm.ReplicationEnabled, nil,
		},
		"aborted after an attempt that could not begin": {
			func(l *log) { l.drain("f1"); l.nothingBegun(n1); l.do(fsm.AbortFailover{ID: "f1"}) },
			fsm.Aborted, fsm.ReplicationEnabled, nil,
		},
		"refused after an attempt that could not begin": {
			func(l *log) {
				l.drain("f1")
				l.nothingBegun(n1)
				l.assign("f1", n2)
				l.claim("f1")
				l.do(l.driverRefuses("f1", fsm.UnableToFailOver))
			}, fsm.Failed, fsm.ReplicationFailoverError, nil,
		},
		"no other member could begin after an unknown outcome": {
			func(l *log) {
				l.drain("f1")
				l.assign("f1", n1)
				l.claim("f1")
				l.do(l.ended("f1"))
				l.nothingBegun(n2, n3)
				l.do(l.giveUp("f1"))
			}, fsm.Failed, fsm.ReplicationFailoverError, fsm.ErrHeld,
		},
		"two members could not begin, the third was replaced after its claim": {
			func(l *log) {
				l.drain("f1")
				l.nothingBegun(n1, n2)
				l.assign("f1", n3)
				l.claim("f1")
				l.do(l.giveUp("f1"))
			}, fsm.Failed, fsm.ReplicationFailoverError, fsm.ErrHeld,
		},
		"given up after a claim": {
			func(l *log) { l.drain("f1"); l.assign("f1", n1); l.claim("f1"); l.do(l.giveUp("f1")) },
			fsm.Failed, fsm.ReplicationFailoverError, fsm.ErrHeld,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := deploymentIn(t, 1)
			l.ask("f1", "site-b")
			tc.end(l)
			cl := l.cluster(dev)
			equal(t, "phase", l.failover("f1").Phase, tc.phase)
			equal(t, "status", cl.ReplicationStatus, tc.status)
			equal(t, "site", cl.ActiveBackendID, "default")
			equal(t, "epoch", cl.Epoch, 1)
			equal(t, "gate", l.s.Admit(n2, 1, fsm.CallVolume), tc.gate)
			equal(t, "disabled", cl.Disabled, tc.status == fsm.ReplicationFailoverError)
			equal(t, "member disabled", l.service(n2).Disabled, cl.Disabled)
			if _, owed := l.s.Todo(n2, 0); owed != (tc.gate == nil) {
				t.Errorf("a driver that has just started needs to be told the site: %t", owed)
			}
			// In every case, a failback is accepted and opens the gates.
			l.do(fsm.RequestFailover{ID: "f2", Cluster: dev, Target: "default", Mode: fsm.Forced})
			if tc.gate != nil {
				l.drain("f2")
				l.assign("f2", n3)
				l.claim("f2")
				l.do(l.completed("f2", 0))
			}
			cl = l.cluster(dev)
			equal(t, "gate after failback", l.s.Admit(n2, cl.Epoch, fsm.CallVolume), nil)
			equal(t, "status after failback", cl.ReplicationStatus, fsm.ReplicationEnabled)
			equal(t, "disabled after failback", cl.Disabled || l.service(n2).Disabled, false)
		})
	}
}

func TestG10_LateMembersAreToldBeforeTheyServe(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.committed("f1", "site-b")
	l.do(l.switched(n1, ""), l.switched(n2, ""))
	l.do(fsm.FinishFailover{Failover: "f1", Attempt: 1, Term: l.term, Silent: []string{n3}})
	equal(t, "absent member", explain.Refusal(l.member(n3).Error), "no answer")

	for name, told := range map[string]uint64{"member that slept since epoch 1": 1, "member that has just started": 0} {
		equal(t, name+": gate", l.s.Admit(n3, told, fsm.CallVolume), error(fsm.ErrBehind))
		task, _ := l.s.Todo(n3, told)
		want := fsm.Task{Kind: fsm.TaskSwitch, Host: n3, Cluster: dev, Target: "site-b", Epoch: 2, Claim: l.cluster(dev).Claim}
		equal(t, name+": task", task, want)
	}
	// The state from a snapshot gives the same answers.
	l.s = restored(t, l.s)
	task, _ := l.s.Todo(n3, 1)
	equal(t, "task after a snapshot was installed", task.Kind, fsm.TaskSwitch)
	// A member that has reported and starts again is told the site again.
	task, _ = l.s.Todo(n1, 0)
	equal(t, "task of a restarted member", task.Kind, fsm.TaskSwitch)

	l.do(l.switched(n3, ""))
	equal(t, "late member", l.member(n3).State, fsm.MemberStateSwitched)
	equal(t, "gate after the driver was told", l.s.Admit(n3, 2, fsm.CallVolume), nil)
	if task, owed := l.s.Todo(n3, 2); owed {
		t.Errorf("the member still has the task %+v", task)
	}
}

func TestG11_StartUpChangesNothingAboutTheCluster(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	register := fsm.RegisterService{Host: n2, Node: "node2", Cluster: dev, Targets: []string{"site-b", "site-c"}}
	unchanged := func(when string) {
		t.Helper()
		cl, svc := l.cluster(dev), l.service(n2)
		l.do(register)
		equal(t, when+": cluster", l.cluster(dev), cl)
		now := l.service(n2)
		equal(t, when+": disabled", now.Disabled, svc.Disabled)
		equal(t, when+": reason", now.DisabledReason, svc.DisabledReason)
		equal(t, when+": report", now.Reported, svc.Reported)
	}
	unchanged("at rest")
	l.ask("f1", "site-b")
	unchanged("draining")
	members := len(l.failover("f1").Members)
	l.do(fsm.RegisterService{Host: "node4@files", Node: "node4", Cluster: dev})
	equal(t, "members to drain", len(l.failover("f1").Members), members)
	l.drain("f1")
	l.assign("f1", n1)
	l.claim("f1")
	unchanged("promoting")
	l.do(l.completed("f1", 0))
	unchanged("switching")
	l.tell()
	l.do(fsm.FinishFailover{Failover: "f1", Attempt: 1, Term: l.term}, fsm.SetFrozen{Cluster: dev, Frozen: true})
	unchanged("failed over and frozen")
}
