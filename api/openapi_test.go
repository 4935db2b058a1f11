package api_test

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

//race:slow It builds the API's whole description.
func TestTheDescriptionIsServed(t *testing.T) {
	t.Parallel()
	s := apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) { c.Authenticator = apitest.EveryRole() })
	c := &apitest.Client{T: t, Handler: apitest.Checked(t, s.Handler())} // a client without a token
	got := c.Do(http.MethodGet, "/v1/openapi.json", nil)
	apitest.WantStatus(t, got, http.StatusOK)
	if version := got.At(t, "openapi"); version != "3.1.0" || got.Header.Get("Content-Type") != "application/json" {
		t.Errorf("got OpenAPI %v as %s", version, got.Header.Get("Content-Type"))
	}
	if strings.Contains(string(got.Body), apitest.Deployment+`"`) || strings.Contains(string(got.Body), "vol1") {
		t.Error("it says something of the deployment")
	}
	other := c.With("Accept", "application/openapi+json").Do(http.MethodGet, "/v1/openapi.json", nil)
	if other.Header.Get("Content-Type") != "application/openapi+json" || string(other.Body) != string(got.Body) {
		t.Errorf("as it is called: got %s", other.Header.Get("Content-Type"))
	}
	tag := got.Header.Get("ETag")
	for given, status := range map[string]int{tag: 304, `"x", ` + tag: 304, `"x"`: 200} {
		if again := c.With("If-None-Match", given).Do(http.MethodGet, "/v1/openapi.json", nil); again.Status != status || again.Header.Get("ETag") != tag {
			t.Errorf("If-None-Match %s: got %d with %s, want %d", given, again.Status, again.Header.Get("ETag"), status)
		}
	}
}

//race:slow It builds the API's whole description.
func TestTheDescriptionIsValid(t *testing.T) {
	t.Parallel()
	c := apitest.Described(t)
	if err := validOpenAPI(t, c.Doc); err != nil {
		t.Errorf("%#v", err)
	}
	ids := map[any]string{}
	for at, op := range c.Operations() {
		if other, taken := ids[op["operationId"]]; taken {
			t.Errorf("%s and %s have the id %v", at, other, op["operationId"])
		}
		ids[op["operationId"]] = at
	}
	broken, _ := apitest.AsOf(c.Doc, 70).(obj)
	apitest.AsObj(apitest.AsObj(apitest.AsObj(broken["paths"])["/livez"])["get"])["responses"] = "ok"
	if validOpenAPI(t, broken) == nil {
		t.Error("invalid responses are accepted")
	}
}

// validOpenAPI checks a document against the schema of OpenAPI 3.1, and every
// schema in its components against that of JSON Schema.
func validOpenAPI(t *testing.T, doc obj) error {
	t.Helper()
	official, err := os.ReadFile("testdata/openapi/schema-3.1.json")
	if err != nil {
		t.Fatal(err)
	}
	schema, err := jsonschema.UnmarshalJSON(bytes.NewReader(official))
	if err != nil {
		t.Fatal(err)
	}
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	if err := compiler.AddResource("official.json", schema); err != nil {
		t.Fatal(err)
	}
	compiled, err := compiler.Compile("official.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := compiled.Validate(doc); err != nil {
		return err
	}
	c := apitest.Described(t)
	schemas, _ := c.At("/components/schemas")
	for name := range schemas {
		for _, version := range []int{0, 70} {
			if _, err := c.Schema("/components/schemas/"+apitest.Escape(name), version); err != nil {
				return err
			}
		}
	}
	return nil
}

// describedPath returns the path under which a route is described. The router allows no fixed
// step beside a parameter, so POST groups/action and backups/import_record are routed as ids.
func describedPath(u api.Use) string {
	if u.Method == http.MethodPost && u.Path == "/v3/groups/:id" {
		return "/v3/groups/action"
	}
	if u.Method == http.MethodPost && u.Path == "/v3/backups/:id" {
		return "/v3/backups/import_record"
	}
	return u.Path
}

// lacks says what the description lacks of a use of a route.
func lacks(c *apitest.Description, u api.Use) string {
	var parts []string
	for part := range strings.SplitSeq(u.Path, "/") {
		if name, ok := strings.CutPrefix(part, ":"); ok {
			part = "{" + name + "}"
			if name == "action" && !u.InBody && u.Action != "" {
				part = u.Action
			}
		}
		parts = append(parts, part)
	}
	path := strings.Join(parts, "/")
	op, pointer := c.Operation(path, u.Method)
	if op == nil {
		return "no operation " + u.Method + " " + path
	}
	if !u.InBody || u.Action == "" {
		return ""
	}
	body, _ := c.At(pointer + "/requestBody")
	raw, _ := json.Marshal(body)
	for _, ref := range refsIn(body) {
		schema, _ := c.At(strings.TrimPrefix(ref, "#"))
		more, _ := json.Marshal(schema)
		raw = append(raw, more...)
	}
	if !bytes.Contains(raw, []byte(`"`+u.Action+`":`)) {
		return "no action " + u.Action + " of " + u.Method + " " + path
	}
	return ""
}

func refsIn(v any) (refs []string) {
	switch v := v.(type) {
	case []any:
		for _, each := range v {
			refs = append(refs, refsIn(each)...)
		}
	case obj:
		if ref, ok := v["$ref"].(string); ok {
			refs = append(refs, ref)
		}
		for _, each := range v {
			refs = append(refs, refsIn(each)...)
		}
	}
	return refs
}

// Every route of the router, every action of a path or of a body that is served,
// and both forms of a path of Cinder's API.
//
//race:slow It visits every route.
func TestEveryRouteIsDescribed(t *testing.T) {
	t.Parallel()
	c := apitest.Described(t)
	h, s := handler(t, nil)
	for _, u := range s.Uses() {
		u.Path = describedPath(u)
		if apitest.IsPage(u.Path) {
			continue // for people, and not a part of the API
		}
		if strings.HasSuffix(u.Path, "/:action") && u.Action == "" {
			continue // below, by what is served
		}
		if w := use(t, h, u, "admin:"+apitest.Project); strings.Contains(w.Body.String(), "There is no such action") || strings.Contains(w.Body.String(), "Unknown action") {
			continue // of Cinder, and not here
		}
		if problem := lacks(c, u); problem != "" {
			t.Errorf("the description has %s", problem)
		}
		if rest, ok := strings.CutPrefix(u.Path, "/v3/"); ok && rest != "" {
			u.Path = "/v3/:project_id/" + rest
			if problem := lacks(c, u); problem != "" {
				t.Errorf("the description has %s", problem)
			}
		}
	}
	for _, action := range []string{"enable", "disable"} {
		if problem := lacks(c, api.Use{Method: "PUT", Path: "/v3/clusters/" + action}); problem != "" {
			t.Errorf("the description has %s", problem)
		}
	}
	if lacks(c, api.Use{Method: "GET", Path: "/v3/forgotten"}) == "" || lacks(c, api.Use{Method: "POST", Path: "/v3/volumes/:id/action", Action: "os-forgotten", InBody: true}) == "" {
		t.Error("a route that is forgotten is not noticed")
	}
}

// Every operation of the description gets to a handler. That it names a route, the
// server has checked when it made the description.
//
//race:slow It visits every route.
func TestEveryOperationIsServed(t *testing.T) {
	t.Parallel()
	h, _ := handler(t, nil)
	for at := range apitest.Described(t).Operations() {
		method, path, _ := strings.Cut(at, " ")
		path = strings.NewReplacer("{id}", ourVolume, "{name}", "mycluster@aa", "{alias}", "os-services", "{project}", apitest.Project, "{project_id}", apitest.Project,
			"{key}", "k", "{host}", "vol1@aa", "{method}", "term", "{class}", "default").Replace(path)
		w := use(t, h, api.Use{Method: method, Path: path}, "admin:"+apitest.Project)
		if w.Code == http.StatusMethodNotAllowed || strings.Contains(w.Body.String(), "The resource could not be found") || strings.Contains(w.Body.String(), "Unknown action") {
			t.Errorf("%s: got %d %s", at, w.Code, w.Body)
		}
	}
	got := slices.Collect(maps.Keys(apitest.Described(t).Operations()))
	if len(got) < 100 {
		t.Errorf("got only %d operations", len(got))
	}
}

// The words of the state machine are all in the description, each where it belongs.
func TestTheWordsAreThoseOfTheStateMachine(t *testing.T) {
	t.Parallel()
	c := apitest.Described(t)
	words := wordsOf(t, "../fsm")
	for _, dir := range []string{"internal/web", "internal/cinder", "internal/cinder/*", "../fsm/preflight"} {
		for kind, more := range wordsOf(t, dir) {
			words[kind] = append(words[kind], more...)
		}
	}
	for kind, pointer := range map[string]string{
		"GroupStatus":       "/components/schemas/group/properties/status",
		"VolumeStatus":      "/components/schemas/volume_status /components/schemas/snapshot_status",
		"ReplicationStatus": "/components/schemas/replication_status /components/schemas/group_replication",
		"AttachStatus":      "/components/schemas/attachment_status",
		"Phase":             "/components/schemas/phase",
		"Mode":              "/components/schemas/mode",
		"MemberState":       "/components/schemas/member_progress",
		"AttemptEnd":        "/components/schemas/failover_attempt/properties/end",
		"MemberStatus":      "/components/schemas/member_state",
		"SiteState":         "/components/schemas/site_outlook/properties/state",
		"Code":              "/components/schemas/problem_code",
	} {
		var listed []any
		for at := range strings.FieldsSeq(pointer) {
			schema, _ := c.At(at)
			words, _ := schema["enum"].([]any)
			listed = append(listed, words...)
		}
		if len(words[kind]) == 0 {
			t.Errorf("no constants of type %s", kind)
		}
		for _, word := range words[kind] {
			if !slices.Contains(listed, any(word)) {
				t.Errorf("%s has no %q, which a %s can be: %v", pointer, word, kind, listed)
			}
		}
	}
}

// wordsOf returns the values of the typed string constants in a directory, by type.
func wordsOf(t *testing.T, dir string) map[string][]string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	words := map[string][]string{}
	for _, file := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || len(spec.Values) == 0 {
				return true
			}
			kind := spec.Type
			if qualified, ok := kind.(*ast.SelectorExpr); ok {
				kind = qualified.Sel
			}
			name, isNamed := kind.(*ast.Ident)
			value, isLiteral := spec.Values[0].(*ast.BasicLit)
			if isNamed && isLiteral && value.Kind == token.STRING {
				word, err := strconv.Unquote(value.Value)
				if err != nil {
					t.Fatal(err)
				}
				words[name.Name] = append(words[name.Name], word)
			}
			return true
		})
	}
	return words
}
