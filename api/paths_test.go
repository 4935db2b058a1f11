package api_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

// plain returns the answer without what each answer has of its own.
func plain(a apitest.Answer) string {
	h := a.Header.Clone()
	for _, own := range []string{"X-Compute-Request-Id", "X-Openstack-Request-Id", "Content-Length"} {
		h.Del(own)
	}
	var b bytes.Buffer
	_ = h.Write(&b)
	return strconv.Itoa(a.Status) + " " + b.String() + string(a.Body)
}

// A path of Cinder's API may be written in several ways, each with the same answer.
func TestPathsAsCinderReadsThem(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	created := c.Do(http.MethodPost, "/v3/"+apitest.Project+"//volumes.json", obj{"volume": obj{"size": 1, "metadata": obj{"a": "1", "a.json": "2"}}})
	apitest.WantStatus(t, created, http.StatusAccepted)
	id, _ := created.At(t, "volume", "id").(string)
	n.Work(t)
	for usual, others := range map[string][]string{
		"/v3/volumes":                            {"/v3//volumes", "//v3/volumes", "/v3///volumes", "/v3/volumes.json", "//v3//volumes.json", "/v3/" + apitest.Project + "/volumes"},
		"/v3/volumes/detail":                     {"/v3/volumes//detail", "/v3/volumes/detail.json", "/v3/" + apitest.Project + "//volumes/detail.json"},
		"/v3/volumes/" + id:                      {"/v3//volumes/" + id, "/v3/volumes//" + id, "/v3/volumes/" + id + ".json", "//v3//" + apitest.Project + "//volumes//" + id + ".json"},
		"/v3/volumes/" + id + "/metadata":        {"/v3/volumes/" + id + "//metadata.json"},
		"/v3/volumes/" + id + "/metadata/a":      {"/v3/volumes/" + id + "/metadata//a"},
		"/v3/volumes/" + id + "/metadata/a.json": {"/v3//volumes/" + id + "/metadata/a.json"},
		"/v3/os-services":                        {"/v3/os-services.json", "/v3//os-services"},
		"/v3/clusters/" + apitest.ClusterAA:      {"/v3/clusters//" + apitest.ClusterAA + ".json"},
		"/v3/types/default":                      {"/v3/types/default.json"},
		"/v3/":                                   {"//v3/", "/v3//"},
		"/":                                      {"//"},
		"/v3/nowhere":                            {"/v3//nowhere", "/v3/nowhere.json"},
	} {
		want := plain(c.Bare(http.MethodGet, usual, ""))
		for _, other := range others {
			if got := plain(c.Bare(http.MethodGet, other, "")); got != want {
				t.Errorf("GET %s: %s\nGET %s: %s", usual, want, other, got)
			}
		}
	}
	apitest.WantStatus(t, c.Do(http.MethodPut, "/v3//os-services/freeze.json", obj{"host": "vol1@aa"}), http.StatusOK)
	apitest.WantStatus(t, c.Do(http.MethodPut, "/v3/os-services//thaw", obj{"host": "vol1@aa"}), http.StatusOK)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes/"+id+"/action.json", obj{"os-set_bootable": obj{"bootable": true}}), http.StatusOK)
	apitest.WantStatus(t, c.Do(http.MethodDelete, "/v3/volumes/"+id+"/metadata/a.json", nil), http.StatusOK)
	if left := c.Do(http.MethodGet, "/v3/volumes/"+id+"/metadata", nil); left.At(t, "metadata", "a") != "1" {
		t.Errorf("another key was deleted than the one that was named: %s", left.Body)
	}
	for _, path := range []string{"/v1//status", "/v1/status.json", "/v3/volumes/.json", "/v3/os-services/"} {
		apitest.WantStatus(t, c.Do(http.MethodGet, path, nil), http.StatusNotFound)
	}
}

// An unusual spelling of a path gives no more access than the usual one.
func TestPathsAreAuthorizedAsTheyAreRead(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	member := apitest.NewClient(t, apitest.NewServer(t, n, paced)).With("X-Auth-Token", "alice:aaaa")
	for _, path := range []string{"/v3/os-services", "/v3//os-services", "/v3/os-services.json", "//v3//os-services.json"} {
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			apitest.WantStatus(t, member.Do(method, path, nil), http.StatusForbidden)
		}
	}
}

// HEAD has the answer of GET without its body, on every route.
//
//race:slow It visits every route.
func TestHeadIsAnsweredWhereGetIs(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	s := apitest.NewServer(t, n)
	c := apitest.NewClient(t, s)
	created := c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}})
	id, _ := created.At(t, "volume", "id").(string)
	streams := []string{"/v1/events", "/v1/snapshot", "/metrics", "/ui/live", "/ui/live/failovers", "/ui/live/nodes", "/ui/live/attachments", "/ui/live/auto", "/ui/live/drills"}
	paths := []string{"/v3/volumes/" + id, "/v3/volumes/nowhere", "/v1/clusters/" + apitest.ClusterAA}
	for _, use := range s.Uses() {
		if use.Method == http.MethodGet && !slices.Contains(streams, use.Path) && use.Path != "/healthcheck" {
			paths = append(paths, strings.NewReplacer(":id", "x", ":name", "x", ":key", "x", ":alias", "x", ":project", "x", ":class", "x", ":host", "x").Replace(use.Path))
		}
	}
	for _, path := range paths {
		get, head := c.Do(http.MethodGet, path, nil), c.Do(http.MethodHead, path, nil)
		if head.Status != get.Status || len(head.Body) > 0 || head.Header.Get("Content-Type") != get.Header.Get("Content-Type") {
			t.Errorf("%s: GET %d %q, HEAD %d %q with a body of %d bytes", path, get.Status, get.Header.Get("Content-Type"),
				head.Status, head.Header.Get("Content-Type"), len(head.Body))
		}
		if length := head.Header.Get("Content-Length"); len(get.Body) > 0 && head.Status == get.Status && length == "" {
			t.Errorf("HEAD %s does not say how long the body is", path)
		}
	}
	for _, path := range streams { // they end at once
		head := c.Do(http.MethodHead, path, nil)
		if head.Status != http.StatusOK || len(head.Body) > 0 {
			t.Errorf("HEAD %s: %d with a body of %d bytes", path, head.Status, len(head.Body))
		}
	}
}

// A body that is over what Cinder takes is refused before it is read, on every path of its
// API and whoever sends it; one that does not say its length, once it is too long.
func TestBodiesAsLongAsCinderTakesThem(t *testing.T) {
	t.Parallel()
	const most = 114_688
	n := apitest.NewNode(t)
	s := apitest.NewServer(t, n)
	c := apitest.NewClient(t, s)
	padded := func(size int) string {
		body := `{"volume": {"size": 1}}`
		return body + strings.Repeat(" ", size-len(body))
	}
	for name, tc := range map[string]struct {
		method, path string
		size, want   int
	}{
		"as long as it may be":    {http.MethodPost, "/v3/volumes", most, http.StatusAccepted},
		"a byte longer":           {http.MethodPost, "/v3/volumes", most + 1, http.StatusRequestEntityTooLarge},
		"with two slashes":        {http.MethodPost, "//v3//volumes.json", most + 1, http.StatusRequestEntityTooLarge},
		"that no handler reads":   {http.MethodDelete, "/v3/volumes/x", most + 1, http.StatusRequestEntityTooLarge},
		"of no route":             {http.MethodPost, "/v3/nowhere", most + 1, http.StatusRequestEntityTooLarge},
		"of an action":            {http.MethodPost, "/v3/volumes/x/action", most + 1, http.StatusRequestEntityTooLarge},
		"of an API of Lockstep's": {http.MethodPost, "/v1/failovers", most + 1, http.StatusBadRequest},
		"of that, and too long":   {http.MethodPost, "/v1/failovers", 1<<20 + 1, http.StatusRequestEntityTooLarge},
	} {
		if got := c.Do(tc.method, tc.path, padded(tc.size)); got.Status != tc.want {
			t.Errorf("a body %s: got %d %.200s, want %d", name, got.Status, got.Body, tc.want)
		}
	}
	before := n.Count()
	if got := c.Bare(http.MethodPost, "/v3/volumes", padded(most+1)); got.At(t, "overLimit", "code") != 413.0 {
		t.Errorf("got %s", got.Body)
	}
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v3/volumes", strings.NewReader(padded(most+1)))
	for k, v := range c.Headers {
		r.Header.Set(k, v)
	}
	r.Header.Set("Content-Type", "application/json")
	r.ContentLength = -1
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, r)
	if w.Code != http.StatusRequestEntityTooLarge || n.Count() != before {
		t.Errorf("a body in chunks: got %d %s", w.Code, w.Body)
	}
}

// A body that is too long is refused before authentication, and none of it is read.
func TestATooLongBodyIsNotRead(t *testing.T) {
	t.Parallel()
	s := apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) { c.Authenticator = apitest.People{} })
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v3/volumes", unread{t})
	r.ContentLength = 1 << 20
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, r)
	if w.Code != http.StatusRequestEntityTooLarge {
		t.Errorf("got %d, want 413", w.Code)
	}
}

// unread is a body that must not be read.
type unread struct{ t *testing.T }

func (u unread) Read([]byte) (int, error) {
	u.t.Error("the body is read")
	return 0, http.ErrBodyReadAfterClose
}

func TestTheRootConfirmsOnlyTheNameOfItsOwnDeployment(t *testing.T) {
	t.Parallel()
	handler := apitest.NewServer(t, apitest.NewNode(t)).Handler()
	for asked, want := range map[string]string{apitest.Deployment: apitest.Deployment, "another": "", "": ""} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", http.NoBody)
		r.Header.Set("X-Lockstep-Deployment", asked)
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		if got := w.Header().Get("X-Lockstep-Deployment"); got != want || w.Code != http.StatusMultipleChoices {
			t.Errorf("asked for %q: got %d and %q, want %q", asked, w.Code, got, want)
		}
	}
}
