package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// GuardGap says why revoking a lease would not stop a host's writes.
type GuardGap string

// Values of GuardGap. The API shows them.
const (
	GapNoGuard      GuardGap = "no-guard"
	GapOtherSite    GuardGap = "other-site" // a fence must not stop the hosts that take over
	GapNotEnforcing GuardGap = "not-enforcing"
	GapExemptVolume GuardGap = "exempt-volume" // the guard does not know yet that a volume or a disk is replicated
	GapIgnoresDisks GuardGap = "ignores-disks" // the guard has not confirmed [Guard.Disks]
)

// maxNamedHosts bounds the hosts in a refusal.
const maxNamedHosts = 8

// WriterHost is a host that has a replicated volume attached, or an instance with replicated disks.
type WriterHost struct {
	Host string   // "attachment ID" for an attachment that names no host
	Gap  GuardGap // empty if its guard would stop it
}

// GuardCoverage says whether guards can fence the storage of some clusters at one site.
type GuardCoverage struct {
	Writers []WriterHost // sorted; nil if the deployment has no guards

	hasEnforcingGuard bool // at the site
}

// GuardCoverage returns the coverage of the storage with a backend ID. It looks at every attachment and
// disk if the deployment has guards, but only at a few volumes for each host.
func (s *State) GuardCoverage(clusters []string, backendID string) GuardCoverage {
	var coverage GuardCoverage
	if s.hostGuards.Len() == 0 {
		return coverage
	}
	site := ""
	for _, cluster := range clusters {
		site = cmp.Or(site, s.PhysicalSite(cluster, backendID))
	}
	for g := range s.Guards() {
		coverage.hasEnforcingGuard = coverage.hasEnforcingGuard || (g.Site == site && g.Enforcing)
	}
	failsOver := func(id string) bool {
		if instance, isDisks := strings.CutPrefix(id, exemptDisksPrefix); isDisks {
			return s.hasDisksIn(instance, clusters)
		}
		v, exists := s.volumes.Get(id)
		return exists && v.replicated && slices.Contains(clusters, v.ClusterName())
	}

	diskHosts, hasDisks := s.diskWriters(clusters, backendID)
	gapOf := func(host string) GuardGap { return s.guardGap(host, site, failsOver, hasDisks) }

	seen := map[string]bool{}
	for _, host := range diskHosts { //mutant:disk-hosts-are-no-writers
		seen[host] = true
		coverage.Writers = append(coverage.Writers, WriterHost{Host: host, Gap: gapOf(host)})
	}
	for _, a := range s.attachments.Scan {
		connectedHere := a.Status != AttachReserved && (a.Site == backendID || a.Site == "")
		if !connectedHere || seen[a.HostName] || !failsOver(a.VolumeID) {
			continue
		}
		seen[a.HostName] = true
		coverage.Writers = append(coverage.Writers, WriterHost{
			Host: cmp.Or(a.HostName, "attachment "+a.ID),
			Gap:  gapOf(a.HostName),
		})
	}
	slices.SortFunc(coverage.Writers, func(a, b WriterHost) int { return strings.Compare(a.Host, b.Host) })
	return coverage
}

// diskWriters returns the hosts that may write to Nova's replicated disks at a site, and whether the clusters
// have any such disk.
func (s *State) diskWriters(clusters []string, backendID string) (hosts []string, hasDisks bool) {
	for v := range s.Disks() {
		if !v.Replicated || !slices.Contains(clusters, v.ClusterName()) {
			continue
		}
		hasDisks = true
		if v.MayBeWrittenAt(backendID) {
			hosts = append(hosts, v.Disk.Owner.Host)
		}
	}
	return union(hosts, nil), hasDisks
}

// guardGap returns why a host's guard would not stop its writes, or "". If the clusters have any of Nova's disks,
// every writer must stop those too: an instance may just have migrated to its host, and a run evacuates all
// instances of a fenced host.
func (s *State) guardGap(host, site string, failsOver func(volumeID string) bool, hasDisks bool) GuardGap {
	g, known := s.Guard(host)
	switch {
	case !known:
		return GapNoGuard
	case g.Site != site: //mutant:guards-fence-the-target
		return GapOtherSite
	case !g.Enforcing:
		return GapNotEnforcing
	case slices.ContainsFunc(g.Exempt, failsOver), slices.ContainsFunc(g.FormerExempt, failsOver):
		return GapExemptVolume
	case hasDisks && !g.StopsDisks: //mutant:guard-counts-without-the-disk-order
		return GapIgnoresDisks
	}
	return ""
}

// Complete reports whether a failover uses the built-in fence.
func (c GuardCoverage) Complete() bool { return c.hasEnforcingGuard && c.Err() == nil }

// Err names the writers that no guard would stop, or is nil.
func (c GuardCoverage) Err() error {
	var hosts []string
	for _, w := range c.Writers {
		if w.Gap != "" {
			hosts = append(hosts, w.Host)
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	if len(hosts) > maxNamedHosts {
		hosts = append(hosts[:maxNamedHosts], "...")
	}
	return refuse(ErrConflict, HostsUnguarded, strings.Join(hosts, ", "))
}

// AllStopped reports whether every writer is among some stopped hosts.
func (c GuardCoverage) AllStopped(stopped []string) bool {
	return !slices.ContainsFunc(c.Writers, func(w WriterHost) bool { return !slices.Contains(stopped, w.Host) })
}

// ExemptVolumes returns, by host, the attached volumes for which a guard need not stop a guest. An
// unreplicated volume at another site is not among them, because a run may evacuate its instance.
// The lists also have the [ExemptDisks] of unselected instances.
func (s *State) ExemptVolumes() map[string][]string {
	type placement struct{ cluster, backendID, hostSite string }
	staysWithHost := map[placement]bool{}
	exempt := map[string][]string{}

	for _, a := range s.attachments.Scan {
		v, exists := s.volumes.Get(a.VolumeID)
		if !exists || v.replicated {
			continue
		}
		g, guarded := s.hostGuards.Get(a.HostName)
		if !guarded || len(exempt[g.Host]) >= maxExemptVolumes {
			continue
		}

		// The volume is exempt if its cluster cannot fail over, or if it is at the host's own site. Many
		// attachments share that answer, so it is cached.
		at := placement{v.ClusterName(), a.Site, g.Site}
		if _, decided := staysWithHost[at]; !decided {
			staysWithHost[at] = len(s.Targets(at.cluster)) == 0 || s.PhysicalSite(at.cluster, at.backendID) == g.Site
		}
		if staysWithHost[at] {
			exempt[g.Host] = append(exempt[g.Host], v.id)
		}
	}

	for g := range s.Guards() {
		exempt[g.Host] = s.appendExemptDisks(exempt[g.Host], &g)
		slices.Sort(exempt[g.Host])
	}
	return exempt
}

// MayUseVolume reports whether a guard may resume a server's guest, as far as one volume is concerned.
// That needs a connection from this host to the site that now has the volume. An unknown volume is no
// reason to refuse, because the guest may also have disks of another storage service.
func (s *State) MayUseVolume(host, server, volumeID string) bool {
	if _, known := s.volumes.Get(volumeID); !known {
		return true
	}
	return slices.ContainsFunc(s.Attachments(volumeID), func(a Attachment) bool {
		onHost := a.HostName == host || a.HostName == "" //mutant:guest-resumes-beside-its-evacuation
		ofServer := strings.EqualFold(a.Instance, server) || a.Instance == ""
		_, stale := s.Stale(&a)
		return onHost && ofServer && a.Status != AttachReserved && !stale //mutant:guest-resumes-on-the-former-primary
	})
}
