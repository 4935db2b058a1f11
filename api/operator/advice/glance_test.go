package advice_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// protectedCluster has been checked in every way.
func protectedCluster() client.Cluster {
	possible := client.Prospect{Possible: true}
	return client.Cluster{
		Name: "c", ActiveBackendID: "default", Targets: []string{"b"}, Volumes: 4, Epoch: 1,
		Members:     []client.ClusterMember{{State: client.StateCurrent, Up: new(true)}},
		Replication: []client.Replication{{BackendID: "b", Reachable: true, Healthy: true, Lag: "2s"}},
		Outlook: []client.Outlook{
			{BackendID: "default", InUse: true, State: client.SiteWorking},
			{BackendID: "b", State: client.SiteFollowing, Planned: possible, Forced: possible},
		},
		Promise: &client.Promise{MaxLoss: "5m", Sites: []client.Standing{{BackendID: "b", Passed: "d", PassedAt: time.Unix(0, 0)}}},
		Coverage: &client.Coverage{
			Volumes: client.ProtectionCount{Protected: 4}, Servers: client.ProtectionCount{Protected: 2},
			Drills: []client.DrillCoverage{{Drill: "d", Replicated: 4, Tested: 4}},
		},
	}
}

func TestOnlyWhatWasCheckedIsGood(t *testing.T) {
	t.Parallel()
	const allProtected = "good: c is active at the primary site, and all 4 volumes are protected."
	forced := client.FailoverSummary{From: "default", Target: "b", Phase: client.PhaseDone, Mode: client.Forced, Lag: "600ms"}
	for name, try := range map[string]struct {
		change  func(*client.Cluster)
		verdict string
		fact    string // the beginning of one
	}{
		"all is checked": {func(*client.Cluster) {}, allProtected, "lag good: b is 2s behind; within the RPO target of 5m"},
		"an unreplicated volume": {
			func(c *client.Cluster) { c.Coverage.Volumes.Unprotected = 1 },
			"warn: c is active at the primary site, but 1 volume is not protected.", "volumes warn: 4 of 5 protected;",
		},
		"one that opts out": {
			func(c *client.Cluster) { c.Coverage.Volumes.Exempt = 1 },
			"good: c is active at the primary site, and 4 volumes are protected.", "volumes good: 4 of 4 protected; 1 exempt",
		},
		"a new volume": {
			func(c *client.Cluster) {
				c.Coverage.Volumes.Unknown = 1
				c.Coverage.Unsynced = 1
			},
			"good: c is active at the primary site, and 4 volumes are protected.", "volumes : 4 of 5 protected; 1 not synced yet",
		},
		"a silent driver": {
			func(c *client.Cluster) { c.Coverage.Volumes = client.ProtectionCount{Unknown: 4} },
			": c is active at the primary site, but it is unknown whether 4 volumes are protected.", "volumes : 0 of 4 protected; 4 unknown",
		},
		"no count": {
			func(c *client.Cluster) { c.Coverage = nil },
			": c is active at the primary site, but it is unknown whether its volumes are protected.", "last drill : coverage unknown",
		},
		"an old check": {
			func(c *client.Cluster) { c.Coverage.ServersAge = "12m0s" },
			allProtected, "instances good: 2 of 2 protected; checked with Nova 12m0s ago",
		},
		"Nova was not asked": {
			func(c *client.Cluster) { c.Coverage.Servers = client.ProtectionCount{Unknown: 2} },
			allProtected, "instances : 2 not checked yet;",
		},
		"unselected instances": {
			func(c *client.Cluster) { c.Coverage.UnselectedServers = 3 },
			"warn: c is active at the primary site, and all 4 volumes are protected, but 3 instances are not protected.",
			"instances warn: 2 of 2 protected, and 3 more with only Nova's disks not protected;",
		},
		"only an unselected instance": {
			func(c *client.Cluster) {
				c.Coverage.Servers = client.ProtectionCount{}
				c.Coverage.UnselectedServers = 1
			},
			"", "instances warn: 1 with only Nova's disks not protected;",
		},
		"a blocked instance": {
			func(c *client.Cluster) { c.Coverage.Servers.Unprotected = 1 },
			"warn: c is active at the primary site, but 1 instance is not protected.", "instances warn: 2 of 3",
		},
		"no RPO target": {func(c *client.Cluster) { c.Promise.MaxLoss = "" }, allProtected, "lag : b is 2s behind; no RPO target is set"},
		"a missed target": {
			func(c *client.Cluster) { c.Promise.Sites[0].Breaches = []client.Breach{{Kind: client.BreachLoss}} },
			"bad: c is active at the primary site, but b misses the RPO target of 5m.", "lag bad: ",
		},
		"no drill": {func(c *client.Cluster) { c.Promise.Sites[0].Passed = "" }, allProtected, "last drill : none;"},
		"a sample": {func(c *client.Cluster) { c.Coverage.Drills[0].Tested = 1 }, allProtected, "last drill : 1 of 4 volumes tested;"},
		"a drill whose volumes are deleted": {
			func(c *client.Cluster) {
				c.Coverage.Drills[0].Tested = 0
				c.Coverage.Drills[0].Replicated = 0
			},
			allProtected, "last drill : no replicated volume is left;",
		},
		"an outdated drill": {
			func(c *client.Cluster) {
				c.Coverage.Drills[0].Tested = 1
				c.Coverage.Drills[0].Newer = 3
			},
			"warn: c is active at the primary site, but most volumes are newer than the last drill.", "last drill warn: 1 of 4 volumes tested, 3 created since",
		},
		"a failed drill": {
			func(c *client.Cluster) { c.Promise.Sites[0].Failed = "e" },
			"bad: c is active at the primary site, but a drill of b has failed.", "last drill bad: failed at b",
		},
		"a past loss": {func(c *client.Cluster) { c.LastFinished = &forced }, allProtected, "last failover : lost up to 600ms of writes;"},
		"no leader": {func(c *client.Cluster) {
			c.Members[0].Up = nil
			c.Coverage = nil
		}, "", "lag : b is 2s behind"},
	} {
		cl := protectedCluster()
		try.change(&cl)
		glance := advice.GlanceAt(cl, advice.Cluster(cl), nil)
		if got := string(glance.Verdict.Level) + ": " + glance.Verdict.Text; try.verdict != "" && got != try.verdict {
			t.Errorf("%s: got the verdict %q, want %q", name, got, try.verdict)
		}
		var facts strings.Builder
		for _, f := range glance.Facts {
			facts.WriteString("\n" + f.Name + " " + string(f.Level) + ": " + f.Text + "; " + f.More)
		}
		if !strings.Contains(facts.String(), "\n"+try.fact) {
			t.Errorf("%s: want %q in:%s", name, try.fact, &facts)
		}
	}
}

func TestAStaleAttachmentNeedsAttentionWithoutNova(t *testing.T) {
	t.Parallel()
	cl := protectedCluster()
	cl.Coverage.StaleAttachments = 1
	steps := advice.Steps(cl, nil)
	if len(steps) != 1 || steps[0].Code != "stale_attachments" || steps[0].Task != advice.TaskAttachments.In("c") ||
		advice.Escalate(advice.Cluster(cl), steps).Level != advice.Warn {
		t.Errorf("got %+v", steps)
	}
}

func TestADrillIsRepeatedOnlyOnceThatCanClearItsWarning(t *testing.T) {
	t.Parallel()
	for unprotected, want := range map[int]advice.Task{1: advice.TaskShowProtection.In("c"), 0: advice.TaskDrill.At("c", "b")} {
		cl := protectedCluster()
		cl.Outlook[1].Drillable = true
		cl.Promise.Sites[0].Caveat = "1 volume would stay behind"
		cl.Coverage.Volumes.Unprotected = unprotected
		tasks := map[string]advice.Task{}
		for _, fact := range advice.GlanceAt(cl, advice.Cluster(cl), nil).Facts {
			tasks[fact.Name] = fact.Task
		}
		if got := tasks[advice.FactDrill]; got != want {
			t.Errorf("%d unprotected: got %+v, want %+v", unprotected, got, want)
		}
	}
}

func TestUnselectedInstancesAreOneWarningForAllClusters(t *testing.T) {
	t.Parallel()
	cl := protectedCluster()
	cl.Coverage.UnselectedServers = 3
	verdict := advice.GlanceAt(cl, advice.Cluster(cl), nil).Verdict
	got := advice.Summary([]client.Cluster{cl, cl}, []advice.Sentence{verdict, verdict})
	if got.Level != advice.Warn || got.Text != "All 2 clusters are up, and all 8 volumes are protected, but 3 instances are not protected." {
		t.Errorf("got %+v", got)
	}
	stopped := []advice.Step{{Level: advice.Warn, Summary: "a run has stopped"}}
	if got := advice.Escalate(verdict, stopped); !got.BlamesCluster() || !strings.Contains(got.Text, "a run has stopped") {
		t.Errorf("the warning hides a problem of the cluster: %+v", got)
	}
}
