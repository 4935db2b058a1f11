package rbd

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// onlyForVolumes are the methods that twoPools inherits from the driver of the volumes, because no disk of Nova's reaches them.
const onlyForVolumes = `
	About ChangedExtents CloneImage CloseBlocks CreateSnapshot CreateVolume CreateVolumeFrom DeleteSnapshot
	ExtendVolume Extents FlushBlocks Inherit InitializeConnection ManageSnapshot ManageVolume ManageableSnapshots
	ManageableVolumes OpenBlocks PublishBlocks ReadBlocks ReadImage RecordOwner RetypeVolume RevertVolume
	TerminateConnection UnmanageSnapshot UnmanageVolume WriteBlocks WriteImage ZeroBlocks`

// forBothPools are inherited too, and find the pool of each volume themselves.
const forBothPools = `
	CheckPoint CopyPoint EstimateReturn InspectPoint PrunePoints ReturnToPoint TakePoint`

// The test reads the source, so that it runs without Ceph's libraries.
func TestEachCallSaysWhetherItConcernsNovasPool(t *testing.T) {
	methods := exportedMethods(t)
	inherited := strings.Fields(onlyForVolumes + forBothPools)
	for _, name := range methods["*Driver"] {
		if slices.Contains(methods["*twoPools"], name) == slices.Contains(inherited, name) {
			t.Errorf("%s must be either a method of twoPools, or listed in onlyForVolumes", name)
		}
	}
	for _, name := range inherited {
		if !slices.Contains(methods["*Driver"], name) {
			t.Errorf("Driver has no method %s: remove it from onlyForVolumes", name)
		}
	}
}

func TestTheConfigurationOfNovasPoolKnowsThePoolOfTheVolumes(t *testing.T) {
	cfg := Config{Sites: map[string]SiteConfig{Primary: {Pool: "ssd", NovaPool: "vms"}}}
	if got := cfg.forDisks().Sites[Primary]; got.Pool != "vms" || got.volumesPool != "ssd" {
		t.Errorf("got %+v", got)
	}
}

// exportedMethods returns the names of the package's exported methods, by the type of their receiver.
func exportedMethods(t *testing.T) map[string][]string {
	t.Helper()
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	methods := map[string][]string{}
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.IsExported() {
				receiver := types.ExprString(f.Recv.List[0].Type)
				methods[receiver] = append(methods[receiver], f.Name.Name)
			}
		}
	}
	return methods
}
