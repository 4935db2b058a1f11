package main

import (
	"slices"
	"testing"
)

func TestMutantsFollowTheDiff(t *testing.T) {
	t.Parallel()
	c := parseDiff(`diff --git fsm/old.go fsm/a.go
@@ -10,2 +11,3 @@ func apply() {
@@ -50 +51 @@ func plan() {
diff --git fsm/a_test.go fsm/a_test.go
@@ -7 +6,0 @@ func TestWeakened(t *testing.T) {
@@ -20,3 +18,0 @@ func helper() {
-func TestRemoved(t *testing.T) {
`)
	at := func(name, file string, line int, tests string, quick bool) mutant {
		return mutant{Name: name, Tests: []string{tests}, Quick: quick, at: place{file, line}}
	}
	var got []string
	for _, m := range c.touched([]mutant{
		at("far", "fsm/a.go", 30, "./fsm", true),
		at("near", "fsm/a.go", 48, "./fsm", true),
		at("elsewhere", "fsm/b.go", 11, "./fsm", true),
		at("test weakened", "fsm/b.go", 0, "./fsm TestWeakened/sub", true),
		at("test removed", "fsm/b.go", 0, "./fsm Removed", true),
		at("test of another package", "fsm/b.go", 0, "./api TestRemoved", true),
		at("slow and near", "fsm/a.go", 13, "./fsm", false),
		at("slow and changed", "fsm/a.go", 12, "./fsm", false),
	}) {
		got = append(got, m.Name)
	}
	if want := []string{"slow and changed", "test weakened", "test removed", "near", "far"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
