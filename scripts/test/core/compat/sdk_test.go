//go:build compat

package compat_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

const clientPackage = "./api/client"

// sdkPackages returns the packages of the driver SDK, by their names in sdk.txt and in the docs.
func sdkPackages() map[string]string {
	return map[string]string{"driverhost": "./driverhost", "process": "./driverhost/process"}
}

// sdk is the set of the SDK's top-level names, as apidiff writes them: ./driverhost.Volume.
type sdk map[string]bool

// sdkRoots returns the names in sdk.txt, and those that a version's docs mention.
func sdkRoots(t *testing.T, v version, now *apidiff.Module) (roots []string) {
	t.Helper()
	lines, err := entries("sdk.txt")
	must(t, err)
	for _, line := range lines {
		words := strings.Fields(line)
		for _, name := range words[1:] {
			root := sdkPackages()[words[0]] + "." + name
			if lookUp(now, root) == nil && !accepted.of(v.name, checkGo).cover(root+": removed") {
				t.Errorf("sdk.txt: this tree has no %s %s", words[0], name)
			}
			roots = append(roots, root)
		}
	}
	for _, match := range regexp.MustCompile("`(driverhost|process)\\.([A-Z]\\w*)").FindAllStringSubmatch(userDocs(t, v), -1) {
		roots = append(roots, sdkPackages()[match[1]]+"."+match[2])
	}
	return roots
}

func nameOf(o types.Object) string {
	return "." + strings.TrimPrefix(o.Pkg().Path(), module) + "." + o.Name()
}

func lookUp(m *apidiff.Module, name string) types.Object {
	for _, p := range m.Packages {
		if rest, ok := strings.CutPrefix(name, "."+strings.TrimPrefix(p.Path(), module)+"."); ok {
			return p.Scope().Lookup(rest)
		}
	}
	return nil
}

// sdkOf returns the roots that a release has, the types that they lead to, and the constants of those types.
func sdkOf(m *apidiff.Module, roots []string) sdk {
	s := sdk{}
	for _, root := range roots {
		if o := lookUp(m, root); o != nil {
			s.addType(o.Type())
			s[root] = true
		}
	}
	for _, p := range m.Packages {
		for _, name := range p.Scope().Names() {
			o := p.Scope().Lookup(name)
			named, hasName := o.Type().(*types.Named)
			if _, isConstant := o.(*types.Const); isConstant && hasName && s[nameOf(named.Obj())] {
				s[nameOf(o)] = true
			}
		}
	}
	return s
}

// addType adds the named types that a program meets when it uses the exported parts of a type.
func (s sdk) addType(t types.Type) {
	switch t := t.(type) {
	case *types.Alias:
		if t.Obj().Pkg() != nil {
			s[nameOf(t.Obj())] = true
		}
		s.addType(t.Rhs())
	case *types.Named:
		s.addNamed(t)
	case *types.Map:
		s.addType(t.Key())
		s.addType(t.Elem())
	case interface{ Elem() types.Type }:
		s.addType(t.Elem())
	case *types.Signature:
		s.addType(t.Params())
		s.addType(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			s.addType(v.Type())
		}
	case *types.Struct:
		for field := range t.Fields() {
			s.addMember(field)
		}
	case *types.Interface:
		for method := range t.Methods() {
			s.addMember(method)
		}
	}
}

func (s sdk) addNamed(t *types.Named) {
	for argument := range t.TypeArgs().Types() {
		s.addType(argument)
	}
	if p := t.Obj().Pkg(); p == nil || !strings.HasPrefix(p.Path(), module) || s[nameOf(t.Obj())] {
		return
	}
	s[nameOf(t.Obj())] = true
	s.addType(t.Underlying())
	for method := range t.Methods() {
		s.addMember(method)
	}
}

func (s sdk) addMember(member types.Object) {
	if member.Exported() {
		s.addType(member.Type())
	}
}

// isAffectedBy reports whether a change concerns the SDK or the client. A change that names no
// declaration, such as the removal of a package, does.
func (s sdk) isAffectedBy(change string) bool {
	match := regexp.MustCompile(`^(\./[\w/]+)\.(?:\(\*)?(\w+)`).FindStringSubmatch(change)
	return match == nil || match[1] == clientPackage || s[match[1]+"."+match[2]]
}

func TestOnlyAChangeOfTheSDKOrTheClientBreaksAProgram(t *testing.T) {
	t.Parallel()
	const declarations = `
		type Driver interface{ Create(Request) error }
		type Request struct{ Volumes []Volume }
		type Volume struct{ ID string; State State }
		func (*Volume) StorageID() string { return "" }
		type State int
		const Ready State = 1
		type Host struct{ Workers int }
		func (*Host) Run() {}`
	load := func(path, source string) *apidiff.Module {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "p.go", "package p"+source, 0)
		must(t, err)
		p, err := new(types.Config).Check(module+path[1:], files, []*ast.File{file}, nil)
		must(t, err)
		return &apidiff.Module{Path: module, Packages: []*types.Package{p}}
	}
	for _, test := range []struct {
		path, old, new string
		breaks         bool
	}{
		{"./driverhost", "ID string", "Name string", true},
		{"./driverhost", "StorageID", "NameID", true},
		{"./driverhost", "Ready", "Done", true},
		{"./driverhost", "Create(Request) error", "Create(Request) error; Delete()", true},
		{"./driverhost", "ID string", "ID, Name string", false},
		{"./driverhost", "Workers", "Members", false},
		{"./driverhost", "Run", "Serve", false},
		{clientPackage, "Run", "Serve", true},
	} {
		before := load(test.path, declarations)
		after := load(test.path, strings.Replace(declarations, test.old, test.new, 1))
		changes := incompatible(before, after)
		if got := slices.ContainsFunc(changes, sdkOf(before, []string{"./driverhost.Driver"}).isAffectedBy); got != test.breaks {
			t.Errorf("%+v: got %t for %q", test, got, changes)
		}
	}
}
