package instances_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

var (
	previous = flag.String("previous", "", "these tests, compiled within an earlier release")
	largest  = flag.Int("instances", 10_000, "the size of the larger cloud, which has a host for 100 instances")
)

// floorOf returns the recovery time with a client that needs no plan, reads nothing and spares nothing. It
// requests all evacuations at the switch, spread evenly over the hosts.
func floorOf(t *testing.T, cloud shape) (floor time.Duration) {
	t.Helper()
	inSite(t, cloud, func(s *site) {
		s.switchedAt = time.Now()
		var requests sync.WaitGroup
		for i, g := range s.order {
			time.Sleep(time.Microsecond) // keeps the order
			requests.Go(func() {
				if err := s.Place(s.t.Context(), g.ID, instances.Evacuate, instances.Destination{Host: fmt.Sprint("west", i%cloud.hosts)}); err != nil {
					t.Error(err)
				}
			})
		}
		requests.Wait()
		s.tasks.Wait()
		floor = s.recoveryTime()
	})
	return floor
}

func checkAgainstFloor(t *testing.T, cloud shape, got measurement) {
	t.Helper()
	floor := floorOf(t, cloud)
	ratio := got.Recovery.Seconds() / floor.Seconds()
	t.Logf("%d instances on %d hosts: first evacuation after %.1f s, recovered in %.1f s, floor %.1f s, ratio %.2f, CPU %.1f s",
		cloud.instances, cloud.hosts, got.FirstMove.Seconds(), got.Recovery.Seconds(), floor.Seconds(), ratio, got.CPU.Seconds())
	if ratio > 1.2 {
		t.Error("the recovery takes over 1.2 times its floor")
	}
}

func TestRecoveryIsCloseToItsFloorAndFasterThanBefore(t *testing.T) {
	if *previous == "" {
		t.Skip("make bench-instances runs this")
	}
	now := measureForComparison(t)
	checkAgainstFloor(t, cloudOf(1000, 100), now.Loss)
	large := cloudOf(*largest, *largest/100)
	checkAgainstFloor(t, large, measure(t, large, fsm.Forced))

	before := measurePrevious(t)
	t.Logf("1000 instances with the earlier release: first evacuation after %.1f s, recovered in %.1f s, CPU %.1f s",
		before.Loss.FirstMove.Seconds(), before.Loss.Recovery.Seconds(), before.Loss.CPU.Seconds())
	t.Logf("downtime in a switchover of 320 instances: median %.0f s, worst %.0f s; with the earlier release %.0f s and %.0f s",
		now.Switchover.MedianDowntime.Seconds(), now.Switchover.WorstDowntime.Seconds(),
		before.Switchover.MedianDowntime.Seconds(), before.Switchover.WorstDowntime.Seconds())
	if 2*now.Loss.Recovery > before.Loss.Recovery {
		t.Error("the recovery is not twice as fast as with the earlier release")
	}
}

func measurePrevious(t *testing.T) (c comparison) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "results.json")
	if output, err := exec.CommandContext(t.Context(), *previous, "-results", file).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", *previous, err, output)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &c); err != nil {
		t.Fatal(err)
	}
	return c
}
