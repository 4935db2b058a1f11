package cli_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestTheServersOfASiteAreAskedForTogether(t *testing.T) {
	t.Parallel()
	left := func(from string, r client.Run) func(*burning) {
		return func(b *burning) {
			b.clusters[1].PreviousSite, b.clusters[1].ActiveBackendID, b.clusters[1].Run = from, "site-b", &r
		}
	}
	stopped := runOf("stopped", "failover:done move:failed", "blocked")
	const both, alone = "map[a:true [b] b:true [a]]", "map[a:true []]"
	for _, tt := range []struct {
		change            func(*burning)
		flags, asks, says string
		code              int
	}{
		{func(*burning) {}, "--hosts-off -y", both, "1 of 1 instance would be recovered", 0},
		{func(*burning) {}, "--hosts-off --mode planned", "map[]", "needs --yes", term.ExitUsage},
		{func(b *burning) { delete(b.ends, "b") }, "--mode planned", "map[]", `nothing was stopped: instance "db" uses a, and also b`, term.ExitRefused},
		{func(b *burning) { delete(b.ends, "b") }, "--hosts-off -y", both, "--site default --to site-b --instances --hosts-off --dry-run", term.ExitRefused},
		{left("default", stopped), "--hosts-off -y", both, "only its instances are recovered", 0},
		{func(b *burning) {
			b.servers.Target = "site-b"
			b.servers.AssumedLost = []string{"c1"}
		}, "--dry-run", "map[]", "assumes the loss of 1 compute host", 0},
		{func(b *burning) { b.clusters[0].Targets = []string{"x", "y"} }, "--except b --mode planned", "map[]", "--site default --except b --to SITE --mode planned", term.ExitRefused},
		{left("site-c", stopped), "--hosts-off -y", alone, "", 0},
		{left("default", runOf("done", "failover:done move:done", "followed")), "--hosts-off -y", alone, "", 0},
	} {
		b := &burning{
			ends: map[string]client.Failover{}, runs: map[string]client.RunOptions{},
			servers: &client.ServerPlan{Servers: []client.PlannedServer{{ID: "s", Name: "db", Outlook: client.ServerFollows}}},
		}
		for _, name := range []string{"a", "b"} {
			b.clusters = append(b.clusters, atDefault(name, "site-b"))
			b.ends[name] = client.Failover{ID: name, Cluster: name, From: "default", Target: "site-b", Phase: client.PhaseDone}
		}
		tt.change(b)
		code, stdout, stderr := run(t, b.serve(t), strings.Fields("failover --site default --instances "+tt.flags)...)
		b.take() // the requests have ended
		asked := map[string]string{}
		for name, o := range b.runs {
			asked[name] = fmt.Sprint(o.HostsOff, o.With)
		}
		if code != tt.code || fmt.Sprint(asked) != tt.asks || !strings.Contains(stdout+stderr, tt.says) {
			t.Errorf("%s: exit code %d after %v; want %d, %s and %q\n%s%s", tt.flags, code, asked, tt.code, tt.asks, tt.says, stdout, stderr)
		}
	}
}
