package evidence_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
)

func TestAgentMayEndOnlyAsAFaultDemands(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		doctor  func(*evidence.Exit)
		allowed bool
	}{
		"as demanded":                     {func(*evidence.Exit) {}, true},
		"with another code":               {func(x *evidence.Exit) { x.Code = 1 }, false},
		"for another reason":              {func(x *evidence.Exit) { x.Log[1] = "another process uses it" }, false},
		"without a message":               {func(x *evidence.Exit) { x.Log = nil }, false},
		"on another node":                 {func(x *evidence.Exit) { x.Node = 1 }, false},
		"before the fault":                {func(x *evidence.Exit) { x.At = 1999 }, false},
		"after the fault":                 {func(x *evidence.Exit) { x.At = 3001 }, false},
		"during a fault without a demand": {func(x *evidence.Exit) { x.At = 4500 }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := evidence.Exit{Node: 2, At: 2500, Code: 8, Status: "exit status 8", Log: []string{"stopping", "data directory: refused by all"}}
			c.doctor(&x)
			e := good()
			e.Exits, e.Faults = []evidence.Exit{x}, []evidence.Fault{
				{Kind: "old-disk", Nodes: []int{2}, Begin: 2000, End: 3000, Demand: &evidence.Demand{Code: 8, Says: "refused"}},
				{Kind: "disk-full", Nodes: []int{2}, Begin: 4000, End: 5000},
			}
			found := e.Check().Violations
			if c.allowed != (len(found) == 0) {
				t.Fatalf("got violations %+v, want the end to be allowed: %v", found, c.allowed)
			}
			for _, v := range found {
				if !strings.Contains(v.Says, x.Status) || !strings.Contains(v.Says, strings.Join(x.Log, "\n\t")) {
					t.Errorf("got %q, want the exit code and the end of the log", v.Says)
				}
			}
		})
	}
}
