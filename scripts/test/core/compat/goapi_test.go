//go:build compat

package compat_test

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

func TestTheGoClientAndTheDriverSDKStay(t *testing.T) {
	t.Parallel()
	now := publicPackages(t, tree)
	for _, r := range releases {
		if !r.isDocumented {
			continue
		}
		t.Run(r.name, func(t *testing.T) {
			before := publicPackages(t, r)
			shown := sdkOf(before, sdkRoots(t, r, now))
			broken := slices.DeleteFunc(incompatible(before, now), func(change string) bool { return !shown.isAffectedBy(change) })
			must(t, accepted.of(r.name, checkGo).excuse(broken))
		})
	}
}

// incompatible returns the changes that may keep a program from compiling.
func incompatible(before, now *apidiff.Module) (changes []string) {
	for _, change := range apidiff.ModuleChanges(before, now).Changes {
		if !change.Compatible && !onlyRenames(change.Message, exportedTypes(now)) {
			changes = append(changes, strings.ReplaceAll(change.Message, module+"/", ""))
		}
	}
	// Apidiff does not look into a public name for an internal type.
	old := exportedTypes(before)
	for name, t := range exportedTypes(now) {
		if was, ok := old[name]; ok && internal(t) {
			had, has := offer{}, offer{}
			addMembers(had, name, was, nil)
			addMembers(has, name, t, nil)
			for _, member := range had.lackedBy(has) {
				changes = append(changes, member+": removed or changed")
			}
		}
	}
	return changes
}

// onlyRenames reports whether a changed signature is the old one, once today's aliases are resolved.
// Apidiff follows an alias only within its own package, where it also compares the two types.
func onlyRenames(message string, current map[string]types.Type) bool {
	_, signatures, _ := strings.Cut(message, ": changed from ")
	before, after, _ := strings.Cut(signatures, " to ")
	typeName := regexp.MustCompile(regexp.QuoteMeta(module) + `[\w/]*\.\w+`)
	resolved := typeName.ReplaceAllStringFunc(before, func(name string) string {
		if target, ok := current["."+strings.TrimPrefix(name, module)].(*types.Named); ok {
			return target.String()
		}
		return name
	})
	return resolved != before && resolved == after
}

func TestOnlyAnAliasExcusesAnotherTypeName(t *testing.T) {
	t.Parallel()
	renamed := types.NewNamed(types.NewTypeName(0, types.NewPackage(module+"/p", "p"), "New", nil), types.Typ[types.Int], nil)
	current := map[string]types.Type{"./p.Old": renamed, "./p.New": renamed}
	for change, want := range map[string]bool{
		"changed from func(p.Old) to func(p.New)":      true,
		"changed from func(p.Older) to func(p.New)":    false,
		"changed from func(p.Old) to func(*p.New)":     false,
		"changed from func(p.Old) to func(p.New, int)": false,
		"removed": false,
	} {
		message := "./q.F: " + strings.ReplaceAll(change, "p.", module+"/p.")
		if got := onlyRenames(message, current); got != want {
			t.Errorf("%s: got %v, want %v", change, got, want)
		}
	}
}

// exportedTypes returns the types of a module by the names that apidiff uses, as in ./driverhost.Volume.
func exportedTypes(m *apidiff.Module) map[string]types.Type {
	found := map[string]types.Type{}
	for _, p := range m.Packages {
		for _, name := range p.Scope().Names() {
			if t, ok := p.Scope().Lookup(name).(*types.TypeName); ok && t.Exported() {
				found["."+strings.TrimPrefix(p.Path(), module)+"."+name] = types.Unalias(t.Type())
			}
		}
	}
	return found
}

func internal(t types.Type) bool {
	named, ok := t.(*types.Named)
	return ok && named.Obj().Pkg() != nil && strings.Contains(named.Obj().Pkg().Path()+"/", "/internal/")
}

// addMembers adds the exported methods and fields of a type, and those of its fields' types.
// It skips the types in within, which lead back up.
func addMembers(o offer, path string, t types.Type, within []types.Type) {
	if slices.Contains(within, t) {
		return
	}
	for _, receiver := range []types.Type{t, types.NewPointer(t)} {
		for method := range types.NewMethodSet(receiver).Methods() {
			if method.Obj().Exported() {
				o.add("%s.%s()", path, method.Obj().Name())
			}
		}
	}
	switch shape := t.Underlying().(type) {
	case *types.Basic:
		o.add("%s %s", path, shape)
	case interface{ Elem() types.Type }:
		addMembers(o, path, shape.Elem(), append(within, t))
	case *types.Struct:
		for field := range shape.Fields() {
			if field.Exported() {
				o.add("%s.%s", path, field.Name())
				addMembers(o, path+"."+field.Name(), field.Type(), append(within, t))
			}
		}
	}
}

// publicPackages loads the client and the packages of the driver SDK, from the compiler's cache.
func publicPackages(t *testing.T, v version) *apidiff.Module {
	t.Helper()
	paths := []string{module + clientPackage[1:]}
	for _, path := range slices.Sorted(maps.Values(sdkPackages())) {
		paths = append(paths, module+path[1:])
	}
	compiled := map[string]string{}
	for line := range strings.Lines(run(t, v.source(t), append([]string{"go", "list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, paths...)...)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		compiled[path] = file
	}
	packages := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) })
	m := &apidiff.Module{Path: module}
	for _, path := range paths {
		p, err := packages.Import(path)
		must(t, err)
		m.Packages = append(m.Packages, p)
	}
	return m
}
