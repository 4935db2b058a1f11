package fsm_test

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// layerOf returns the height of a file's layer, as doc.go lists them. It is -1 for a shared file.
func layerOf(file string) (height int, shared bool) {
	prefix, _, _ := strings.Cut(file, "_")
	return slices.Index([]string{"log", "member", "volume", "failover", "run", "repair", "import", "state"}, prefix),
		slices.Contains([]string{"doc.go", "state.go", "joints.go", "old"}, prefix)
}

func TestLayersUseOnlyLowerOnes(t *testing.T) {
	t.Parallel()
	set, pkg, uses := checkedSource(t)
	format, _, _ := types.LookupFieldOrMethod(pkg.Scope().Lookup("State").Type(), true, pkg, "format")
	for name, used := range uses {
		at, declared := set.Position(name.Pos()), set.Position(used.Pos()).Filename
		from, shared := layerOf(at.Filename)
		if _, isType := used.(*types.TypeName); shared || isType || used.Pkg() != pkg {
			continue
		}
		if to, _ := layerOf(declared); to > from {
			t.Errorf("%s uses %s of the higher layer in %s: move one of them, or add a joint to joints.go", at, name, declared)
		}
		if used == format && !strings.HasPrefix(at.Filename, "log_") && !strings.HasPrefix(at.Filename, "state_") {
			t.Errorf("%s looks at the log format: name the rule in old_rules.go, and ask State.has", at)
		}
	}
}

// checkedSource returns what each name in the package's source refers to.
func checkedSource(t *testing.T) (*token.FileSet, *types.Package, map[*ast.Ident]types.Object) {
	t.Helper()
	set := token.NewFileSet()
	names, _ := filepath.Glob("*.go") // the pattern is valid
	var files []*ast.File
	list := []string{"list", "-export", "-f", "{{.ImportPath}}\n{{.Export}}"}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		if height, shared := layerOf(name); height < 0 && !shared {
			t.Fatalf("%s is in no layer: begin its name with one of those in doc.go", name)
		}
		file, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
		for _, imported := range file.Imports {
			list = append(list, strings.Trim(imported.Path.Value, `"`))
		}
	}
	// Go's test cache must see the files that go list reads.
	for _, name := range []string{"../go.mod", "../go.sum", "internal/build/release.go"} {
		if _, err := os.Stat(name); err != nil {
			t.Fatal(err)
		}
	}
	listed, err := exec.CommandContext(t.Context(), "go", list...).Output()
	if err != nil {
		t.Fatal(err)
	}
	compiled := strings.Split(string(listed), "\n")
	open := func(path string) (io.ReadCloser, error) { return os.Open(compiled[slices.Index(compiled, path)+1]) }
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	pkg, err := (&types.Config{Importer: importer.ForCompiler(set, "gc", open)}).Check("fsm", set, files, info)
	if err != nil {
		t.Fatal(err)
	}
	return set, pkg, info.Uses
}
