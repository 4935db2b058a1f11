package host_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (s *scene) wantComputeControl(stops, starts int) {
	s.Helper()
	if len(s.retiredWith) != stops || s.computeStarts != starts {
		s.Fatalf("on_fence has run %d times and on_readmit %d times, want %d and %d", len(s.retiredWith), s.computeStarts, stops, starts)
	}
}

func TestG24_AFencedGuardStartsComputeOnceAndStillRefusesGuests(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.setMode(lease.Fenced)
	s.restartGuard()
	s.run(30)
	s.wantComputeControl(1, 0)

	s.startFailures = 2
	s.order.StartsCompute = true
	s.setMode(lease.Fenced)
	s.wantProblem("on_readmit has failed")
	s.run(30)
	s.restartGuard()
	s.run(30)
	s.wantProblem("")
	s.wantComputeControl(1, 1)
	if err := s.startGuest("db", "replicated"); err == nil {
		t.Error("a guest has started on the fenced host")
	}

	// Another fence stops it again.
	s.order.StartsCompute = false
	s.setMode(lease.Fenced)
	s.wantComputeControl(2, 1)
}

func TestAReadmittedGuardStartsOnlyTheComputeThatItHasStopped(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.run(30)
	s.wantComputeControl(0, 0)
	s.setMode(lease.Fenced)
	s.setMode(lease.Enforce)
	s.run(30)
	s.wantComputeControl(1, 1)
}

// A stop that outlasts its timeout, as that of a container does, still ends nova-compute.
func TestAGuardStartsComputeAlthoughOnFenceHasFailed(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.retireFailures = 100
	s.setMode(lease.Fenced)
	s.wantProblem("on_fence has failed")

	s.order.StartsCompute = true
	s.setMode(lease.Fenced)
	s.run(30)
	s.wantComputeControl(0, 1)
}

func TestOnReadmitIsDerivedOnlyFromAPlainStop(t *testing.T) {
	for onFence, want := range map[string]string{
		"systemctl stop --no-block nova-compute": "systemctl start --no-block nova-compute",
		"/bin/systemctl --no-block stop a b":     "/bin/systemctl start --no-block a b",
		"docker kill nova_compute":               "docker start nova_compute",
		"docker stop -t 5 nova_compute":          "",
		"systemctl poweroff":                     "",
		"/opt/mine stop compute":                 "",
		"":                                       "",
	} {
		if got := strings.Join(host.Config{OnFence: strings.Fields(onFence)}.StartCommand(), " "); got != want {
			t.Errorf("%q: got %q, want %q", onFence, got, want)
		}
	}
}

func TestG24_AGuestWithExemptDisksOutlivesAFence(t *testing.T) {
	s := newDiskScene(t, true)
	s.order.Exempt = append(s.order.Exempt, fsm.ExemptDisks("scratch"), fsm.ExemptDisks("db"))
	s.setMode(lease.Enforce)
	s.runCutOff(50)
	s.wantWriters("scratch", "diskless")
	s.setMode(lease.Fenced)
	s.run(10)
	s.wantWriters("scratch", "diskless")
	if err := s.startGuest("other", lease.NovaDisks); err == nil {
		t.Error("a guest without an exemption has started")
	}
}
