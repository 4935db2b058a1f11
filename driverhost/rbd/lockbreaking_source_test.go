//go:build !ceph

package rbd_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Background work never breaks the lock of a guest, nor blocklists it. This test reads the driver's source, so that
// a new call cannot get around lockbreaking.go unnoticed. It needs no Ceph, and the folder of the package.
func TestOnlyFailoversAndRequestsMayBreakLocks(t *testing.T) {
	failovers := []string{
		"CloseSite", "Demote", "Discard", "Failover", "LostWrites", "Prepare", "QuarantineDisks", "RescueVolume", "ResyncSite",
		"ReturnToPoint", "SettleVolume",
		"quarantineLeftovers", "renewBlocklists", "runCleanup", // these finish the fencing of a site that a failover has left
	}
	requests := []string{
		"CloneImage", "CopyPoint", "CreateSnapshot", "CreateVolume", "CreateVolumeFrom", "DeleteSnapshot", "DeleteVolume",
		"ExtendVolume", "ManageSnapshot", "ManageVolume", "RecordOwner", "RetypeVolume", "RevertVolume", "UnmanageSnapshot",
		"UnmanageVolume", "WriteImage",
		"CloseBlocks", "PublishBlocks", "beginDraft", "withAdmittedImage", // only for a job that writes, such as a restore
	}
	noGuests := []string{
		"cleanUpDrill",   // the copies of a drill
		"readReport",     // one read
		"watchDriversAt", // dead drivers
	}
	allowed := map[string][]string{
		"allowLockBreaking": slices.Concat(failovers, requests, noGuests),

		// The ways around that function.
		"breakingConnection": {"allowLockBreaking", "mayBreakLocks", "options"},
		"openImages":         {"disconnect", "newOpenImages", "openForDeletions", "openPool", "track"}, // a listed connection may be blocklisted
		"siblings":           {"close", "forCall", "isOwnClient", "openConnections", "standard"},
		"newConn":            {"openPool"},
		"BreakLock":          {"releaseLock"},
		"LockBreak":          nil,
		"SetConfigOption":    {"newConn", "openPool", "run", "withClientsBlocklisted"},

		// These would not list the image, so a killed driver would stall its guest.
		"OpenImage":     {"openImage"},
		"OpenImageById": {"openImageByID"},
	}

	for name, users := range functionsUsing(t) {
		permitted, isRestricted := allowed[name]
		for _, function := range users {
			if isRestricted && !slices.Contains(permitted, function) {
				t.Errorf("%s uses %s, which only %q may: see lockbreaking.go and openimages.go", function, name, permitted)
			}
		}
	}
}

// functionsUsing returns the driver's functions by each identifier in their bodies.
func functionsUsing(t *testing.T) map[string][]string {
	t.Helper()
	paths, err := filepath.Glob("*.go")
	if err != nil || !slices.Contains(paths, "lockbreaking.go") {
		t.Fatalf("got the files %q, %v", paths, err)
	}

	users := map[string][]string{}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range file.Decls {
			function, isFunction := declaration.(*ast.FuncDecl)
			if !isFunction {
				continue
			}
			for node := range ast.Preorder(function.Body) {
				if identifier, ok := node.(*ast.Ident); ok {
					users[identifier.Name] = append(users[identifier.Name], function.Name.Name)
				}
			}
		}
	}
	return users
}
