package ui_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestThePageListsEachCheckOfAPolicy(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	b := newBrowser(t, apitest.NewServer(t, n).Handler())
	wantText(t, b.open("/ui/auto", nil), "No auto-failover policy is in use")
	n.Do(t, fsm.SetAuto{Name: "berlin", Terms: fsm.AutoTerms{Clusters: []string{apitest.ClusterAA}, Target: "site-b", Mode: fsm.AutoAdvise, After: time.Minute}})
	wantText(t, b.open("/ui/auto", nil), "has not been evaluated yet")
	checks := []fsm.AutoCheck{{Name: "silent", Passed: true, Message: "no answer"}, {Name: "loss", Message: "too much"}}
	n.Do(t, fsm.JudgeAuto{Name: "berlin", Verdict: fsm.AutoVerdict{State: fsm.AutoRefused, Checks: checks, Version: n.Known().Index(), Term: 1, At: 1}})
	wantText(t, b.open("/ui/auto", nil), "does not fail over", "no answer", "too much", "When the site of berlin was unreachable")
	wantText(t, b.open("/ui", nil), "lockstep auto show berlin")
	wantText(t, b.open("/metrics", nil), `lockstep_auto_state{cluster="mycluster@aa",state="refused"} 1`)
}

func TestThePageClaimsNoFenceAfterAFailover(t *testing.T) {
	t.Parallel()
	n, b := shop(t)
	letPolicyAct(t, n, fsm.OldSiteClosed)
	page := b.open("/ui/auto", nil)
	wantText(t, page, "It has failed over from ")
	wantNoText(t, page, "It has fenced", "It fences")
}
