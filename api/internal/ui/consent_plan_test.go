package ui_test

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// withPlanOf returns a page after its script has replaced the plan by that of another one.
func withPlanOf(page, other apitest.Answer) apitest.Answer {
	cut := func(a apitest.Answer) (before, plan, after string) {
		before, rest, _ := strings.Cut(string(a.Body), `<section id="plan"`)
		plan, after, _ = strings.Cut(rest, "</section>")
		return before, plan, after
	}
	before, _, after := cut(page)
	_, plan, _ := cut(other)
	page.Body = []byte(before + plan + after)
	return page
}

func TestG17_AReloadedPlanForcesNothingFromASiteThatWorksAgain(t *testing.T) {
	t.Parallel()
	for path, name := range map[string]string{failoverForm: apitest.ClusterAA, siteForm: "default"} {
		n, b := replicating(t)
		page := b.open(path, nil)
		reportActiveSite(t, n, siteGone)
		page = withPlanOf(page, b.open(path+"?mode=forced&target=site-b&chosen=yes", nil))
		reportActiveSite(t, n, "")

		sent := b.open(path, hiddenFields(page, url.Values{"mode": {"forced"}, "target": {"site-b"}, "confirm": {name}}))
		apitest.WantStatus(t, sent, http.StatusConflict)
		wantText(t, sent, "site works again", `value="planned" checked`)
	}
}

func TestAFormWithoutASituationLeavesAHealthySiteAlone(t *testing.T) {
	t.Parallel()
	forced := confirmed + "&mode=forced&target=site-b"
	for path, typed := range map[string]string{failoverForm: forced, siteForm: forcedSite, clusterPage + "/servers": confirmed} {
		n, b := replicating(t)
		form := b.fill(path, typed)
		if !form.Has("situation") && !form.Has("situations") {
			t.Errorf("%s has no situation", path)
		}
		form.Del("situation")
		form.Del("situations")

		before := n.Count()
		wantText(t, b.open(path, form), "which the plan did not show")
		if n.Count() != before {
			t.Errorf("%s has changed something", path)
		}
	}
}

func TestTheFormOfAClusterThatAGroupHoldsMovesOnlyThatGroup(t *testing.T) {
	t.Parallel()
	n, b := replicating(t)
	replicated := []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}
	n.Do(t, fsm.CreateGroupType{Type: fsm.GroupType{ID: "t", Name: "t", Specs: []fsm.KeyValue{{Key: fsm.ConsistentReplication, Value: "<is> True"}}}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "vt", Name: "vt", ExtraSpecs: replicated}},
		fsm.CreateGroup{Group: fsm.Group{ID: "g", Name: "db", GroupType: "t", VolumeTypes: []string{"vt"}, Cluster: apitest.ClusterAA}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true, GroupID: "g"}})
	n.Locate(t)
	n.Do(t, fsm.SetGroupReplication{ID: "g", Enabled: true},
		fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Group: "g", Target: "site-b", Mode: fsm.Forced})
	n.Claim(t)
	f, _ := n.Failover()
	n.Do(t, fsm.AttemptEnded{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Error: "the pool is full"})
	n.Claim(t)
	f, _ = n.Failover()
	n.Do(t, fsm.FailoverRefused{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Refusal: fsm.UnableToFailOver})

	wantText(t, b.open(clusterPage, nil), "is held", "Fail over group db")
	page := b.open(failoverForm, nil)
	wantText(t, page, "Only group db of")
	wantNoText(t, page, `name="enable"`)
	b.submit(failoverForm, b.fill(failoverForm, confirmed+"&mode=forced&target=site-b"))
	if f, _ = n.Failover(); f.Group != "g" {
		t.Errorf("got %+v", f)
	}
}

func TestThePauseFormOfAPolicyThatHasActedPromisesNoDecision(t *testing.T) {
	t.Parallel()
	n, b := shop(t)
	letPolicyAct(t, n, fsm.OldSiteClosed)
	page := b.open("/ui/auto/berlin/maintenance", nil)
	wantText(t, page, "until you arm it")
	wantNoText(t, page, "decides at once")
}

func TestAnActionThatIsSentTwiceShowsThePresentState(t *testing.T) {
	t.Parallel()
	const pause, arm = "/ui/auto/berlin/maintenance", "/ui/auto/berlin/arm"
	n, b := shop(t)
	setPolicy(t, n, fsm.AutoAdvise)
	b.submit(pause, b.fill(pause, "duration=2h"))
	form := b.fill(arm, "")
	b.submit(arm, form)
	wantText(t, b.open(arm, form), "may have been carried out already", "neither disarmed nor paused")
}

func TestRescuedCopiesWithoutATimeDoNotRemain(t *testing.T) {
	t.Parallel()
	n, _ := shop(t)
	failOver(t, n, "f1", "site-b")
	b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) {
		c.LostWrites = func(_ context.Context, _, site, after string, _ int) (page []api.LostCopy, _ error) {
			for _, name := range []string{"a", "b", "c"} {
				if site == fsm.DefaultBackendID && name > after {
					page = append(page, api.LostCopy{Reference: name, StorageID: name, SizeGiB: 1})
				}
			}
			return page, nil
		}
	}).Handler())
	b.submit(rescueForm, b.fill(rescueForm, ticked("a")))
	wantText(t, b.open(rescueForm, nil), "Rescue all 2 remaining")
}
