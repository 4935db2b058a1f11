package host_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// awkwardGuests has the ways in which libvirt fails to pause the guest "db".
var awkwardGuests = map[string]func(*scene){
	"lost by libvirt":      func(s *scene) { s.guest("db").lost = true },
	"asleep":               func(s *scene) { s.guest("db").sleeping = true },
	"migrating":            func(s *scene) { s.guest("db").migrating = true },
	"with a hung monitor":  func(s *scene) { s.guest("db").monitorHangs = true },
	"with libvirt down":    func(s *scene) { s.libvirtDown = true },
	"with libvirt hanging": func(s *scene) { s.libvirtHangs = true },
}

func TestG24_AGuestThatLibvirtCannotPauseIsStoppedAndResumed(t *testing.T) {
	for name, makeAwkward := range awkwardGuests {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, lease.Enforce)
			db := s.guest("db")
			makeAwkward(s)
			s.runCutOff(45)
			if !s.isStopped(db) {
				t.Fatal("the process runs 5 s after the lease")
			}
			s.runCutOff(300)
			s.wantResets(0)

			// The guest wakes up, the migration fails, and libvirt works again.
			db.sleeping = false
			db.paused = db.paused && !db.migrating
			db.migrating = false
			db.monitorHangs = false
			s.libvirtDown = false
			s.libvirtHangs = false
			s.runCutOff(10)
			s.wantWriters("scratch", "diskless")
			s.run(5)
			s.wantWriters("db", "scratch", "diskless")
		})
	}
}

func TestG24_AFenceDestroysAGuestThatLibvirtCannotPause(t *testing.T) {
	for name, makeAwkward := range awkwardGuests {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, lease.Enforce)
			makeAwkward(s)
			s.setMode(lease.Fenced)
			s.run(100)
			s.wantResets(0)
			if s.guest("db") != nil || s.kills != 1 {
				t.Errorf("%d guests were killed, want only db", s.kills)
			}
		})
	}
}

func TestG24_AGuestWhoseWriteHangsIsKilledBeforeTheReset(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.guest("db").writeHangs = true
	s.runCutOff(300)
	s.wantResets(0)
	s.wantWriters("scratch", "diskless")
}

func TestAGuestWhoseWriteIsOnlySlowSurvives(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.guest("db").writeHangs = true
	s.runCutOff(48)
	s.guest("db").writeHangs = false
	s.runCutOff(100)
	s.run(5)
	s.wantWriters("db", "scratch", "diskless")
}

func TestG24_AHostWithoutEvidenceIsReset(t *testing.T) {
	for name, fail := range map[string]func(*scene){
		"a process survives SIGKILL": func(s *scene) { s.guest("db").unkillable = true },
		"the scan fails": func(s *scene) {
			s.runCutOff(38)
			s.scanFails = true
		},
		"the processes are hidden": func(s *scene) {
			s.processesHidden = true
			s.run(60)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, lease.Enforce)
			fail(s)
			s.runCutOff(61)
			s.wantResets(1)
		})
	}
}

func TestG24_AGuestMayHaveGainedAVolumeUntilLibvirtDescribesIt(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.run(60)
	s.runCutOff(38)
	s.guest("diskless").volumes = []string{"hot-plugged"}
	s.libvirtHangs = true
	s.runCutOff(100)
	s.wantWriters()
	s.wantProblem("libvirt does not describe")

	s.libvirtHangs = false
	s.runCutOff(10)
	s.wantWriters("scratch")

	// A description from after the lease lasts.
	s.libvirtHangs = true
	s.runCutOff(100)
	s.wantWriters("scratch")
	s.wantResets(0)
}

func TestG24_TheDescriptionOfASecondProcessSparesNoLostOne(t *testing.T) {
	s := newScene(t, lease.Enforce)
	lost := s.guest("db")
	lost.lost = true
	s.addProcess("db", "plain")
	s.runCutOff(50)
	if !s.isStopped(lost) {
		t.Error("the lost process runs without a lease")
	}
}

func TestG24_AProcessThatContinuesWithoutALeaseIsStoppedAgain(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.runCutOff(60)
	s.guest("db").stopsAt = 0
	s.guest("db").paused = false
	s.runCutOff(2)
	s.wantWriters("scratch", "diskless")
}

func TestG24_AnEvacuatedGuestStaysStopped(t *testing.T) {
	s := newScene(t, lease.Enforce)
	if err := s.startGuest("stayer", "other"); err != nil {
		t.Fatal(err)
	}
	s.guest("diskless").volumes = []string{"hot-plugged"}
	s.runCutOff(60)
	s.evacuated = []string{"db", "diskless"}

	// A new process knows the hot-plugged volume without libvirt.
	s.restartGuard()
	s.guest("diskless").lost = true
	s.run(60)
	s.wantWriters("scratch")
	s.wantProblem("guest db may not resume")
	if !s.writes("stayer") {
		t.Error("a guest that was not evacuated stays paused")
	}

	s.setMode(lease.Observe)
	s.run(60)
	s.wantWriters("scratch")
	s.guests = slices.DeleteFunc(s.guests, func(v *vm) bool { return slices.Contains(s.evacuated, v.id) })
	s.run(60)
	s.wantProblem("")
}

func TestG24_AnApprovalNeedsARecentMajority(t *testing.T) {
	use := lease.Use{Guest: "db", Volume: "replicated"}
	var approval lease.Approval
	answer := func(node string, refused ...lease.Use) {
		approval.Add(use, lease.Answer{Node: node, Granted: true, Voters: []string{"a", "b", "c"}, Refused: refused}, 0)
	}
	answer("a")
	answer("b", use)
	if approval.Holds(0) || !approval.Refused() {
		t.Error("one voter of three has approved the use")
	}
	answer("c")
	if !approval.Holds(lease.ApprovalAge-1) || approval.Holds(lease.ApprovalAge) {
		t.Errorf("want the approval of a majority to last %v", lease.ApprovalAge)
	}
}

func TestG24_AFenceIsConfirmedOnceTheProcessesAreGone(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.guest("db").unkillable = true
	s.setMode(lease.Fenced)
	s.run(12)
	s.wantProblem("has not ended after SIGKILL")
	if s.hasObeyed() {
		t.Fatal("the guard confirms while its guest exists")
	}

	s.guest("db").unkillable = false
	s.run(100)
	s.wantWriters("scratch", "diskless")
	if !s.hasObeyed() || !slices.Equal(s.retiredWith, []int{3}) {
		t.Errorf("got %+v, and on_fence ran beside %v guests; want it once, before the kill", s.guard.Report(), s.retiredWith)
	}
}

func TestG24_AFenceKillsNoGuestOnASuspicion(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.libvirtDown = true
	s.setMode(lease.Fenced)
	s.run(60)
	s.wantWriters()
	if s.hasObeyed() {
		t.Fatal("the guard confirms while it does not know the disks of two guests")
	}
	s.libvirtDown = false
	s.run(10)
	s.wantWriters("scratch", "diskless")
	if !s.hasObeyed() {
		t.Error("the guard has not confirmed")
	}
}

func TestAFailedOnFenceIsReportedAndRepeatedUntilItSucceeds(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.retireFailures = 3
	s.setMode(lease.Fenced)
	s.wantProblem("on_fence has failed")
	s.run(60)
	s.restartGuard()
	s.run(60)
	s.wantProblem("")
	if len(s.retiredWith) != 1 {
		t.Errorf("on_fence has succeeded %d times, want once", len(s.retiredWith))
	}
}

func TestG24_AGuardThatEndsDisarmsOnlyAnEmptyHost(t *testing.T) {
	for name, tc := range map[string]struct {
		prepare   func(*scene)
		wantReset bool
	}{
		"empty":                       {func(*scene) {}, false},
		"empty, libvirt is down":      {func(s *scene) { s.libvirtDown = true }, false},
		"a guest that is lost":        {func(s *scene) { s.addProcess("lost").lost = true }, true},
		"a guest without process":     {func(s *scene) { s.starting = []string{"new"} }, true},
		"libvirt hangs after a start": {func(s *scene) { s.libvirtHangs = true }, true},
		"libvirt hangs on an idle host": {func(s *scene) {
			s.run(61)
			s.libvirtHangs = true
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, lease.Enforce)
			s.guests = nil
			tc.prepare(s)
			err := s.stopGuard()
			s.run(30)
			if errors.Is(err, host.ErrStillArmed) != tc.wantReset || (s.resets > 0) != tc.wantReset {
				t.Errorf("got %v and %d resets, want a reset: %t", err, s.resets, tc.wantReset)
			}
		})
	}
}
