package advice_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestAPolicyAdvisesOnItsFenceBeforeAllElseAndOnce(t *testing.T) {
	t.Parallel()
	for fence, want := range map[string]string{
		client.FenceFailed:  "history runs retry r --wait | history runs skip r --wait | failover c site-b --instances --enable --wait",
		client.FenceInDoubt: "history runs cancel r --wait | auto arm p",
	} {
		cl := lostAtHome("c")
		if fence == client.FenceInDoubt {
			cl.Members, cl.Outlook = members(client.StateCurrent), outlook(client.SiteWorking, client.SiteFollowing)
		}
		cl.Run = &client.Run{ID: "r", Cluster: "c", Policy: "p", State: client.RunStopped, Steps: []client.RunStep{
			{Stage: client.StageFence, State: client.StepFailed}, {Stage: client.StageFailover, State: client.StepWaiting},
		}}
		p := client.AutoPolicy{Name: "p", Run: "r", Fence: fence, State: "refused"}
		q := advice.QuorumOf(client.Status{Leader: "n1", Auto: []client.AutoPolicy{p}}, nil)
		if got := remedies(q.Next(cl)); !strings.HasPrefix(got, want) || strings.Count(got, "run ") != strings.Count(want, "run ") {
			t.Errorf("%s: got %s", fence, got)
		}
		if said := advice.Auto(p).Text; strings.Contains(said, "has found the active site unreachable") != (fence == client.FenceFailed) {
			t.Errorf("%s: it says: %s", fence, said)
		}
	}
}

func TestAFailingFenceComesFirstAndNoManualFailoverIsAdvised(t *testing.T) {
	t.Parallel()
	fenced := lostAtHome("c")
	fenced.Run = &client.Run{ID: "r", Cluster: "c", Policy: "p", State: client.RunRunning, Steps: []client.RunStep{
		{Name: "power", Stage: client.StageFence, State: client.StepFailed, Retries: 1, WaitsFor: "the BMC is busy"},
	}}
	unreplicated := client.Cluster{Name: "lvm", ActiveBackendID: "default", Members: members(client.StateDown)}
	p := client.AutoPolicy{
		Name: "p", Run: "r", WaitsFor: "step power: the BMC is busy",
		State:    "acting",
		Clusters: []string{"c", "d"},
	}

	status := client.Status{Leader: "n1", Auto: []client.AutoPolicy{p}}
	steps := advice.QuorumOf(status, nil).Next(fenced, lostAtHome("d"), unreplicated)
	if !strings.Contains(steps[0].Problem(), "the BMC is busy") {
		t.Errorf("the first problem is %q", steps[0].Problem())
	}
	for _, step := range steps {
		if step.String() == "" || strings.HasPrefix(step.Command(), "lockstep failover") {
			t.Errorf("for %q it advises %q", step.Problem(), step)
		}
	}
}
