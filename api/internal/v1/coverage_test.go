package v1_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestCoverageCountsAnInstanceAsProtectedOnlyAfterNovaWasAsked(t *testing.T) {
	t.Parallel()
	n, nova := mixedCloud(t)
	var plan instances.Plan
	c := goClient(t, apitest.NewServer(t, n, inSync, func(cfg *api.Config) {
		cfg.LastServerPlan = func(*fsm.Cluster, string) instances.Plan { return plan }
	}))
	coverage := func() *client.Coverage { return must(c.Cluster(t.Context(), apitest.ClusterAA)).Coverage }
	if got := coverage(); got.Volumes != (client.ProtectionCount{Protected: 2, Unprotected: 1}) || got.Servers != (client.ProtectionCount{Unprotected: 1, Unknown: 2}) {
		t.Errorf("before the check: %+v", got)
	}
	plan = must(instances.Look(t.Context(), nova, n.Known(), instances.Question{Cluster: apitest.ClusterAA, Target: "site-b", Forced: true, SiteLost: true}))
	if got := coverage().Servers; got != (client.ProtectionCount{Protected: 1, Unprotected: 2}) {
		t.Errorf("after the check: %+v", got)
	}
	recent := coverage().ServersAge
	plan.AsOf = plan.AsOf.Add(-time.Hour)
	if old := coverage().ServersAge; recent != "" || !strings.HasPrefix(old, "1h0m") {
		t.Errorf("the age of a recent check is %q, and of an old one %q", recent, old)
	}

	n.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced, RequestedBy: "ann"})
	n.Finish(t, "")
	cl := must(c.Cluster(t.Context(), apitest.ClusterAA))
	if f := cl.LastFinished; cl.Coverage.StaleAttachments != 2 || f.ID != "f" || f.RequestedBy != "ann" || f.LeftBehind != 1 {
		t.Errorf("after a failover: %+v and %+v", cl.Coverage, f)
	}
}

func TestATypeInUseCanOptOutOfProtection(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	s := apitest.NewServer(t, n, inSync)
	c := goClient(t, s)
	scratch := must(c.CreateVolumeType(t.Context(), client.VolumeTypeRequest{Name: "scratch"}))
	n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: "tmp", ProjectID: "p", Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", VolumeType: "scratch"}})
	n.Locate(t)
	n.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "tmp", Instance: "builder"}})
	want := func(verdict string, count client.ProtectionCount) {
		t.Helper()
		p := must(c.Protection(t.Context(), client.ProtectionQuery{}, time.Minute))
		coverage := must(c.Cluster(t.Context(), apitest.ClusterAA)).Coverage
		if p.Verdict != verdict || p.VolumeCounts != count || p.ServerCounts != count || coverage.Volumes != count || coverage.Servers != count {
			t.Errorf("got %+v and %+v, want %s with %+v", p, coverage, verdict, count)
		}
	}
	want(client.Unprotected, client.ProtectionCount{Unprotected: 1})

	cinder := apitest.NewClient(t, s)
	specs := "/v3/types/" + scratch.ID + "/extra_specs"
	set := func(asked map[string]any) apitest.Answer {
		return cinder.Do(http.MethodPost, specs, map[string]any{"extra_specs": asked})
	}
	apitest.WantStatus(t, set(map[string]any{client.SpecUnprotected: client.SpecYes, client.SpecReplicated: client.SpecYes}), http.StatusBadRequest)
	apitest.WantStatus(t, set(map[string]any{client.SpecUnprotected: client.SpecYes}), http.StatusOK)
	want(client.Protected, client.ProtectionCount{Exempt: 1})
	apitest.WantStatus(t, cinder.Do(http.MethodDelete, specs+"/"+client.SpecUnprotected, nil), http.StatusAccepted)
	want(client.Unprotected, client.ProtectionCount{Unprotected: 1})
}

func TestVolumesCreatedAfterADrillHaveNotPassedIt(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Drillable(t)
	c := goClient(t, apitest.NewServer(t, n, inSync))
	drill := must(c.RequestDrill(t.Context(), client.DrillRequest{Cluster: apitest.ClusterAA, BackendID: "site-b"}, ""))
	n.TestDrill(t, fsm.DrilledVolume{ID: "drilled", Follows: true, Copied: true, Writable: true, Equal: true})
	n.Do(t, fsm.EndStep{Task: n.ClaimStep(t)})
	for !time.Now().After(drill.RequestedAt.Add(2 * time.Millisecond)) { // the log's clock must have moved
		continue
	}
	n.Do(t, volumeOf("new1", "p", true), volumeOf("new2", "p", true))
	n.Work(t)

	cl := must(c.Cluster(t.Context(), apitest.ClusterAA))
	if got, want := cl.Coverage.Drills, []client.DrillCoverage{{Drill: drill.ID, Replicated: 3, Tested: 1, Newer: 2}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	glance := advice.GlanceAt(cl, advice.Cluster(cl), nil)
	if drill := glance.Facts[3]; glance.Verdict.Level != advice.Warn || drill.Name != advice.FactDrill || drill.Level != advice.Warn {
		t.Errorf("got the glance %+v", glance)
	}
	plan := must(c.PlanFailover(t.Context(), client.FailoverRequest{Cluster: apitest.ClusterAA, BackendID: "site-b"}))
	if got := fmt.Sprint(plan.Checks); !strings.Contains(got, "1 of 3 volumes tested, 2 created since") {
		t.Errorf("the dry run has the checks %s", got)
	}
	for _, v := range must(c.VolumeProtections(t.Context(), client.ProtectionQuery{All: true})).Volumes {
		if v.DrilledAt.IsZero() == (v.ID == "drilled") {
			t.Errorf("%s was drilled at %s", v.ID, v.DrilledAt)
		}
	}
	if events := must(c.HourlyLagHistory(t.Context(), apitest.ClusterAA)).Events; len(events) != 1 || events[0].Kind != client.LagDrillPassed {
		t.Errorf("the history has the events %+v", events)
	}
}

func TestALargeDeploymentNeverShowsACountFromBeforeItsTargetFailed(t *testing.T) {
	t.Parallel()
	const volumes = 1001
	n := apitest.NewNode(t)
	n.Do(t, fsm.SetQuota{ProjectID: fsm.DefaultQuota, Limits: []fsm.Limit{{Resource: "volumes", Max: -1}, {Resource: "gigabytes", Max: -1}}})
	for i := range volumes {
		n.Do(t, volumeOf(fmt.Sprint("v", i), "p", true))
		n.Work(t)
	}
	var isLost atomic.Bool
	s := apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", At: time.Now(), Reachable: !isLost.Load(), Healthy: !isLost.Load()}}
		}
	})
	at, _ := apitest.Listen(t, s)
	c := must(client.New([]string{at}, client.Options{}))
	counted := func() client.Coverage {
		for tick := time.Tick(20 * time.Millisecond); ; <-tick {
			if coverage := must(c.Cluster(t.Context(), apitest.ClusterAA)).Coverage; coverage != nil {
				return *coverage
			}
		}
	}
	if got := counted(); got.Volumes.Protected != volumes || got.Age == "" {
		t.Errorf("got %+v", got)
	}
	isLost.Store(true)
	if got := counted(); got.Volumes.Protected != 0 {
		t.Errorf("without the target: %+v", got)
	}
}

func TestAPolicySaysHowLongItWaits(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Do(t, fsm.SetAuto{Name: "berlin", Terms: fsm.AutoTerms{Clusters: []string{apitest.ClusterAA}, Target: "site-b", Mode: fsm.AutoOn, After: time.Hour}})
	n.Do(t, fsm.JudgeAuto{Name: "berlin", Verdict: fsm.AutoVerdict{
		State: fsm.AutoWaiting, Version: n.Known().Index(), Term: 1, At: fsm.TimeOf(time.Now()),
		Contacts: []fsm.Contact{{At: fsm.TimeOf(time.Now().Add(-20 * time.Minute))}},
	}})
	policy := must(goClient(t, apitest.NewServer(t, n)).Status(t.Context())).Auto[0]
	if left := must(time.ParseDuration(policy.TimeoutIn)); left > 40*time.Minute || left < 30*time.Minute {
		t.Errorf("20 minutes after the last response, %s of an hour are left", left)
	}
}

func TestAPolicySaysWhatItHasDoneUntilItIsArmed(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Do(t, fsm.SetAuto{Name: "berlin", Terms: fsm.AutoTerms{Clusters: []string{apitest.ClusterAA}, Target: "site-b", Mode: fsm.AutoOn, After: time.Minute}})
	n.Do(t, fsm.AnnounceSteps{Host: "vol1@aa", Offer: fsm.Offer{Steps: []fsm.StepOffer{{Kind: fsm.StepFence, Name: "power"}}}})
	p, _ := n.Known().AutoPolicy("berlin")
	judge := func(state fsm.AutoState, release string) {
		now := fsm.TimeOf(time.Now())
		n.Do(t, fsm.JudgeAuto{
			Name: "berlin", ID: "run", Stage: n.Known().AutoStage("berlin"), Epochs: n.Known().AutoEpochs("berlin"), Release: release,
			Verdict: fsm.AutoVerdict{State: state, Version: p.Version, Term: 1, At: now, Contacts: []fsm.Contact{{At: now, LagKnown: true, LagMS: 600}}},
		})
	}
	judge(fsm.AutoActing, "")
	n.Do(t, fsm.EndStep{Task: n.ClaimStep(t)})
	judge(fsm.AutoActing, apitest.ClusterAA)
	n.Finish(t, "")
	judge(fsm.AutoDisarmed, "")

	c := goClient(t, apitest.NewServer(t, n))
	said := advice.Auto(must(c.Status(t.Context())).Auto[0]).Text
	if !strings.HasPrefix(said, "Policy berlin failed over to site-b on ") || !strings.HasSuffix(said, "and lost up to 600ms of writes, plus any writes after the last contact.") {
		t.Errorf("got %q", said)
	}
	if steps := advice.AutoSteps(must(c.Status(t.Context())).Auto[0]); len(steps) != 1 || steps[0].Task != advice.TaskArm.For("berlin") {
		t.Errorf("got the steps %+v", steps)
	}
	n.Do(t, fsm.ArmAuto{Name: "berlin"})
	if got := must(c.Status(t.Context())).Auto[0].Failover; got != nil {
		t.Errorf("once it is armed: %+v", got)
	}
}
