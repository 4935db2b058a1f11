package fsm

import (
	"slices"
	"strings"
)

// A disk of Nova has no attachment. Its record names the instance's compute host and that host's site
// instead, so that fences and guards know its writer (G24).

// MayBeWrittenAt reports whether the volume is a replicated disk of Nova whose compute host may use a site's storage.
func (v *Volume) MayBeWrittenAt(backendID string) bool {
	return v.hasDiskWriter() && (v.Disk.HostSite == backendID || v.Disk.HostSite == "") //mutant:disk-of-an-unknown-site-has-no-writer
}

func (v *Volume) hasDiskWriter() bool {
	return v.Disk != nil && v.Replicated && v.Disk.Owner.Host != ""
}

// IsDiskStale reports whether a failover has taken a replicated disk of Nova from the site of its compute host.
func (s *State) IsDiskStale(v *Volume) bool {
	site, _ := s.reach(v)
	return v.hasDiskWriter() && !v.MayBeWrittenAt(site)
}

// GuardsMustStopDisks reports whether guards must stop the guests that have disks in Nova's pool. That
// begins with the selection, so that no guard needs notice of each new instance.
func (s *State) GuardsMustStopDisks() bool {
	for cl := range s.Clusters() {
		if cl.Disks.SelectsAny() {
			return true
		}
	}
	for v := range s.Disks() {
		if v.Replicated { //mutant:deselected-disks-lose-their-guards
			return true
		}
	}
	return false
}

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
	r, _ := s.OpenRun(v.clusterName())
	if r.State != RunRunning { //mutant:disk-host-trusted-during-a-run
		return true
	}
	server, _ := r.Server(v.Disk.Owner.ID)
	if server.State == ServerFollowed {
		return server.NewHost == v.Disk.Owner.Host
	}
	return server.Host == v.Disk.Owner.Host && server.State != ServerMoving
}

// setHost records where the instance is. An empty site is unknown, and replaces none of the same host.
func (d *InstanceDisk) setHost(host, site string) {
	if site != "" || host != d.Owner.Host {
		d.HostSite = site
	}
	d.Owner.Host = host
}

// setDiskHost records a host of an instance that a run has learned of.
func (s *State) setDiskHost(instance, host, site string) {
	for _, seen := range s.DisksOf(instance) {
		v, _, _ := s.editVolume(seen.ID)
		v.Disk = new(*v.Disk)
		v.Disk.setHost(host, site)
		s.putVolume(v, Meta{})
	}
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
