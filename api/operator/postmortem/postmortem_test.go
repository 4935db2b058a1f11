package postmortem_test

import (
	"flag"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/postmortem"
)

var update = flag.Bool("update", false, "rewrite the golden file")

// at returns the time a number of milliseconds after the request.
func at(ms int) time.Time {
	return time.Date(2026, 11, 22, 3, 0, 0, 0, time.UTC).Add(time.Duration(ms) * time.Millisecond)
}

func reports(states ...string) (all []client.MemberReport) {
	for i, state := range states {
		all = append(all, client.MemberReport{State: state, At: at(10 + 7300*i)})
	}
	return all
}

// lossy returns a failover that has lost its first executor, a volume and a member, which
// follows later.
func lossy() client.Failover {
	refused := append(reports("drained"), client.MemberReport{State: "error", At: at(7400), Error: "no route | to site-b\n# not a title"})
	return client.Failover{
		ID: "f1", Cluster: "prod@files", From: "default", Target: "site-b", Mode: client.Forced, Phase: client.PhaseDone, Attempt: 2,
		Executor: "node2@files", Reason: "fire <in> hall 2", RequestedBy: "alice", Epoch: 2,
		RequestedAt: at(0), PromotingAt: at(20), SwitchedAt: at(7300), FinishedAt: at(7500), Record: []byte(`{"id":"f1"}`),
		Results: client.FailoverResults{Staged: 70, Failed: 61, Volumes: []client.FailedVolume{{ID: "v1", Reason: "never synced"}}, Unreplicated: 1},
		Members: []client.FailoverMember{
			{Host: "node1@files", State: "switched", At: at(3_600_000), Reports: reports("drained")},
			{Host: "node2@files", State: "switched", At: at(7310), Reports: reports("drained", "switched")},
			{Host: "node3@files", State: "error", At: at(7400), Reports: refused},
		},
		Attempts: []client.Attempt{
			{Number: 1, Executor: "node1@files", AssignedAt: at(20), ClaimedAt: at(30), EndedAt: at(5200), End: client.AttemptLost},
			{Number: 2, Executor: "node2@files", AssignedAt: at(5200), ClaimedAt: at(5210), EndedAt: at(7300), End: client.AttemptSwitched},
		},
	}
}

func TestTheReportIsAPageToFile(t *testing.T) {
	t.Parallel()
	const golden = "testdata/failover.md"
	var page strings.Builder
	if err := postmortem.New(lossy()).WriteMarkdown(&page); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(golden, []byte(page.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if page.String() != string(want) {
		t.Errorf("%s differs (run with -update and look at the difference):\n%s", golden, page.String())
	}
}

// Each end of a failover leaves another site in use, and loses something else.
func TestTheReportKnowsEveryEnd(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		edit func(*client.Failover)
		says []string
	}{
		"planned": {func(f *client.Failover) { f.Mode, f.Results = client.Planned, client.FailoverResults{} }, []string{
			"promoted site-b in attempt 2", "so did every replicated volume", "No data: the storage copied the last writes before it closed the primary site", "management calls for 7.31s",
		}},
		"with failed disks": {func(f *client.Failover) { f.Results = client.FailoverResults{Failed: 2, Disks: 2} }, []string{
			"and 2 disks did not.", "2 disks did not fail over",
		}},
		"with a disk of either kind": {func(f *client.Failover) { f.Results = client.FailoverResults{Failed: 1, Unreplicated: 2, Disks: 1} }, []string{
			"1 volume or disk did not fail over", "2 volumes or disks without replication",
		}},
		"with the last contact": {func(f *client.Failover) { f.Contact = client.Contact{At: at(-90_000), Lag: "1.2s", Down: true} }, []string{
			"at 2026-11-22 02:58:30 UTC, those of at most 1.2s", "down since 2026-11-22 02:58:30 UTC, for 1m30s before the request",
		}},
		"refused": {func(f *client.Failover) {
			f.Phase, f.Error, f.SwitchedAt, f.Attempts[1].End, f.Attempts[1].Error = client.PhaseFailed, "array says no", time.Time{}, client.AttemptRefused, "array says no"
		}, []string{"It failed after 7.5s: array says no.", "prod@files stayed at the primary site", "promoted nothing: array says no", "No data"}},
		"unknown": {func(f *client.Failover) { f.Phase, f.Unknown, f.SwitchedAt = client.PhaseFailed, true, time.Time{} }, []string{
			"may have promoted site-b, so no member serves", "depends on the next failover",
		}},
		"aborted": {func(f *client.Failover) {
			f.Phase = client.PhaseAborted
			f.SwitchedAt = time.Time{}
		}, []string{"aborted after 7.5s", "stayed at the primary site", "No data"}},
		"under way": {func(f *client.Failover) {
			f.Phase, f.SwitchedAt, f.FinishedAt = client.PhasePromoting, time.Time{}, time.Time{}
		}, []string{"still promoting, in attempt 2", "| member | state |"}},
		"unneeded": {func(f *client.Failover) {
			*f = client.Failover{From: "site-b", Target: "site-b", Phase: client.PhaseDone, RequestedAt: at(0), FinishedAt: at(0)}
		}, []string{"was already active at site-b", "No member took part", "does not show what an earlier failover to site-b has lost"}},
	} {
		f := lossy()
		tc.edit(&f)
		pageSays(t, name, f, tc.says)
	}
}

// pageSays checks that the post-mortem of f has each of the texts.
func pageSays(t *testing.T, name string, f client.Failover, texts []string) {
	t.Helper()
	var page strings.Builder
	if err := postmortem.New(f).WriteMarkdown(&page); err != nil {
		t.Fatal(err)
	}
	for _, text := range texts {
		if !strings.Contains(page.String(), text) {
			t.Errorf("%s: the page lacks %q:\n%s", name, text, page.String())
		}
	}
}
