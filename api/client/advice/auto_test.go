package advice_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
)

func TestAPolicyAdvisesOnItsFenceBeforeAllElseAndOnce(t *testing.T) {
	t.Parallel()
	for fence, want := range map[string]string{
		client.FenceFailed:  "run retry r --wait | run skip r --wait | failover c site-b --servers --enable --wait",
		client.FenceInDoubt: "run cancel r --wait | auto arm p",
	} {
		cl := lostAtHome("c")
		if fence == client.FenceInDoubt {
			cl.Members, cl.Outlook = members(client.StateCurrent), outlook(client.SiteWorking, client.SiteFollowing)
		}
		cl.Run = &client.Run{ID: "r", Cluster: "c", Policy: "p", State: client.RunStopped, Steps: []client.RunStep{
			{Stage: client.StageFence, State: client.StepFailed}, {Stage: client.StageFailover, State: client.StepWaiting},
		}}
		p := client.AutoPolicy{Name: "p", Run: "r", Fence: fence, AutoVerdict: client.AutoVerdict{State: "refused"}}
		q := advice.QuorumOf(client.Status{Leader: "n1", Auto: []client.AutoPolicy{p}}, nil)
		if got := remedies(q.Next(cl)); !strings.HasPrefix(got, want) || strings.Count(got, "run ") != strings.Count(want, "run ") {
			t.Errorf("%s: got %s", fence, got)
		}
		if said := advice.Auto(p).Text; strings.Contains(said, "has found the active site unreachable") != (fence == client.FenceFailed) {
			t.Errorf("%s: it says: %s", fence, said)
		}
	}
}
