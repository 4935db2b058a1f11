package main

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
)

// startsGoroutines reports whether the package in a directory starts a goroutine, apart from its tests.
func startsGoroutines(dir string) (bool, error) {
	pkg, err := build.ImportDir(dir, 0)
	if err != nil {
		return false, err
	}
	for _, name := range pkg.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return false, err
		}
		for node := range ast.Preorder(file) {
			if isGoroutineStart(node) {
				return true, nil
			}
		}
	}
	return false, nil
}

// isGoroutineStart recognizes a go statement, and the functions of sync, errgroup, context and time that have one.
func isGoroutineStart(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.GoStmt:
		return true
	case *ast.SelectorExpr:
		return slices.Contains([]string{"Go", "TryGo", "AfterFunc"}, node.Sel.Name)
	}
	return false
}
