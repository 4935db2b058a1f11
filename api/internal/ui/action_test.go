package ui_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func addPlainVolume(t *testing.T, n *apitest.Node) {
	t.Helper()
	n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: plainVolume, Name: "plain", ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa"}})
	n.Locate(t)
}

const plainVolume = "4eced89d-35d6-4e54-8510-6556139e31bb"

func TestEachActionIsCarriedOutFromItsForm(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		prepare     func(*testing.T, *apitest.Node)
		configure   func(*api.Config)
		from        string // a page with its button, if any
		path, typed string
		request     string // the end of the path that the audit records
	}{
		"thaw": {
			prepare: func(t *testing.T, n *apitest.Node) { n.Do(t, fsm.SetFrozen{Cluster: apitest.ClusterAA, Frozen: true}) },
			from:    "/ui", path: clusterPage + "/thaw", request: "/os-services/thaw",
		},
		"adopt": {
			prepare: func(t *testing.T, n *apitest.Node) {
				n.Do(t, fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: 9, Claim: 3, InUse: true}}})
			},
			from: "/ui", path: clusterPage + "/adopt", typed: confirmed, request: "/adopt",
		},
		"settle": {
			configure: func(c *api.Config) {
				c.Replication = func(string) []api.Replication {
					return []api.Replication{{BackendID: "site-b", At: time.Now(), Strays: []preflight.Stray{{VolumeID: "a", Site: "default", OpenAt: "site-b"}}}}
				}
			},
			from: "/ui", path: clusterPage + "/settle", typed: confirmed, request: "/settle",
		},
		"complete": {
			prepare: func(t *testing.T, n *apitest.Node) {
				n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
				n.Claim(t)
				f, _ := n.Failover()
				results := []fsm.VolumeResult{{VolumeID: "a", Failed: true, PendingAt: "site-b"}}
				n.Do(t, fsm.StageResults{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Results: results},
					fsm.FailoverCompleted{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Results: 1})
				for _, m := range f.Members {
					n.Switched(t, m.Host, "")
				}
				n.Do(t, fsm.FinishFailover{Failover: f.ID, Attempt: f.Attempt, Term: 1})
			},
			from: "/ui", path: clusterPage + "/complete", typed: confirmed, request: "/v1/failovers",
		},
		"restore backups": {
			prepare: func(t *testing.T, n *apitest.Node) {
				addPlainVolume(t, n)
				n.Report(t, apitest.ClusterAA, fsm.Abilities{Blocks: true, Stores: []fsm.BackupStore{{Name: "far", Site: "third"}}})
				n.Do(t, fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "backup", VolumeID: plainVolume, ProjectID: apitest.Project}})
				n.Locate(t)
				failOver(t, n, "f1", "site-b")
			},
			from: "/ui", path: clusterPage + "/backup-rescue", request: "/fallbacks",
		},
		"accept": {
			prepare: func(t *testing.T, n *apitest.Node) {
				finding := fsm.VerificationReport{VolumeID: "a", Site: "site-b", Problem: "it differs"}
				n.Do(t, fsm.ReportVerification{Host: "vol1@aa", Epoch: 1, Reports: []fsm.VerificationReport{finding}})
				failOver(t, n, "f1", "site-b")
			},
			from: "/ui/volumes/a", path: "/ui/volumes/a/accept", typed: "confirm=a", request: "/accept",
		},
		"forget": {
			prepare: func(t *testing.T, n *apitest.Node) {
				addPlainVolume(t, n)
				failOver(t, n, "f1", "site-b")
			},
			from: "/ui/volumes/" + plainVolume, path: "/ui/volumes/" + plainVolume + "/forget", typed: "confirm=plain", request: "/sites/default",
		},
		"retype": {
			prepare: func(t *testing.T, n *apitest.Node) {
				addPlainVolume(t, n)
				apitest.CreateReplicatedType(t, apitest.NewClient(t, apitest.NewServer(t, n)))
			},
			from: "/ui/volumes/" + plainVolume, path: "/ui/volumes/" + plainVolume + "/retype", typed: "type=replicated", request: "/action",
		},
		"verify": {
			prepare: func(t *testing.T, n *apitest.Node) { n.Report(t, apitest.ClusterAA, fsm.Abilities{Verify: true}) },
			path:    "/ui/volumes/a/verify", request: "/verification",
		},
		"point settings": {path: clusterPage + "/point-settings", typed: confirmed + "&rate=7", request: "/points"},
		"default type":   {path: "/ui/default-type", request: "/default-type"},
		"remove a node": {
			prepare: func(t *testing.T, n *apitest.Node) {
				n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "spare"}})
				n.PeerList = []api.Peer{{ID: "vol1", Voter: true, Leader: true, Alive: true}, {ID: "spare"}}
			},
			path: "/ui/nodes/spare/remove", typed: "confirm=spare", request: "/peers/spare",
		},
		"confirm": {
			prepare: func(_ *testing.T, n *apitest.Node) {
				n.Index++
				n.State, _ = fsm.Recover(n.State, fsm.Recovery{Node: "vol1", Index: n.Index}, fsm.Directory{})
			},
			configure: func(c *api.Config) { c.Deployment = "prod" },
			from:      "/ui", path: "/ui/unconfirmed", typed: "confirm=prod", request: "/confirm",
		},
		"readmit": {
			prepare: func(t *testing.T, n *apitest.Node) {
				n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "vol1", Site: "default"}}, fsm.RegisterNode{Node: fsm.Node{ID: "vol2", Site: "site-b"}},
					fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "c1", VolumeID: "a", HostName: "c1", Status: fsm.AttachAttached}},
					fsm.AddGuard{Host: "c1", Site: "default", TokenHash: "c1"}, fsm.SetGuardMode{Host: "c1", Enforce: true})
				n.Do(t, fsm.ReportGuard{Host: "c1", Version: n.Known().Index(), Enforcing: true},
					fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
				task := n.ClaimStep(t)
				n.Do(t, fsm.RevokeGuards{Task: task}, fsm.EndStep{Task: task})
				n.Finish(t, fsm.OldSiteClosed)
				guard, _ := n.Known().Guard("c1")
				n.Do(t, fsm.ReportGuard{Host: "c1", Version: guard.Version, Enforcing: true})
			},
			from: "/ui", path: "/ui/readmit", typed: "confirm=emptied&host=c1", request: "/c1/readmit",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var records []api.Decision
			n, b := shop(t, func(c *api.Config) {
				c.Audit = func(d api.Decision) { records = append(records, d) }
				if tc.configure != nil {
					tc.configure(c)
				}
			})
			if tc.prepare != nil {
				tc.prepare(t, n)
			}
			if tc.from != "" {
				wantText(t, b.open(tc.from, nil), `href="`+tc.path+`"`)
			}

			before := n.Count()
			wantText(t, b.open(tc.path, b.fill(tc.path, tc.typed+"&seen=other&reason=fire")), "The situation has changed", `value="fire"`)
			if strings.Contains(tc.typed, "confirm=") {
				wantText(t, b.open(tc.path, b.fill(tc.path, "")), "Not confirmed")
			}
			if n.Count() != before {
				t.Fatal("a refused form has changed something")
			}

			records = nil
			apitest.WantStatus(t, b.submit(tc.path, b.fill(tc.path, tc.typed+"&reason=fire")), http.StatusOK)
			if n.Count() == before || len(records) != 1 || !strings.HasSuffix(records[0].Path, tc.request) || records[0].Reason != "fire" {
				t.Errorf("%d commands, with the records %+v", n.Count()-before, records)
			}
		})
	}
}

func TestAnActionWithoutACauseSaysSo(t *testing.T) {
	t.Parallel()
	n, b := shop(t)
	before := n.Count()
	for path, says := range map[string]string{
		clusterPage + "/thaw": "is not frozen", clusterPage + "/adopt": "nothing to adopt", clusterPage + "/complete": "waits for the completion",
		"/ui/volumes/a/accept": "No blocked volume", "/ui/volumes/a/forget": "has not stayed", "/ui/unconfirmed": "No volume needs", "/ui/readmit": "is fenced",
	} {
		wantText(t, b.open(path, url.Values{"confirm": {apitest.ClusterAA}}), says)
		wantNoText(t, b.open(path, nil), `<button class="main">`)
	}
	if n.Count() != before {
		t.Error("a form has changed something")
	}
}

func TestAnUnprotectedVolumeHasANextStep(t *testing.T) {
	t.Parallel()
	n, b := shop(t)
	addPlainVolume(t, n)
	wantText(t, b.open("/ui", nil), apitest.ClusterAA+": 1 volume is not protected", `">Show the causes</a>`)
}

func TestAStepForAShellSaysSo(t *testing.T) {
	t.Parallel()
	n, b := shop(t)
	n.PeerList = []api.Peer{{ID: "vol1", Voter: true, Alive: true, LastIndex: 9}, {ID: "vol2", Voter: true, Alive: true}, {ID: "vol3", Voter: true}}
	n.LoseLeader()
	wantText(t, b.open("/ui", nil), "lockstep state recover CONFIG", "This needs a shell on a host.")
}
