package ui_test

import (
	"context"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	guidePage  = clusterPage + "/failback"
	rescueForm = clusterPage + "/lost-writes?site=default"
)

// shop returns a deployment with three replicated volumes. Its primary site has a copy of each, and one without a record.
func shop(t *testing.T, change ...func(*api.Config)) (*apitest.Node, *browser) {
	t.Helper()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Report(t, apitest.ClusterAA, fsm.Abilities{Ancestry: true})
	var copies []api.LostCopy
	for _, name := range []string{"a", "b", "c"} {
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: name, Name: name, ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}})
		copies = append(copies, api.LostCopy{Reference: name, StorageID: name, SizeGiB: 1, WrittenAt: time.Unix(9, 0)})
	}
	n.Locate(t)
	copies = append(copies, api.LostCopy{Reference: "d", StorageID: "gone", SizeGiB: 1, WrittenAt: time.Unix(9, 0)})

	return n, newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) {
		c.LostWrites = func(_ context.Context, _, site, after string, _ int) ([]api.LostCopy, error) {
			if site != fsm.DefaultBackendID || after >= "d" {
				return nil, nil
			}
			return copies, nil
		}
		c.Replication = func(cluster string) (all []api.Replication) {
			cl, _ := n.Known().Cluster(cluster)
			for _, site := range n.Known().BackendIDs(cluster) {
				if site != cl.ActiveBackendID {
					all = append(all, api.Replication{BackendID: site, Host: "vol1@aa", At: time.Now(), Reachable: true, Healthy: true, Lag: time.Second})
				}
			}
			return all
		}
		for _, apply := range change {
			apply(c)
		}
	}).Handler())
}

func ticked(references ...string) (typed string) {
	for _, reference := range references {
		typed += "&copy=" + url.QueryEscape("reference="+reference+"&site=default")
	}
	return typed
}

// judge records a verdict of the policy berlin.
func judge(t *testing.T, n *apitest.Node, state fsm.AutoState, release string, checks ...fsm.AutoCheck) {
	t.Helper()
	s := n.Known()
	p, _ := s.AutoPolicy("berlin")
	now := fsm.TimeOf(time.Now())
	n.Do(t, fsm.JudgeAuto{
		Name: "berlin", ID: "run", Stage: s.AutoStage("berlin"), Epochs: s.AutoEpochs("berlin"), Release: release,
		Verdict: fsm.AutoVerdict{State: state, Version: p.Version, Term: 1, At: now, Checks: checks, Contacts: []fsm.Contact{{At: now, LagKnown: true, LagMS: 600}}},
	})
}

func setPolicy(t *testing.T, n *apitest.Node, mode fsm.AutoMode) {
	t.Helper()
	n.Do(t, fsm.SetAuto{Name: "berlin", Terms: fsm.AutoTerms{Clusters: []string{apitest.ClusterAA}, Target: "site-b", Mode: mode, After: time.Minute}})
}

// letPolicyAct has the policy berlin fence the primary site, and fail over.
func letPolicyAct(t *testing.T, n *apitest.Node, left fsm.OldSiteState) {
	t.Helper()
	setPolicy(t, n, fsm.AutoOn)
	n.Do(t, fsm.AnnounceSteps{Host: "vol1@aa", Offer: fsm.Offer{Steps: []fsm.StepOffer{{Kind: fsm.StepFence, Name: "power"}}}})
	judge(t, n, fsm.AutoActing, "")
	n.Do(t, fsm.EndStep{Task: n.ClaimStep(t)})
	judge(t, n, fsm.AutoActing, apitest.ClusterAA)
	n.Finish(t, left)
	judge(t, n, fsm.AutoDisarmed, "")
}

func TestTheGuideLeadsFromALostSiteToAnArmedPolicy(t *testing.T) {
	t.Parallel()
	n, b := shop(t)
	wantStage := func(title string, buttons ...string) {
		t.Helper()
		page := b.open(guidePage, nil)
		wantFacts(t, page, map[string]string{"stage": title})
		wantText(t, page, buttons...)
	}

	letPolicyAct(t, n, fsm.OldSiteUnreachable)
	wantText(t, b.open("/ui", nil), `href="`+guidePage+`"`)
	wantStage("Wait until the primary site has returned")
	wantNoText(t, b.open(guidePage, nil), "/reprotect")

	n.Do(t, fsm.SiteClosed{Host: "vol1@aa", BackendID: fsm.DefaultBackendID, Epoch: 2})
	wantStage("Rescue the unreplicated writes that you need", rescueForm, clusterPage+"/reprotect?site=default")
	wantNoText(t, b.open(guidePage, nil), "/auto/berlin/arm")
	b.submit(clusterPage+"/reprotect", b.fill(clusterPage+"/reprotect?site=default", confirmed))
	wantStage("Wait until the primary site has caught up")

	resync := n.Known().OwedSites("vol1@aa")[0]
	n.Do(t, fsm.SiteResynced{Host: "vol1@aa", BackendID: fsm.DefaultBackendID, Epoch: 2, AskedIn: resync.AskedIn})
	wantStage("Switch back to the primary site", clusterPage+"/failover?mode=planned&target=default")
	n.Do(t, fsm.AnnounceSteps{Host: "vol1@aa"}, fsm.RequestFailover{ID: "home", Cluster: apitest.ClusterAA, Target: fsm.DefaultBackendID, Mode: fsm.Planned})
	wantStage("Switch back to the primary site", "/ui/failovers/home")
	n.Finish(t, "")

	// The node refuses to arm a policy that could not act, and the form shows why.
	const arm = "/ui/auto/berlin/arm"
	wantStage("Arm policy berlin", arm)
	wantText(t, b.open(arm, b.fill(arm, "reason=home")), "cannot be armed", `value="home"`, "so that it may fail over to site-b again?")
	setPolicy(t, n, fsm.AutoAdvise)
	b.submit(arm, b.fill(arm, ""))
	wantText(t, b.open(guidePage, nil), "No step of a failback is left")
}

func TestAPolicyThatHasActedCannotBePaused(t *testing.T) {
	t.Parallel()
	n, b := shop(t)
	letPolicyAct(t, n, fsm.OldSiteClosed)
	refused := b.open("/ui/auto/berlin/pause", url.Values{})
	apitest.WantStatus(t, refused, http.StatusConflict)
	wantText(t, refused, "was not paused: it has already failed over to site-b")

	// A pause can still be committed in a race with the failover.
	n.Do(t, fsm.ArmAuto{Name: "berlin", Pause: time.Hour})
	judge(t, n, fsm.AutoPaused, "")
	page := b.open("/ui/auto", nil)
	wantText(t, page, "will not act again until you arm it", "Arm policy berlin")
	wantNoText(t, page, "decides at once")
}

func TestEndingAPauseDuringAnOutageNeedsNewConsent(t *testing.T) {
	t.Parallel()
	const pause, arm = "/ui/auto/berlin/maintenance", "/ui/auto/berlin/arm"
	n, b := shop(t)
	setPolicy(t, n, fsm.AutoOn)
	wantText(t, b.open("/ui/auto", nil), pause)
	wantText(t, b.open(pause, b.fill(pause, "duration=soon")), `class="problem"`, `value="soon"`)
	b.submit(pause, b.fill(pause, "duration=2h"))
	judge(t, n, fsm.AutoPaused, "")
	wantText(t, b.open("/ui", nil), "End the pause of policy berlin")

	form := b.fill(arm, "")
	judge(t, n, fsm.AutoPaused, "", fsm.AutoCheck{Name: "silent", Passed: true})
	before := n.Count()
	wantText(t, b.open(arm, form), "The situation has changed", "fail over at once")
	wantText(t, b.open(arm, b.fill(arm, "")), "Not confirmed")
	if n.Count() != before {
		t.Error("the pause has ended without consent")
	}
}

func TestManyCopiesAreRescuedAtOnce(t *testing.T) {
	t.Parallel()
	n, b := shop(t)
	failOver(t, n, "f1", "site-b")
	wantText(t, b.open(rescueForm, nil), "Rescue all 3 remaining")
	wantText(t, b.open(rescueForm, b.fill(rescueForm, "name=x"+ticked("a", "b"))), "is for one copy", `site=default" checked`)

	partly := b.open(rescueForm, b.fill(rescueForm, ticked("a", "d")))
	wantText(t, partly, "Rescues that have begun: 1", "being rescued", "choose only this copy, and fill in its project")
	n.Locate(t)
	wantText(t, b.open(rescueForm, b.fill(rescueForm, ticked("a"))), "already rescued as a-rescued")
	reprotect := b.open(clusterPage+"/reprotect?site=default", nil)
	wantText(t, reprotect, "Rescued: 1 of 4.", `"pill good">rescued</span><p><b>a</b>`, `"pill bad">not rescued</span><p><b>b</b>`)

	progress := b.submit(rescueForm, b.fill(rescueForm, "all=yes"))
	wantFacts(t, progress, map[string]string{"progress": "1 done, 2 copying, 0 failed.", "rescue a-rescued": "done", "rescue c-rescued": "copying"})
	n.End(t, fsm.EndOperation{Error: "no space"})
	wantText(t, b.open(clusterPage+"/rescues", nil), "have failed: 2 of 3")
	wantText(t, b.open(rescueForm, nil), "Rescue all 2 remaining")
}

func TestButtonsNameTheirDirection(t *testing.T) {
	t.Parallel()
	_, b := shop(t)
	wantText(t, b.open("/ui", nil), "Move all clusters away from",
		clusterPage+`/failover?mode=planned&target=site-b">Switch over `+apitest.ClusterAA+" to site-b")
}

func TestTheHistoryHasLossesAndStoppedSwitchovers(t *testing.T) {
	t.Parallel()
	n, b := shop(t)
	letPolicyAct(t, n, "")
	n.Offer(t, fsm.StepOffer{Name: "flush", Kind: fsm.StepBefore})
	n.Do(t, fsm.RequestFailover{ID: "r1", Cluster: apitest.ClusterAA, Target: "site-c", Mode: fsm.Planned})
	n.FailStep(t)
	page := b.open("/ui/failovers", nil)
	wantText(t, page, `href="/ui/runs/r1"`, "at step flush", "no switch to site-c", `data-fact="loss">Lost up to 600ms of writes`)
	wantText(t, b.open("/ui", nil), `href="/ui/runs/r1">Retry the step`, `href="/ui/runs/r1">Give up the run`)
}
