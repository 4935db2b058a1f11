package fsm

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
