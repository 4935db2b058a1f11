package instances_test

import (
	"encoding/json"
	"flag"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

var resultsFile = flag.String("results", "", "file into which TestMeasureForComparison writes")

// measurement has simulated times, except for CPU.
type measurement struct {
	FirstMove time.Duration // since the switch
	Recovery  time.Duration // likewise, until the last instance runs
	CPU       time.Duration // of the mover, the state machine and the stand-in

	MedianDowntime, WorstDowntime time.Duration // of a switchover
}

// comparison has the measurements that two releases make.
type comparison struct{ Loss, Switchover measurement }

func measure(t *testing.T, cloud shape, mode fsm.Mode) (m measurement) {
	t.Helper()
	inSite(t, cloud, func(s *site) {
		before := cpuTime(t)
		s.wantRecovered(s.failOver(mode))
		m = measurement{FirstMove: s.firstMoveAt.Sub(s.switchedAt), Recovery: s.recoveryTime(), CPU: cpuTime(t) - before}
		if mode == fsm.Planned {
			all := s.downtimes()
			m.MedianDowntime = all[len(all)/2]
			m.WorstDowntime = all[len(all)-1]
		}
	})
	return m
}

func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func measureForComparison(t *testing.T) comparison {
	t.Helper()
	small := cloudOf(320, 32)
	small.taskTime = 10 * time.Second
	return comparison{Loss: measure(t, cloudOf(1000, 100), fsm.Forced), Switchover: measure(t, small, fsm.Planned)}
}

func TestMeasureForComparison(t *testing.T) {
	if *resultsFile == "" {
		t.Skip("make bench-instances runs this in an earlier release")
	}
	text, err := json.Marshal(measureForComparison(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(*resultsFile, text, 0o600); err != nil {
		t.Fatal(err)
	}
}
