package keep_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

// leader lets the API and the schedules run on a simulation.
type leader struct {
	api.Node // nil: no request of these histories needs its other methods

	sim *simulation
}

func (l leader) View(fn func(*fsm.State)) <-chan struct{} { return l.sim.ViewFor("", fn) }
func (l leader) Known() *fsm.State                        { return l.sim.Applied() }
func (l leader) Clone() *fsm.State                        { return l.sim.Applied() }
func (l leader) Applied() *fsm.State                      { return l.sim.Applied() }
func (leader) Linearize(context.Context) error            { return nil }
func (leader) Leads() bool                                { return true }
func (leader) LastContact() time.Time                     { return time.Now() }
func (leader) Status() api.Status                         { return api.Status{Node: "node1", Leader: "node1", Ready: true} }

func (l leader) Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error) {
	return l.sim.Propose(ctx, request, cmd)
}

func (l leader) Presence(context.Context) (map[string]api.Presence, error) {
	all := map[string]api.Presence{}
	for _, host := range l.sim.hosts {
		all[host] = api.Presence{Up: true}
	}
	return all, nil
}

// call makes a request as a member of a project, or as the operator. It returns once the members are idle.
func (h *tenantHistory) call(project, method, path, body string, answer any) (status int) {
	r := httptest.NewRequestWithContext(h.Context(), method, path, strings.NewReader(body))
	r.Header.Set("X-Auth-Token", project+":"+project)
	r.Header.Set("OpenStack-API-Version", "volume 3.70")
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	w := httptest.NewRecorder()
	h.api.ServeHTTP(w, r)
	synctest.Wait()
	h.tell("%s: %s %s %s: %d %.160s", project, method, path, body, w.Code, w.Body)
	if w.Code == http.StatusInternalServerError {
		h.fail("crashed: the request has failed in the node")
	}
	if answer != nil && w.Code < http.StatusMultipleChoices {
		h.must(json.Unmarshal(w.Body.Bytes(), answer))
	}
	return w.Code
}

func (h *tenantHistory) mustCall(project, method, path, body string, answer any) {
	if h.call(project, method, path, body, answer) >= http.StatusMultipleChoices {
		h.fail("refused: %s %s", method, path)
	}
}

// memberRequests returns what a member tries, each as often as its weight says.
func memberRequests() (weighted []string) {
	weights := map[string]int{
		`DELETE /v3/backups/BACKUP`: 8,
		`POST /v3/backups/BACKUP/restore {"restore":{"volume_id":"VOLUME"}}`:                4,
		`POST /v3/backups/BACKUP/restore {"restore":{}}`:                                    2,
		`POST /v3/backups/BACKUP/action {"os-force_delete":{}}`:                             1,
		`POST /v3/backups/BACKUP/action {"os-reset_status":{"status":"error"}}`:             1,
		`PUT /v3/backups/BACKUP {"backup":{"name":"other"}}`:                                1,
		`POST /v3/backups {"backup":{"volume_id":"VOLUME"}}`:                                1,
		`POST /v3/backups {"backup":{"volume_id":"VOLUME","incremental":true}}`:             1,
		`POST /v3/backups {"backup":{"volume_id":"VOLUME","snapshot_id":"SNAPSHOT"}}`:       1,
		`DELETE /v3/volumes/VOLUME?cascade=true`:                                            2,
		`DELETE /v3/volumes/VOLUME?force=true`:                                              1,
		`POST /v3/volumes {"volume":{"size":1,"volume_type":"plain"}}`:                      1,
		`POST /v3/volumes {"volume":{"size":1,"volume_type":"plain","backup_id":"BACKUP"}}`: 1,
		`POST /v3/volumes {"volume":{"source_volid":"VOLUME"}}`:                             1,
		`POST /v3/volumes {"volume":{"snapshot_id":"SNAPSHOT"}}`:                            1,
		`POST /v3/volumes/VOLUME/action {"os-reserve":{}}`:                                  1,
		`POST /v3/volumes/VOLUME/action {"os-unreserve":{}}`:                                2,
		`POST /v3/volumes/VOLUME/action {"os-unmanage":{}}`:                                 1,
		`POST /v3/volumes/VOLUME/action {"os-retype":{"new_type":"replicated"}}`:            1,
		`POST /v3/volumes/VOLUME/action {"revert":{"snapshot_id":"SNAPSHOT"}}`:              1,
		`POST /v3/snapshots {"snapshot":{"volume_id":"VOLUME"}}`:                            1,
		`DELETE /v3/snapshots/SNAPSHOT`:                                                     1,
		`DELETE /v1/deleted-backups/BACKUP`:                                                 1,
		`DELETE /v1/deleted-volumes/VOLUME`:                                                 1,
		`DELETE /v1/volume-backups/BACKUP`:                                                  1,
		`DELETE /v1/backup-schedules/often`:                                                 1,
		`PUT /v1/retention {"scope":"none"}`:                                                1,
		`POST /v1/clusters/` + cluster + `/fallbacks {"scope":"all","volume_id":"VOLUME"}`:  1,
	}
	for _, request := range slices.Sorted(maps.Keys(weights)) {
		weighted = append(weighted, slices.Repeat([]string{request}, weights[request])...)
	}
	return weighted
}

// callAsMember makes a few requests about records of any project, deleted ones among them.
func (h *tenantHistory) callAsMember() {
	for range 3 {
		s := h.state()
		v, _ := pick(h.history, slices.AppendSeq(slices.Collect(s.Volumes(0)), s.RetainedVolumes()))
		b, _ := pick(h.history, slices.Collect(s.VolumeBackups(0)))
		sn, _ := pick(h.history, slices.Collect(s.Snapshots(0)))
		project, _ := pick(h.history, tenants())
		request, _ := pick(h.history, memberRequests())
		request = strings.NewReplacer("VOLUME", v.ID, "BACKUP", b.ID, "SNAPSHOT", sn.ID).Replace(request)

		method, rest, _ := strings.Cut(request, " ")
		path, body, _ := strings.Cut(rest, " ")
		h.call(project, method, path, body, nil)
		h.observe()
	}
}

// transferWiped gives a volume to the other project, after its owner has wiped it.
func (h *tenantHistory) transferWiped() {
	v, ok := h.someVolume()
	if !ok || len(h.state().VolumeSnapshots(v.ID)) > 0 { // snapshots are given away with their data
		return
	}
	h.must(writeNumber(v.ProviderLocation, 0))
	var offer struct {
		Transfer struct {
			ID  string `json:"id"`
			Key string `json:"auth_key"`
		} `json:"transfer"`
	}
	h.call(v.ProjectID, http.MethodPost, "/v3/volume-transfers", fmt.Sprintf(`{"transfer":{"volume_id":%q}}`, v.ID), &offer)
	if offer.Transfer.ID == "" {
		return
	}
	taker := tenants()[1-slices.Index(tenants(), v.ProjectID)]
	h.mustCall(taker, http.MethodPost, "/v3/volume-transfers/"+offer.Transfer.ID+"/accept",
		fmt.Sprintf(`{"accept":{"auth_key":%q}}`, offer.Transfer.Key), nil)
}
