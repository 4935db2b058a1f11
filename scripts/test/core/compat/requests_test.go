//go:build compat

package compat_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/google/uuid"
)

// The requests are plain JSON, because api/client changes together with the server.
type object = map[string]any

// at returns the value below some keys of decoded JSON, or nil.
func at(value any, keys ...string) any {
	for _, key := range keys {
		fields, _ := value.(object)
		value = fields[key]
	}
	return value
}

func text(value any, keys ...string) string {
	s, _ := at(value, keys...).(string)
	return s
}

func list(value any, keys ...string) []any {
	l, _ := at(value, keys...).([]any)
	return l
}

func fields(value any, keys ...string) object {
	o, _ := at(value, keys...).(object)
	return o
}

// answerWithin bounds one request.
const answerWithin = 15 * time.Second

type request struct {
	method, path string
	body         object
	key          string // idempotency key
}

// send sends a request to one node. Any status but a success is an error.
func (d *deployment) send(n *node, r request) ([]byte, error) {
	var body bytes.Buffer
	if r.body != nil {
		if err := json.NewEncoder(&body).Encode(r.body); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(d.Context(), r.method, "https://"+n.address(0)+r.path, &body)
	if err != nil {
		return nil, err
	}
	req.Host = "lockstep" // the links in answers then name no node
	req.Header.Set("X-Auth-Token", d.token)
	req.Header.Set("OpenStack-API-Version", "volume 3.70")
	req.Header.Set("Content-Type", "application/json")
	if r.key != "" {
		req.Header.Set("Idempotency-Key", r.key)
	}
	resp, err := d.https.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: %s %s: %s: %s", n.name, r.method, r.path, resp.Status, bytes.TrimSpace(answer))
	}
	return answer, err
}

// ask sends a request to the next running node, and decodes the answer.
func (d *deployment) ask(r request) (decoded any, err error) {
	nodes := d.running()
	answer, err := d.send(nodes[d.asked.Add(1)%int64(len(nodes))], r)
	if err == nil && len(answer) > 0 {
		err = json.Unmarshal(answer, &decoded)
	}
	return decoded, err
}

func (d *deployment) read(path string) (any, error) {
	return d.ask(request{method: http.MethodGet, path: path})
}

// retry repeats a request until a node accepts it. A change happens once, because it has a key.
func (d *deployment) retry(r request) (answer any, err error) {
	if r.key == "" && r.method != http.MethodGet {
		r.key = uuid.NewString()
	}
	err = d.eventually("a node accepts "+r.method+" "+r.path, func() (err error) {
		answer, err = d.ask(r)
		return err
	})
	return answer, err
}

// do is like retry, for the test's own goroutine.
func (d *deployment) do(method, path string, body object) any {
	d.Helper()
	answer, err := d.retry(request{method: method, path: path, body: body})
	must(d.T, err)
	return answer
}

// reaches waits until a field of a volume, snapshot or group has a value.
func (d *deployment) reaches(kind, id, field string, want any) error {
	return d.eventually(fmt.Sprintf("%s %s has %s %v", kind, id, field, want), func() error {
		answer, err := d.read("/v3/" + kind + "s/" + id)
		if got := at(answer, kind, field); err == nil && fmt.Sprint(got) != fmt.Sprint(want) {
			err = fmt.Errorf("%s %v", field, got)
		}
		return err
	})
}

// tryCreate creates a volume, snapshot or group, and returns its id once it is available.
func (d *deployment) tryCreate(kind string, values object) (string, error) {
	answer, err := d.retry(request{method: http.MethodPost, path: "/v3/" + kind + "s", body: object{kind: values}})
	if err != nil {
		return "", err
	}
	id := text(answer, kind, "id")
	return id, d.reaches(kind, id, "status", "available")
}

func (d *deployment) create(kind string, values object) string {
	d.Helper()
	id, err := d.tryCreate(kind, values)
	must(d.T, err)
	return id
}

// attempt requests a failover, and returns it once it has ended.
func (d *deployment) attempt(site, mode string) (failover any) {
	d.Helper()
	asked := object{"cluster": cluster, "backend_id": site, "mode": mode, "reason": "Übung"}
	if mode == "forced" {
		asked["allow_working_site"] = true
	}
	if d.allowsAttached {
		asked["allow_attached_volume"] = true
	}
	id := text(d.do(http.MethodPost, "/v1/failovers", asked), "id")
	d.await("the failover to "+site+" ends", func() (err error) {
		failover, err = d.read("/v1/failovers/" + id)
		if err == nil && at(failover, "finished_at") == nil {
			err = fmt.Errorf("failover %v", failover)
		}
		return err
	})
	return failover
}

// failOver moves the cluster to a site, enables it there, and returns the id of the failover.
func (d *deployment) failOver(site, mode string) string {
	d.Helper()
	failover := d.attempt(site, mode)
	if text(failover, "phase") != "done" {
		d.Fatalf("the failover to %s is not done: %v", site, failover)
	}
	d.active = site
	d.await("all nodes serve at "+site, d.serves)
	d.do(http.MethodPut, "/v3/clusters/enable", object{"name": cluster})
	return text(failover, "id")
}
