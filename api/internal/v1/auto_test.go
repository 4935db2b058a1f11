package v1_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	v1 "github.com/lockstep-storage/lockstep/api/internal/v1"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG22_ArmingNamesEveryCause(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	set := func(name, field string, value any) apitest.Answer {
		terms := map[string]any{"clusters": []string{apitest.ClusterAA}, "target": "site-b"}
		terms[field] = value
		return c.Do(http.MethodPut, "/v1/auto/"+name, terms)
	}
	on := set("p", "mode", "on")
	apitest.WantAnswers(t, []apitest.Answered{
		{"fence", on, 409, "has no fence"},
		{"sites", on, 409, "three sites"},
		{"drill", on, 409, "no drill"},
		{"driver", on, 409, "capability testify"},
		{"promise", on, 409, "no RPO target"},
		{"no patience", set("p", "after", "0"), 400, "30s"},
		{"no such site", set("p", "target", "typo"), 400, "site-b"},
		{"advice", set("p", "mode", "advise"), 204, ""},
		{"not judged yet", c.Do(http.MethodGet, "/v1/status", nil), 200, `"state":"unknown"`},
		{"a second policy", set("q", "mode", "off"), 409, "already"},
		{"an empty pause", c.Do(http.MethodPost, "/v1/auto/p/pause", `{"duration": "0"}`), 400, `"field":"duration"`},
		{"no such policy", c.Do(http.MethodPost, "/v1/auto/q/arm", nil), 404, `"code":"not_found"`},
	})
}

func TestAFenceThatAwaitsItsVerdictIsNotShownAsRunning(t *testing.T) {
	t.Parallel()
	const host, id = "node1@auto", "7b0f3c1e-5d52-4c0a-9f6b-2a41d8e97c35"
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Do(t, fsm.RegisterService{Host: host, Node: "node1", Targets: []string{"site-b"}})
	n.Do(t, fsm.AnnounceSteps{Host: host, Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence}}}})
	n.Do(t, fsm.SetAuto{Name: "p", Terms: fsm.AutoTerms{Clusters: []string{host}, Target: "site-b", Mode: fsm.AutoOn, After: time.Minute}})
	verdict := fsm.AutoVerdict{State: fsm.AutoActing, Version: n.Known().Index(), Term: 1, At: 1}
	n.Do(t, fsm.JudgeAuto{Name: "p", ID: id, Verdict: verdict, Epochs: n.Known().AutoEpochs("p")})
	run := apitest.NewClient(t, apitest.NewServer(t, n)).Do(http.MethodGet, "/v1/runs/"+id, nil)
	apitest.WantAnswers(t, []apitest.Answered{
		{"state", run, 200, `"stage":"fence","state":"waiting"`},
		{"cause", run, 200, "only while the site is unreachable"},
	})
}

func TestAPolicyTellsWhyItsFenceNeedsAnOperator(t *testing.T) {
	t.Parallel()
	for want, checks := range map[string][]fsm.AutoCheck{
		"":         {{Name: "armed", Passed: true}, {Name: "silent"}, {Name: "fence"}},
		"failed":   {{Name: "fence"}, {Name: "silent", Passed: true}},
		"in_doubt": {{Name: "fence"}, {Name: "silent"}},
	} {
		p := fsm.AutoPolicy{Terms: fsm.AutoTerms{Clusters: []string{"c"}, Mode: fsm.AutoOn}, Verdict: fsm.AutoVerdict{State: fsm.AutoRefused, Checks: checks}}
		if got := v1.AutoView(&p).Fence; got != want {
			t.Errorf("want %q, got %q", want, got)
		}
	}
}

func TestG22_ArmingNamesWhatTheFenceStops(t *testing.T) {
	t.Parallel()
	_, server := withNova(t)
	c := apitest.NewClient(t, server)
	turnOn := func(more string) apitest.Answer {
		return c.Do(http.MethodPut, "/v1/auto/p", `{"clusters": ["mycluster@aa"], "target": "site-b", "mode": "on"`+more+`}`)
	}
	apitest.WantAnswers(t, []apitest.Answered{
		{"the site", turnOn(""), 409, "--site"},
		{"another cluster", turnOn(""), 409, "workloads of solo@bb"},
		{"without recovery", turnOn(""), 409, "2 instances"},
		{"with recovery", turnOn(`, "servers": true`), 409, "1 instance (cache-id"},
	})
	if accepted := turnOn(`, "accept_downtime": true`); strings.Contains(string(accepted.Body), "would stop") {
		t.Errorf("despite the consent, got %s", accepted.Body)
	}
}

func TestAPolicyKeepsItsToleranceAndConsent(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	set := func(more string) apitest.Answer {
		answer := c.Do(http.MethodPut, "/v1/auto/p", `{"clusters": ["mycluster@aa"], "target": "site-b"`+more+`}`)
		if answer.Status != http.StatusNoContent {
			return answer
		}
		return c.Do(http.MethodGet, "/v1/auto", nil)
	}
	apitest.WantAnswers(t, []apitest.Answered{
		{"the default", set(""), 200, `"tolerate":"5%"`},
		{"a number", set(`, "tolerate": "3", "accept_downtime": true`), 200, `"tolerate":"3"`},
		{"none", set(`, "tolerate": "0"`), 200, `"accepted_clusters":["solo@bb"`},
		{"an older client", set(""), 200, `"tolerate":"0"`},
		{"too many", set(`, "tolerate": "51%"`), 400, "50%"},
		{"negative", set(`, "tolerate": "-1"`), 400, "200"},
		{"a word", set(`, "tolerate": "few"`), 400, `"field":"tolerate","value":"few"`},
		{"no such site", set(`, "site": "typo"`), 400, "typo"},
	})
}

func TestConsentToUntestedReplicasStaysUntilItIsWithdrawnOrTheTargetChanges(t *testing.T) {
	t.Parallel()
	const host = "node1@array"
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Do(t, fsm.RegisterService{Host: host, Node: "node1", Targets: []string{"site-b", "site-c"}})
	n.Do(t, fsm.ReportAbilities{Host: host})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	for _, step := range []struct {
		fields   string
		accepted bool
	}{
		{`"target": "site-b"`, false},
		{`"target": "site-b", "accept_no_drill": true`, true},
		{`"target": "site-b"`, true},
		{`"target": "site-c"`, false},
		{`"target": "site-c", "accept_no_drill": true`, true},
		{`"target": "site-c", "accept_no_drill": false`, false},
	} {
		answer := c.Do(http.MethodPut, "/v1/auto/p", `{"clusters": ["`+host+`"], `+step.fields+`}`)
		shown := string(c.Do(http.MethodGet, "/v1/auto", nil).Body)
		if answer.Status != http.StatusNoContent || strings.Contains(shown, "undrilled_clusters") != step.accepted {
			t.Errorf("%s: status %d, and the policy is %s", step.fields, answer.Status, shown)
		}
	}
}
