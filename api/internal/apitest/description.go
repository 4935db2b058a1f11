package apitest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/lockstep-storage/lockstep/api"
)

// Description checks requests and responses against the API's OpenAPI document.
type Description struct {
	Doc obj

	templates map[int][]template // the paths of Doc, by their number of segments

	mu       sync.Mutex
	versions map[int]*jsonschema.Compiler // by microversion
	compiled map[string]*jsonschema.Schema
}

// template is a path of the document, such as /v1/runs/{id}.
type template struct {
	path       string
	segments   []string
	operations obj // by method, in lower case
}

// described returns the OpenAPI document of the servers in these tests.
var described = sync.OnceValues(func() (*Description, error) { //nolint:gochecknoglobals // compiled once for all tests
	var log strings.Builder
	s, err := api.New(api.Config{Node: &Node{}, Logger: hclog.New(&hclog.LoggerOptions{Output: &log}), Deployment: Deployment})
	if err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, "/v1/openapi.json", nil) //nolint:noctx // the result outlives each test
	s.Handler().ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		return nil, fmt.Errorf("get the description: status %d: %s", w.Code, &log)
	}
	return newDescription(w.Body.Bytes())
})

func newDescription(text []byte) (*Description, error) {
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	root, _ := doc.(obj)
	c := &Description{
		Doc:       root,
		templates: map[int][]template{},
		versions:  map[int]*jsonschema.Compiler{},
		compiled:  map[string]*jsonschema.Schema{},
	}
	for path, item := range AsObj(root["paths"]) {
		segments := strings.Split(path, "/")
		c.templates[len(segments)] = append(c.templates[len(segments)], template{path, segments, AsObj(item)})
	}
	return c, nil
}

// At resolves a pointer and any reference that it leads to. It returns the object and
// the final pointer.
func (c *Description) At(pointer string) (map[string]any, string) {
	var v any = c.Doc
	for step := range strings.SplitSeq(strings.TrimPrefix(pointer, "/"), "/") {
		o, _ := v.(obj)
		v = o[strings.ReplaceAll(strings.ReplaceAll(step, "~1", "/"), "~0", "~")]
	}
	o, _ := v.(obj)
	if ref, ok := o["$ref"].(string); ok {
		return c.At(strings.TrimPrefix(ref, "#"))
	}
	return o, pointer
}

// Escape returns a key as a step of a JSON pointer.
func Escape(step string) string {
	return strings.ReplaceAll(strings.ReplaceAll(step, "~", "~0"), "/", "~1")
}

// Schema returns the schema at a pointer for one microversion. It drops the fields of
// later microversions and requires the others.
func (c *Description) Schema(pointer string, version int) (*jsonschema.Schema, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := fmt.Sprintf("http://lockstep.invalid/3.%d.json#%s", version, pointer)
	if s, ok := c.compiled[key]; ok {
		return s, nil
	}
	compiler, ok := c.versions[version]
	if !ok {
		compiler = jsonschema.NewCompiler()
		compiler.DefaultDraft(jsonschema.Draft2020)
		compiler.AssertFormat()
		compiler.AssertContent()
		compiler.RegisterFormat(&jsonschema.Format{Name: "uuid", Validate: func(v any) error {
			if text, ok := v.(string); ok {
				return uuid.Validate(text)
			}
			return nil
		}})
		if err := compiler.AddResource(fmt.Sprintf("http://lockstep.invalid/3.%d.json", version), AsOf(c.Doc, version)); err != nil {
			return nil, err
		}
		c.versions[version] = compiler
	}
	s, err := compiler.Compile(key)
	c.compiled[key] = s
	return s, err
}

// AsOf returns a copy of a part of the document for one microversion.
func AsOf(v any, version int) any {
	switch v := v.(type) {
	case []any:
		all := make([]any, len(v))
		for i := range v {
			all[i] = AsOf(v[i], version)
		}
		return all
	case obj:
		out := obj{}
		for key, value := range v {
			out[key] = AsOf(value, version)
		}
		properties, _ := out["properties"].(obj)
		for name, p := range properties {
			since, dated := sinceOf(p)
			switch {
			case dated && since > version:
				delete(properties, name)
			case dated && AsObj(p)["x-lockstep-optional"] != true:
				required, _ := out["required"].([]any)
				out["required"] = append(required, name)
			}
		}
		return out
	}
	return v
}

// sinceOf returns the first microversion that has an element.
func sinceOf(v any) (minor int, dated bool) {
	o, _ := v.(obj)
	marked, _ := o["x-openstack"].(obj)
	text, ok := marked["min-ver"].(string)
	if !ok {
		return 0, false
	}
	minor, err := strconv.Atoi(strings.TrimPrefix(text, "3."))
	return minor, err == nil
}

// Exchange is one request and its answer.
type Exchange struct {
	Method string
	URL    *url.URL
	Body   []byte
	Status int
	Header http.Header
	Answer []byte
}

// Operation returns the operation of a path and a method, and the pointer to it.
func (c *Description) Operation(path, method string) (op map[string]any, pointer string) {
	segments := strings.Split(path, "/")
	best := -1
	method = strings.ToLower(method)
	for _, candidate := range c.templates[len(segments)] {
		parts := candidate.segments
		literal := 0
		for i, part := range parts {
			switch {
			case part == segments[i]:
				literal++
			case !strings.HasPrefix(part, "{"), segments[i] == "", part == "{project_id}" && strings.Trim(segments[i], "0123456789abcdef-") != "":
				literal = -len(parts)
			}
		}
		if literal > best && (candidate.operations[method] != nil || literal >= len(parts)-1) {
			best = literal
			op, pointer = c.At("/paths/" + Escape(candidate.path) + "/" + method)
		}
	}
	return op, pointer
}

// Violations returns the differences between an exchange and the document.
func (c *Description) Violations(x Exchange) []string {
	op, pointer := c.Operation(asRead(x.URL.Path), x.Method)
	if op == nil && x.Method == http.MethodHead {
		op, pointer = c.Operation(asRead(x.URL.Path), http.MethodGet)
	}
	if op == nil {
		if x.Status/100 == 2 && x.Method != http.MethodOptions && x.Header.Get("X-Auth-Token") == "" {
			return []string{fmt.Sprintf("answered %d, but is not described", x.Status)}
		}
		return nil
	}
	version := minorOf(x.Header)
	var problems []string
	if since, dated := sinceOf(op); dated && version < since && x.Status/100 == 2 && x.Status != http.StatusNoContent {
		problems = append(problems, fmt.Sprintf("answered %d at 3.%d, but is there from 3.%d on", x.Status, version, since))
	}
	if x.Status < 300 && x.Header.Get("X-Auth-Token") == "" { // such an answer comes before authentication
		problems = append(problems, c.badRequest(x, op, pointer, version)...)
	}
	responses, _ := op["responses"].(obj)
	code := strconv.Itoa(x.Status)
	if responses[code] == nil && responses["default"] != nil {
		code = "default"
	}
	if responses[code] == nil {
		return append(problems, fmt.Sprintf("answered %d; described are %v", x.Status, slices.Sorted(maps.Keys(responses))))
	}
	response, at := c.At(pointer + "/responses/" + code)
	return append(problems, c.badAnswer(x, response, at, version)...)
}

// minorOf returns the microversion that a header names, or else the newest.
func minorOf(header http.Header) int {
	const newest = 70
	text, named := strings.CutPrefix(header.Get("OpenStack-API-Version"), "volume 3.")
	if minor, err := strconv.Atoi(text); named && err == nil {
		return min(minor, newest)
	}
	return newest
}

// asRead returns a path as the description says that paths of Cinder's API are read.
func asRead(path string) string {
	read := path
	for strings.Contains(read, "//") {
		read = strings.ReplaceAll(read, "//", "/")
	}
	if !strings.HasPrefix(read, "/v3") || strings.Contains(read, "/metadata/") || strings.Contains(read, "_specs/") {
		return read
	}
	return strings.TrimSuffix(read, ".json")
}

// badRequest returns the ways in which an accepted request violates the document.
func (c *Description) badRequest(x Exchange, op obj, pointer string, version int) []string {
	var problems []string
	known, free := map[string]string{}, false
	params, _ := op["parameters"].([]any)
	for i := range params {
		ref, _ := AsObj(params[i])["$ref"].(string)
		p, at := c.At(strings.TrimPrefix(ref, "#"))
		name, _ := p["name"].(string)
		if p["in"] == "query" {
			known[name] = at
			free = free || p["explode"] == true
		}
	}
	for name, values := range x.URL.Query() {
		at, ok := known[name]
		switch {
		case !ok && !free:
			problems = append(problems, fmt.Sprintf("the parameter %q is not described", name))
		case ok:
			problems = append(problems, c.check(at+"/schema", version, fmt.Sprintf("parameter %s=%q", name, values[0]), valueOf(values[0]), []any{values[0]}, values[0])...)
		}
	}
	if op["requestBody"] == nil {
		return problems
	}
	body, at := c.At(pointer + "/requestBody")
	content, _ := body["content"].(obj)
	if content["application/json"] == nil {
		return problems
	}
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(x.Body))
	if err != nil {
		return append(problems, fmt.Sprintf("accepted a body that is no JSON: %.200q", x.Body))
	}
	return append(problems, c.check(at+"/content/"+Escape("application/json")+"/schema", version, "request body", doc)...)
}

// valueOf reads a parameter as a number if it is one.
func valueOf(text string) any {
	if _, err := strconv.ParseUint(text, 10, 64); err == nil {
		return json.Number(text)
	}
	return text
}

// badAnswer returns the ways in which a response violates the document.
func (c *Description) badAnswer(x Exchange, response obj, at string, version int) []string {
	var problems []string
	headers, _ := response["headers"].(obj)
	for name := range headers {
		if header, _ := c.At(at + "/headers/" + Escape(name)); header["required"] == true && x.Header.Get(name) == "" {
			problems = append(problems, fmt.Sprintf("the header %s is missing", name))
		}
	}
	content, _ := response["content"].(obj)
	switch {
	case len(content) == 0 && len(x.Answer) > 0:
		return append(problems, fmt.Sprintf("%d has no body, but this was there: %.200q", x.Status, x.Answer))
	case len(content) == 0, len(x.Answer) == 0 && (response["x-lockstep-may-be-empty"] == true || x.Method == http.MethodHead):
		return problems
	}
	media, _, err := mime.ParseMediaType(x.Header.Get("Content-Type"))
	if err != nil || content[media] == nil {
		return append(problems, fmt.Sprintf("answered with %q; described are %v", x.Header.Get("Content-Type"), slices.Sorted(maps.Keys(content))))
	}
	at += "/content/" + Escape(media)
	if media == "text/event-stream" {
		return append(problems, c.badEvents(x.Answer, at)...)
	}
	if AsObj(content[media])["schema"] == nil {
		return problems
	}
	var body any = string(x.Answer)
	if strings.HasSuffix(media, "json") {
		if body, err = jsonschema.UnmarshalJSON(bytes.NewReader(x.Answer)); err != nil {
			return append(problems, fmt.Sprintf("the answer is no JSON: %.200q", x.Answer))
		}
	}
	return append(problems, c.check(at+"/schema", version, fmt.Sprintf("answer %d %.300s", x.Status, x.Answer), body)...)
}

// badEvents returns the events that violate the document.
func (c *Description) badEvents(stream []byte, at string) []string {
	var problems []string
	whole := stream[:max(bytes.LastIndex(stream, []byte("\n\n")), 0)]
	for text := range strings.SplitSeq(string(whole), "\n\n") {
		name, data := "", ""
		for line := range strings.SplitSeq(text, "\n") {
			if v, ok := strings.CutPrefix(line, "event: "); ok {
				name = v
			}
			if v, ok := strings.CutPrefix(line, "data: "); ok {
				data = v
			}
		}
		if name == "" {
			continue // a comment
		}
		_, schema := c.At(at + "/x-lockstep-events/" + name)
		doc, err := jsonschema.UnmarshalJSON(strings.NewReader(data))
		if err != nil {
			problems = append(problems, fmt.Sprintf("event %s is no JSON: %.200q", name, data))
			continue
		}
		problems = append(problems, c.check(schema, 70, "event "+name, doc)...)
	}
	return problems
}

// check returns an error unless some reading of a value matches the schema.
func (c *Description) check(pointer string, version int, what string, readings ...any) []string {
	s, err := c.Schema(pointer, version)
	if err != nil {
		return []string{fmt.Sprintf("%s: %v", pointer, err)}
	}
	for _, v := range readings {
		if err = s.Validate(v); err == nil {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s: %v", what, err)}
}

// Described returns the description that servers here serve.
func Described(t testing.TB) *Description {
	t.Helper()
	c, err := described()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Operations returns every operation by its method and path.
func (c *Description) Operations() map[string]map[string]any {
	all := map[string]obj{}
	paths, _ := c.Doc["paths"].(obj)
	for path, item := range paths {
		for method, op := range AsObj(item) {
			all[strings.ToUpper(method)+" "+path], _ = op.(obj)
		}
	}
	return all
}
