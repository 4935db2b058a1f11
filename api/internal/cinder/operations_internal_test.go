package cinder

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/unsupported"
)

var update = flag.Bool("update", false, "write the page of operations anew")

const (
	pageFile = "../../../docs/reference/cinder-operations.md"
	pageHead = `# Cinder's operations

These are the operations of Cinder 21 under ` + "`" + `/v3` + "`" + `, with each action counted as one. [Cinder's API](cinder.md) says where a served one differs. ` + "`" + `go test ./api/internal/cinder -run Operations -update` + "`" + ` makes this page from the route table.

| answer | operations | meaning |
|---|---|---|
| served | %d | It works. Some need Glance, a capable driver or a [finalized upgrade](../upgrade.md). |
| empty | %d | It succeeds, and has nothing to show or to do. |
| refused | %d | 400, with the reason. |
| absent | %d | 404. |
`
)

// serves reports whether a resource answers an operation of testdata/operations.txt.
func serves(r kit.Resource, operation string) bool {
	method, rest, _ := strings.Cut(operation, " ")
	path, action, _ := strings.Cut(rest, " ")
	if of, ok := strings.CutSuffix(path, "/{id}/action"); ok {
		return slices.ContainsFunc(r.Actions, func(a kit.Action) bool { return "/"+a.Of == of && a.Name == action && a.Handle != nil })
	}
	return slices.ContainsFunc(r.Routes, func(rt kit.Route) bool {
		return rt.Method == method && slices.EqualFunc(strings.Split(rt.Path, "/"), strings.Split("/v3"+path, "/"), func(declared, asked string) bool {
			return declared == asked || strings.HasPrefix(declared, ":") && (rt.Access.InPath == nil || rt.Access.InPath[asked] != nil)
		})
	})
}

func answerTo(operation string) string {
	switch {
	case serves(unsupported.Empty(), operation):
		return "empty"
	case serves(unsupported.Refused(), operation):
		return "refused"
	case slices.ContainsFunc(resources(), func(r kit.Resource) bool { return serves(r, operation) }):
		return "served"
	}
	return "absent"
}

func TestThePageOfOperationsFollowsTheRoutes(t *testing.T) {
	t.Parallel()
	list, err := os.ReadFile("testdata/operations.txt")
	if err != nil {
		t.Fatal(err)
	}
	var tables strings.Builder
	count := map[string]int{}
	for section := range strings.SplitSeq(strings.TrimSpace(string(list)), "\n\n") {
		lines := strings.Split(section, "\n")
		fmt.Fprintf(&tables, "\n## %s\n\n| operation | answer |\n|---|---|\n", lines[0])
		for _, operation := range lines[1:] {
			answer := answerTo(operation)
			count[answer]++
			fmt.Fprintf(&tables, "| `%s` | %s |\n", operation, answer)
		}
	}
	want := fmt.Sprintf(pageHead, count["served"], count["empty"], count["refused"], count["absent"]) + tables.String()
	if *update {
		if err := os.WriteFile(pageFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(pageFile); err != nil || string(got) != want {
		t.Errorf("%s is outdated (%v): run this test with -update", pageFile, err)
	}
}
