package fsm

import (
	"slices"
	"strings"
)

// A run moves instances while no member tracks their disks. See volume_disk_host.go.

// MayUseDisks reports whether a guard may resume a server's guest, as far as Nova's own disks are concerned.
// The server must be on this host, and the host at the site that now has the disks. A server without
// records is no reason to refuse.
func (s *State) MayUseDisks(host, server string) bool {
	return !slices.ContainsFunc(s.DisksOf(strings.ToLower(server)), func(v Volume) bool {
		site, _ := s.reach(&v)
		onHost := v.Disk.Owner.Host == host && s.isDiskHostCurrent(&v) //mutant:disk-guest-resumes-beside-its-evacuation
		return !onHost || v.Disk.HostSite != site                      //mutant:disk-guest-resumes-on-the-former-primary
	})
}

// isDiskHostCurrent reports whether the record of a disk can be trusted to name its host. No member tracks
// the disks during a run, so the run's own record of the server must then agree.
func (s *State) isDiskHostCurrent(v *Volume) bool {
	r, _ := s.OpenRun(v.ClusterName())
	if r.State != RunRunning { //mutant:disk-host-trusted-during-a-run
		return true
	}
	server, _ := r.Server(v.Disk.Owner.ID)
	if server.State == ServerFollowed {
		return server.NewHost == v.Disk.Owner.Host
	}
	return server.Host == v.Disk.Owner.Host && server.State != ServerMoving
}

// recordFollowedDisks records the new host of a server that a run has just recovered.
func (s *State) recordFollowedDisks(reported, old *RunServer) {
	if reported.State != ServerFollowed || old.State == ServerFollowed || reported.NewHost == "" {
		return
	}
	if disks := s.DisksOf(reported.ID); len(disks) > 0 {
		site, _ := s.reach(&disks[0])
		s.setDiskHost(reported.ID, reported.NewHost, site) //mutant:recovered-disks-keep-their-old-host
	}
}
