package cli_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

var update = flag.Bool("update", false, "rewrite the golden files")

var (
	at     = time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	member = func(host, state string, up bool) client.FailoverMember {
		return client.FailoverMember{Host: host, State: state, Epoch: 2, ActiveBackendID: "site-b", At: at, Up: &up}
	}
	done = client.Failover{
		ID: "f1", Cluster: "dev@files", From: "default", Target: "site-b", Mode: "forced", Phase: "done", Attempt: 2,
		Executor: "node2@files", Reason: "fire", RequestedBy: "admin", RequestedAt: at, FinishedAt: at.Add(1500 * time.Millisecond),
		Epoch: 2, Index: 42,
		Members: []client.FailoverMember{member("node1@files", "switched", true), member("node2@files", "drained", false)},
	}
	failed  = client.Failover{ID: "f2", Cluster: "dev@files", From: "default", Target: "site-b", Mode: "forced", Phase: "failed", Error: "the array is on fire", Index: 9}
	partial = client.Failover{
		ID: "f3", Cluster: "dev@files", From: "default", Target: "site-b", Phase: "done", Epoch: 2, Results: client.FailoverResults{Staged: 3, Failed: 1},
		Members: []client.FailoverMember{{Host: "node1@files", State: "error", Error: "no answer", Up: new(true)}},
	}
	running = client.Failover{
		ID: "f4", Cluster: "dev@files", From: "default", Target: "site-b", Phase: "promoting", Executor: "node1@files", Attempt: 1, Index: 3,
		Members: []client.FailoverMember{member("node1@files", "drained", true)},
	}
	truth = client.Cluster{
		Name: "dev@files", Binary: "cinder-volume", Epoch: 2, ActiveBackendID: "site-b", ReplicationStatus: "failed-over",
		Disabled: true, DisabledReason: "failed-over", Targets: []string{"site-b", "site-c"}, NotReady: []string{}, Index: 42,
		Sites: []client.StorageSite{
			{BackendID: "default", Identity: "DIZD", Epoch: 1, Claim: 1, Volumes: 2, SeenAt: at, SeenBy: "node1@files", BoundBy: "node1@files"},
			{BackendID: "site-b", Identity: "2CTJ", InUse: true, SeenAt: at, SeenBy: "node2@files", BoundBy: "node1@files"},
		},
		OldSites: []client.OldSite{{BackendID: "default", State: "open", Message: "site default is back and still writable: the cluster is closing it", Owner: "node1@files", LeftAt: at}},
		Replication: []client.Replication{
			{BackendID: "default", Error: "site default: no such directory", SeenBy: "node1@files", Age: "2s"},
			{BackendID: "site-c", Reachable: true, Healthy: true, Lag: "200ms", SeenBy: "node1@files", Age: "2s"},
		},
		Members: []client.ClusterMember{
			{
				Host: "node1@files", Node: "node1", Up: new(true), State: "current", Age: "3s", Disabled: true, DisabledReason: "failed-over",
				Committed: client.Site{Epoch: 2, ActiveBackendID: "site-b"}, Reported: client.Report{Epoch: 2, ActiveBackendID: "site-b", At: at},
			},
			{
				Host: "node2@files", Node: "node2", Up: new(false), State: "down", Age: "1m0s",
				Committed: client.Site{Epoch: 2, ActiveBackendID: "site-b"}, Reported: client.Report{Epoch: 1, ActiveBackendID: "default", At: at},
			},
		},
	}
	volume = client.Volume{
		ID: "4eced89d-35d6-4e54-8510-6556139e31bb", Name: "db", Size: 2, Status: "available", VolumeType: "replicated",
		ReplicationStatus: "failed-over", ClusterName: "dev@files", Host: "node1@files", CreatedAt: "2026-11-22T12:00:00.000000",
	}
)

// cannedAPI answers requests with fixed documents.
type cannedAPI struct{ *http.ServeMux }

func (mux cannedAPI) says(pattern string, status int, body any) {
	mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body)
	})
}

// lacks answers that an object of some kind does not exist.
func (mux cannedAPI) lacks(pattern, kind, detail string) {
	mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
		setCause(w, client.CodeNotFound, kind)
		w.WriteHeader(http.StatusNotFound)
		_ = json.NewEncoder(w).Encode(refusalBody(http.StatusNotFound, "not_found", detail))
	})
}

// setCause sets the headers with which a node explains a refusal.
func setCause(w http.ResponseWriter, cause, subject string) {
	w.Header().Set(client.HeaderErrorCause, cause)
	w.Header().Set(client.HeaderErrorSubject, subject)
}

type jsonObject map[string]any

func refusalBody(status int, code, detail string) jsonObject {
	return jsonObject{"status": status, "code": code, "detail": detail}
}

// node serves the API of a deployment of two nodes after a failover.
func node(t *testing.T) string {
	t.Helper()
	mux := cannedAPI{http.NewServeMux()}
	mux.addDeployment()
	mux.addVolumes()
	mux.addAdministration()
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

func (mux cannedAPI) addDeployment() {
	for _, f := range []client.Failover{done, failed, partial, running} {
		mux.says("GET /v1/failovers/"+f.ID, 200, f)
	}
	mux.HandleFunc("GET /v1/failovers", func(w http.ResponseWriter, r *http.Request) {
		list := []client.Failover{failed, done}
		if r.URL.Query().Get("cluster") == "nope" {
			list = nil
		}
		_ = json.NewEncoder(w).Encode(jsonObject{"failovers": list})
	})
	mux.lacks("GET /v1/failovers/none", client.SubjectFailover, `failover "none" could not be found`)
	mux.says("POST /v1/failovers/f1/abort", 409, refusalBody(409, "conflict", "failover f1 is done already"))
	mux.HandleFunc("POST /v1/failovers", request)
	mux.says("GET /v1/clusters", 200, jsonObject{"clusters": []client.Cluster{truth}})
	mux.says("GET /v1/clusters/dev@files", 200, truth)
	mux.says("POST /v1/clusters/dev@files/reprotect", 409, refusalBody(409, "conflict", "site default is still writable"))
	mux.says("GET /v1/clusters/nope", 404, refusalBody(404, "not_found", `cluster "nope" could not be found`))
	mux.says("GET /v1/status", 200, client.Status{
		Node: "node1", Deployment: "dev-1", Version: "v1", Leader: "node1", Leading: true, LastContact: "20ms", Term: 3, AppliedIndex: 42, CommitIndex: 42,
		Ready: true, Clusters: 1, Services: 2, Volumes: 1, FailureTolerance: 1, UnfinishedFailovers: []string{"f4"},
	})
	mux.says("GET /v1/peers", 200, jsonObject{"peers": []client.Peer{
		{ID: "node1", Raft: "h:1", Dialled: "h:1", API: "http://h:2", Gossip: "h:3", Suffrage: "voter", Site: "north", Leader: true, Alive: true, Version: "v1", Format: 1},
		{
			ID: "node2", Raft: "i:1", Dialled: "j:1", Error: "raft peer node2 at j:1: connection refused", API: "http://i:2", Gossip: "i:3", Suffrage: "nonvoter", NoVote: "does not answer", Version: "v1", Format: 1,
		},
	}})
	configured := client.AutopilotRules{Voters: 7, ReplaceVoterAfter: "10s", RemoveNodeAfter: "0s"}
	mux.says("GET /v1/autopilot", 200, client.Autopilot{AutopilotRules: configured, Set: []string{"remove_node_after"}, Node: "node1", Configured: configured})
	mux.HandleFunc("PUT /v1/autopilot", setAutopilot)
	mux.says("GET /v1/upgrade", 200, client.Upgrade{Finalized: 1, Next: 2, Nodes: []client.NodeFormat{
		{ID: "node1", Version: "v2", Format: 2, Alive: true}, {ID: "node2", Version: "v1", Format: 1, Alive: true, Problem: "install the new release"}, {ID: "node3"},
	}})
	mux.says("POST /v1/upgrade/finalize", 409, refusalBody(409, "conflict", "install the new release"))
	mux.says("GET /v3/clusters/detail", 200, jsonObject{"clusters": []client.ClusterSummary{{
		Name: "dev@files", State: "up", Status: "disabled", DisabledReason: "failed-over", NumHosts: 2, NumDownHosts: 1,
		ReplicationStatus: "failed-over", ActiveBackendID: "site-b",
	}}})
	mux.says("GET /v3/os-services", 200, jsonObject{"services": []client.Service{
		{Host: "node1@files", Binary: "cinder-volume", Cluster: "dev@files", Status: "enabled", State: "up", ReplicationStatus: "enabled"},
	}})
}

func (mux cannedAPI) addVolumes() {
	mux.says("GET /v3/volumes/detail", 200, jsonObject{"volumes": []client.Volume{volume}})
	mux.says("GET /v3/volumes/"+volume.ID, 200, jsonObject{"volume": volume})
	mux.says("GET /v1/volumes/"+volume.ID, 200, client.VolumeProblem{ID: volume.ID, Status: volume.Status})
	mux.HandleFunc("POST /v3/volumes", func(w http.ResponseWriter, r *http.Request) {
		var body struct{ Volume client.VolumeRequest }
		_ = json.NewDecoder(r.Body).Decode(&body)
		if body.Volume.VolumeType == "nope" {
			setCause(w, client.CodeNotFound, client.SubjectVolumeType)
			w.WriteHeader(http.StatusNotFound)
			_ = json.NewEncoder(w).Encode(jsonObject{"itemNotFound": jsonObject{"code": 404, "message": "Volume type with name nope could not be found."}})
			return
		}
		_ = json.NewEncoder(w).Encode(jsonObject{"volume": volume})
	})
	mux.says("POST /v3/volumes/"+volume.ID+"/action", 202, nil)
	mux.says("DELETE /v3/volumes/"+volume.ID, 202, nil)
	mux.says("GET /v3/snapshots/detail", 200, jsonObject{"snapshots": []client.Snapshot{{ID: "s1", Name: "snap", VolumeID: volume.ID, Size: 2, Status: "available"}}})
	mux.says("POST /v3/snapshots", 202, jsonObject{"snapshot": client.Snapshot{ID: "s1", VolumeID: volume.ID, Size: 2, Status: "creating"}})
}

func (mux cannedAPI) addAdministration() {
	mux.HandleFunc("PUT /v3/os-services/freeze", func(w http.ResponseWriter, r *http.Request) {
		var body client.Subject
		_ = json.NewDecoder(r.Body).Decode(&body)
		if body.Cluster+body.Host == "nope@x" {
			setCause(w, client.CodeNotFound, "")
			w.WriteHeader(http.StatusBadRequest)
			_ = json.NewEncoder(w).Encode(jsonObject{"badRequest": jsonObject{"code": 400, "message": "No service found with cluster=nope@x"}})
		}
	})
	mux.says("PUT /v3/os-services/thaw", 503, refusalBody(503, "no_leader", "there is no leader"))
	mux.says("PUT /v3/clusters/enable", 200, nil)
	mux.says("GET /v1/failovers/old", 200, client.Failover{ID: "old", Cluster: "dev@files", From: "default", Phase: "aborted"})
	mux.says("DELETE /v1/clusters/nope/sites/x", 404, refusalBody(404, "not_found", `cluster "nope" could not be found`))
	mux.lacks("DELETE /v1/clusters/dev@files/sites/nope", client.SubjectSite, "no such site")
	mux.lacks("DELETE /v1/peers/nope", client.SubjectNode, `node "nope" could not be found`)
	mux.says("GET /v3/types", 200, jsonObject{"volume_types": []jsonObject{
		{"id": "t1", "name": "replicated", "is_public": true, "extra_specs": jsonObject{"replication_enabled": "<is> True"}},
		{"id": "t2", "name": "ordinary", "is_public": true, "extra_specs": jsonObject{}},
	}})
	mux.HandleFunc("POST /v3/types", func(w http.ResponseWriter, r *http.Request) {
		var body map[string]jsonObject
		_ = json.NewDecoder(r.Body).Decode(&body)
		body["volume_type"]["id"] = "t3"
		_ = json.NewEncoder(w).Encode(body)
	})
	mux.says("GET /v3/os-quota-sets/shop", 200, jsonObject{"quota_set": jsonObject{
		"id": "shop", "volumes": client.Quota{Limit: 50, InUse: 3}, "gigabytes": client.Quota{Limit: -1, InUse: 7}, "volumes_gold": client.Quota{Limit: -1},
	}})
	mux.says("PUT /v3/os-quota-sets/shop", 200, nil)
	mux.says("DELETE /v3/os-quota-sets/shop", 200, nil)
	mux.says("PUT /v3/os-services/get-log", 200, jsonObject{"log_levels": []jsonObject{{"host": "node1@files", "binary": "cinder-volume", "levels": jsonObject{"lockstep": "INFO"}}}})
	mux.says("PUT /v3/os-services/set-log", 202, nil)
	for _, pattern := range []string{
		"PUT /v3/os-services/enable", "PUT /v3/os-services/disable", "PUT /v3/os-services/disable-log-reason", "DELETE /v1/services/node2@files",
		"DELETE /v1/clusters/dev@files", "DELETE /v1/clusters/dev@files/sites/site-c", "DELETE /v1/peers/node2", "POST /v1/peers/node2/promote", "POST /v1/peers/node2/demote", "POST /v1/peers/node2/lead", "DELETE /v3/snapshots/s1",
		"DELETE /v1/volumes/" + volume.ID + "/sites/default",
	} {
		mux.says(pattern, 200, nil)
	}
	mux.says("POST /v1/peers", 200, jsonObject{"id": "node4"})
	mux.says("PUT /v3/clusters/disable", 500, refusalBody(500, "internal", "broken"))
	mux.says("GET /v1/protection", 403, refusalBody(403, "forbidden", "the policy does not allow that"))
}

// request answers according to the name of the cluster. n@b is a standalone member.
func request(w http.ResponseWriter, r *http.Request) {
	var asked client.FailoverRequest
	_ = json.NewDecoder(r.Body).Decode(&asked)
	status, body := http.StatusAccepted, any(map[string]client.Failover{
		"home@b": {ID: "f5", Cluster: "home@b", From: "site-b", Target: "site-b", Phase: "done", Epoch: 2},
		"done@b": done, "failed@b": failed, "partial@b": partial, "running@b": running, "": {ID: "f1", Host: asked.Host, Target: asked.BackendID, Phase: "draining"},
	}[asked.Cluster])
	switch asked.Cluster {
	case "n@b":
		status, body = http.StatusNotFound, map[string]any{"code": "not_found", "detail": `cluster or host "n@b" could not be found`}
	case "busy@b":
		setCause(w, client.CodeFailingOver, "f4")
		status, body = http.StatusConflict, map[string]any{"code": "failing_over", "detail": "failover f4 is promoting"}
	}
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}

// setAutopilot answers with what was asked for. The configuration gives the other rules.
func setAutopilot(w http.ResponseWriter, r *http.Request) {
	var asked client.AutopilotChange
	_ = json.NewDecoder(r.Body).Decode(&asked)
	now := client.Autopilot{Voters: 7, ReplaceVoterAfter: "10s", RemoveNodeAfter: "48h0m0s", Set: []string{}, Node: "node1"}
	if asked.Voters != nil {
		now.Voters, now.Set = *asked.Voters, []string{"voters"}
	}
	if now.Voters > 7 {
		w.WriteHeader(http.StatusBadRequest)
		_ = json.NewEncoder(w).Encode(map[string]any{"status": 400, "code": "invalid", "detail": "voters must be 1..7, not 9"})
		return
	}
	_ = json.NewEncoder(w).Encode(now)
}

// run runs one command and returns its exit code and output.
func run(t *testing.T, addr string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, err bytes.Buffer
	code = cli.Main(t.Context(), cli.Process{
		Args: append([]string{"--addr", addr}, args...), In: strings.NewReader(""), Out: &out, Err: &err, Release: "v1.2.3",
	})
	return code, out.String(), err.String()
}

// The golden files hold the output that people and scripts read.
func TestGolden(t *testing.T) {
	t.Parallel()
	addr := node(t)
	for _, line := range []string{
		"cluster list", "cluster list -o json", "cluster show dev@files", "cluster show dev@files -o json", "cluster show dev@files -o yaml",
		"cluster enable dev@files", "node member list", "node member list -o json", "node list", "node list -o json", "node add node4", "node add node4 -o json", "node quorum show", "node quorum show -o json",
		"cluster site list", "cluster site list -o json", "volume type list", "volume type list -o json", "volume type create gold --replicated", "node log-level list", "node log-level set debug",
		"history failovers list", "history failovers list -o json", "history failovers show f1", "history failovers show f1 -o json", "history failovers watch f1", "history failovers watch f1 -o json",
		"failover done@b site-b --yes", "failover done@b site-b --yes -o json", "cluster freeze dev@files",
		"volume list", "volume list -o json", "volume show db", "volume show db -o json", "volume create --size 2 --wait", "volume delete db",
		"volume extend db 3", "volume snapshot list", "volume snapshot list -o json", "volume snapshot create db --name x",
		"status", "status --verbose", "status -o json", "help", "help all", "upgrade status", "upgrade status -o json",
		"node autopilot get", "node autopilot get -o json",
		"node autopilot set --voters 1 --remove-node-after default --reason x", "node autopilot set --voters 2", "failover --help", "volume quota show shop", "volume quota show shop -o json", "volume quota set shop volumes=50",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			code, stdout, stderr := run(t, addr, strings.Fields(line)...)
			if code != term.ExitDone {
				t.Fatalf("exit code %d: %s", code, stderr)
			}
			golden(t, line, stdout+progressOnly(stderr))
		})
	}
}

// Commands that change something have no record to show, but print a document all the same.
func TestChangesAreDocuments(t *testing.T) {
	t.Parallel()
	addr := node(t)
	for _, line := range []string{
		"cluster freeze dev@files", "cluster enable dev@files", "cluster remove dev@files -y", "node member enable node2@files", "node member disable node2@files",
		"node member remove node2@files -y", "node add h:3", "node remove node2 -y", "node promote node2", "node demote node2", "node transfer node2",
		"cluster site forget dev@files site-c -y", "node log-level set debug", "volume snapshot delete s1",
		"volume delete db", "volume extend db 3", "volume forget db default -y", "config example", "volume quota reset shop",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			for _, format := range []string{"json", "yaml"} {
				code, stdout, stderr := run(t, addr, append(strings.Fields(line), "-o", format)...)
				var document map[string]any
				if err := yaml.Unmarshal([]byte(stdout), &document); code != term.ExitDone || err != nil || len(document) == 0 {
					t.Errorf("%s: exit code %d, %v: %s%s", format, code, err, stdout, stderr)
				}
				if format == "json" && !json.Valid([]byte(stdout)) {
					t.Errorf("not JSON: %s", stdout)
				}
			}
		})
	}
}

// progressOnly strips the elapsed times from standard error.
func progressOnly(stderr string) string {
	var out strings.Builder
	for line := range strings.Lines(stderr) {
		if _, rest, timed := strings.Cut(line, "s  "); timed {
			line = "T  " + rest
		}
		out.WriteString(line)
	}
	return out.String()
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", strings.NewReplacer(" ", "_", "@", "-", "--", "").Replace(name)+".golden")
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("%s differs (run with -update and look at the difference)\n--- got\n%s--- want\n%s", path, got, want)
	}
}
