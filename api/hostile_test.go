package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// bodyRoutes are the routes that take a body, each with a field of it: every
// operation of the description, with every property that its body may have, and
// some that it does not say so much of.
func bodyRoutes(tb testing.TB) [][3]string {
	tb.Helper()
	c := apitest.Described(tb)
	all := [][3]string{
		{"PUT", "/v3/os-services/bogus", "host"},
		{"PUT", "/v3/clusters/bogus", "name"},
		{"POST", "/v3/volumes/x/action", "bogus"},
		{"POST", "/v3/volumes/x/action", "os-reset_status"},
	}
	fill := strings.NewReplacer("{id}", "x", "{key}", "k", "{project}", "p", "{class}", "default")
	for at := range c.Operations() {
		method, path, _ := strings.Cut(at, " ")
		_, pointer := c.Operation(path, method)
		body, where := c.At(pointer + "/requestBody")
		if apitest.AsObj(body["content"])[jsonType] == nil || strings.Contains(path, "{project_id}") {
			continue
		}
		fields := fields(c, where+"/content/"+apitest.Escape(jsonType)+"/schema")
		if len(fields) == 0 {
			fields = []string{"k"}
		}
		for _, field := range fields {
			all = append(all, [3]string{method, fill.Replace(path), field})
		}
	}
	slices.SortFunc(all, func(a, b [3]string) int { return slices.Compare(a[:], b[:]) })
	return all
}

const jsonType = "application/json"

// fields returns the properties that a schema or one of its alternatives names.
func fields(c *apitest.Description, pointer string) (names []string) {
	schema, at := c.At(pointer)
	for name := range apitest.AsObj(schema["properties"]) {
		names = append(names, name)
	}
	alternatives, _ := schema["anyOf"].([]any)
	for i := range alternatives {
		names = append(names, fields(c, fmt.Sprintf("%s/anyOf/%d", at, i))...)
	}
	return names
}

func TestEveryRouteWithABodyMeetsHostileOnes(t *testing.T) {
	t.Parallel()
	h, s := handler(t, nil)
	met := map[string]bool{}
	for _, rt := range bodyRoutes(t) {
		_, pointer := apitest.Described(t).Operation(rt[1], rt[0])
		met[pointer] = true
	}
	bodiless := []string{
		"/v1/backup-stores/:name/adopt", "/v1/backup-stores/:name/reset", "/v1/backup-stores/:name/catalog/:id/import",
		"/v1/failovers/:id/abort", "/v1/runs/:id/retry", "/v1/runs/:id/skip", "/v1/runs/:id/cancel", "/v1/drills/:id/abandon",
		"/v1/move/pause", "/v1/move/connections", "/v1/move/records", "/v1/move/cancel", "/v1/auto/:name/arm",
		"/v1/deleted-volumes/:id/restore", "/v1/deleted-backups/:id/restore", "/v1/own/deleted-volumes/:id/restore",
		"/v1/guards/:host/enforce", "/v1/guards/:host/release", "/v1/guards/:host/readmit", "/v1/guards/:host/forget",
		"/v1/guards/:host/start-compute", "/v1/clusters/:name/points/:set/unlock",
	}
	for _, u := range s.Uses() {
		if u.Method != http.MethodPost && u.Method != http.MethodPut || strings.HasSuffix(u.Path, "/:action") && u.Action == "" || slices.Contains(bodiless, u.Path) || strings.HasPrefix(u.Path, "/v1/peers/") || u.Path == "/internal/v1/:method" {
			continue // without a body of its own, or below
		}
		path := strings.NewReplacer(":action", u.Action, ":id", "x", ":key", "k", ":project", "p", ":class", "default").Replace(describedPath(u))
		if _, pointer := apitest.Described(t).Operation(path, u.Method); !met[pointer] {
			t.Errorf("%s meets no hostile bodies", useName(u))
		}
	}
	if len(met) < 20 || h == nil {
		t.Errorf("only %d routes meet hostile bodies", len(met))
	}
}

//race:skip It only computes, on one goroutine.
func TestHostileBodies(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	before := n.Count()
	bodies := []string{
		"", " ", "null", "true", "1", `"x"`, "[]", "{", "}", "{}{}", `{"a":}`, `{'a': 1}`, "{\"a\": \"\xff\"}", "\x00", "\xef\xbb\xbf{}",
		strings.Repeat("[", 100_000), strings.Repeat(`{"a":`, 100_000), strings.Repeat(`{"a":`, 5000) + "1" + strings.Repeat("}", 5000),
		strings.Repeat(" ", 2<<20), "{\"a\": \"caf\xe9\"}", "\xff\xfe{\x00}\x00", "\xfe\xff\x00{\x00}", "\x00\x00\x00{\x00\x00\x00}", "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03\xab\xae\x05\x00",
		"{\"a\": 1}\x00", `{"\u0000": 1}`, `{"__proto__": {}}`, `{"a": 1, "a": 2}`, strings.Repeat(`{"a":1,`, 9999), "{" + strings.Repeat(`"a":1,`, 99_999) + `"a":1}`,
	}
	values := []string{
		"null", "true", "[]", "[[[[]]]]", "{}", `{"a": {"b": [null]}}`, "-1", "0", "1e400", "-1e-400", "1.5", strings.Repeat("9", 1000), `""`, `" "`,
		`"` + strings.Repeat("x", 100_000) + `"`, `"\u0000"`, `"\ud800"`, `"../../etc"`, `"a b"`,
		`{"size": 99999999999999999999}`, `{"size": "9"}}`, `{"size": 1e3}`, `{"size": -1, "name": 5}`, `{"size": 1, "metadata": []}`,
		`{"size": 1, "metadata": {"k": 1}}`, `{"size": 1, "metadata": {"": "v"}}`, `{"size": 1, "metadata": {"k": null}}`, `{"size": 1, "multiattach": "perhaps"}`,
		`{"size": 1, "snapshot_id": "x"}`, `{"size": 1, "imageRef": "x"}`, `{"new_size": []}`, `{"new_size": 1e999}`, `{"volume_id": 7}`, `{"volume_id": "x"}`, `{"name": null}`, `{"name": ["x"]}`,
		`{"name": "t", "extra_specs": {"a": {}}}`, `{"name": "t", "extra_specs": 7}`, `{"name": "t", "extra_specs": {}, "os-volume-type-access:is_public": "perhaps"}`,
	}
	valid := map[string]string{"/v1/unconfirmed-volumes/confirm": `{"all": true}`, "/v1/default-type": `{"replicated": true}`}
	stride := 1
	if testing.Short() {
		stride = 10 // each route gets other bodies than the one before it
	}
	last := ""
	for route, rt := range bodyRoutes(t) {
		var all []string
		if at := rt[0] + rt[1]; at != last {
			all, last = slices.Clone(bodies), at
		}
		for _, v := range values {
			all = append(all, fmt.Sprintf(`{%q: %s}`, rt[2], v))
		}
		for i := route % stride; i < len(all); i += stride {
			body := all[i]
			if valid[rt[1]] == body && body != "" {
				continue
			}
			got := c.Do(rt[0], rt[1], body)
			if got.Status >= 500 || got.Status < 400 && body == "" {
				t.Errorf("%s %s %.80q: got %d %.200s", rt[0], rt[1], body, got.Status, got.Body)
			}
			if n.Count() != before {
				t.Fatalf("%s %s %.80q has changed something", rt[0], rt[1], body)
			}
			if got.Status < 400 {
				continue // as described, or the client says so
			}
			if !json.Valid(got.Body) || got.Message(t) == "" || len(got.Body) > 16<<10 {
				t.Errorf("%s %s %.80q: got %d bytes, %.200s", rt[0], rt[1], body, len(got.Body), got.Body)
			}
		}
	}
}

// A number can satisfy its schema and still not fit into the field that takes it. To get
// that far, all other fields of the body must be valid.
func TestNumbersThatDoNotFitAreRefused(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	met := 0
	for _, rt := range bodyRoutes(t) {
		d := apitest.Described(t)
		_, pointer := d.Operation(rt[1], rt[0])
		_, body := d.At(pointer + "/requestBody")
		sample, number := sample(d, body+"/content/"+apitest.Escape(jsonType)+"/schema")
		if !number {
			continue
		}
		met++
		for _, value := range []string{"1.0", "1e2", "1e300", "-1e300", "18446744073709551616", "-9223372036854775809"} {
			text := strings.ReplaceAll(sample, aNumber, value)
			if got := c.Do(rt[0], rt[1], text); got.Status >= 500 {
				t.Errorf("%s %s %.200s: got %d %.200s", rt[0], rt[1], text, got.Status, got.Body)
			}
		}
	}
	if met < 5 {
		t.Errorf("only %d fields of routes have numbers", met)
	}
}

// aNumber stands for each number in a sample.
const aNumber = "<number>"

// sample returns a JSON value with all fields of a schema, and reports whether it has a
// number.
func sample(c *apitest.Description, pointer string) (value string, number bool) {
	schema, at := c.At(pointer)
	if _, ok := schema["anyOf"]; ok && schema["properties"] == nil {
		return sample(c, at+"/anyOf/0")
	}
	if choice, _ := schema["enum"].([]any); len(choice) > 0 {
		text, _ := json.Marshal(choice[0])
		return string(text), false
	}
	kind := fmt.Sprint(schema["type"]) // one type or a list
	switch {
	case strings.Contains(kind, "object"):
		var fields []string
		for name := range apitest.AsObj(schema["properties"]) {
			field, has := sample(c, at+"/properties/"+apitest.Escape(name))
			number = number || has
			fields = append(fields, fmt.Sprintf("%q:%s", name, field))
		}
		return "{" + strings.Join(fields, ",") + "}", number
	case strings.Contains(kind, "integer"), strings.Contains(kind, "number"):
		return aNumber, true
	case strings.Contains(kind, "boolean"):
		return "true", false
	case strings.Contains(kind, "array"):
		item, has := sample(c, at+"/items")
		return "[" + item + "]", has
	}
	return `"AAAA"`, false // also valid Base64
}

func TestManyPairsAreRefused(t *testing.T) {
	t.Parallel()
	pairs := obj{}
	for i := range 200 {
		pairs[fmt.Sprint(i)] = "v"
	}
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	got := c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1, "metadata": pairs}})
	apitest.WantStatus(t, got, http.StatusBadRequest)
	if !strings.Contains(got.Message(t), "200 entries, more than 128") {
		t.Errorf("got %q", got.Message(t))
	}
}

// The server rejects an overlong connector before it creates the attachment. The error
// names the field, its length and the limit.
func TestALongConnectorIsRefused(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	id := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	a := c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": id}})
	apitest.WantStatus(t, a, http.StatusOK)
	at, _ := a.At(t, "attachment", "id").(string)
	before := n.Count()
	for _, field := range []string{"host", "mountpoint", "mode"} {
		connector := obj{field: strings.Repeat("A", 90_000)}
		for _, got := range []apitest.Answer{
			c.Do(http.MethodPut, "/v3/attachments/"+at, obj{"attachment": obj{"connector": connector}}),
			c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": id, "connector": connector}}),
		} {
			apitest.WantStatus(t, got, http.StatusBadRequest)
			if want := "connector." + field + " has 90000 characters, more than 255."; !strings.Contains(got.Message(t), want) {
				t.Errorf("got %.300q, want %q", got.Message(t), want)
			}
		}
	}
	if n.Count() != before {
		t.Error("something changed")
	}
}

func TestABodyOfAnotherTypeIsToldWhatIsAllowed(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t))).With("Content-Type", "application/x-www-form-urlencoded")
	got := c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	apitest.WantStatus(t, got, http.StatusUnsupportedMediaType)
	if field := got.At(t, "field"); field != "Content-Type" {
		t.Errorf("field %v, want Content-Type: %s", field, got.Body)
	}
	if !strings.Contains(string(got.Body), "application/json") {
		t.Errorf("got %s, want it to name application/json", got.Body)
	}
}

func TestHostilePathsAndHeaders(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	s := apitest.NewServer(t, n)
	before := n.Count()
	for _, path := range []string{
		"/v3//volumes", "/v3/../v1/status", "/v3/%00/volumes", "/v3/volumes/%2e%2e", "/v3/volumes/%ff", "/v3/---/volumes", "/v3/volumes?limit=%zz",
		"/v3/clusters?;a=b", "/v3/clusters?" + strings.Repeat("a=b&", 1000), "/v1/failovers/%20", "/v1/clusters/..", "//", "/v3/volumes/detail/x",
	} {
		if got := apitest.NewClient(t, s).Do(http.MethodGet, path, nil); got.Status >= 500 {
			t.Errorf("%s: got %d %s", path, got.Status, got.Body)
		}
	}
	for _, value := range []string{"volume", "volume 3.", "volume .3", "volume 3.99999999999999999999", "volume ٣.٧", "volume 3.26 x", ",,,", strings.Repeat("volume 3.1,", 1000)} {
		if got := apitest.NewClient(t, s).With("OpenStack-API-Version", value).Do(http.MethodGet, "/v3/volumes", nil); got.Status >= 500 {
			t.Errorf("version %.40q: got %d %s", value, got.Status, got.Body)
		}
	}
	for _, token := range []string{":", "::", "a:b:c", strings.Repeat("x", 10_000), "\x00:\x00"} {
		if got := apitest.NewClient(t, s).With("X-Auth-Token", token).Do(http.MethodGet, "/v3/volumes", nil); got.Status >= 500 {
			t.Errorf("token %.40q: got %d %s", token, got.Status, got.Body)
		}
	}
	if n.Count() != before {
		t.Error("something changed")
	}
}

// FuzzBodies sends arbitrary bodies to all routes. No response may be a server error,
// and a rejected request must change nothing.
//
//race:slow It visits every route.
func FuzzBodies(f *testing.F) {
	routes := bodyRoutes(f)
	for i, rt := range routes {
		f.Add(uint8(i), fmt.Appendf(nil, `{%q: {"size": 1, "name": "x", "new_size": "3"}}`, rt[2]))
	}
	at := func(path string) uint8 {
		return uint8(slices.IndexFunc(routes, func(rt [3]string) bool { return rt[1] == path })) //nolint:gosec // there are not so many
	}
	f.Add(at("/v3/os-services/failover"), []byte(`{"cluster": "mycluster@aa", "backend_id": "site-b"}`))
	f.Add(at("/v1/failovers"), []byte(`{"host": "vol1@aa", "backend_id": "default", "mode": "planned"}`))
	f.Add(at("/v3/volumes"), []byte(`{"volume": {"size": 1, "metadata": {"a": "\ud83d\ude00"}}}`))
	f.Fuzz(func(t *testing.T, route uint8, body []byte) {
		n := apitest.NewNode(t)
		rt := routes[int(route)%len(routes)]
		before := n.State.Index()
		got := apitest.NewClient(t, apitest.NewServer(t, n)).Do(rt[0], rt[1], string(body))
		if got.Status >= 500 {
			t.Fatalf("%s %s: got %d %s", rt[0], rt[1], got.Status, got.Body)
		}
		if got.Status >= 400 && (!json.Valid(got.Body) || got.Message(t) == "") {
			t.Fatalf("%s %s: got %d %q", rt[0], rt[1], got.Status, got.Body)
		}
		var unfinished bool
		n.View(func(s *fsm.State) { _, unfinished = s.Unfinished(apitest.ClusterAA) })
		if got.Status >= 400 && unfinished {
			t.Fatalf("%s %s: refused with %d after %d, and a failover runs", rt[0], rt[1], got.Status, before)
		}
	})
}
