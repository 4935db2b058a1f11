package api_test

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// try is a request that is sent twice with one key.
type try struct {
	before    func(t *testing.T, n *apitest.Node, c *apitest.Client) (path string) // empty: path
	method    string
	path      string
	body      any
	meanwhile func(t *testing.T, n *apitest.Node, c *apitest.Client)
	want      int // of both answers
	id        []any
}

// made creates a record and returns the path to it.
func made(noun, one string, body any, suffix string) func(*testing.T, *apitest.Node, *apitest.Client) string {
	return func(t *testing.T, n *apitest.Node, c *apitest.Client) string {
		t.Helper()
		got := c.Do(http.MethodPost, "/v3/"+noun, body)
		if got.Status >= http.StatusBadRequest {
			t.Fatalf("create %s: %d %s", one, got.Status, got.Body)
		}
		id, _ := got.At(t, one, "id").(string)
		n.Work(t)
		return "/v3/" + noun + "/" + id + suffix
	}
}

func frozen(t *testing.T, n *apitest.Node, _ *apitest.Client) {
	t.Helper()
	n.Do(t, fsm.SetFrozen{Cluster: apitest.ClusterAA, Frozen: true}, fsm.SetClusterDisabled{Cluster: apitest.ClusterAA, Disabled: true})
}

func worked(t *testing.T, n *apitest.Node, _ *apitest.Client) {
	t.Helper()
	n.Work(t)
}

// gone deletes every volume and snapshot.
func gone(t *testing.T, n *apitest.Node, _ *apitest.Client) {
	t.Helper()
	n.Work(t)
	for v := range n.Known().Volumes(0) {
		n.Do(t, fsm.DeleteVolume{ID: v.ID, Cascade: true})
	}
	n.Work(t)
}

// A retry of a successful request gets the original answer, whatever has changed since.
func TestARepeatIsAnsweredAsItWas(t *testing.T) {
	t.Parallel()
	volume, size2 := obj{"volume": obj{"size": 1}}, obj{"os-extend": obj{"new_size": 2}}
	aVolume := made("volumes", "volume", volume, "")
	onVolume := made("volumes", "volume", volume, "/action")
	snapshotOf := func(t *testing.T, n *apitest.Node, c *apitest.Client) string {
		t.Helper()
		path := aVolume(t, n, c)
		return made("snapshots", "snapshot", obj{"snapshot": obj{"volume_id": path[len("/v3/volumes/"):]}}, "")(t, n, c)
	}
	for name, r := range map[string]try{
		"a volume, then the cluster is frozen":  {method: http.MethodPost, path: "/v3/volumes", body: volume, meanwhile: frozen, want: 202, id: []any{"volume", "id"}},
		"a volume, then it is deleted":          {method: http.MethodPost, path: "/v3/volumes", body: volume, meanwhile: gone, want: 202, id: []any{"volume", "id"}},
		"a volume type, then another like it":   {method: http.MethodPost, path: "/v3/types", body: obj{"volume_type": obj{"name": "t"}}, meanwhile: frozen, want: 200, id: []any{"volume_type", "id"}},
		"a volume deleted, then it is gone":     {before: aVolume, method: http.MethodDelete, meanwhile: worked, want: 202},
		"a volume deleted, and it is deleting":  {before: aVolume, method: http.MethodDelete, want: 202},
		"a volume extended, then deleted":       {before: onVolume, method: http.MethodPost, body: size2, meanwhile: gone, want: 202},
		"a volume extended, and it is extended": {before: onVolume, method: http.MethodPost, body: size2, meanwhile: worked, want: 202},
		"a volume unmanaged":                    {before: onVolume, method: http.MethodPost, body: obj{"os-unmanage": obj{}}, meanwhile: worked, want: 202},
		"a snapshot deleted, then it is gone":   {before: snapshotOf, method: http.MethodDelete, meanwhile: worked, want: 202},
		"a type deleted":                        {before: made("types", "volume_type", obj{"volume_type": obj{"name": "t"}}, ""), method: http.MethodDelete, want: 202},
		"a group type deleted":                  {before: made("group_types", "group_type", obj{"group_type": obj{"name": "t"}}, ""), method: http.MethodDelete, want: 202},
		"a freeze":                              {method: http.MethodPut, path: "/v3/os-services/freeze", body: obj{"host": "vol1@aa"}, want: 200},
		"a failover of Cinder, then it is over": {
			method: http.MethodPut, path: "/v3/os-services/failover", body: obj{"host": "vol1@aa", "backend_id": "site-b"},
			meanwhile: func(t *testing.T, n *apitest.Node, _ *apitest.Client) { t.Helper(); n.Finish(t, ""); frozen(t, n, nil) }, want: 202,
		},
		"a failover, then it is over": {
			method: http.MethodPost, path: "/v1/failovers", body: obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"},
			meanwhile: func(t *testing.T, n *apitest.Node, _ *apitest.Client) { t.Helper(); n.Finish(t, "") }, want: 202, id: []any{"id"},
		},
		"a node removed, then it is back": {
			before: registered("spare", "/v1/peers/spare"), method: http.MethodDelete, want: 204,
			meanwhile: func(t *testing.T, n *apitest.Node, c *apitest.Client) { t.Helper(); registered("spare", "")(t, n, c) },
		},
		"a node removed before it registered, then it is back": {
			before: func(t *testing.T, n *apitest.Node, _ *apitest.Client) string {
				t.Helper()
				n.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
				return "/v1/peers/spare"
			}, method: http.MethodDelete, want: 204,
			meanwhile: func(t *testing.T, n *apitest.Node, c *apitest.Client) { t.Helper(); registered("spare", "")(t, n, c) },
		},
		"a vote taken, then given back": {
			before: registered("vol2", "/v1/peers/vol2/demote"), method: http.MethodPost, want: 204,
			meanwhile: func(t *testing.T, n *apitest.Node, _ *apitest.Client) {
				t.Helper()
				n.Do(t, fsm.SetVote{Node: "vol2", Vote: fsm.VotePreferred})
			},
		},
		"a service removed, then it is back": {
			method: http.MethodDelete, path: "/v1/services/solo@bb", want: 204,
			meanwhile: func(t *testing.T, n *apitest.Node, _ *apitest.Client) {
				t.Helper()
				n.Do(t, fsm.RegisterService{Host: "solo@bb", Node: "solo"})
			},
		},
		"an item of metadata deleted": {
			before: made("volumes", "volume", obj{"volume": obj{"size": 1, "metadata": obj{"k": "v"}}}, "/metadata/k"), method: http.MethodDelete, want: 200,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			c := apitest.NewClient(t, apitest.NewServer(t, n))
			if r.before != nil {
				r.path = r.before(t, n, c)
			}
			keyed := c.With("Idempotency-Key", "one")
			first := keyed.Do(r.method, r.path, r.body)
			apitest.WantStatus(t, first, r.want)
			if r.meanwhile != nil {
				r.meanwhile(t, n, c)
			}
			before := n.Count()
			again := keyed.Do(r.method, r.path, r.body)
			apitest.WantStatus(t, again, r.want)
			if n.Count() != before {
				t.Error("the repeat was proposed again")
			}
			if r.id != nil && first.At(t, r.id...) != again.At(t, r.id...) {
				t.Errorf("got %s, then %s", first.Body, again.Body)
			}
			if first.Header.Get("X-Lockstep-Failover-Id") != again.Header.Get("X-Lockstep-Failover-Id") {
				t.Error("the repeat names another failover")
			}
		})
	}
}

// registered returns a preparation that registers a node, and the path of the request.
func registered(node, path string) func(*testing.T, *apitest.Node, *apitest.Client) string {
	return func(t *testing.T, n *apitest.Node, _ *apitest.Client) string {
		t.Helper()
		n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: node, Raft: node, API: "http://" + node, Format: fsm.Format}})
		return path
	}
}

// The volume's cluster fails over after an attachment was reserved. A retry must still
// return the same attachment.
func TestARepeatedAttachment(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	path := made("volumes", "volume", obj{"volume": obj{"size": 1}}, "")(t, n, c)
	body := obj{"attachment": obj{"volume_uuid": path[len("/v3/volumes/"):], "instance_uuid": apitest.Project, "connector": obj{"host": "h"}}}
	keyed := c.With("Idempotency-Key", "one")
	first := keyed.Do(http.MethodPost, "/v3/attachments", body)
	apitest.WantStatus(t, first, http.StatusOK)
	again := keyed.Do(http.MethodPost, "/v3/attachments", body)
	apitest.WantStatus(t, again, http.StatusOK)
	id, _ := first.At(t, "attachment", "id").(string)
	if again.At(t, "attachment", "id") != id {
		t.Errorf("got %s, then %s", first.Body, again.Body)
	}
	drop := c.With("Idempotency-Key", "two")
	for range 2 {
		apitest.WantStatus(t, drop.Do(http.MethodDelete, "/v3/attachments/"+id, nil), http.StatusOK)
	}
}

// A key belongs to one request. The server rejects its reuse with another body, user,
// project, path or query. The rejected request changes nothing and reveals nothing.
func TestAKeyOfAnotherRequest(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n)).With("Idempotency-Key", "one")
	body := obj{"volume": obj{"size": 1, "name": "mine"}}
	first := c.Do(http.MethodPost, "/v3/volumes", body)
	apitest.WantStatus(t, first, http.StatusAccepted)
	id, _ := first.At(t, "volume", "id").(string)
	before := n.Count()
	for name, again := range map[string]func() apitest.Answer{
		"another body": func() apitest.Answer { return c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 2}}) },
		"another user": func() apitest.Answer {
			return c.With("X-Auth-Token", "bob:"+apitest.Project).Do(http.MethodPost, "/v3/volumes", body)
		},
		"another project": func() apitest.Answer {
			return c.With("X-Auth-Token", "admin:other").Do(http.MethodPost, "/v3/volumes", body)
		},
		"another path":   func() apitest.Answer { return c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "t"}}) },
		"another method": func() apitest.Answer { return c.Do(http.MethodDelete, "/v3/types/x", nil) },
		"another query":  func() apitest.Answer { return c.Do(http.MethodPost, "/v3/volumes?a=b", body) },
		"of /v1": func() apitest.Answer {
			return c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
		},
	} {
		got := again()
		if got.Status != http.StatusConflict {
			t.Errorf("%s: got %d %s, want 409", name, got.Status, got.Body)
		}
		if bytes.Contains(got.Body, []byte(id)) {
			t.Errorf("%s: the answer tells of the first request: %s", name, got.Body)
		}
	}
	if n.Count() != before {
		t.Error("something was proposed")
	}
	got := c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	if got.At(t, "code") != "key_reused" || got.At(t, "field") != "Idempotency-Key" {
		t.Errorf("got %s", got.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
}

// Two requests race for a key on different nodes, and neither node has seen the other
// request. The log must decide.
func TestTwoRequestsRaceForAKey(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n)).With("Idempotency-Key", "one")
	var second apitest.Answer
	n.BeforePropose = func() {
		second = c.Do(http.MethodPut, "/v3/os-quota-sets/p", obj{"quota_set": obj{"volumes": 2}})
	}
	first := c.Do(http.MethodPut, "/v3/os-quota-sets/p", obj{"quota_set": obj{"volumes": 1}})
	apitest.WantStatus(t, second, http.StatusOK)
	apitest.WantStatus(t, first, http.StatusConflict)
	q, _ := n.Known().Quota("p")
	if most, _ := q.Limit(fsm.ResourceVolumes); most != 2 {
		t.Errorf("the limit is %d, want 2", most)
	}
}

// After a refusal the client may use the same key again, because nothing was done.
func TestARefusedRequestMayBeRepeated(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n)).With("Idempotency-Key", "one")
	body := obj{"volume": obj{"size": 1}}
	n.Do(t, fsm.SetClusterDisabled{Cluster: apitest.ClusterAA, Disabled: true}, fsm.SetServiceDisabled{Host: "solo@bb", Disabled: true})
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes", body), http.StatusBadRequest)
	n.Do(t, fsm.SetClusterDisabled{Cluster: apitest.ClusterAA})
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
}

// A retry of a successful request does not count against the write rate.
func TestARepeatIsNotPaced(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, paced)).With("X-Auth-Token", "alice:aaaa")
	keyed, body := c.With("Idempotency-Key", "one"), obj{"volume": obj{"size": 1}}
	apitest.WantStatus(t, keyed.Do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
	for c.Do(http.MethodPost, "/v3/volumes", body).Status != http.StatusTooManyRequests {
	}
	for range 5 {
		apitest.WantStatus(t, keyed.Do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
	}
}

// A node that lags behind must catch up before it rejects a retry.
func TestARepeatAtANodeThatIsBehind(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	b := &behind{Node: n}
	c := apitest.NewClient(t, apitest.NewServer(t, n, paced, func(cfg *api.Config) { cfg.Node = b })).With("X-Auth-Token", "alice:aaaa")
	old, body := n.Known(), obj{"volume": obj{"size": 1}}
	keyed := c.With("Idempotency-Key", "one")
	apitest.WantStatus(t, keyed.Do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
	for c.Do(http.MethodPost, "/v3/volumes", body).Status != http.StatusTooManyRequests {
	}
	b.old = old
	apitest.WantStatus(t, keyed.Do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
}

// behind is a node that shows an old state until a request needs a fresh one.
type behind struct {
	*apitest.Node

	old *fsm.State
}

func (b *behind) View(fn func(*fsm.State)) <-chan struct{} {
	if b.old != nil {
		fn(b.old)
		return nil
	}
	return b.Node.View(fn)
}

func (b *behind) Known() *fsm.State { return cmp.Or(b.old, b.Node.Known()) }

func (b *behind) Linearize(ctx context.Context) error {
	b.old = nil
	return b.Node.Linearize(ctx)
}

// The driver may end its call before the node answers. A repeat meets that state for certain.
func TestCreationIsAnsweredAsItBegan(t *testing.T) {
	t.Parallel()
	for path, body := range map[string]func(volume string) obj{
		"volumes":            func(string) obj { return obj{"volume": obj{"size": 1}} },
		"snapshots":          func(volume string) obj { return obj{"snapshot": obj{"volume_id": volume}} },
		"manageable_volumes": func(string) obj { return obj{"volume": obj{"host": "vol1@aa", "ref": obj{"source-name": "a"}}} },
	} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			c := apitest.NewClient(t, apitest.NewServer(t, n, apitest.Finds, apitest.OnlyAdmin))
			volume := made("volumes", "volume", obj{"volume": obj{"size": 1}}, "")(t, n, c)[len("/v3/volumes/"):]
			c = c.With("Idempotency-Key", "k").With("OpenStack-API-Version", "volume latest")
			first := c.Do(http.MethodPost, "/v3/"+path, body(volume))
			apitest.WantStatus(t, first, http.StatusAccepted)
			n.Work(t)
			if late := c.Do(http.MethodPost, "/v3/"+path, body(volume)); string(late.Body) != string(first.Body) {
				t.Errorf("after the driver's call: %s\nbefore it: %s", late.Body, first.Body)
			}
		})
	}
}

func TestIdempotencyKey(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n)).With("Idempotency-Key", "one")
	body := obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}
	first := c.Do(http.MethodPost, "/v1/failovers", body)
	apitest.WantStatus(t, first, http.StatusAccepted)
	again := c.Do(http.MethodPost, "/v1/failovers", body)
	apitest.WantStatus(t, again, http.StatusAccepted)
	if first.At(t, "id") != again.At(t, "id") {
		t.Errorf("got another failover: %v, then %v", first.At(t, "id"), again.At(t, "id"))
	}
	n.Finish(t, "")
	late := c.Do(http.MethodPost, "/v1/failovers", body)
	if late.At(t, "id") != first.At(t, "id") || late.At(t, "phase") != "done" {
		t.Errorf("after the end: got %s", late.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-c"}), http.StatusConflict)
	if other := c.With("Idempotency-Key", "two").Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-c"}); other.At(t, "id") == first.At(t, "id") {
		t.Error("another key gave the same failover")
	}
	apitest.WantStatus(t, c.With("Idempotency-Key", strings.Repeat("k", 300)).Do(http.MethodPost, "/v1/failovers", body), http.StatusBadRequest)
}

func TestIdempotentVolume(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	local := "vol2@aa"
	s := apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Local = func(string) string { return local } })
	c := apitest.NewClient(t, s).With("Idempotency-Key", "one")
	first := c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}})
	local = "vol3@aa" // another node would place it elsewhere
	again := c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}})
	apitest.WantStatus(t, again, http.StatusAccepted)
	if first.At(t, "volume", "id") != again.At(t, "volume", "id") {
		t.Errorf("got volumes %v and %v", first.At(t, "volume", "id"), again.At(t, "volume", "id"))
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 2}}), http.StatusConflict)
}
