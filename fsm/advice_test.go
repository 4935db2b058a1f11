package fsm_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// standings returns the states that a failover and its cluster can be in.
func standings() map[string]func(*log) {
	return map[string]func(*log){
		"nothing":   func(*log) {},
		"draining":  func(l *log) { l.ask("f1", "site-b") },
		"assigned":  func(l *log) { l.ask("f1", "site-b"); l.drain("f1"); l.assign("f1", n1) },
		"claimed":   func(l *log) { l.claimed("f1", "site-b") },
		"not begun": func(l *log) { l.claimed("f1", "site-b"); l.do(l.notBegun("f1")) },
		"unknown":   func(l *log) { l.claimed("f1", "site-b"); l.do(l.ended("f1")) },
		"unknown, then assigned again": func(l *log) {
			l.claimed("f1", "site-b")
			l.do(l.ended("f1"))
			l.assign("f1", n2)
		},
		"switching":                  func(l *log) { l.committed("f1", "site-b") },
		"done":                       func(l *log) { l.failsOver("f1", "site-b") },
		"aborted":                    func(l *log) { l.ask("f1", "site-b"); l.do(fsm.AbortFailover{ID: "f1"}) },
		"refused":                    func(l *log) { l.claimed("f1", "site-b"); l.do(l.driverRefuses("f1", fsm.UnableToFailOver)) },
		"held":                       func(l *log) { l.claimed("f1", "site-b"); l.do(l.ended("f1"), l.giveUp("f1")) },
		"an old site that is closed": func(l *log) { l.leavesSite(fsm.OldSiteClosed) },
		"an old site that is away":   func(l *log) { l.leavesSite(fsm.OldSiteUnreachable) },
		"an old site that is forgotten": func(l *log) {
			l.leavesSite(fsm.OldSiteClosed)
			l.do(fsm.ForgetSite{Cluster: dev, BackendID: "default"})
		},
	}
}

// circumstances returns the other problems that a cluster can have.
func circumstances() map[string]func(*log) {
	return map[string]func(*log){
		"well":                                  func(*log) {},
		"no volume":                             func(*log) {},
		"no volume, and the first member stuck": func(l *log) { l.do(fsm.ReportStuck{Host: n1, Stuck: true}) },
		"the last member": func(l *log) {
			for _, host := range []string{n1, n2} {
				svc, _ := l.s.Service(host)
				_ = l.try(fsm.DeleteService{Host: host, Term: l.term, Registered: svc.Registered})
			}
		},
		"frozen":           func(l *log) { _ = l.try(fsm.SetFrozen{Cluster: dev, Frozen: true}) },
		"ahead":            func(l *log) { l.older() },
		"a foreign member": func(l *log) { l.finds(n3, "X", "B") },
		"a stuck member":   func(l *log) { l.do(fsm.ReportStuck{Host: n3, Stuck: true}) },
		"a broken member":  func(l *log) { l.do(fsm.ReportServiceError{Host: n3, Error: "no such directory"}) },
	}
}

// sayings returns everything that the state tells a person now: what it shows, and how it
// rejects the commands that a person may request.
func (l *log) sayings() (said []string) {
	for _, r := range []*fsm.Refusal{l.s.AheadReason(dev), l.s.Foreign(n3), l.s.Misplaced(n3, "other@files")} {
		said = append(said, explain.Refusal(r))
	}
	if f, ok := l.s.Failover("f1"); ok {
		said = append(said, explain.Refusal(f.Error))
	}
	for _, cmd := range []fsm.Command{
		fsm.RequestFailover{ID: "next", Cluster: dev, Target: "site-c", Mode: fsm.Forced},
		fsm.RequestFailover{ID: "next", Cluster: dev, Target: "site-c", Mode: fsm.Planned},
		fsm.RequestFailover{ID: "next", Cluster: dev, Target: "default", Mode: fsm.Planned},
		fsm.ReprotectSite{Cluster: dev},
		fsm.AbortFailover{ID: "f1"},
		fsm.SetFrozen{Cluster: dev, Frozen: true},
		fsm.SetFrozen{Cluster: dev},
		fsm.AdoptCluster{Cluster: dev},
		fsm.ForgetSite{Cluster: dev, BackendID: "default"},
		fsm.ForgetSite{Cluster: dev, BackendID: "site-b"},
		fsm.DeleteService{Host: n3, Term: l.term},
		fsm.RemoveCluster{Cluster: dev},
		fsm.RegisterService{Host: n3, Node: "node3", Cluster: "other@files"},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "new", Size: 1, Host: n1}},
		fsm.ExtendVolume{ID: "kept", Size: 9, Host: n1},
		fsm.DeleteVolume{ID: "kept", Host: n1},
		fsm.DeleteVolume{ID: "left", Host: n1},
		fsm.UnmanageVolume{ID: "left", Host: n1},
	} {
		if err := l.s.Clone().Apply(fsm.Meta{Index: l.index + 1, Term: l.term, At: l.now}, cmd); err != nil {
			said = append(said, explain.Error(err))
		}
	}
	return said
}

var advised = regexp.MustCompile(`lockstep (?:history |node )?(failovers? \w+|failback|reprotect|cluster (?:site )?\w+|member \w+|volume \w+) ([\w@-]+)(?: ([\w-]+))?`)

// advice returns the commands that a text tells a person to run.
func (l *log) advice(said string) (cmds []fsm.Command) {
	for _, words := range advised.FindAllStringSubmatch(said, -1) {
		switch verb, on := words[1], words[2]; verb {
		case "failovers abort":
			cmds = append(cmds, fsm.AbortFailover{ID: on})
		case "member remove":
			svc, _ := l.s.Service(on)
			cmds = append(cmds, fsm.DeleteService{Host: on, Term: l.term, Registered: svc.Registered})
		case "cluster site forget":
			cmds = append(cmds, fsm.ForgetSite{Cluster: on, BackendID: words[3]})
		case "volume forget":
			cmds = append(cmds, fsm.ForgetVolume{ID: on, Site: words[3]})
		case "reprotect":
			cmds = append(cmds, fsm.ReprotectSite{Cluster: on, BackendID: words[3]})
		case "cluster show":
		case "cluster adopt":
			most, _ := l.s.Ahead(on)
			active, _ := l.s.InUse(on)
			cmds = append(cmds, fsm.AdoptCluster{Cluster: on, ActiveBackendID: active.BackendID, Epoch: most.Seen.Epoch, Claim: most.Seen.Claim})
		default:
			l.tb.Fatalf("%q gives advice that this test does not know", said)
		}
	}
	if strings.Contains(said, "abort it") && len(cmds) == 0 {
		cmds = append(cmds, fsm.AbortFailover{ID: "f1"})
	}
	if strings.Contains(said, "fail over") && !strings.Contains(said, "remove it from the deployment") { // see TestDriverThatCannotBeEnded
		cmds = append(cmds, fsm.RequestFailover{ID: "advised", Cluster: dev, Target: "site-c", Mode: fsm.Forced})
	}
	return cmds
}

// provided fulfils the condition that a text names for its advice.
func (l *log) provided(said string) {
	if f, ok := l.s.Unfinished(dev); ok && strings.Contains(said, "when no failover is under way") {
		if f.Phase == fsm.Switching {
			l.do(fsm.FinishFailover{Failover: f.ID, Attempt: f.Attempt, Term: l.term})
		} else {
			l.do(l.giveUp(f.ID))
		}
	}
	if strings.Contains(said, "if the storage was replaced for all members") {
		for i, host := range []string{n1, n2, n3} {
			l.do(fsm.ReportSites{Host: host, Sites: []fsm.SiteReport{{BackendID: "default", Identity: fmt.Sprint("new", i)}}})
		}
	}
}

// Whatever the problem, the state accepts the command that it advises.
func TestAdviceIsNotRefused(t *testing.T) {
	t.Parallel()
	given := 0
	for standing, stand := range standings() {
		for circumstance, befall := range circumstances() {
			t.Run(standing+", "+circumstance, func(t *testing.T) {
				l := newDeployment(t)
				for _, host := range []string{n1, n2, n3} {
					l.finds(host, "A", "B")
				}
				if !strings.HasPrefix(circumstance, "no volume") {
					l.uses()
					l.volume("left", false)
				}
				stand(l)
				befall(l)
				for _, said := range l.sayings() {
					for _, cmd := range l.advice(said) {
						then := *l
						then.tb, then.s = t, l.s.Clone()
						then.provided(said)
						if err := then.try(cmd); err != nil {
							t.Errorf("%q\nadvises %T%+v, but the state rejects it: %v", said, cmd, cmd, err)
						}
						given++
					}
				}
			})
		}
	}
	if given < 20 {
		t.Errorf("got only %d pieces of advice", given)
	}
}
