package ui

import (
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// taskKinds reads the constants from the sources, so that a new one cannot be missed.
func taskKinds(t *testing.T) (kinds []advice.TaskKind) {
	t.Helper()
	paths, _ := filepath.Glob("../../operator/advice/*.go")
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			spec, ok := node.(*ast.ValueSpec)
			if !ok || len(spec.Values) != 1 {
				continue
			}
			name, _ := spec.Type.(*ast.Ident)
			literal, _ := spec.Values[0].(*ast.BasicLit)
			if sum, isSum := spec.Values[0].(*ast.BinaryExpr); isSum && name != nil && name.Name == "TaskKind" {
				t.Errorf("%s: the kind at %v must be one literal", path, sum.Pos())
			}
			if name != nil && name.Name == "TaskKind" && literal != nil {
				kind, _ := strconv.Unquote(literal.Value)
				kinds = append(kinds, advice.TaskKind(kind))
			}
		}
	}
	if !slices.Contains(kinds, advice.TaskArm) {
		t.Fatalf("the sources have only the kinds %v", kinds)
	}
	return kinds
}

func TestEveryTaskHasAButtonThatLeadsToAPage(t *testing.T) {
	t.Parallel()
	h, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	parameter := regexp.MustCompile(`:\w+`)
	l := &look{allowed: func(...string) error { return nil }, clusters: []client.Cluster{{Name: "a@b", ActiveBackendID: "default", Targets: []string{"site-b"}}}}
	for _, kind := range taskKinds(t) {
		task := advice.Task{Kind: kind, Cluster: "a@b", Site: "site-b", ID: "x"}
		b := l.taskButton(task)
		if (b == nil) == (task.Where() == "") {
			t.Errorf("task %s needs either a button or a word on where to type its command", kind)
		}
		if b == nil {
			continue
		}
		link, err := url.Parse(b.URL)
		serves := func(r web.Route) bool {
			return r.Method == http.MethodGet && regexp.MustCompile("^"+parameter.ReplaceAllString(r.Path, "[^/]+")+"$").MatchString(link.Path)
		}
		if err != nil || !slices.ContainsFunc(h.Routes(), serves) {
			t.Errorf("the button of task %s leads to %s, which is no page", kind, b.URL)
		}
	}
}
