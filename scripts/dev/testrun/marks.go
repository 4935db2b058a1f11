package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// marks is a set of facts that decide which suites take a test.
type marks uint

const (
	search    marks = 1 << iota // calls testing.Short
	simulated                   // calls synctest.Test
	raceSlow
	raceSkip
	raceRun
)

func (m marks) has(oneOf marks) bool { return m&oneOf != 0 }

// test is a function that the -run flag of go test selects.
type test struct {
	name  string
	marks marks
}

// function is a function or method of a test file. Methods with the same name count as one.
type function struct {
	marks marks
	calls []string
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// readTests returns the tests of a directory in the order of their names.
func readTests(dir string) ([]test, error) {
	pkg, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	var tests []test
	var ofDirectory marks
	for _, names := range [][]string{pkg.TestGoFiles, pkg.XTestGoFiles} {
		functions := map[string]function{}
		for _, name := range names {
			path := filepath.Join(dir, name)
			ofFile, err := readFile(path, functions)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
			ofDirectory |= ofFile
		}
		found, err := resolve(functions)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
		tests = append(tests, found...)
	}
	for i := range tests {
		if !tests[i].marks.has(raceRun) {
			tests[i].marks |= ofDirectory
		}
	}
	slices.SortFunc(tests, func(a, b test) int { return strings.Compare(a.name, b.name) })
	return tests, nil
}

// readFile adds the functions of a file, and returns the marks above its package clause.
func readFile(path string, functions map[string]function) (marks, error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return 0, err
	}
	for _, declaration := range file.Decls {
		declared, ok := declaration.(*ast.FuncDecl)
		if !ok {
			continue
		}
		commented, err := commentMarks(declared.Doc)
		if err != nil {
			return 0, err
		}
		f := functions[declared.Name.Name]
		f.marks |= commented
		ast.Inspect(declared, f.noteCall)
		functions[declared.Name.Name] = f
	}
	return commentMarks(file.Doc)
}

// noteCall is a visitor for ast.Inspect.
func (f *function) noteCall(node ast.Node) bool {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return true
	}
	switch callee := call.Fun.(type) {
	case *ast.Ident:
		f.calls = append(f.calls, callee.Name)
	case *ast.SelectorExpr:
		switch qualifiedName(callee) {
		case "testing.Short":
			f.marks |= search
		case "synctest.Test":
			f.marks |= simulated
		default:
			f.calls = append(f.calls, callee.Sel.Name)
		}
	}
	return true
}

func qualifiedName(selector *ast.SelectorExpr) string {
	if qualifier, ok := selector.X.(*ast.Ident); ok {
		return qualifier.Name + "." + selector.Sel.Name
	}
	return selector.Sel.Name
}

// commentMarks returns the marks in a doc comment, which may be nil.
func commentMarks(doc *ast.CommentGroup) (marks, error) {
	if doc == nil {
		return 0, nil
	}
	known := map[string]marks{"slow": raceSlow, "skip": raceSkip, "run": raceRun}
	var found marks
	for _, line := range doc.List {
		directive, ok := strings.CutPrefix(line.Text, "//race:")
		if !ok {
			continue
		}
		name, reason, _ := strings.Cut(directive, " ")
		if known[name] == 0 || reason == "" {
			return 0, fmt.Errorf("%q: write //race:slow, //race:skip or //race:run, and then the reason", line.Text)
		}
		found |= known[name]
	}
	return found, nil
}

// resolve returns the tests among the functions of a package, each with the marks of all functions
// that it calls. It fails for a search that no test calls, which no suite would run at full length.
func resolve(functions map[string]function) ([]test, error) {
	var tests []test
	called := map[string]bool{}
	for name := range functions {
		if !testName.MatchString(name) || name == "TestMain" {
			continue
		}
		t := test{name: name}
		for _, callee := range reachable(functions, name) {
			called[callee] = true
			t.marks |= functions[callee].marks
		}
		tests = append(tests, t)
	}
	var errs []error
	for name, f := range functions {
		if f.marks.has(search) && !called[name] {
			errs = append(errs, fmt.Errorf("%s calls testing.Short, but no test calls it by its name: move that call into the test", name))
		}
	}
	return tests, errors.Join(errs...)
}

// reachable returns a function and all that it calls, directly or not.
func reachable(functions map[string]function, start string) []string {
	found := []string{start}
	for next := 0; next < len(found); next++ {
		for _, callee := range functions[found[next]].calls {
			if _, declared := functions[callee]; declared && !slices.Contains(found, callee) {
				found = append(found, callee)
			}
		}
	}
	return found
}
