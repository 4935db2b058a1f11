package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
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
)

// compiler checks the types of single packages. That takes a hundredth of the time of a build
// with its tests, so a short run can look at every mutant.
type compiler struct {
	root     string
	fset     *token.FileSet
	imports  types.Importer
	packages map[string]parsed // by directory within the repository
}

// parsed is a package without its tests.
type parsed struct {
	path  string
	files map[string]*ast.File // by path within the repository
}

// compile returns an error for each mutant that does not compile. It would say nothing about
// the tests.
func compile(ctx context.Context, root string, all []mutant) error {
	c, err := newCompiler(ctx, root)
	if err != nil {
		return err
	}
	var errs []error
	for _, m := range all {
		errs = append(errs, c.check(m))
	}
	return errors.Join(errs...)
}

// newCompiler parses all packages below root that mutants may change.
func newCompiler(ctx context.Context, root string) (*compiler, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "go", "list", "-deps", "-export", "-json=ImportPath,Export,Dir,GoFiles", "./...")
	cmd.Dir, cmd.Stderr = root, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	c := &compiler{root: root, fset: token.NewFileSet(), packages: map[string]parsed{}}
	exports := map[string]string{}
	c.imports = importer.ForCompiler(c.fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for list := json.NewDecoder(bytes.NewReader(out)); ; {
		var p struct {
			ImportPath, Export, Dir string
			GoFiles                 []string
		}
		if err := list.Decode(&p); errors.Is(err, io.EOF) {
			return c, nil
		} else if err != nil {
			return nil, err
		}
		exports[p.ImportPath] = p.Export
		if dir, err := filepath.Rel(root, p.Dir); err == nil && filepath.IsLocal(dir) {
			if err := c.parse(dir, p.ImportPath, p.GoFiles); err != nil {
				return nil, err
			}
		}
	}
}

func (c *compiler) parse(dir, path string, names []string) error {
	p := parsed{path: path, files: map[string]*ast.File{}}
	for _, name := range names {
		file, err := parser.ParseFile(c.fset, filepath.Join(c.root, dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		p.files[filepath.Join(dir, name)] = file
	}
	c.packages[dir] = p
	return nil
}

// check returns the first error in the package that a mutant changes.
func (c *compiler) check(m mutant) error {
	text, err := os.ReadFile(filepath.Join(c.root, m.at.file))
	if err != nil {
		return err
	}
	changed, err := m.mutate(string(text))
	if err != nil {
		return err
	}
	p := c.packages[filepath.Dir(m.at.file)]
	if p.files[m.at.file] == nil {
		return fmt.Errorf("%s: %s is in no package: move its marker", m.Name, m.at.file)
	}
	mutated, err := parser.ParseFile(c.fset, m.at.file, changed, parser.SkipObjectResolution)
	if err == nil {
		err = c.checkTypes(p, m, mutated)
	}
	if err != nil {
		return fmt.Errorf("%s does not compile: %w", m.Name, err)
	}
	return nil
}

// checkTypes returns the first error in a package with a mutated file. A change within a function
// cannot break another file, so the functions of those are then left out. That saves most of the time.
func (c *compiler) checkTypes(p parsed, m mutant, mutated *ast.File) (first error) {
	local := c.withinFunction(p.files[m.at.file], m)
	files := []*ast.File{mutated}
	for name, file := range p.files {
		switch {
		case name == m.at.file:
		case local:
			files = append(files, withoutBodies(file))
		default:
			files = append(files, file)
		}
	}
	note := func(err error) {
		wrong, ok := errors.AsType[types.Error](err)
		if first == nil && (!local || !ok || c.fset.File(wrong.Pos) == c.fset.File(mutated.Pos())) {
			first = err
		}
	}
	_, _ = (&types.Config{Importer: c.imports, Error: note}).Check(p.path, c.fset, files, nil) // note has seen each error
	return first
}

func (c *compiler) withinFunction(file *ast.File, m mutant) bool {
	first, last := m.at.line+1, m.at.line+max(m.Lines, 1)
	return slices.ContainsFunc(file.Decls, func(decl ast.Decl) bool {
		f, ok := decl.(*ast.FuncDecl)
		return ok && f.Body != nil && c.fset.Position(f.Body.Lbrace).Line < first && last < c.fset.Position(f.Body.Rbrace).Line
	})
}

func withoutBodies(file *ast.File) *ast.File {
	outline := *file
	outline.Decls = slices.Clone(file.Decls)
	for i, decl := range outline.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok {
			outline.Decls[i] = &ast.FuncDecl{Recv: f.Recv, Name: f.Name, Type: f.Type}
		}
	}
	return &outline
}
