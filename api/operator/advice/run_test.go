package advice_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestWhatARunAndItsServersNeedNext(t *testing.T) {
	t.Parallel()
	for _, try := range []struct {
		state, steps, server string
		stale                int
		want                 string
	}{
		{"done", "failover:done move:done", "followed", 0, ""},
		{"done", "failover:done", "", 2, "instances recover c;"},
		{"done", "failover:done move:skipped", "failed", 0, "instances recover c;"},
		{"running", "failover:done move:running", "moving", 2, "history runs watch r;"},
		{"stopped", "failover:done move:failed", "failed", 2, "history runs retry r;history runs skip r;"},
		{"stopped", "failover:done move:failed", "blocked", 2, "history runs retry r;instances recover c --lost-host HOST;history runs skip r;"},
		{"stopped", "failover:done after:failed move:waiting", "blocked", 2, "history runs retry r;history runs skip r;"},
		{"stopped", "list:failed failover:waiting", "blocked", 0, "history runs retry r;history runs cancel r;"},
		{"stopped", "failover:failed start:failed", "stopped", 0, "history runs retry r;history runs skip r;"},
		{"cancelled", "list:failed failover:cancelled", "blocked", 0, ""},
	} {
		r := client.Run{ID: "r", Cluster: "c", State: try.state, Counts: map[string]int{try.server: 1}}
		for step := range strings.FieldsSeq(try.steps) {
			stage, state, _ := strings.Cut(step, ":")
			r.Steps = append(r.Steps, client.RunStep{Stage: stage, State: state})
		}
		var got strings.Builder
		for _, s := range advice.Steps(client.Cluster{Name: "c", Members: members(client.StateCurrent), Run: &r, StaleAttachments: try.stale}, nil) {
			got.WriteString(strings.NewReplacer("lockstep ", "", " --wait", "").Replace(s.Command()) + ";")
		}
		if got.String() != try.want {
			t.Errorf("%+v: got %q", try, &got)
		}
	}
}

func TestWithNovaTheAdvisedFailoverMovesServers(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{Name: "c", ActiveBackendID: "default", Targets: []string{"site-b"}, Nova: true, Members: members(client.StateError)}
	if got := advice.Steps(cl, nil)[0].Task; got != advice.TaskFailover.At("c", "site-b").With("--instances --enable --wait") {
		t.Errorf("got %+v", got)
	}
}

func TestAnOpenRunIsNoReasonToForceAFailover(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{
		ActiveBackendID: "default", Targets: []string{"site-b"}, Run: &client.Run{State: client.RunStopped}, Outlook: outlook(client.SiteWorking, client.SiteFollowing),
	}
	cl.Outlook[1].Planned.Possible = false
	if got := advice.Sites(cl)[1].Ready; !strings.Contains(got.More, "let the open run end") {
		t.Errorf("got %+v, want the run as the reason", got)
	}
}

func TestARunWithAWronglyNamedHostIsReplacedWithoutIt(t *testing.T) {
	t.Parallel()
	steps := advice.RunSteps(client.Run{
		ID: "r", Cluster: "c", State: client.RunStopped, Asked: client.RunOptions{LostHosts: []string{"alive"}},
		Steps: []client.RunStep{{Stage: client.StageMove, State: client.StepFailed}}, Counts: map[string]int{client.ServerBlocked: 1},
	})
	if len(steps) != 4 || steps[2].Task != advice.TaskServers.In("c").With("--wait") {
		t.Errorf("got %+v, want a new run without the host among the steps", steps)
	}
}

func TestASiteWithHostsIsAdvisedAsAWhole(t *testing.T) {
	t.Parallel()
	down := client.Cluster{Name: "c", ActiveBackendID: "default", Targets: []string{"site-b"}, Nova: true, SiteHosts: true, Members: members(client.StateError)}
	left := down
	left.ActiveBackendID, left.StaleAttachments, left.PreviousSite = "site-b", 1, "default"
	for _, steps := range [][]advice.Step{advice.Steps(down, nil), advice.Following(left)} {
		if len(steps) < 2 || steps[1].Task != advice.TaskSiteFailover.At("", "default").With("--instances --hosts-off --enable --wait") {
			t.Errorf("got %+v", steps)
		}
	}
}

func TestAfterAFailedFenceOfAPolicyTheSiteIsCheckedFirst(t *testing.T) {
	t.Parallel()
	r := client.Run{ID: "r", Cluster: "c", Policy: "p", State: client.RunStopped, Steps: []client.RunStep{
		{Stage: client.StageFence, State: client.StepFailed}, {Stage: client.StageFailover, State: client.StepWaiting},
	}}
	var got []advice.Task
	for i, s := range advice.RunSteps(r) {
		got = append(got, s.Task)
		if s.Continuation != (i > 0) {
			t.Errorf("the steps are not one paragraph: %+v", s)
		}
	}
	want := []advice.Task{advice.TaskShowPolicy.For("p"), advice.TaskRetryRun.For("r"), advice.TaskSkipStep.For("r"), advice.TaskCancelRun.For("r")}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if warning := advice.Skipping(r); !strings.Contains(warning, "All clusters of policy p") {
		t.Errorf("a skip warns only of this: %s", warning)
	}
}
