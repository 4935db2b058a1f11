package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// outage lets ten minutes pass, and elects another leader.
func (l *log) outage() {
	l.now += 600 * second
	l.term++
}

// plansLate commits the decisions of a leader that has applied the request f1 late. It reports
// whether the leader let the request expire.
func (l *log) plansLate() (expired bool) {
	o := l.sees()
	o.Late = map[string]bool{"f1": true}
	for _, cmd := range l.s.Plan(o) {
		_, expired = cmd.(fsm.ExpireRequest)
		l.do(cmd)
	}
	return expired
}

func TestG20_OnlyAFailoverThatWasCommittedLateExpires(t *testing.T) {
	t.Parallel()
	drains := func(l *log) { l.do(fsm.MemberDrained{Failover: "f1", Host: n1}) }
	for name, tc := range map[string]struct {
		then    func(l *log)
		expires bool
	}{
		"a later leader commits it": {expires: true, then: (*log).outage},
		"and members drain before its decision": {expires: true, then: func(l *log) {
			l.outage()
			l.drain("f1")
		}},
		"and that leader is lost too": {expires: true, then: func(l *log) {
			l.outage()
			l.drain("f1")
			l.term++
		}},
		"its own leader commits it late": {expires: true, then: func(l *log) {
			l.now += 600 * second
			l.drain("f1")
		}},
		"a member drained before the outage": {expires: false, then: func(l *log) {
			drains(l)
			l.outage()
		}},
		"that member's clock is an hour ahead": {expires: false, then: func(l *log) {
			l.now += 3600 * second
			drains(l)
			l.outage()
		}},
		"a member drained under the second leader": {expires: false, then: func(l *log) {
			l.term++
			drains(l)
			l.outage()
		}},
		"it has an executor": {expires: false, then: func(l *log) {
			l.assign("f1", n1)
			l.outage()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.tell()
			l.ask("f1", "site-b")
			tc.then(l)
			l.s = restored(t, l.s)
			equal(t, "expired", l.plansLate(), tc.expires)
			if f := l.failover("f1"); tc.expires {
				equal(t, "phase", f.Phase, fsm.Aborted)
				equal(t, "reason", f.Error.Reason, fsm.RequestExpired)
				equal(t, "gate", l.s.Admit(n1, 1, fsm.CallVolume), nil)
			}
		})
	}
}

func TestG20_LateRunTakesNoStep(t *testing.T) {
	t.Parallel()
	offers := func(l *log) { l.do(fsm.AnnounceSteps{Host: n1, Offer: fullOffer}) }
	stopped := func(l *log) {
		l.do(withServers("f1", "site-b", fsm.Planned))
		l.failsStep("flush")
	}
	for name, ask := range map[string]func(l *log){
		"forced":             func(l *log) { l.do(withServers("f1", "site-b", fsm.Forced)) },
		"planned":            func(l *log) { l.do(withServers("f1", "site-b", fsm.Planned)) },
		"to the site in use": func(l *log) { l.do(withServers("f1", "default", fsm.Forced)) },
		"follow":             func(l *log) { l.do(fsm.FollowServers{ID: "f1", Cluster: dev}) },
		"retry": func(l *log) {
			stopped(l)
			l.do(fsm.RetryRun{ID: "f1"})
		},
		"skip": func(l *log) {
			stopped(l)
			l.do(fsm.SkipStep{ID: "f1"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			offers(l)
			ask(l)
			l.outage()
			equal(t, "expired", l.plansLate(), true)
			equal(t, "state", l.lastRun().State, fsm.RunCancelled)
			equal(t, "reason", l.lastRun().Error.Reason, fsm.RequestExpired)
			equal(t, "later decisions", len(l.s.Plan(l.sees())), 0)
			equal(t, "site", l.cluster(dev).ActiveBackendID, "default")
		})
	}
}

func TestG20_RunAtWorkDoesNotExpire(t *testing.T) {
	t.Parallel()
	for name, works := range map[string]func(l *log){
		"a fence is assigned":  func(l *log) { l.assignSteps() },
		"an executor is named": func(l *log) { l.assign("f1", n1) },
	} {
		l := inRun(t, fsm.Forced)
		works(l)
		l.outage()
		equal(t, name+": expired", l.plansLate(), false)
		l.refused(fsm.ExpireRequest{ID: "f1", Term: l.term}, fsm.ErrStale)
	}
}

func TestLostLeaseIsNoFailedAttempt(t *testing.T) {
	t.Parallel()
	limits := fsm.DefaultLimits()
	for name, tc := range map[string]struct {
		format   uint8
		lose     func(l *log) fsm.Observation
		attempts uint64
	}{
		"the executor reports it": {format: 4, attempts: 72, lose: func(l *log) fsm.Observation {
			l.do(l.lapsed("f1"))
			return l.sees()
		}},
		"before the call began": {format: 4, attempts: 72, lose: func(l *log) fsm.Observation {
			end := l.lapsed("f1")
			end.NotBegun = true
			l.do(end)
			return gone(l.sees(), n2, n3)
		}},
		"the executor is gone": {format: 4, attempts: 72, lose: func(l *log) fsm.Observation { return gone(l.sees(), l.failover("f1").Executor) }},
		"the call had used up its time": {format: 4, attempts: 8, lose: func(l *log) fsm.Observation {
			l.now += fsm.Time(limits.Promote.Microseconds())
			l.do(l.lapsed("f1"))
			return l.sees()
		}},
		"an earlier release must read the log": {format: 3, attempts: 8, lose: func(l *log) fsm.Observation { return gone(l.sees(), l.failover("f1").Executor) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := deploymentIn(t, tc.format)
			l.claimed("f1", "site-b")
			for range 100 {
				l.do(l.s.Plan(tc.lose(l))...)
				if l.failover("f1").Phase.Terminal() {
					break
				}
				l.claim("f1") // there was no back-off
			}
			equal(t, "attempts", l.failover("f1").Attempt, tc.attempts)
		})
	}
}
