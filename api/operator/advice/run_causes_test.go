package advice_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func numberedID(n int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", n) }

func sickRun() client.Run {
	var servers []client.RunServer
	add := func(count int, state, problem string) {
		for range count {
			n := len(servers)
			text := strings.ReplaceAll(problem, "PORT", numberedID(1000+n))
			servers = append(servers, client.RunServer{ID: numberedID(n), Name: fmt.Sprint("vm", n), State: state, Problem: text})
		}
	}
	add(2, client.ServerFailed, "port PORT on network "+numberedID(902))
	add(47, client.ServerFailed, "port PORT on network "+numberedID(901))
	add(1, client.ServerBlocked, "port PORT has no segment")
	add(40, client.ServerMoving, "it is retried")
	add(20, client.ServerWaiting, "it is retried")
	add(9, client.ServerFollowed, "")
	return client.Run{ID: "r", Cluster: "prod", State: client.RunRunning, Causes: advice.RunCauses(servers)}
}

func TestProblemsThatDifferOnlyInAnInstancesOwnIDsHaveOneCause(t *testing.T) {
	t.Parallel()
	var got []string
	for _, c := range sickRun().Causes {
		said := advice.RunCause(c)
		got = append(got, said.Text+": "+said.More)
	}
	want := []string{
		"47 instances failed (vm2, vm3, vm4, vm5, vm6, ...): port ID on network " + numberedID(901),
		"2 instances failed (vm0, vm1): port ID on network " + numberedID(902),
		"1 instance blocked (vm49): port " + numberedID(1049) + " has no segment",
		"60 instances waiting (vm50, vm51, vm52, vm53, vm54, ...): it is retried",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestTheStatusOfAClusterHasTheMainCauseOfItsRun(t *testing.T) {
	t.Parallel()
	steps := advice.Following(client.Cluster{Name: "prod", Run: new(sickRun())})
	if len(steps) == 0 || !strings.Contains(steps[0].Problem(), "47 instances failed") {
		t.Errorf("got %+v", steps)
	}
}
