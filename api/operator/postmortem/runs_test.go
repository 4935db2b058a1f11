package postmortem_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

// followed returns a failover whose servers have needed a second run.
func followed() client.Failover {
	server := func(id, state string, ms int) client.RunServer {
		return client.RunServer{ID: id, Name: "a|" + id, Host: "c1", NewHost: "c2", Way: "shelve", Running: id != "off", State: state, EndedAt: at(ms)}
	}
	f := lossy()
	f.Contact.At = at(-60_000)
	f.Runs = []client.Run{{
		ID: "f1", State: client.RunSuperseded, RequestedAt: at(0), FinishedAt: at(30_000), FencedHosts: []string{"c0"},
		Steps: []client.RunStep{{Name: "dns", State: client.StepSkipped, SkippedBy: "bob", FinishedAt: at(9500), Attempts: []client.StepAttempt{
			{Number: 1, Executor: "n1", EndedAt: at(8000), End: "lost"},
			{Number: 2, Executor: "n2", EndedAt: at(9000), End: "failed", Error: "no zone"},
		}}},
		Servers: []client.RunServer{server("web", client.ServerFollowed, 20_000), server("db", client.ServerFailed, 21_000)},
	}, {
		ID: "r2", Kind: client.KindFollow, State: client.RunDone, RequestedAt: at(30_000), FinishedAt: at(50_000),
		Servers: []client.RunServer{server("db", client.ServerFollowed, 40_000), server("web", client.ServerCurrent, 45_000), server("off", client.ServerFollowed, 50_000)},
	}}
	return f
}

func TestTheReportSaysWhenTheLastServerRan(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		edit func(*client.Failover)
		says []string
	}{
		"two runs": {func(*client.Failover) {}, []string{
			"Instances: 3 followed. The last instance ran 40s after the request, and 1m40s after the loss of the primary site",
			"| 8000 | step dns, attempt 1: lost on n1 |", "attempt 2: failed on n2: no zone", "step dns: skipped by bob", "Hosts fenced: c0.",
			"There were 2 runs", `- a\|db: failed`,
			`| a\|web | web | c1 | shelve | followed | 20000 | runs on c2 |`,
		}},
		"one is behind": {func(f *client.Failover) { f.Runs = f.Runs[:1] }, []string{"The last of the recovered instances ran 20s", "1 instance could not be recovered"}},
		"planned, and one is behind": {func(f *client.Failover) { f.Mode, f.Runs = client.Planned, f.Runs[:1] }, []string{
			"What instances that stayed behind have written to the primary site",
		}},
		"no contact": {func(f *client.Failover) { f.Contact = client.Contact{} }, []string{"does not know when the primary site was lost"}},
		"planned": {func(f *client.Failover) { f.Mode, f.Runs[0].RequestedAt = client.Planned, at(-5000) }, []string{
			"The last instance ran 45s after the request.", "| 0 | alice requests", "management calls for 7.31s",
		}},
	} {
		f := followed()
		tc.edit(&f)
		pageSays(t, name, f, tc.says)
	}
}
