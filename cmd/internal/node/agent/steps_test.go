package agent_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

// The fence ends only after the forced failover, which therefore cannot have waited for it.
func TestProgramsRunAroundFailovers(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "step")
	// While a file is open for writing, a fork in another test keeps it from being run.
	write := exec.CommandContext(t.Context(), "install", "/dev/stdin", path)
	write.Stdin = strings.NewReader("#!/bin/sh\ncat >>$0.in; until [ -e $0.go ]; do sleep 0.01; done; echo fenced: compute1\n")
	must[[]byte](t)(write.Output())
	p := startPair(t, 1, "", fmt.Sprintf(`steps:
- {name: dns, when: after, exec: %[1]s}
- {name: other, when: after, exec: %[1]s, clusters: [prod@two]}
- {name: quiesce, when: before, exec: %[1]s}
- {name: power, when: fence, exec: %[1]s}
`, path))
	request := func(backend, mode string) client.Failover {
		p.settled(backend, "default")
		r := client.RunRequest{Cluster: "prod@" + backend, BackendID: "site-b", Mode: mode, AllowWorkingSite: true}
		until(t, "the plan to know the steps", func() bool {
			plan, err := p.PlanRun(t.Context(), r)
			return err == nil && slices.ContainsFunc(plan.Checks, func(c client.Check) bool { return c.Name == "steps" })
		})
		return must[client.Failover](t)(p.RequestRun(t.Context(), r, ""))
	}
	done := func(f client.Failover) {
		until(t, "the end of the run", func() bool {
			run, err := p.Run(t.Context(), f.Run)
			return err == nil && run.State == client.RunDone
		})
	}
	forced := request("one", client.Forced)
	p.settled("one", "site-b")
	if err := os.WriteFile(path+".go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	done(forced)
	done(request("two", client.Planned))

	var got []string
	for line := range strings.Lines(string(must[[]byte](t)(os.ReadFile(path + ".in")))) {
		var in map[string]any
		if err := json.Unmarshal([]byte(line), &in); err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprint([]any{in["step"], in["cluster"], in["forced"], in["lost_hosts"]}))
	}
	want := []string{
		"[power prod@one true []]", "[dns prod@one true [compute1]]",
		"[quiesce prod@two false []]", "[dns prod@two false []]", "[other prod@two false []]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
