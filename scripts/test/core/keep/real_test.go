//go:build keep

package keep_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

var bin = flag.String("bin", "", "the program lockstep")

// patience bounds every wait for the agent.
const patience = time.Minute

// TestReal gives two histories of three to the file driver.
func TestReal(t *testing.T) {
	t.Parallel()
	example, err := filepath.Abs("../../../../driverhost/python/example.py")
	if err != nil {
		t.Fatal(err)
	}
	for seed := *first; seed < *first+*histories; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			sites := storageIn(t, "/var/tmp") // on tmpfs, a planned failover would skip no file
			a := &agent{t: t, sites: sites, keys: map[string]string{}, driver: "file", options: "options: {replication_interval: 300ms, ", round: 700 * time.Millisecond}
			if seed%3 == 0 {
				a.driver, a.options, a.round = example, "targets: [site-b, site-c], options: {", 2500*time.Millisecond
			}
			a.found()
			defer a.kill()
			h := newHistory(t, seed, a, sites)
			h.full = a.driver == "file"
			if seed%2 == 0 {
				h.retainAll()
			}
			h.run()
		})
	}
}

// agent is a deployment of one real node.
type agent struct {
	t       *testing.T
	sites   *storage
	driver  string
	options string // of the backend, up to the sites
	round   time.Duration

	api       string
	client    *client.Client
	process   *exec.Cmd
	project   string // of requests, unless it is the first
	groupType string
	keys      map[string]string // of transfers, by id
}

func (a *agent) must(err error) {
	a.t.Helper()
	if err != nil {
		log, _ := os.ReadFile(a.file("log"))
		a.t.Fatalf("%v\n%s", err, log[max(0, len(log)-4000):])
	}
}

func (a *agent) file(name string) string { return filepath.Join(a.sites.dir, name) }

func (a *agent) found() {
	port, err := freeport.Find(a.t.Context(), 3)
	a.must(err)
	paths, err := json.Marshal(a.sites.paths())
	a.must(err)
	a.api = fmt.Sprint("127.0.0.1:", port)
	a.must(os.WriteFile(a.file("config"), fmt.Appendf(nil, `node: node1
deployment: %s
data_dir: %s
bootstrap_expect: 1
failover: {attempts: 3, backoff: 100ms}
api: {listen: %q}
raft: {listen: "127.0.0.1:%d"}
gossip: {listen: "127.0.0.1:%d"}
backends: [{name: files, cluster: %s, driver: %s, %ssites: %s}}]
`, name, a.file("data"), a.api, port+1, port+2, cluster, a.driver, a.options, paths), 0o600))
	a.client, err = client.New([]string{a.api}, client.Options{User: "admin", Project: "p", Patience: patience})
	a.must(err)
	a.start()
	a.await(func(s *fsm.State) bool { _, ok := s.Cluster(cluster); return ok && s.Format() > 1 })
	_, err = a.client.SetRetention(a.t.Context(), client.Retention{Scope: string(fsm.RetainNone)}) // until a history turns it on
	a.must(err)
	a.must(a.client.EnsureVolumeType(a.t.Context(), "replicated", map[string]string{"replication_enabled": "<is> True"}))
	a.must(a.client.EnsureVolumeType(a.t.Context(), "plain", nil))
	_, err = a.send(http.MethodPut, "os-quota-sets/p", `{"quota_set": {"volumes": -1, "snapshots": -1, "groups": -1}}`)
	a.must(err)
	a.groupType, err = a.post("group_types", `{"group_type": {"name": "g", "group_specs": {"group_replication_enabled": "<is> True"}}}`)
	a.must(err)
}

// start starts the agent, and waits until it answers.
func (a *agent) start() {
	log, err := os.OpenFile(a.file("log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	a.must(err)
	a.process = exec.CommandContext(a.t.Context(), *bin, "agent", "--config", a.file("config"))
	a.process.Stdout, a.process.Stderr = log, log
	a.must(errors.Join(a.process.Start(), log.Close()))
	poll(patience, 50*time.Millisecond, func() bool { err = a.client.SaveSnapshot(a.t.Context(), io.Discard); return err == nil })
	a.must(err)
}

func (a *agent) kill() {
	_ = a.process.Process.Kill() // it may have ended
	_ = a.process.Wait()         // it reports the signal
}

func (a *agent) state() *fsm.State {
	var backup bytes.Buffer
	a.must(a.client.SaveSnapshot(a.t.Context(), &backup))
	_, s, err := fsm.ReadBackup(&backup)
	a.must(err)
	return s
}

func (a *agent) await(holds func(*fsm.State) bool) bool {
	return poll(patience, 100*time.Millisecond, func() bool { return holds(a.state()) })
}

func poll(within, every time.Duration, holds func() bool) bool {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for end := time.Now().Add(within); !holds(); <-tick.C {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// replicate lets the time of a round pass. No check depends on how far replication has got.
func (a *agent) replicate() { <-time.After(a.round) }

// send makes a request of Cinder's API, and returns the id in the answer, if any.
func (a *agent) send(method, path, body string) (id string, err error) {
	ctx, cancel := context.WithTimeout(a.t.Context(), patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+a.api+"/v3/"+path, bytes.NewBufferString(body))
	a.must(err)
	req.Header = http.Header{"X-Auth-Token": {"admin:" + cmp.Or(a.project, "p")}, "Content-Type": {"application/json"}, "Openstack-Api-Version": {"volume 3.70"}}
	res, err := http.DefaultClient.Do(req)
	a.must(err)
	text, err := io.ReadAll(res.Body)
	a.must(errors.Join(err, res.Body.Close()))
	if res.StatusCode >= http.StatusBadRequest {
		return "", fmt.Errorf("%s: %s", res.Status, text)
	}
	var answer map[string]struct {
		ID  string
		Key string `json:"auth_key"`
	}
	_ = json.Unmarshal(text, &answer) // most answers are empty
	for _, made := range answer {
		id, a.keys[made.ID] = made.ID, made.Key
	}
	return id, nil
}

func (a *agent) post(path, format string, args ...any) (id string, err error) {
	return a.send(http.MethodPost, path, fmt.Sprintf(format, args...))
}

// as returns the agent for the requests of a project.
func (a *agent) as(project string) *agent {
	other := *a
	other.project = project
	return &other
}

func (a *agent) create(v *fsm.Volume) (id string, err error) {
	fields := map[string]any{"size": v.Size, "volume_type": v.VolumeType, "group_id": v.GroupID, "source_volid": v.SourceVolumeID, "snapshot_id": v.SnapshotID}
	maps.DeleteFunc(fields, func(_ string, value any) bool { return value == "" })
	body, err := json.Marshal(fields)
	a.must(err)
	return a.as(v.ProjectID).post("volumes", `{"volume": %s}`, body)
}

func (a *agent) do(cmd fsm.Command) (id string, err error) {
	ctx := a.t.Context()
	switch c := cmd.(type) {
	case fsm.CreateVolume:
		return a.create(&c.Volume)
	case fsm.CreateGroup:
		return a.post("groups", `{"group": {"group_type": %q, "volume_types": ["replicated"]}}`, a.groupType)
	case fsm.SetGroupReplication:
		return a.post("groups/"+c.ID+"/action", `{"enable_replication": {}}`)
	case fsm.CreateSnapshot:
		return a.as(c.Snapshot.ProjectID).post("snapshots", `{"snapshot": {"volume_id": %q}}`, c.Snapshot.VolumeID)
	case fsm.DeleteSnapshot:
		return a.send(http.MethodDelete, "snapshots/"+c.ID, "")
	case fsm.RevertVolume:
		return a.post("volumes/"+c.ID+"/action", `{"revert": {"snapshot_id": %q}}`, c.SnapshotID)
	case fsm.UnmanageSnapshot:
		return a.post("snapshots/"+c.ID+"/action", `{"os-unmanage": {}}`)
	case fsm.ManageSnapshot:
		return a.post("manageable_snapshots", `{"snapshot": {"volume_id": %q, "ref": {"source-name": %q}}}`, c.Snapshot.VolumeID, c.Snapshot.Reference)
	case fsm.CreateGroupSnapshot:
		return a.post("group_snapshots", `{"group_snapshot": {"group_id": %q}}`, c.GroupSnapshot.GroupID)
	case fsm.CopyGroup:
		if c.Group.GroupSnapshotID != "" {
			return a.post("groups/action", `{"create-from-src": {"group_snapshot_id": %q}}`, c.Group.GroupSnapshotID)
		}
		return a.post("groups/action", `{"create-from-src": {"source_group_id": %q}}`, c.Group.SourceGroupID)
	case fsm.CreateTransfer:
		return a.as(c.Transfer.ProjectID).post("volume-transfers", `{"transfer": {"volume_id": %q}}`, c.Transfer.VolumeID)
	case fsm.AcceptTransfer:
		return a.as(c.ProjectID).post("volume-transfers/"+c.ID+"/accept", `{"accept": {"auth_key": %q}}`, a.keys[c.ID])
	case fsm.RetypeVolume:
		return a.post("volumes/"+c.ID+"/action", `{"os-retype": {"new_type": %q}}`, c.Type)
	case fsm.ExtendVolume:
		return "", a.client.ExtendVolume(ctx, c.ID, c.Size)
	case fsm.DeleteVolume:
		return a.send(http.MethodDelete, "volumes/"+c.ID+"?cascade=true", "")
	case fsm.DeleteGroup:
		return a.post("groups/"+c.ID+"/action", `{"delete": {"delete-volumes": true}}`)
	case fsm.SetRetention:
		_, err = a.client.SetRetention(ctx, client.Retention{Scope: string(c.Policy.Scope)})
		return "", err
	case fsm.UndeleteVolume:
		return "", a.client.RestoreDeletedVolume(ctx, c.ID)
	case fsm.PurgeVolume:
		return "", a.client.PurgeDeletedVolume(ctx, c.ID)
	case fsm.SetClusterDisabled:
		return "", a.client.EnableCluster(ctx, cluster)
	case fsm.AdoptCluster:
		return "", a.client.AdoptCluster(ctx, cluster, cluster, fmt.Sprintf("%s %d %d", c.ActiveBackendID, c.Epoch, c.Claim))
	case fsm.ReprotectSite:
		_, err = a.client.Discard(ctx, client.DiscardRequest{Cluster: cluster, Site: c.BackendID, Force: true}, "") // the log has no rule about serving
		return "", err
	case fsm.RequestDrill:
		r, err := a.client.RequestDrill(ctx, client.DrillRequest{Cluster: cluster, BackendID: c.Target, Keep: c.Options.Keep.String()}, "")
		return r.ID, err
	case fsm.CancelRun:
		_, err = a.client.CancelRun(ctx, c.ID)
		return "", err
	case fsm.DiscardAside:
		_, err = a.client.Discard(ctx, client.DiscardRequest{Cluster: cluster, Site: c.BackendID, Mark: c.Mark, Force: true}, "")
		return "", err
	}
	return "", fmt.Errorf("no request makes %T", cmd)
}

// failOver kills the agent as soon as it has claimed the promotion, and starts it again.
func (a *agent) failOver(cmd fsm.RequestFailover, crash func()) (string, error) {
	ctx := a.t.Context()
	f, err := a.client.RequestFailover(ctx, client.FailoverRequest{Cluster: cluster, Group: cmd.Group, BackendID: cmd.Target, Mode: string(cmd.Mode), AllowWorkingSite: true}, "")
	for err == nil && crash != nil && !f.Finished() {
		if slices.ContainsFunc(f.Attempts, func(one client.Attempt) bool { return one.ClaimIndex != 0 }) {
			a.reboot(crash)
			break
		}
		f, err = a.client.WaitFailover(ctx, f.ID, f.Index, time.Second)
	}
	return f.ID, err
}

// restart starts the agent, and waits until the state no longer shows the reports of the last one.
func (a *agent) restart() {
	began := fsm.TimeOf(time.Now())
	a.start()
	a.await(func(s *fsm.State) bool {
		cl, _ := s.Cluster(cluster)
		_, ahead := s.Ahead(cluster)
		_, moving := s.Unfinished(cluster)
		svc, _ := s.Service("node1@files")
		return ahead || moving || cl.Held || a.sites.lost[cl.ActiveBackendID] || svc.Reported.At > began
	})
}

func (a *agent) reboot(meanwhile func()) {
	a.kill()
	meanwhile()
	a.restart()
}

func (a *agent) restore(backup []byte) error {
	return a.client.RestoreSnapshot(a.t.Context(), bytes.NewReader(backup), name, "")
}

func (a *agent) refound(backup []byte) {
	a.kill()
	a.must(errors.Join(os.RemoveAll(a.file("data")), os.Mkdir(a.file("data"), 0o700), os.WriteFile(a.file("backup"), backup, 0o600)))
	if out, err := exec.CommandContext(a.t.Context(), *bin, "state", "restore", a.file("backup"), a.file("config"), "--yes").CombinedOutput(); err != nil {
		a.must(fmt.Errorf("%w: %s", err, out))
	}
	a.restart()
}
