package host_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// newDiskScene returns an enforcing scene in which the guest "scratch" also has disks in Nova's pool.
func newDiskScene(t *testing.T, ordered bool) *scene {
	s := newScene(t, lease.Enforce)
	s.guests = slices.DeleteFunc(s.guests, func(v *vm) bool { return v.id == "scratch" })
	s.addProcess("scratch", "plain", lease.NovaDisks)
	s.order.Disks = ordered
	s.setMode(lease.Enforce)
	return s
}

func TestG24_DisksOfNovaChangeNothingWithoutAnOrder(t *testing.T) {
	s := newDiskScene(t, false)
	s.runCutOff(50)
	s.wantWriters("scratch", "diskless")
	if err := s.startGuest("new", lease.NovaDisks); err != nil {
		t.Errorf("a start without a lease: %v", err)
	}

	// A guest that libvirt does not describe is stopped, and needs no approval of its disks.
	s.run(5)
	s.libvirtDown = true
	s.runCutOff(50)
	s.wantWriters()
	if uses := s.guard.Uses(); slices.ContainsFunc(uses, func(use lease.Use) bool { return use.Volume == lease.NovaDisks }) {
		t.Errorf("the guard asks about %v", uses)
	}
	if s.guard.Report().Disks {
		t.Error("the guard confirms disks")
	}
}

func TestG24_AGuestWithDisksOfNovaNeedsALeaseAndAnApproval(t *testing.T) {
	s := newDiskScene(t, true)
	s.guest("scratch").volumes = []string{lease.NovaDisks}
	s.runCutOff(50)
	s.wantWriters("diskless")
	if err := s.startGuest("new", lease.NovaDisks); err == nil {
		t.Error("a guest has started without a lease")
	}

	s.evacuated = []string{"scratch"}
	s.restartGuard()
	s.run(10)
	s.wantWriters("db", "diskless")
	s.wantProblem("its instance may have moved")
	s.evacuated = nil
	s.run(10)
	s.wantWriters("db", "scratch", "diskless")
	s.wantResets(0)
}

func TestG24_AFenceDestroysAGuestWithDisksOfNova(t *testing.T) {
	s := newDiskScene(t, true)
	s.setMode(lease.Fenced)
	s.run(3)
	if s.guest("scratch") != nil || !s.hasObeyed() {
		t.Errorf("the guest is %+v, and the report %+v", s.guest("scratch"), s.guard.Report())
	}
	s.wantWriters("diskless")
}

func TestG24_AnUpgradedGuardCompletesItsStoredOrder(t *testing.T) {
	s := newDiskScene(t, false) // an older guard has stored this version without the field
	s.order.Disks = true
	s.run(2)
	if !s.guard.Report().Disks {
		t.Errorf("the report is %+v", s.guard.Report())
	}
	s.restartGuard()
	s.runCutOff(50)
	s.wantWriters("diskless")
}

func TestG24_AGuardConfirmsNoDisksWhileItsHookIsOld(t *testing.T) {
	s := newDiskScene(t, true)
	for _, isOld := range []bool{true, false} {
		s.hookIsOld = isOld
		s.restartGuard()
		s.run(5)
		if report := s.guard.Report(); report.Disks == isOld || !report.Enforcing {
			t.Errorf("the hook is old: %t; the report is %+v", isOld, report)
		}
	}
}

func TestG24_TheDescriptionShowsDisksInNovasPool(t *testing.T) {
	const (
		id     = "11111111-2222-3333-4444-555555555555"
		domain = "<domain><uuid>" + id + "</uuid><devices>%s</devices></domain>"
		root   = "<disk type='network' device='disk'><source protocol='rbd' name='vms/" + id + "_disk'><host name='192.0.2.1'/></source></disk>"
		config = "<disk type='network' device='cdrom'><source protocol='rbd' name='vms/" + id + "_disk.config'/></disk>"
		volume = "<disk type='network' device='disk'><source protocol='rbd' name='volumes/volume-v'/><serial>v</serial></disk>"
		file   = "<disk type='file' device='disk'><source file='/var/lib/nova/instances/" + id + "/disk'/></disk>"
	)
	for disks, want := range map[string][]string{
		root + volume + config: {"v", lease.NovaDisks},
		config:                 {lease.NovaDisks},
		file + volume:          {"v"},
	} {
		guest, err := host.ReadGuest(strings.NewReader(fmt.Sprintf(domain, disks)))
		if err != nil || !slices.Equal(guest.Volumes, want) {
			t.Errorf("%s: got %q and %v, want %q", disks, guest.Volumes, err, want)
		}
	}
}
