package api_test

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// stop is one request of a tour. Names in braces stand for the ids that earlier
// stops have made.
type stop struct {
	Request string // method and path
	Body    string
	Makes   string // what the id in the answer is called
	Accept  string
	Version string
	Once    string // the idempotency key
	Then    string // work: the services do what they owe; fail: they cannot; finish: the failover ends; leave: and its old site is closed; keep: the answer is a backup for later stops; await: a new deployment waits for an import; move: later stops use its numbers
}

// tours returns the stops of each tour.yaml in api, by file. Together they ask for every
// operation once with success, and for each of its answers other than refusals.
func tours(t *testing.T) map[string][]stop {
	t.Helper()
	all := map[string][]stop{}
	err := filepath.WalkDir(".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != "tour.yaml" {
			return err
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		var stops []stop
		if err := yaml.UnmarshalWithOptions(text, &stops, yaml.Strict()); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		all[file] = stops
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// visit makes a stop, and returns what was asked and answered. It notes the id that
// the answer made. Within is the project in the path, or nothing.
func visit(t *testing.T, n *apitest.Node, h http.Handler, st stop, within string, ids map[string]string) apitest.Exchange {
	t.Helper()
	var pairs []string
	for name, id := range ids {
		pairs = append(pairs, "{"+name+"}", id)
	}
	method, path, _ := strings.Cut(strings.NewReplacer(pairs...).Replace(st.Request), " ")
	if rest, ok := strings.CutPrefix(path, "/v3/"); ok && rest != "" {
		path = "/v3/" + within + rest
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(strings.NewReplacer(pairs...).Replace(st.Body)))
	for name, value := range map[string]string{
		"X-Auth-Token": "admin:" + apitest.Project, "Openstack-Api-Version": "volume " + cmp.Or(st.Version, "3.70"), "X-Lockstep-Deployment": apitest.Deployment, "X-Lockstep-Node": "vol2", "Accept": st.Accept,
		"Content-Type": "application/json", "Idempotency-Key": st.Once,
	} {
		if value != "" {
			r.Header.Set(name, value)
		}
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(leaving{w, cancel}, r)
	got := apitest.Exchange{Method: method, URL: r.URL, Status: w.Code, Header: w.Header(), Answer: w.Body.Bytes()}
	if st.Makes != "" {
		ids[st.Makes] = idIn(t, got.Answer)
	}
	switch st.Then {
	case "keep":
		ids["backup"], ids["bytes"] = base64.StdEncoding.EncodeToString(got.Answer), fmt.Sprint(len(got.Answer))
	case "key": // of a transfer
		ids["key"] = fmt.Sprint(apitest.Answer{Body: got.Answer}.At(t, "transfer", "auth_key"))
	case "await":
		n.AwaitImport(t)
	case "move":
		m := n.Known().Move()
		ids["round"], ids["index"], ids["digest"] = fmt.Sprint(m.Round), fmt.Sprint(m.Index), m.Tally.Digest.String()
	case "upgrade":
		n.Upgraded(t)
	case "offer": // a member has Nova
		n.Offer(t)
	case "mark": // the backup store belongs to another deployment, and fails
		n.Do(t, fsm.ReportBackupStore{Host: "vol2@aa", Store: "backups", Marker: fsm.StoreMarker{Origin: 7}, Error: "no answer"})
	case "site":
		n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "berlin1", Site: "berlin"}})
	case "obey": // a guard confirms its order
		g, _ := n.Known().Guard("c1")
		n.Do(t, fsm.ReportGuard{Host: g.Host, Version: g.Version})
	case "verifiable":
		n.Upgraded(t)
		n.Report(t, apitest.ClusterAA, fsm.Abilities{Verify: true})
	case "drillable":
		n.Drillable(t)
	case "test": // the drill gets to its clean-up
		n.TestDrill(t, fsm.DrilledVolume{ID: "drilled", Problem: "it is damaged"})
	case "stop": // a step of the run fails
		n.FailStep(t)
	case "schedule": // the schedule "nightly" backs up the volume
		ids["scheduled"] = "5c4ed01e-0000-4000-8000-000000000001"
		n.Do(t, fsm.StartScheduledBackup{Schedule: "nightly", VolumeID: ids["volume"], BackupID: ids["scheduled"]})
		n.Locate(t)
	case "encrypt":
		n.Do(t, fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "luks", Name: "luks", Encryption: fsm.Encryption{ID: "e"}}})
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: "encrypted", Size: 1, Host: "solo@bb", VolumeType: "luks", KeyID: "k"}})
		n.Locate(t)
	case "transfer": // of a replicated volume, whose replicas stay unconfirmed
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: "given", ProjectID: "old", Size: 1, Host: "vol1@aa", Replicated: true}})
		n.Locate(t)
		n.Do(t, fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "given", ProjectID: "old"}}, fsm.AcceptTransfer{ID: "t", ProjectID: "new"})
	case "point":
		n.AddTwoDisks(t)
		n.TakePoint(t, "p1", time.Now())
		ids["instance"] = apitest.PointInstance
	case "save":
		n.TrySave(t, "")
	case "return": // the rollback ends
		n.TryRollback(t, "")
		ids["kept"] = n.Known().PointHistory(apitest.ClusterAA, apitest.PointInstance).Rollback.KeepAs
	case "work":
		n.Locate(t)
	case "fail":
		n.End(t, fsm.EndOperation{Error: "no space"})
	case "finish":
		n.Finish(t, "")
	case "leave":
		n.Finish(t, fsm.OldSiteClosed)
	case "ahead": // the storage of solo@bb turns out to be
		n.Do(t, fsm.ReportSites{Host: "solo@bb", Sites: []fsm.SiteReport{
			{BackendID: "default", Identity: "A", Epoch: 9, Claim: 3, InUse: true, SinceEpoch: 9, SinceClaim: 3}, {BackendID: "site-b", Identity: "B"},
		}})
	}
	return got
}

// everyKey is a Barbican that has every key.
type everyKey struct{ api.Barbican }

func (everyKey) Secret(context.Context, string, string) ([]byte, error) { return []byte("key"), nil }

// idIn returns the id of the record that an answer is about, or of the first in a list.
func idIn(t *testing.T, body []byte) string {
	t.Helper()
	var answer obj
	if err := json.Unmarshal(body, &answer); err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	id, ok := answer["id"].(string)
	for _, record := range answer {
		if list, ok := record.([]any); ok && len(list) > 0 {
			record = list[0]
		}
		if inner, isRecord := apitest.AsObj(record)["id"].(string); isRecord && !ok {
			id = inner
		}
	}
	return id
}

// TestATourSeesEveryAnswer holds every operation's answers against the description,
// with the project in the path and without it. Each tour begins with a new node.
//
//race:slow It visits every route.
func TestATourSeesEveryAnswer(t *testing.T) {
	t.Parallel()
	c := apitest.Described(t)
	had := map[string]bool{}
	for file, stops := range tours(t) {
		for _, within := range []string{"", apitest.Project + "/"} {
			n := apitest.NewNode(t)
			n.OnAnswer = func(_ string, body []byte) ([]byte, error) { return body, nil }
			s := apitest.NewServer(t, n, func(cfg *api.Config) {
				cfg.Compute = novatest.New(nil)
				cfg.Barbican = everyKey{}
			})
			h, ids := apitest.Checked(t, s.Handler()), map[string]string{"project": apitest.Project, "deployment": apitest.Deployment}
			for _, st := range stops {
				x := visit(t, n, h, st, within, ids)
				_, pointer := c.Operation(x.URL.Path, x.Method)
				if pointer == "" || x.Status >= 400 {
					t.Errorf("%s: %s %s: got %d %s", file, x.Method, x.URL, x.Status, x.Answer)
				}
				media, _, _ := strings.Cut(x.Header.Get("Content-Type"), ";")
				if len(x.Answer) == 0 {
					media = ""
				}
				had[fmt.Sprintf("%s/responses/%d %s", pointer, x.Status, media)] = true
			}
		}
	}
	for at, op := range c.Operations() {
		method, path, _ := strings.Cut(at, " ")
		for code := range apitest.AsObj(op["responses"]) {
			pointer := "/paths/" + apitest.Escape(path) + "/" + strings.ToLower(method) + "/responses/" + code
			answer, where := c.At(pointer)
			if code >= "304" || strings.HasSuffix(where, "/v3_204") {
				continue // refusals, and those of a request that says not who asks: in other tests
			}
			media := slices.Collect(maps.Keys(apitest.AsObj(answer["content"])))
			if len(media) == 0 || answer["x-lockstep-may-be-empty"] == true {
				media = append(media, "")
			}
			for _, m := range media {
				if !had[pointer+" "+m] {
					t.Errorf("no request made %s answer %s %s; add one to a testdata/tour.yaml", at, code, m)
				}
			}
		}
	}
}
