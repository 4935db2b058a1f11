package host_test

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

func TestG24_AGuardReportsEachFaultWhileItHasALease(t *testing.T) {
	for name, tc := range map[string]struct {
		fault       func(*scene) *bool
		problem     string
		stillCounts bool
	}{
		"the hook is missing":      {func(s *scene) *bool { return &s.noHook }, "broken", false},
		"the hook is not called":   {func(s *scene) *bool { return &s.hookUncalled }, "does not call the guard's hook", false},
		"the processes are hidden": {func(s *scene) *bool { return &s.processesHidden }, "sees no QEMU process", false},
		"the scan fails":           {func(s *scene) *bool { return &s.scanFails }, "broken", false},
		"libvirt is down":          {func(s *scene) *bool { return &s.libvirtDown }, "check libvirt", true},
		"libvirt hangs":            {func(s *scene) *bool { return &s.libvirtHangs }, "check libvirt", true},
		"libvirt has lost a guest": {func(s *scene) *bool { return &s.guest("db").lost }, "first kill that process", true},
	} {
		t.Run(name, func(t *testing.T) {
			for _, mode := range []lease.Mode{lease.Observe, lease.Enforce} {
				s := newScene(t, mode)
				*tc.fault(s) = true
				s.run(310)
				s.wantProblem(tc.problem)
				if want := tc.stillCounts && mode == lease.Enforce; s.counts() != want {
					t.Errorf("%s: the guard counts: %t, want %t", mode, s.counts(), want)
				}

				*tc.fault(s) = false
				s.run(30)
				s.wantProblem("")
				s.wantWriters("db", "scratch", "diskless")
				if s.counts() != (mode == lease.Enforce) || s.stops > 0 {
					t.Errorf("%s: after the fault, got %+v and %d stops", mode, s.guard.Report(), s.stops)
				}
			}
		})
	}
}

func TestG24_AGuardWithAFaultDoesNotBeginToEnforce(t *testing.T) {
	for name, fail := range map[string]func(*scene){
		"no watchdog":              func(s *scene) { s.noWatchdog = true },
		"the hook is missing":      func(s *scene) { s.noHook = true },
		"the hook is not called":   func(s *scene) { s.hookUncalled = true },
		"the processes are hidden": func(s *scene) { s.processesHidden = true },
		"libvirt is down":          func(s *scene) { s.libvirtDown = true },
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, lease.Observe)
			fail(s)
			s.setMode(lease.Enforce)
			if report := s.guard.Report(); report.Enforcing || report.Problem == "" {
				t.Errorf("the report is %+v", report)
			}
			s.runCutOff(100)
			s.wantWriters("db", "scratch", "diskless")
		})
	}
}

func TestG24_AHookThatReadsAnotherStateDoesNotCount(t *testing.T) {
	s := newScene(t, lease.Observe)
	s.Durable = newMemoryStore() // the guard keeps the first one
	s.setMode(lease.Enforce)
	s.wantProblem("does not see the guard's directories")
	if s.counts() {
		t.Error("the guard counts, although its hook would admit every guest")
	}
}

func TestG24_AFencedHostStillCountsAfterAReboot(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.setMode(lease.Fenced)
	s.reboot()
	s.libvirtDown = true
	s.startGuard()
	s.run(3)
	if !s.counts() || !s.hasObeyed() {
		t.Errorf("the report is %+v", s.guard.Report())
	}
}

func TestAFencedGuardForgetsTheLostGuestThatItHasKilled(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.guest("db").lost = true
	s.run(60)
	s.wantProblem("does not describe QEMU process")
	s.setMode(lease.Fenced)
	s.run(5)
	s.wantProblem("")
}

func TestAGuardWithAFullDiskReportsWhyItIgnoresItsRelease(t *testing.T) {
	s := newScene(t, lease.Observe)
	disk := newMemoryStore()
	s.Durable = disk
	s.restartGuard()
	s.setMode(lease.Enforce)
	disk.full = true
	s.setMode(lease.Observe)
	s.wantProblem(unix.ENOSPC.Error())
	if s.hasObeyed() {
		t.Error("the guard confirms a release that a reboot would undo")
	}
}

func TestG24_OnlyAWatchdogThatOutlivesTheGuardCounts(t *testing.T) {
	for _, tc := range []struct {
		identity string
		options  uint32
		want     bool
	}{
		{"i6300ESB timer", unix.WDIOF_SETTIMEOUT | unix.WDIOF_MAGICCLOSE, true},
		{"IPMI", 0, true},
		{"other", unix.WDIOF_SETTIMEOUT, false},
	} {
		info := unix.WatchdogInfo{Options: tc.options}
		copy(info.Identity[:], tc.identity)
		if got := host.SurvivesClose(&info); got != tc.want {
			t.Errorf("%s: got %t, want %t", tc.identity, got, tc.want)
		}
	}
}

func TestTheAnswersOfVirshCountAsFarAsTheyAreComplete(t *testing.T) {
	const domain = "<domain %s><uuid>%s</uuid><devices><disk><serial>v</serial></disk><disk device='lun'/><disk/></devices></domain>\n"
	output := "running (booted)\nok\n" + fmt.Sprintf(domain, "id='1'", "a") +
		"shut off (unknown)\n" + fmt.Sprintf(domain, "", "lost") +
		"running (booted)\n" + // of a guest that has vanished
		"paused (user)\nok\n" + fmt.Sprintf(domain, "id='2'", "b") +
		"paused (migrating)\nbackground job (3.000s)\n" + fmt.Sprintf(domain, "id='3'", "c") +
		"pmsuspended (unknown)\nok\n" + fmt.Sprintf(domain, "id='4'", "d") +
		"running (booted)\nok\n<domain id='5'><uuid>cut</uuid><devices>"
	volumes := []string{"v", ""}
	want := []host.Guest{
		{ID: "a", Volumes: volumes, Running: true},
		{ID: "b", Volumes: volumes, Paused: true},
		{ID: "c", Volumes: volumes, Busy: true},
		{ID: "d", Volumes: volumes},
	}
	if got := host.ParseGuests(output); fmt.Sprintf("%#v", got) != fmt.Sprintf("%#v", want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestARehearsalPausesAndResumesTheGuardedGuests(t *testing.T) {
	s := newScene(t, lease.Observe)
	s.order.Hold = true // as for every new guard
	s.setMode(lease.Observe)
	result, err := s.rehearse(func() {})
	if err != nil || result.Guests != 1 || s.stops != 1 {
		t.Errorf("got %+v and %v after %d stops, want one guest", result, err, s.stops)
	}
	s.wantWriters("db", "scratch", "diskless")
}

func TestARehearsalSeesThatAProblemHasJustBeenFixed(t *testing.T) {
	s := newScene(t, lease.Observe)
	s.hookUncalled = true
	s.run(310)
	if _, err := s.rehearse(func() {}); !strings.Contains(fmt.Sprint(err), "restart libvirt") {
		t.Errorf("with the problem: got %v", err)
	}
	if _, err := s.rehearse(func() { s.hookUncalled = false }); err != nil {
		t.Errorf("after the fix: got %v", err)
	}
}

func TestARehearsalNamesWhatWouldGoWrong(t *testing.T) {
	for want, tc := range map[string]struct {
		meanwhile func(*scene)
		wantStops int
	}{
		"no current attachment": {func(s *scene) { s.evacuated = []string{"db"} }, 0},
		"check libvirt":         {func(s *scene) { s.libvirtDown = true }, 0},
		"has not begun": {func(s *scene) {
			s.killGuard()
			s.run(16)
			s.startGuard()
		}, 0},
		"an outage would kill it": {func(s *scene) { s.guest("db").writeHangs = true }, 1},
	} {
		s := newScene(t, lease.Observe)
		_, err := s.rehearse(func() { tc.meanwhile(s) })
		if !strings.Contains(fmt.Sprint(err), want) || s.stops != tc.wantStops {
			t.Errorf("got %v after %d stops, want %q after %d", err, s.stops, want, tc.wantStops)
		}
		s.wantWriters("db", "scratch", "diskless")
	}
}
