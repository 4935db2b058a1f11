package advice_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestACountNamesDisksOnlyIfItIncludesSome(t *testing.T) {
	t.Parallel()
	for disks, want := range []string{"2 replicated volumes", "2 replicated volumes and disks", "2 replicated disks"} {
		if got := advice.VolumesAndDisks(2, disks, "replicated"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheFaultsOfNovasPoolShareOneStep(t *testing.T) {
	t.Parallel()
	steps := advice.ReplicationFaults(client.Cluster{Name: "c", SetupFaults: []client.SetupFault{
		{Code: "nova_pool", BackendID: "a", Message: "no trash", Remedy: "add a trash"},
		{Code: "peer", BackendID: "a", Message: "the volumes have no peer", Remedy: "add a peer"},
		{Code: "nova_pool", BackendID: "b", Message: "no trash", Remedy: "add a trash"},
		{Code: "nova_pool", BackendID: "b", Message: "no mirroring", Remedy: "enable mirroring"},
	}})
	const want = "at a and b, add a trash; at b, enable mirroring"
	if len(steps) != 2 || steps[0].Action != "add a peer" || steps[1].Code != "setup_nova_pool" || steps[1].Action != want {
		t.Fatalf("got %+v", steps)
	}
	if got := advice.Escalate(advice.Statement(advice.Good, "It works"), steps[1:]).Text; got != "It works, but Nova's pool has 3 problems." {
		t.Errorf("the headline is %q", got)
	}
}
