package api

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/cinder"
	v1 "github.com/lockstep-storage/lockstep/api/internal/v1"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/openapi"
)

const typeOpenAPI = "application/openapi+json"

// description is the server's OpenAPI document.
type description struct {
	text []byte
	etag string
}

// describe generates the OpenAPI document. It contains no data of the deployment, so all
// nodes of one release return the same document.
func (s *Server) describe() (description, error) {
	doc, err := openapi.Build(openapi.Source{Requests: append(cinder.Schemas(), v1.Schemas()), Route: s.facts})
	if err != nil {
		return description{}, fmt.Errorf("openapi: %w", err)
	}
	text, err := json.Marshal(doc)
	if err != nil {
		return description{}, fmt.Errorf("openapi: %w", err)
	}
	sum := sha256.Sum256(text)
	return description{text: text, etag: `"` + hex.EncodeToString(sum[:16]) + `"`}, nil
}

// showDescription answers GET /v1/openapi.json.
func (s *Server) showDescription(x *web.Exchange) error {
	d, err := s.described()
	if err != nil {
		return err
	}
	h := x.Header()
	h.Set("Etag", d.etag)
	h.Set("Vary", "Accept")
	h.Set("Cache-Control", "no-cache") // clients revalidate by ETag
	if slices.Contains(strings.FieldsFunc(x.Request.Header.Get("If-None-Match"), func(r rune) bool { return r == ',' || r == ' ' }), d.etag) {
		x.WriteHeader(http.StatusNotModified)
		return nil
	}
	x.Bytes(http.StatusOK, prefer(x.Request.Header.Values("Accept"), web.TypeJSON, typeOpenAPI), d.text)
	return nil
}

// facts returns what the server knows about an operation. The path is in OpenAPI's
// notation.
func (s *Server) facts(method, path string) (openapi.Facts, bool) {
	rt, params, ok := routeOf(s.routes, method, path)
	if !ok {
		return openapi.Facts{}, false
	}

	f := openapi.Facts{Public: rt.Public, Policies: rt.Policies}
	if rt.Since > 0 {
		f.Since = fmt.Sprintf("3.%d", rt.Since)
	}

	switch {
	case rt.List != nil && slices.Contains(slices.Collect(maps.Values(params)), "detail"):
		f.Policies = rt.List
	case rt.InPath != nil:
		if f.Policies, ok = rt.InPath[params["action"]]; !ok {
			return openapi.Facts{}, false
		}
	case rt.InBody != nil:
		f.Actions = rt.InBody
		return f, true
	}

	// List the roles that satisfy all of the operation's policies by default.
	rules := auth.DefaultPolicies()
	for _, role := range auth.Roles() {
		if !slices.ContainsFunc(f.Policies, func(policy string) bool { return !rules.Allows(policy, []string{role}) }) {
			f.Roles = append(f.Roles, role)
		}
	}
	return f, true
}

// routeOf returns the route that serves an OpenAPI path, with the values of the route's
// parameters. An OpenAPI parameter {id} matches only the router's parameter :id.
func routeOf(routes []web.Route, method, path string) (found web.Route, params map[string]string, ok bool) {
	for _, rt := range routes {
		if rt.Method != method {
			continue
		}
		if p, matches := fill(rt.Path, path); matches && (!ok || len(p) < len(params)) {
			found, params, ok = rt, p, true
		}
	}
	return found, params, ok
}

func fill(pattern, path string) (params map[string]string, ok bool) {
	if strings.Count(pattern, "/") != strings.Count(path, "/") {
		return nil, false
	}
	parts := strings.Split(pattern, "/")
	segments := strings.Split(path, "/")
	params = map[string]string{}
	for i, part := range parts {
		name, isParam := strings.CutPrefix(part, ":")
		switch {
		case !isParam && part != segments[i], isParam && strings.HasPrefix(segments[i], "{") && segments[i] != "{"+name+"}":
			return nil, false
		case isParam:
			params[name] = segments[i]
		}
	}
	return params, true
}
