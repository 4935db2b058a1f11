package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// chooser is the environment variable that switches one mutant of a woven program on.
const chooser = "LOCKSTEP_MUTANT"

// weave writes a source with many mutants at once, so that one build serves them all. A function
// gets a broken copy for each of its mutants, and calls the one that chooser names.
//
// The files go into dir, with the overlay that puts them before those of tree. It returns the path
// of that overlay, and the names of the mutants in it. The others change more than a function's body.
func weave(tree, dir string, mutants []mutant) (overlay string, woven map[string]bool, err error) {
	byFile := map[string][]mutant{}
	for _, m := range mutants {
		byFile[m.at.file] = append(byFile[m.at.file], m)
	}
	woven = map[string]bool{}
	texts := map[string]string{}
	for name, inFile := range byFile {
		path := filepath.Join(tree, name)
		text, err := os.ReadFile(path)
		if err != nil {
			return "", nil, err
		}
		s, err := parseSource(string(text))
		if err != nil {
			return "", nil, fmt.Errorf("%s: %w", name, err)
		}
		texts[path] = s.weave(inFile, woven)
		texts[filepath.Join(filepath.Dir(path), "chosen_mutant.go")] = fmt.Sprintf(
			"package %s\n\nimport \"os\"\n\nvar chosenMutant = os.Getenv(%q)\n", s.file.Name, chooser)
	}
	overlay, err = writeOverlay(dir, texts)
	return overlay, woven, err
}

// writeOverlay returns a file for go build -overlay that gives each path its text.
func writeOverlay(dir string, texts map[string]string) (string, error) {
	replace := map[string]string{}
	var errs []error
	for i, path := range slices.Sorted(maps.Keys(texts)) {
		replace[path] = filepath.Join(dir, fmt.Sprintf("%d-%s", i, filepath.Base(path)))
		errs = append(errs, os.WriteFile(replace[path], []byte(texts[path]), 0o600))
	}
	overlay := filepath.Join(dir, "overlay.json")
	listed, err := json.Marshal(map[string]any{"Replace": replace})
	return overlay, errors.Join(append(errs, err, os.WriteFile(overlay, listed, 0o600))...)
}

// source is a parsed Go file.
type source struct {
	text  string
	file  *ast.File
	lines *token.File
}

func parseSource(text string) (source, error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "", text, parser.SkipObjectResolution)
	if err != nil {
		return source{}, err
	}
	return source{text, file, fset.File(file.Pos())}, nil
}

func (s source) between(from, to token.Pos) string {
	return s.text[s.lines.Offset(from):s.lines.Offset(to)]
}

// weave returns the text with the mutants that fit into it, and adds their names to woven. Each
// line of the original keeps its number.
func (s source) weave(mutants []mutant, woven map[string]bool) string {
	text := s.text
	lastFirst := func(a, b mutant) int { return cmp.Compare(b.at.line, a.at.line) } // keeps the offsets valid
	for _, m := range slices.SortedStableFunc(slices.Values(mutants), lastFirst) {
		f, body := s.brokenBody(m)
		if f == nil {
			continue
		}
		name := "mutant_" + strings.ReplaceAll(m.Name, "-", "_") // not exported, because some tests call all methods
		leave := s.call(f, name) + "; return"
		if f.Type.Results != nil {
			leave = "return " + s.call(f, name)
		}
		begin := s.lines.Offset(f.Body.Lbrace) + 1
		text = fmt.Sprintf("%s if chosenMutant == %q { %s };%s\n%s%s%s%s\n", text[:begin], m.Name, leave, text[begin:],
			s.between(f.Pos(), f.Name.Pos()), name, s.between(f.Name.End(), f.Body.Pos()), body)
		woven[m.Name] = true
	}
	return text
}

// brokenBody returns the function that m changes, and its new body. It returns nil if m changes
// anything else, or if the function may recover from a panic, which its copy could not.
func (s source) brokenBody(m mutant) (*ast.FuncDecl, string) {
	first, last := m.at.line+1, m.at.line+max(m.Lines, 1)
	i := slices.IndexFunc(s.file.Decls, func(d ast.Decl) bool {
		return s.lines.Line(d.Pos()) <= first && last <= s.lines.Line(d.End())
	})
	text, err := m.mutate(s.text)
	if i < 0 || err != nil {
		return nil, ""
	}
	broken, err := parseSource(text)
	if err != nil || len(broken.file.Decls) != len(s.file.Decls) {
		return nil, ""
	}
	f, wasFunction := s.file.Decls[i].(*ast.FuncDecl)
	g, isFunction := broken.file.Decls[i].(*ast.FuncDecl)
	if !wasFunction || !isFunction || s.between(f.Pos(), f.Body.Pos()) != broken.between(g.Pos(), g.Body.Pos()) {
		return nil, ""
	}
	body := broken.between(g.Body.Pos(), g.End())
	if strings.Contains(body, "recover()") {
		return nil, ""
	}
	return f, body
}

// call returns the expression with which f hands all that it got to its copy.
func (s source) call(f *ast.FuncDecl, name string) string {
	if f.Recv != nil {
		name = s.arguments(f.Recv) + "." + name
	}
	if f.Type.TypeParams != nil {
		name += "[" + s.arguments(f.Type.TypeParams) + "]"
	}
	return name + "(" + s.arguments(f.Type.Params) + ")"
}

// arguments lists the names of parameters. One without a name is never read, and gets a zero.
func (s source) arguments(parameters *ast.FieldList) string {
	var list []string
	for _, field := range parameters.List {
		_, variadic := field.Type.(*ast.Ellipsis)
		for i := range max(len(field.Names), 1) {
			named := i < len(field.Names) && field.Names[i].Name != "_"
			switch {
			case named && variadic:
				list = append(list, field.Names[i].Name+"...")
			case named:
				list = append(list, field.Names[i].Name)
			case !variadic:
				list = append(list, "(*new("+s.between(field.Type.Pos(), field.Type.End())+"))")
			}
		}
	}
	return strings.Join(list, ", ")
}
