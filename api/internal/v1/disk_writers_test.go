package v1_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

// withDiskWriter returns a node whose only replicated data is the root disk of the instance db, on the host c1.
func withDiskWriter(t *testing.T) *apitest.Node {
	t.Helper()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	cl, _ := n.Known().Cluster(apitest.ClusterAA)
	n.Do(t, fsm.RecordDisks{
		Host: "vol1@aa", Epoch: cl.Epoch, Owner: fsm.DiskOwner{ID: "db", Host: "c1", Stage: fsm.DisksReplicated},
		Disks: []fsm.FoundDisk{{ID: "root", Name: "db_disk", Size: 1, Replicated: true}},
	})
	return n
}

func TestG22_ArmingWithoutNovaNamesTheInstancesOfDisks(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, withDiskWriter(t)))
	answer := c.Do(http.MethodPut, "/v1/auto/p", `{"clusters": ["mycluster@aa"], "target": "site-b", "mode": "on"}`)
	apitest.WantAnswers(t, []apitest.Answered{{"the instance", answer, 409, "1 instance (db)"}})
}

func TestAFailoverWarnsOfAnInstanceThatHasOnlyDisks(t *testing.T) {
	t.Parallel()
	n := withDiskWriter(t)
	n.Do(t, fsm.AnnounceSteps{Host: "vol1@aa", Offer: fsm.Offer{Nova: true}})
	c := goClient(t, apitest.NewServer(t, n))
	request := toSiteB(client.Forced, client.RunOptions{Enable: true})
	var message string
	for _, check := range must(c.PlanRun(t.Context(), request)).Checks {
		if check.Name == "attachments" {
			message = check.Message
		}
	}
	if want := "1 must reconnect afterwards; to recover Nova instances, use --instances"; message != want {
		t.Errorf("the plan says %q, want %q", message, want)
	}
	if cl := must(c.Cluster(t.Context(), apitest.ClusterAA)); cl.StaleDisks != 0 {
		t.Errorf("%d disks are stale before the failover", cl.StaleDisks)
	}

	must(c.RequestRun(t.Context(), request, ""))
	n.Finish(t, "")
	cl := must(c.Cluster(t.Context(), apitest.ClusterAA))
	steps := advice.Following(cl)
	if len(steps) == 0 || steps[0].Code != "stale_attachments" || steps[0].Task.Kind != advice.TaskServers || cl.StaleDisks != 1 || !advice.ServersWait(cl) {
		t.Errorf("got the advice %+v for %d stale disks", steps, cl.StaleDisks)
	}
}
