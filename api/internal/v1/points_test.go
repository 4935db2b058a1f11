package v1_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// pointCloud has the stopped instance "db" with two disks.
type pointCloud struct {
	*client.Client

	node   *apitest.Node
	nova   *novatest.Nova
	server *api.Server
	onLock func() // may be nil
}

// lockWatcher is a Nova that tells its cloud before each lock.
type lockWatcher struct {
	*novatest.Nova

	cloud *pointCloud
}

func (w lockWatcher) Lock(ctx context.Context, id, reason string) error {
	if w.cloud.onLock != nil {
		w.cloud.onLock()
	}
	return w.Nova.Lock(ctx, id, reason)
}

func newPointCloud(t *testing.T) *pointCloud {
	t.Helper()
	c := &pointCloud{node: apitest.NewNode(t), nova: novatest.New(nil, "c1")}
	c.node.AddTwoDisks(t)
	if err := c.nova.Add(instances.Server{ID: apitest.PointInstance, Name: "db", Host: "c1", State: instances.Stopped}); err != nil {
		t.Fatal(err)
	}
	c.server = apitest.NewServer(t, c.node, func(cfg *api.Config) {
		cfg.Compute = lockWatcher{c.nova, c}
		cfg.Replication = c.measure
	})
	c.Client = goClient(t, c.server)
	return c
}

// measure reports replicas that are a second behind, as a member does.
func (c *pointCloud) measure(string) (all []api.Replication) {
	now := time.Now()
	reportAt := func(at time.Time) *preflight.ReplicaReport {
		return &preflight.ReplicaReport{At: now, Replicating: 2, Lag: now.Sub(at), WorstLag: now.Sub(at), Worst: []preflight.Replica{
			{VolumeID: "data", RecoveryPoint: at}, {VolumeID: "root", RecoveryPoint: at},
		}}
	}
	report := reportAt(now.Add(-time.Second))
	if points := c.node.Known().PointHistory(apitest.ClusterAA, apitest.PointInstance).Points; len(points) > 0 {
		newest := report
		report = reportAt(points[len(points)-1].At.Time())
		report.Newest = newest
	}
	for _, site := range []string{"site-b", "site-c"} {
		all = append(all, api.Replication{
			BackendID: site, Host: "vol1@aa", At: now, Reachable: true, Healthy: true, Lag: time.Second, Replicas: report,
			Contact: fsm.Contact{At: fsm.TimeOf(now), LagKnown: true, LagMS: report.Lag.Milliseconds()},
		})
	}
	return all
}

func (c *pointCloud) history(t *testing.T) client.PointHistory {
	t.Helper()
	return must(c.Points(t.Context(), "db")).Histories[0]
}

func (c *pointCloud) edit(do func(*novatest.Guest)) { c.nova.Edit(apitest.PointInstance, do) }

func (c *pointCloud) lockFor(reason string) {
	c.edit(func(g *novatest.Guest) {
		g.Locked = true
		g.LockReason = reason
	})
}

func (c *pointCloud) wantLock(t *testing.T, want string) {
	t.Helper()
	c.edit(func(g *novatest.Guest) {
		if g.Locked != (want != "") || !strings.Contains(g.LockReason, want) {
			t.Errorf("locked: %t, for %q; want %q", g.Locked, g.LockReason, want)
		}
	})
}

func (c *pointCloud) steps(t *testing.T) string {
	t.Helper()
	clusters := must(c.AllClusters(t.Context(), client.Linearizable))
	at := slices.IndexFunc(clusters, func(cl client.Cluster) bool { return cl.Name == apitest.ClusterAA })
	var text strings.Builder
	for _, step := range advice.Steps(clusters[at], nil) {
		fmt.Fprintln(&text, step.Problem(), step)
	}
	return text.String()
}

func TestARenewalAdvancesThePointOnlyOfUnchangedDisks(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	taken := time.Now().Add(-time.Hour).Truncate(time.Second)
	c.node.TakePoint(t, "p1", taken)

	inspected := taken.Add(10 * time.Minute)
	c.node.RenewPoint(t, fsm.PointRenewal{ID: "p1", At: fsm.TimeOf(inspected)})
	if p := c.history(t).Points[0]; !p.At.Equal(inspected) || !p.Since().Equal(taken) || p.Abandoned {
		t.Errorf("the point of unchanged disks is %+v, want one from %v until %v", p, taken, inspected)
	}

	for _, later := range []time.Duration{time.Minute, 2 * time.Minute} {
		c.node.RenewPoint(t, fsm.PointRenewal{ID: "p1", At: fsm.TimeOf(inspected.Add(later)), Abandoned: true})
	}
	if p := c.history(t).Points[0]; !p.At.Equal(taken) || !p.Abandoned {
		t.Errorf("the point of a crashed guest is %+v, want an abandoned one of %v", p, taken)
	}
}

func TestAnInstanceStaysLockedUntilItsRollbackHasEnded(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now())
	h := c.history(t)
	begun := must(c.RestorePoint(t.Context(), h, h.Points[0]))
	c.wantLock(t, begun.KeptAs)
	wantPhrases(t, c.UnlockRestored(t.Context(), h), "is still returning")

	// A rollback is no damage, and a stuck one has its own advice.
	wantPhrases(t, must(c.Protection(t.Context(), client.ProtectionQuery{}, time.Minute)), "rolling_back")
	c.node.TryRollback(t, "no space")
	steps := c.steps(t)
	wantPhrases(t, steps, "no space", "lockstep points list "+h.Set)
	if strings.Contains(steps, "volume accept") {
		t.Errorf("the steps take a rollback for damage: %s", steps)
	}

	// The repeat of an interrupted command begins no second rollback.
	c.node.TryRollback(t, "")
	if again := must(c.RestorePoint(t.Context(), h, h.Points[0])); again.KeptAs != begun.KeptAs || len(again.Remaining) > 0 {
		t.Errorf("the repeat has got %+v, want the end of %+v", again, begun)
	}
	c.wantLock(t, begun.KeptAs)
	if err := c.UnlockRestored(t.Context(), h); err != nil {
		t.Fatal(err)
	}
	c.wantLock(t, "")
	wantPhrases(t, c.steps(t), "keeps the writes from before 1 rollback")

	// A lock that is left from another attempt does not pass for that rollback.
	c.lockFor("lockstep points restore: kept-never-committed")
	if second := must(c.RestorePoint(t.Context(), h, h.Points[0])); second.KeptAs == begun.KeptAs {
		t.Error("a later restore to the same point has done nothing")
	}
}

func TestARollbackThatALostLogHasInterruptedIsShownAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now())
	h := c.history(t)
	begun := must(c.RestorePoint(t.Context(), h, h.Points[0]))

	n := c.node
	n.Index++
	n.State, _ = fsm.Recover(n.State, fsm.Recovery{Node: "vol1", Index: n.Index}, fsm.Directory{})
	cl, _ := n.State.Cluster(apitest.ClusterAA)
	n.Do(t, fsm.ReportFound{Host: "vol1@aa", Epoch: cl.Epoch, Survey: cl.Survey.AskedIn, Done: true})
	for _, id := range []string{"data", "root"} {
		use := fsm.VolumeUse{VolumeID: id, Servers: []fsm.ServerUse{{Instance: apitest.PointInstance, ProjectID: apitest.Project}}}
		n.Do(t, fsm.ReportUses{Incarnation: n.State.Incarnation(), Volumes: []fsm.VolumeUse{use}})
	}
	confirmation := obj{"all": true}
	apitest.NewClient(t, c.server).Do(http.MethodPost, "/v1/unconfirmed-volumes/confirm", confirmation)
	wantPhrases(t, c.steps(t), "is blocked", "lockstep points list data")
	wantPhrases(t, c.history(t).Rollback.Problem, "lockstep points restore "+h.Set+" p1")

	if err := c.UnlockRestored(t.Context(), h); err != nil {
		t.Fatal(err)
	}
	c.wantLock(t, begun.KeptAs)

	// Nova cannot stop an instance on a lost host.
	c.edit(func(g *novatest.Guest) { g.State = instances.Active })
	_, err := c.RestorePoint(t.Context(), h, h.Points[0])
	wantPhrases(t, err, "openstack server stop")
	if err := c.nova.ForceDown(t.Context(), instances.Host{ID: "c1", Name: "c1"}); err != nil {
		t.Fatal(err)
	}
	if again := must(c.RestorePoint(t.Context(), h, h.Points[0])); again.KeptAs == begun.KeptAs || len(again.Remaining) != 2 {
		t.Errorf("the repeat has got %+v", again)
	}
}

func TestAnInstanceThatStartsBeforeItsLockIsNotRestored(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now())
	c.onLock = func() { c.edit(func(g *novatest.Guest) { g.Task = "powering-on" }) }
	h := c.history(t)
	_, err := c.RestorePoint(t.Context(), h, h.Points[0])
	wantPhrases(t, err, "is powering-on", "openstack server stop")
	c.wantLock(t, "")
	if r := c.history(t).Rollback; r != nil {
		t.Errorf("got the rollback %+v", r)
	}
}

func TestARestoreIsRefusedUnderTheLockOfAnOwner(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now())
	c.lockFor("mine")
	h := c.history(t)
	_, err := c.RestorePoint(t.Context(), h, h.Points[0])
	wantPhrases(t, err, "openstack server unlock")
	c.wantLock(t, "mine")
	if r := c.history(t).Rollback; r != nil {
		t.Errorf("got the rollback %+v", r)
	}
}

func TestThePointsOfADeletedInstanceCanOnlyBeCopied(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now())
	shown := c.history(t)
	c.node.Do(t, fsm.DeleteAttachments{VolumeID: "data"}, fsm.DeleteAttachments{VolumeID: "root"})
	_, err := c.RestorePoint(t.Context(), shown, shown.Points[0])
	wantPhrases(t, err, "lockstep points copy")

	h := must(c.Points(t.Context(), apitest.PointInstance)).Histories[0]
	id := must(c.CopyPoint(t.Context(), h, "p1", "data"))
	copied, _ := c.node.Known().Volume(id)
	if copied.ProjectID != apitest.Project || !strings.HasPrefix(copied.Name, "db-data-") {
		t.Errorf("got the copy %+v", copied)
	}
}

func TestARecreatedInstanceReturnsToAPointOfItsVolumes(t *testing.T) {
	t.Parallel()
	const again = "99999999-9999-4999-8999-999999999999"
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now())
	if err := c.nova.Add(instances.Server{ID: again, Name: "again", Host: "c1", State: instances.Stopped}); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"data", "root"} {
		c.node.Do(t, fsm.DeleteAttachments{VolumeID: id})
		c.node.Locate(t)
		c.node.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "again-" + id, VolumeID: id, Instance: again}})
	}

	histories := must(c.Points(t.Context(), "again")).Histories
	former := histories[len(histories)-1]
	begun := must(c.RestorePoint(t.Context(), former, former.Points[0]))
	c.nova.Edit(again, func(g *novatest.Guest) {
		if !g.Locked || len(begun.Remaining) != 2 {
			t.Errorf("the instance is locked: %t, during %+v", g.Locked, begun)
		}
	})
}

func TestAChangeOfThePointPolicyKeepsTheOtherSettings(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	set := func(change client.PointPolicy) client.PointPolicy {
		return must(c.SetPointPolicy(t.Context(), apitest.ClusterAA, change)).Policy
	}
	set(client.PointPolicy{History: "7d", Rate: 5, Hold: new(true)})
	if p := set(client.PointPolicy{Interval: "1m"}); p.History != "168h" || p.Rate != 5 || !*p.Hold || p.Interval != "1m" {
		t.Errorf("got %+v", p)
	}
	must(c.SetRetention(t.Context(), client.Retention{Lock: "3d"}))
	if p := set(client.PointPolicy{History: client.PointHistoryOff}); p.History != "168h" {
		t.Errorf("the lock has let the history become %s", p.History)
	}
	wantPhrases(t, must(c.DelayedChanges(t.Context())), "set-points", "to off")
}

func TestTheLossCountsFromThePointAndOnlyStoppedPointsWarn(t *testing.T) {
	t.Parallel()
	for age, wantWarning := range map[time.Duration]bool{5*time.Minute + 20*time.Second: false, 11 * time.Minute: true} {
		synctest.Test(t, func(t *testing.T) {
			c := newPointCloud(t)
			c.node.TakePoint(t, "p1", time.Now().Add(-age))
			forced := client.FailoverRequest{Cluster: apitest.ClusterAA, BackendID: "site-b"}
			plan := must(c.PlanFailover(t.Context(), forced))
			wantPhrases(t, plan, "the last "+age.String()+" may be lost", "1 instance returns", "with --recovery newest: up to 1s")
			wantPhrases(t, string(apitest.NewClient(t, c.server).Do(http.MethodGet, "/metrics", nil).Body),
				fmt.Sprintf(`lockstep_replication_loss_seconds{backend_id="site-b",cluster="%s",host="vol1@aa"} %g`, apitest.ClusterAA, age.Seconds()))

			protection := must(c.Protection(t.Context(), client.ProtectionQuery{}, time.Minute))
			for view, warns := range map[string]bool{
				"plan":       slices.ContainsFunc(plan.Checks, func(c client.Check) bool { return c.Name == "points" && c.Result != "ok" }),
				"protection": protection.VolumeCounts.Unprotected > 0,
				"status":     strings.Contains(c.steps(t), "points have stopped"),
			} {
				if warns != wantWarning {
					t.Errorf("with a point of %s, the %s warns: %t", age, view, warns)
				}
			}

			c.node.Do(t, fsm.SetPromise{Cluster: apitest.ClusterAA, Promise: fsm.Promise{MaxLoss: time.Minute}})
			wantPhrases(t, must(c.PlanFailover(t.Context(), forced)), "more than the RPO target")
			forced.Recovery = client.RecoverNewest
			if text := fmt.Sprint(must(c.PlanFailover(t.Context(), forced))); strings.Contains(text, age.String()) {
				t.Errorf("the point counts with the newest writes: %s", text)
			}
			forced.Point = time.Now().Add(-time.Hour)
			wantPhrases(t, must(c.PlanFailover(t.Context(), forced)), "1 instance has no point from before")
		})
	}
}

func TestTheDryRunWarnsOfADiskThatAnEarlierPointLacks(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now().Add(-time.Hour))
	c.node.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: "later", ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}})
	c.node.Locate(t)
	c.node.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "later", VolumeID: "later", Instance: apitest.PointInstance, Status: fsm.AttachAttached}})

	plan := must(c.PlanFailover(t.Context(), client.FailoverRequest{Cluster: apitest.ClusterAA, BackendID: "site-b", Point: time.Now()}))
	wantPhrases(t, plan, "1 instance has a disk that the point lacks", "up to 1h")
	if !slices.ContainsFunc(plan.Checks, func(c client.Check) bool { return c.Name == "points" && c.Result != "ok" }) {
		t.Errorf("got no warning in %+v", plan.Checks)
	}
}

func TestAnIntervalThatMissesTheRPOTargetIsNamed(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.Do(t, fsm.SetPromise{Cluster: apitest.ClusterAA, Promise: fsm.Promise{MaxLoss: time.Minute}})
	must(c.SetPointPolicy(t.Context(), apitest.ClusterAA, client.PointPolicy{Interval: "1h"}))
	wantPhrases(t, c.steps(t), "cannot meet its RPO target of 1m", "--interval auto")
}

func TestSlowedPointsNameTheirCauseAndARemedyThatWorks(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	reportPace := func(pace fsm.PointPace) {
		cl, _ := c.node.Known().Cluster(apitest.ClusterAA)
		c.node.Do(t, fsm.ReportPointPace{Host: "vol1@aa", Epoch: cl.Epoch, Pace: pace})
	}
	c.node.Do(t, fsm.SetPromise{Cluster: apitest.ClusterAA, Promise: fsm.Promise{MaxLoss: 10 * time.Minute}})
	reportPace(fsm.PointPace{Snapshots: 20_000})
	wantPhrases(t, c.steps(t), "only every 16m40s instead of 5m", "cannot meet its RPO target of 10m", "--rate 67")
	if status := must(c.SetPointPolicy(t.Context(), apitest.ClusterAA, client.PointPolicy{Rate: 67})); status.Slowed+status.Misses != "" {
		t.Errorf("with the advised rate, got %+v", status)
	}

	// No rate helps a storage that cannot keep up.
	reportPace(fsm.PointPace{Snapshots: 20_000, Shortest: 40 * time.Minute, Limit: fsm.LimitTrimBacklog})
	must(c.SetPointPolicy(t.Context(), apitest.ClusterAA, client.PointPolicy{Rate: 1000}))
	wantPhrases(t, c.steps(t), "only every 40m instead of 5m", "behind in trimming", "cannot meet its RPO target of 10m")

	policy := fsm.AutoPolicy{Terms: fsm.AutoTerms{Clusters: []string{apitest.ClusterAA}, Target: "site-b"}}
	failures := preflight.ArmingFailures(c.node.Known(), &policy, &preflight.PolicyInputs{})
	if !slices.ContainsFunc(failures, func(r preflight.CheckResult) bool { return r.Fault == preflight.PointsTooRare }) {
		t.Errorf("an auto-failover policy has only the failures %+v", failures)
	}
}

func TestAnInstanceIsNotProtectedBeforeItsFirstPoint(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	waits := func() bool {
		protection := must(c.Protection(t.Context(), client.ProtectionQuery{}, time.Minute))
		return slices.ContainsFunc(protection.Causes, func(cause client.SharedCause) bool {
			return cause.Code == client.CausePointsWaiting && cause.Verdict == client.ProtectionUnknown
		})
	}
	if !waits() {
		t.Error("the missing point does not count")
	}
	c.node.TakePoint(t, "p1", time.Now())
	if waits() {
		t.Error("the instance still waits for its point")
	}
}

func TestAGapIsARiskUntilTheNewestWritesAreChosen(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	wantRisk := func(want bool) {
		t.Helper()
		protection := fmt.Sprint(must(c.Protection(t.Context(), client.ProtectionQuery{}, time.Minute)))
		for _, text := range []string{protection, c.steps(t)} {
			if strings.Contains(text, "different moments") != want {
				t.Errorf("want a risk: %t, got %s", want, text)
			}
		}
	}
	c.node.Report(t, apitest.ClusterAA, fsm.Abilities{Points: true, NoPoints: "librbd is too old"})
	wantRisk(true)
	wantPhrases(t, c.steps(t), "librbd is too old", "--recovery newest")
	must(c.SetPointPolicy(t.Context(), apitest.ClusterAA, client.PointPolicy{Recovery: client.RecoverNewest}))
	wantRisk(false)
}

func TestASetWaitsForItsFirstPointOnlyForSomeMinutes(t *testing.T) {
	t.Parallel()
	state := newPointCloud(t).node.Known()
	set := state.PointSets(apitest.ClusterAA)[0]
	attachedAt := state.Attachments("root")[0].CreatedAt.Time()
	for age, want := range map[time.Duration]bool{time.Minute: false, time.Hour: true} {
		if judged := preflight.JudgeSet(state, &set, "site-b", attachedAt.Add(age)); judged.AtRisk() != want {
			t.Errorf("after %s, got %+v", age, judged)
		}
	}
}

func TestADrillOfThePastChangesNoStanding(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now().Add(-time.Hour))
	asked := client.DrillRequest{
		Cluster: apitest.ClusterAA, BackendID: "site-b",
		Point: time.Now().Add(-2 * time.Hour),
	}
	_, err := c.RequestDrill(t.Context(), asked, "")
	wantPhrases(t, err, "no recovery point from before")

	asked.Point = time.Now()
	must(c.RequestDrill(t.Context(), asked, ""))
	c.node.TestDrill(t, fsm.DrilledVolume{ID: "data", Problem: "it is damaged"})
	c.node.Do(t, fsm.EndStep{Task: c.node.ClaimStep(t)})
	state := c.node.Known()
	cl, _ := state.Cluster(apitest.ClusterAA)
	if standing := state.Standing(&cl, "site-b"); standing.Failed != "" || len(state.SuspectsOf("data")) > 0 {
		t.Errorf("got %+v, and the findings %+v", standing, state.SuspectsOf("data"))
	}
}

func TestARestoreThatIsRepeatedWithItsKeyHappensOnce(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now())
	restore := func() {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/clusters/"+apitest.ClusterAA+"/points/"+apitest.PointInstance+"/rollback",
			strings.NewReader(`{"point": "p1", "volumes": ["data", "root"]}`))
		r.Header.Set("X-Auth-Token", "admin:"+apitest.Project)
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Idempotency-Key", "k1")
		w := httptest.NewRecorder()
		if c.server.Handler().ServeHTTP(w, r); w.Code != http.StatusAccepted {
			t.Fatalf("%d %s", w.Code, w.Body)
		}
	}

	restore()
	c.node.TryRollback(t, "")
	if err := c.UnlockRestored(t.Context(), c.history(t)); err != nil {
		t.Fatal(err)
	}
	restore()
	if c.node.Known().PointHistory(apitest.ClusterAA, apitest.PointInstance).Rollback.IsOpen() {
		t.Error("the disks return a second time")
	}
}
