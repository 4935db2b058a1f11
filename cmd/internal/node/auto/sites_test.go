package auto_test

import (
	"errors"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// cutLine parts the two sites. The witness still reaches both.
func (w *world) cutLine() {
	w.unlinked = true
	w.a.noTarget = true
	w.a.cut[1] = true
	w.b.noHome = true
	w.b.cut[0] = true
}

// witnessReachesOnly cuts the witness off from the other site.
func (w *world) witnessReachesOnly(n *node) {
	w.witness.cut = [3]bool{n != w.a, n != w.b, false}
	w.a.cut[2] = n != w.a
	w.b.cut[2] = n != w.b
}

func TestG22_APolicyFencesNoSiteWhoseNodeResponds(t *testing.T) {
	t.Parallel()
	for name, story := range map[string]func(*world){
		"the node restarts without a snapshot": func(w *world) { w.a.restartWithoutSnapshot() },
		"its last report is from an earlier outage": func(w *world) {
			w.a.noHome = true
			w.pass(3 * tick)
			w.a.noHome = false
			w.a.restartWithoutSnapshot()
		},
		"the witness reaches the leader first": func(w *world) {
			w.witnessReachesOnly(nil)
			w.pass(2 * timeout)
			w.witnessReachesOnly(w.b)
			w.pass(4 * tick)
			w.witness.cut[0] = false
		},
		"the witness replays its log slowly": func(w *world) {
			w.witness.restartWithoutSnapshot()
			w.witness.replaysUntil = w.now.Add(2 * timeout)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, first)
			w.elect(w.b)
			w.cutLine()
			story(w)
			w.pass(4 * timeout)
			if w.policy().Run != "" {
				t.Fatalf("a run was opened: %+v", w.policy().History)
			}
			w.loseSite()
			w.pass(2 * timeout)
			if len(w.failovers) != 1 {
				t.Errorf("no failover follows the real loss: %+v", w.policy().Verdict)
			}
		})
	}
}

func TestG22_APolicyLeavesOneOfTwoSitesUnfenced(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.addOppositePolicy()
	w.cutLine()
	w.witnessReachesOnly(w.b)
	w.pass(3 * timeout)

	// Neither the removal of one policy nor a pause of the other forgets the fence.
	w.do(fsm.SetAuto{Name: policy}, fsm.ArmAuto{Name: oppositePolicy, Pause: time.Second})
	w.witnessReachesOnly(w.a)
	w.pass(3 * timeout)
	p, _ := w.state.AutoPolicy(oppositePolicy)
	if !w.serverOff || w.targetOff || !p.Verdict.Fails("exclusive") {
		t.Fatalf("fenced: %t and %t, with %+v", w.serverOff, w.targetOff, p.Verdict)
	}
	if err := w.openRun(oppositePolicy); !errors.Is(err, fsm.ErrStale) {
		t.Fatalf("the state machine answers %v to a leader that has missed the fence", err)
	}

	w.serverOff = false
	w.do(fsm.ArmAuto{Name: oppositePolicy})
	w.pass(timeout)
	if !w.targetOff {
		t.Error("the policy does not act after it was armed")
	}
}

// openRun commits the decision of a policy to fence, whatever its checks say.
func (w *world) openRun(name string) error {
	p, _ := w.state.AutoPolicy(name)
	verdict := fsm.AutoVerdict{State: fsm.AutoActing, Version: p.Version, Term: w.term, At: fsm.TimeOf(w.now)}
	return w.state.Apply(w.meta(), fsm.JudgeAuto{Name: name, ID: name, Verdict: verdict, Epochs: w.state.AutoEpochs(name)})
}

func TestG22_APolicyFencesBesideAnotherOnlyAtTheSameSite(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ siteOfA, siteOfB, named, want string }{
		{home, target, "", home},
		{"berlin", target, "", "berlin"},
		{home, "paris", "", ""},
		{"berlin", "paris", "berlin", "berlin"},
	} {
		w := newWorld(t, first, second)
		w.do(fsm.RegisterNode{Node: fsm.Node{ID: "a", Site: c.siteOfA}}, fsm.RegisterNode{Node: fsm.Node{ID: "b", Site: c.siteOfB}})
		terms := w.policy().Terms
		terms.Site = c.named
		terms.SiteBackendID = home
		terms.Clusters = []string{first}
		w.do(fsm.SetAuto{Name: policy, Terms: terms})
		terms.Clusters = []string{second}
		w.do(fsm.SetAuto{Name: "other", Terms: terms})

		err := errors.Join(w.openRun(policy), w.openRun("other"))
		if site := w.state.SiteToFence(&terms); site != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%+v: got the site %q and %v", c, site, err)
		}
	}
}

func TestG22_APolicyNeedsConsentToStopAClusterThatWorks(t *testing.T) {
	t.Parallel()
	for name, story := range map[string]func(*world){
		"the whole site is lost": (*world).loseSite,
		"an operator consents": func(w *world) {
			terms := w.policy().Terms
			terms.AcceptedClusters = []string{second}
			w.do(fsm.SetAuto{Name: policy, Terms: terms})
		},
	} {
		w := newWorld(t, first, second)
		w.set(func(t *fsm.AutoTerms) { t.Clusters = []string{first} })
		w.pass(timeout)
		w.is(fsm.AutoUnready, second)
		w.lost[0] = true
		w.pass(3 * timeout)
		w.is(fsm.AutoRefused, "--accept-downtime")

		story(w)
		w.pass(2 * timeout)
		if len(w.failovers) != 1 {
			t.Errorf("%s: no failover: %+v", name, w.policy().Verdict)
		}
	}
}
