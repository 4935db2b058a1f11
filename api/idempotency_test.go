package api_test

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

// try is a request that is sent twice with one key.
type try struct {
	before    func(t *testing.T, n *fakeNode, c *client) (path string) // empty: path
	method    string
	path      string
	body      any
	meanwhile func(t *testing.T, n *fakeNode, c *client)
	want      int // of both answers
	id        []any
}

// made creates a record and returns the path to it.
func made(noun, one string, body any, suffix string) func(*testing.T, *fakeNode, *client) string {
	return func(t *testing.T, n *fakeNode, c *client) string {
		t.Helper()
		got := c.do(http.MethodPost, "/v3/"+noun, body)
		if got.status >= http.StatusBadRequest {
			t.Fatalf("create %s: %d %s", one, got.status, got.body)
		}
		id, _ := got.at(t, one, "id").(string)
		n.work(t)
		return "/v3/" + noun + "/" + id + suffix
	}
}

func frozen(t *testing.T, n *fakeNode, _ *client) {
	t.Helper()
	n.do(t, fsm.SetFrozen{Cluster: clusterAA, Frozen: true}, fsm.SetClusterDisabled{Cluster: clusterAA, Disabled: true})
}

func worked(t *testing.T, n *fakeNode, _ *client) {
	t.Helper()
	n.work(t)
}

// gone deletes every volume and snapshot.
func gone(t *testing.T, n *fakeNode, _ *client) {
	t.Helper()
	n.work(t)
	for v := range n.Known().Volumes(0) {
		n.do(t, fsm.DeleteVolume{ID: v.ID, Cascade: true})
	}
	n.work(t)
}

// A retry of a successful request gets the original answer, whatever has changed since.
func TestARepeatIsAnsweredAsItWas(t *testing.T) {
	t.Parallel()
	volume, size2 := obj{"volume": obj{"size": 1}}, obj{"os-extend": obj{"new_size": 2}}
	aVolume := made("volumes", "volume", volume, "")
	onVolume := made("volumes", "volume", volume, "/action")
	snapshotOf := func(t *testing.T, n *fakeNode, c *client) string {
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
			meanwhile: func(t *testing.T, n *fakeNode, _ *client) { t.Helper(); n.finish(t, ""); frozen(t, n, nil) }, want: 202,
		},
		"a failover, then it is over": {
			method: http.MethodPost, path: "/v1/failovers", body: obj{"cluster": clusterAA, "backend_id": "site-b"},
			meanwhile: func(t *testing.T, n *fakeNode, _ *client) { t.Helper(); n.finish(t, "") }, want: 202, id: []any{"id"},
		},
		"a node removed, then it is back": {
			before: registered("spare", "/v1/peers/spare"), method: http.MethodDelete, want: 204,
			meanwhile: func(t *testing.T, n *fakeNode, c *client) { t.Helper(); registered("spare", "")(t, n, c) },
		},
		"a node removed before it registered, then it is back": {
			before: func(t *testing.T, n *fakeNode, _ *client) string {
				t.Helper()
				n.do(t, fsm.FinalizeFormat{Format: fsm.Format})
				return "/v1/peers/spare"
			}, method: http.MethodDelete, want: 204,
			meanwhile: func(t *testing.T, n *fakeNode, c *client) { t.Helper(); registered("spare", "")(t, n, c) },
		},
		"a vote taken, then given back": {
			before: registered("vol2", "/v1/peers/vol2/demote"), method: http.MethodPost, want: 204,
			meanwhile: func(t *testing.T, n *fakeNode, _ *client) {
				t.Helper()
				n.do(t, fsm.SetVote{Node: "vol2", Vote: fsm.VotePreferred})
			},
		},
		"a service removed, then it is back": {
			method: http.MethodDelete, path: "/v1/services/solo@bb", want: 204,
			meanwhile: func(t *testing.T, n *fakeNode, _ *client) {
				t.Helper()
				n.do(t, fsm.RegisterService{Host: "solo@bb", Node: "solo"})
			},
		},
		"an item of metadata deleted": {
			before: made("volumes", "volume", obj{"volume": obj{"size": 1, "metadata": obj{"k": "v"}}}, "/metadata/k"), method: http.MethodDelete, want: 200,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			c := newClient(t, newServer(t, n))
			if r.before != nil {
				r.path = r.before(t, n, c)
			}
			keyed := c.with("Idempotency-Key", "one")
			first := keyed.do(r.method, r.path, r.body)
			wantStatus(t, first, r.want)
			if r.meanwhile != nil {
				r.meanwhile(t, n, c)
			}
			before := n.count()
			again := keyed.do(r.method, r.path, r.body)
			wantStatus(t, again, r.want)
			if n.count() != before {
				t.Error("the repeat was proposed again")
			}
			if r.id != nil && first.at(t, r.id...) != again.at(t, r.id...) {
				t.Errorf("got %s, then %s", first.body, again.body)
			}
			if first.header.Get("X-Lockstep-Failover-Id") != again.header.Get("X-Lockstep-Failover-Id") {
				t.Error("the repeat names another failover")
			}
		})
	}
}

// registered returns a preparation that registers a node, and the path of the request.
func registered(node, path string) func(*testing.T, *fakeNode, *client) string {
	return func(t *testing.T, n *fakeNode, _ *client) string {
		t.Helper()
		n.do(t, fsm.RegisterNode{Node: fsm.Node{ID: node, Raft: node, API: "http://" + node, Format: fsm.Format}})
		return path
	}
}

// The volume's cluster fails over after an attachment was reserved. A retry must still
// return the same attachment.
func TestARepeatedAttachment(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n))
	path := made("volumes", "volume", obj{"volume": obj{"size": 1}}, "")(t, n, c)
	body := obj{"attachment": obj{"volume_uuid": path[len("/v3/volumes/"):], "instance_uuid": project, "connector": obj{"host": "h"}}}
	keyed := c.with("Idempotency-Key", "one")
	first := keyed.do(http.MethodPost, "/v3/attachments", body)
	wantStatus(t, first, http.StatusOK)
	again := keyed.do(http.MethodPost, "/v3/attachments", body)
	wantStatus(t, again, http.StatusOK)
	id, _ := first.at(t, "attachment", "id").(string)
	if again.at(t, "attachment", "id") != id {
		t.Errorf("got %s, then %s", first.body, again.body)
	}
	drop := c.with("Idempotency-Key", "two")
	for range 2 {
		wantStatus(t, drop.do(http.MethodDelete, "/v3/attachments/"+id, nil), http.StatusOK)
	}
}

// A key belongs to one request. The server rejects its reuse with another body, user,
// project, path or query. The rejected request changes nothing and reveals nothing.
func TestAKeyOfAnotherRequest(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n)).with("Idempotency-Key", "one")
	body := obj{"volume": obj{"size": 1, "name": "mine"}}
	first := c.do(http.MethodPost, "/v3/volumes", body)
	wantStatus(t, first, http.StatusAccepted)
	id, _ := first.at(t, "volume", "id").(string)
	before := n.count()
	for name, again := range map[string]func() answer{
		"another body":    func() answer { return c.do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 2}}) },
		"another user":    func() answer { return c.with("X-Auth-Token", "bob:"+project).do(http.MethodPost, "/v3/volumes", body) },
		"another project": func() answer { return c.with("X-Auth-Token", "admin:other").do(http.MethodPost, "/v3/volumes", body) },
		"another path":    func() answer { return c.do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "t"}}) },
		"another method":  func() answer { return c.do(http.MethodDelete, "/v3/types/x", nil) },
		"another query":   func() answer { return c.do(http.MethodPost, "/v3/volumes?a=b", body) },
		"of /v1": func() answer {
			return c.do(http.MethodPost, "/v1/failovers", obj{"cluster": clusterAA, "backend_id": "site-b"})
		},
	} {
		got := again()
		if got.status != http.StatusConflict {
			t.Errorf("%s: got %d %s, want 409", name, got.status, got.body)
		}
		if bytes.Contains(got.body, []byte(id)) {
			t.Errorf("%s: the answer tells of the first request: %s", name, got.body)
		}
	}
	if n.count() != before {
		t.Error("something was proposed")
	}
	got := c.do(http.MethodPost, "/v1/failovers", obj{"cluster": clusterAA, "backend_id": "site-b"})
	if got.at(t, "code") != "key_reused" || got.at(t, "field") != "Idempotency-Key" {
		t.Errorf("got %s", got.body)
	}
	wantStatus(t, c.do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
}

// Two requests race for a key on different nodes, and neither node has seen the other
// request. The log must decide.
func TestTwoRequestsRaceForAKey(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n)).with("Idempotency-Key", "one")
	var second answer
	n.beforePropose = func() {
		second = c.do(http.MethodPut, "/v3/os-quota-sets/p", obj{"quota_set": obj{"volumes": 2}})
	}
	first := c.do(http.MethodPut, "/v3/os-quota-sets/p", obj{"quota_set": obj{"volumes": 1}})
	wantStatus(t, second, http.StatusOK)
	wantStatus(t, first, http.StatusConflict)
	q, _ := n.Known().Quota("p")
	if most, _ := q.Limit(fsm.ResourceVolumes); most != 2 {
		t.Errorf("the limit is %d, want 2", most)
	}
}

// After a refusal the client may use the same key again, because nothing was done.
func TestARefusedRequestMayBeRepeated(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n)).with("Idempotency-Key", "one")
	body := obj{"volume": obj{"size": 1}}
	n.do(t, fsm.SetClusterDisabled{Cluster: clusterAA, Disabled: true}, fsm.SetServiceDisabled{Host: "solo@bb", Disabled: true})
	wantStatus(t, c.do(http.MethodPost, "/v3/volumes", body), http.StatusBadRequest)
	n.do(t, fsm.SetClusterDisabled{Cluster: clusterAA})
	wantStatus(t, c.do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
}

// A retry of a successful request does not count against the write rate.
func TestARepeatIsNotPaced(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n, paced)).with("X-Auth-Token", "alice:aaaa")
	keyed, body := c.with("Idempotency-Key", "one"), obj{"volume": obj{"size": 1}}
	wantStatus(t, keyed.do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
	for c.do(http.MethodPost, "/v3/volumes", body).status != http.StatusTooManyRequests {
	}
	for range 5 {
		wantStatus(t, keyed.do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
	}
}

// A node that lags behind must catch up before it rejects a retry.
func TestARepeatAtANodeThatIsBehind(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	b := &behind{fakeNode: n}
	c := newClient(t, newServer(t, n, paced, func(cfg *api.Config) { cfg.Node = b })).with("X-Auth-Token", "alice:aaaa")
	old, body := n.Known(), obj{"volume": obj{"size": 1}}
	keyed := c.with("Idempotency-Key", "one")
	wantStatus(t, keyed.do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
	for c.do(http.MethodPost, "/v3/volumes", body).status != http.StatusTooManyRequests {
	}
	b.old = old
	wantStatus(t, keyed.do(http.MethodPost, "/v3/volumes", body), http.StatusAccepted)
}

// behind is a node that shows an old state until a request needs a fresh one.
type behind struct {
	*fakeNode

	old *fsm.State
}

func (b *behind) View(fn func(*fsm.State)) <-chan struct{} {
	if b.old != nil {
		fn(b.old)
		return nil
	}
	return b.fakeNode.View(fn)
}

func (b *behind) Known() *fsm.State { return cmp.Or(b.old, b.fakeNode.Known()) }

func (b *behind) Linearize(ctx context.Context) error {
	b.old = nil
	return b.fakeNode.Linearize(ctx)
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
			n := newNode(t)
			c := newClient(t, newServer(t, n, finds, onlyAdmin))
			volume := made("volumes", "volume", obj{"volume": obj{"size": 1}}, "")(t, n, c)[len("/v3/volumes/"):]
			c = c.with("Idempotency-Key", "k").with("OpenStack-API-Version", "volume latest")
			first := c.do(http.MethodPost, "/v3/"+path, body(volume))
			wantStatus(t, first, http.StatusAccepted)
			n.work(t)
			if late := c.do(http.MethodPost, "/v3/"+path, body(volume)); string(late.body) != string(first.body) {
				t.Errorf("after the driver's call: %s\nbefore it: %s", late.body, first.body)
			}
		})
	}
}
