package api_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// readinessScenario makes one readiness condition hold for a failover to site-b.
type readinessScenario struct {
	arrange func(*deployment)
	implies []string // the other conditions that then hold
}

// readinessScenarios needs an entry for each row of [preflight.ReadinessConditions].
var readinessScenarios = map[string]readinessScenario{
	"frozen": {arrange: func(d *deployment) { d.do(fsm.SetFrozen{Cluster: apitest.ClusterAA, Frozen: true}) }},
	"failover_running": {
		arrange: func(d *deployment) { d.requestFailover("site-b") },
		implies: []string{"request_refused"},
	},
	"held": {arrange: func(d *deployment) {
		d.requestFailover("site-b")
		d.node.Claim(d.T)
		f, _ := d.node.Failover()
		d.do(fsm.GiveUp{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: 1})
	}},
	"run_open": {
		arrange: func(d *deployment) {
			d.do(fsm.AnnounceSteps{Host: "vol1@aa", Offer: fsm.Offer{Nova: true}}, fsm.RequestFailover{
				ID: "6f1d0b52-3c1e-4f0a-9d57-0a4c8e2b7a11", Cluster: apitest.ClusterAA,
				Target: "site-b", Mode: fsm.Planned, Run: &fsm.RunOptions{Servers: true},
			})
		},
		implies: []string{"request_refused"}, // for a planned failover
	},
	"not_reprotected": {
		arrange: func(d *deployment) {
			for _, site := range []string{"site-b", fsm.DefaultBackendID} {
				d.requestFailover(site)
				d.node.Finish(d.T, fsm.OldSiteClosed)
			}
		},
		implies: []string{"request_refused"}, // for a planned failover
	},
	"no_leader": {arrange: (*deployment).loseLeader},
	"request_refused": {arrange: func(d *deployment) {
		ahead := fsm.SiteReport{BackendID: "site-b", Identity: "b", Epoch: 7, Claim: 700}
		d.do(fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{ahead}})
	}},
	"wrong_storage": {
		arrange: func(d *deployment) {
			for _, host := range []string{"solo@bb", "vol1@aa", "vol2@aa", "vol3@aa"} {
				d.do(fsm.ReportSites{Host: host, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "of solo"}}})
			}
		},
		implies: []string{"no_live_member"},
	},
	"no_live_member": {arrange: func(d *deployment) {
		for svc := range d.node.Known().Members(apitest.ClusterAA) {
			d.do(fsm.ReportServiceError{Host: svc.Host, Error: "no driver"})
		}
	}},
	"stuck_member":    {arrange: func(d *deployment) { d.do(fsm.ReportStuck{Host: "vol2@aa", Stuck: true}) }},
	"not_replicating": {arrange: func(d *deployment) { d.target.Healthy = false }},
	"target_unreachable": {
		arrange: func(d *deployment) {
			d.target.Reachable = false
			d.unreachable = "site-b"
		},
		implies: []string{"not_replicating"},
	},
	"active_site_unreachable": {
		arrange: func(d *deployment) {
			for svc := range d.node.Known().Members(apitest.ClusterAA) {
				d.node.Switched(d.T, svc.Host, "no route")
			}
			d.target.Healthy = false
			d.unreachable = fsm.DefaultBackendID
		},
		implies: []string{"not_replicating"},
	},
	"target_full": {arrange: func(d *deployment) {
		d.target.SetupFaults = []preflight.SetupFault{{Code: preflight.SetupPoolFull, BackendID: "site-b", Message: "quota reached"}}
	}},
	"active_site_full": {arrange: func(d *deployment) {
		d.target.SetupFaults = []preflight.SetupFault{{Code: preflight.SetupPoolFull, BackendID: fsm.DefaultBackendID, Message: "quota reached"}}
	}},
	"manual_promotion": {arrange: func(d *deployment) {
		d.target.Strays = []preflight.Stray{{VolumeID: "v1", Site: fsm.DefaultBackendID, OpenAt: "site-b"}}
	}},
	"no_surviving_member": {arrange: func(d *deployment) {
		d.do(fsm.RegisterNode{Node: fsm.Node{ID: "witness", Site: "site-c"}})
		for svc := range d.node.Known().Members(apitest.ClusterAA) {
			d.do(fsm.RegisterNode{Node: fsm.Node{ID: svc.Node, Site: fsm.DefaultBackendID}})
		}
	}},
	"no_surviving_quorum": {arrange: func(d *deployment) {
		for _, p := range d.node.PeerList {
			d.do(fsm.RegisterNode{Node: fsm.Node{ID: p.ID, Site: p.Site}})
		}
		d.node.PeerList[2].Alive = false
	}},
	"unguarded_hosts": {arrange: func(d *deployment) {
		d.do(fsm.RegisterNode{Node: fsm.Node{ID: "witness", Site: "site-c"}}, fsm.AddGuard{Host: "c1", Site: "site-c"},
			fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v1", HostName: "c2", Status: fsm.AttachAttached}})
	}},
	"fenced_hosts": {arrange: (*deployment).fenceHostAtTarget},
	"not_measured": {arrange: func(d *deployment) { d.target.Recalled = true }},
	"broken_replicas": {arrange: func(d *deployment) {
		d.target.Replicas = &preflight.ReplicaReport{
			Replicating: 1, Broken: 1, Worst: []preflight.Replica{{VolumeID: "v1", Problem: fsm.RecoveryBroken}},
		}
	}},
}

// fenceHostAtTarget lets another cluster leave site-b, with the built-in fence.
func (d *deployment) fenceHostAtTarget() {
	const member = "vol9@other"
	d.do(fsm.RegisterNode{Node: fsm.Node{ID: "vol9", Site: "site-b"}}, fsm.RegisterNode{Node: fsm.Node{ID: "far", Site: "far"}},
		fsm.RegisterService{Host: member, Node: "vol9", Targets: []string{"far"}},
		fsm.SetAuto{Name: "other", Terms: fsm.AutoTerms{
			Clusters: []string{member}, Target: "far", Mode: fsm.AutoOff, After: time.Minute, Site: "site-b", SiteBackendID: "default",
		}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "other", Size: 1, Host: member, Replicated: true}})
	d.do(fsm.EndOperation{Operation: d.node.Known().Index(), Host: member, Epoch: 1},
		fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "other", HostName: "c1", Status: fsm.AttachAttached}},
		fsm.AddGuard{Host: "c1", Site: "site-b"}, fsm.SetGuardMode{Host: "c1", Enforce: true})

	task := fsm.StepTask{Run: "7f1d0b52-3c1e-4f0a-9d57-0a4c8e2b7a11", Step: 1, Kind: fsm.StepFence, Name: fsm.GuardFence}
	d.do(fsm.ReportGuard{Host: "c1", Version: d.node.Known().Index(), Enforcing: true},
		fsm.RequestFailover{ID: task.Run, Cluster: member, Mode: fsm.Forced},
		fsm.AssignStep{Task: task, State: fsm.StepDue, Term: 1, To: member})
	task = d.node.Known().StepsOf(member)[0].Task
	d.do(fsm.ClaimStep{Task: task}, fsm.RevokeGuards{Task: task}, fsm.EndStep{Task: task},
		fsm.AbortFailover{ID: task.Run},
		fsm.DeleteAttachments{VolumeID: "other"}, fsm.CorrectReplication{ID: "other"})
}

func TestEveryReadinessConditionReachesEverySurface(t *testing.T) {
	t.Parallel()
	run := func(name string, arrange func(*deployment), codes []string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// A request changes the state, so each mode gets its own deployment.
			for _, mode := range []fsm.Mode{fsm.Forced, fsm.Planned} {
				synctest.Test(t, func(t *testing.T) {
					d := newDeployment(t)
					arrange(d)
					want := d.effectsOf(codes)
					d.checkStatus(want)
					d.checkWebUI(want)
					d.checkMetrics(want)
					d.checkWebhooks(want)
					d.checkProtection(want)
					d.checkAutoFailover(want)
					d.checkPlanAndRequest(mode, want.EffectOn(mode))
				})
			}
		})
	}

	run("all is well", func(*deployment) {}, nil)
	conditions := preflight.ReadinessConditions()
	for _, c := range conditions {
		scenario, ok := readinessScenarios[c.Code]
		if !ok {
			t.Errorf("the condition %q has no scenario: add one to readinessScenarios", c.Code)
			continue
		}
		run(c.Code, scenario.arrange, slices.Concat([]string{c.Code}, scenario.implies))
	}
	if len(conditions) != len(readinessScenarios) {
		t.Errorf("%d conditions have %d scenarios", len(conditions), len(readinessScenarios))
	}
}

// A policy must never power a site off, and no volume counts as protected, if the failover cannot work.
func TestG22_WhatBlocksAForcedFailoverBlocksAPolicy(t *testing.T) {
	t.Parallel()
	for _, c := range preflight.ReadinessConditions() {
		if c.Forced < preflight.Stalls {
			continue
		}
		probedByPolicy := c.Code == "target_unreachable" || c.Code == "target_full" // package auto tests both
		if c.Auto != preflight.BlocksPromotion && !probedByPolicy {
			t.Errorf("%s blocks a forced failover, so it needs Auto: BlocksPromotion", c.Code)
		}
		if c.Protection != preflight.Unprotected {
			t.Errorf("%s blocks a forced failover, so it needs Protection: Unprotected", c.Code)
		}
	}
}
