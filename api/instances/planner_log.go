package instances

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// If the control plane was lost with the site, Nova runs on a replica of its database, which lacks the last
// changes. The log has survived, so it is the newer record of which server uses which volume. This file compares
// the two. Nova changes volumes only on a live host, so the mover repairs a difference after the move,
// see mover_volumes.go. A server is blocked if the move itself would fail, or attach a volume that it must not see.

// The codes of the notes about a Nova database that is older than the log.
const (
	codeNovaOutdated = "nova_outdated" // a blocker
	codeVolumesFixed = "volumes"       // a loss
)

// maxDetachments is how many volume ids fit into [fsm.RunServer.Detach].
const maxDetachments = 6

// differences is what Nova's view of a server needs to agree with the log.
type differences struct {
	attach []string // volumes that only the log has for the server, in the order of their devices
	detach []string // volumes that only Nova has

	// foreign is a volume of another project that only the log has for the server. It is neither attached nor a
	// blocker, because any tenant can make an attachment that names any server.
	foreign string
}

func (d *differences) needsVolumeChange() bool { return len(d.attach) > 0 || len(d.detach) > 0 }

// compareWithLog finds the differences of an assessed server, and blocks it if they cannot be repaired.
func (p *planner) compareWithLog(c *candidate) {
	s := c.server
	if s.State == unknown {
		c.detach = strings.Fields(c.record.Detach)
		return
	}
	if c.Outlook == Left || s.Task == "deleting" || p.state.IsTwin(s.ID) {
		return
	}

	// Look for a change of the whole server that Nova has missed. Without one, compare its volumes.
	var blockers []Note
	switch {
	case p.wasDeletedSinceCopy(c):
		if _, canDelete := p.nova.(Deleter); canDelete && s.Metadata[localDiskKey] == deleteInstance {
			p.planDeletion(c)
			return
		}
		blockers = []Note{deletedBlocker(s)}
	case p.wasUnshelvedSinceCopy(c):
		blockers = []Note{{codeNovaOutdated, "Nova shows the instance as shelved, but it was running at the lost site: " +
			"run `openstack server unshelve " + s.ID + "`, and retry"}}
	case c.route.sourceHosts[p.hostSinceCopy(c)]: // for any other host, see [planner.guestHost]
		host := p.hostSinceCopy(c)
		blockers = []Note{{codeNovaOutdated, "Nova does not know that the instance has moved to compute host " + host +
			", where its guest may still run: power that host off, and use --lost-host " + host}}
	default:
		blockers = slices.Concat(p.compareListedVolumes(c), p.compareAttachedVolumes(c))
	}

	// These blockers come first, because the others may be about volumes that the server no longer has.
	if len(blockers) > 0 {
		c.Outlook = Follows // [planner.completeVerdict] blocks it
		c.Obstacles = slices.Concat(blockers, c.Obstacles)
	}
}

// mayHaveLostChanges reports whether a forced failover has switched, so that Nova may be on an older database.
func (p *planner) mayHaveLostChanges() bool { return p.Forced && p.Target == "" }

// predatesRestore reports whether the log may have missed changes after a time, because its state was restored.
func (p *planner) predatesRestore(changedAt fsm.Time) bool {
	last, restored := p.state.Recovered()
	return restored && changedAt <= last.At
}

// isFrozenOnLostHost reports whether nothing can be changing the volumes of a server, and no failed move explains
// a missing attachment.
func (p *planner) isFrozenOnLostHost(c *candidate) bool {
	s := c.server
	mayHaveMoved := c.record.Sent != "" || s.State == Broken || s.NoGuest
	return p.mayHaveLostChanges() && p.hostLost(c.Host) && !mayHaveMoved
}

// wasDeletedSinceCopy reports whether a server has lost all its attachments, as it does when it is deleted.
// The deletion would also have ended the replication of its disks.
func (p *planner) wasDeletedSinceCopy(c *candidate) bool {
	mayStillUse := func(id string) bool {
		v, exists := p.state.Volume(id)
		return exists && (len(p.attachments(c.ID, id)) > 0 || p.predatesRestore(v.CreatedAt))
	}
	isOwn := func(a fsm.Attachment) bool { return a.ProjectID == c.Project }
	listed := c.server.Volumes
	hasLostAll := len(listed) > 0 && !slices.ContainsFunc(listed, mayStillUse)
	hasOthers := len(c.replicas.records) > 0 || slices.ContainsFunc(p.unlistedAttachments(c), isOwn)

	// A server in error counts too, although a failed move may have taken its attachments: owners often delete those.
	isUnmoved := c.record.Sent == "" && p.mayHaveLostChanges()
	isFrozen := p.hostLost(c.Host) && (isUnmoved || Action(c.record.Sent) == Delete)
	return isFrozen && hasLostAll && !hasOthers
}

func deletedBlocker(s *Server) Note {
	return Note{codeNovaOutdated, "none of the instance's volumes is attached to it any more, so it was probably deleted " +
		"after the copy of Nova's database: to delete it again and keep the volumes, run `openstack server set --property " +
		localDiskKey + "=" + deleteInstance + " " + s.ID + "`; to keep it with its volumes, " + createAttachmentAdvice(s.ID, s.Volumes[0]) +
		" for each; to keep one that boots from an image without them, " + removeMappings(s.ID, s.Volumes) + "; then retry"}
}

// wasUnshelvedSinceCopy reports whether a lost host has connected a volume of a server that Nova has on no host.
func (p *planner) wasUnshelvedSinceCopy(c *candidate) bool {
	if !p.mayHaveLostChanges() || c.server.State != Offloaded || c.Host != "" || c.record.Sent != "" {
		return false
	}
	return slices.ContainsFunc(p.attachmentsByServer[c.ID], func(listed fsm.Attachment) bool {
		a, exists := p.state.Attachment(listed.ID)
		return exists && a.ProjectID == c.Project && p.wasOnLostHost(a)
	})
}

// hostSinceCopy returns the host to which a server has moved from the lost host that Nova shows, or "".
// It also returns "" if that host is lost too.
func (p *planner) hostSinceCopy(c *candidate) (host string) {
	if !p.mayHaveLostChanges() || !p.hostLost(c.Host) {
		return ""
	}
	for _, volume := range c.server.Volumes {
		for _, a := range p.attachments(c.ID, volume) {
			_, isKnown := p.hosts.byName[a.HostName]
			if !isKnown || p.hostLost(a.HostName) || !isAttached(a) || !p.isStale(a) {
				return ""
			}
			host = a.HostName
		}
	}
	return host
}

// wasOnLostHost reports whether a guest on a lost host has used an attachment.
func (p *planner) wasOnLostHost(a fsm.Attachment) bool {
	return isAttached(a) && a.Connected && p.hostLost(a.HostName)
}

// compareListedVolumes judges the volumes that Nova lists for a server, although they have no attachment to it.
func (p *planner) compareListedVolumes(c *candidate) []Note {
	s := c.server
	recorded := strings.Fields(c.record.Detach)

	// Find the volumes that the move must not attach, and those to detach after the move.
	var forbidden []string
	var firstCause string
	for _, id := range s.Volumes {
		v, exists := p.state.Volume(id)
		isUnattached := len(p.attachments(s.ID, id)) == 0
		cause := ""
		if isUnattached {
			cause = p.whyNotAttachable(c, id)
		}

		switch {
		case cause != "":
			forbidden = append(forbidden, id)
			firstCause = cmp.Or(firstCause, "volume "+id+" "+cause)
		case c.record.Sent != "" && slices.Contains(recorded, id): // the evacuation has attached it again
			c.detach = append(c.detach, id)
		case !exists || !isUnattached || !p.isFrozenOnLostHost(c):
		case p.predatesRestore(v.CreatedAt):
			return []Note{undecidedVolumeBlocker(s.ID, id)}
		default:
			c.detach = append(c.detach, id)
		}
	}

	// If the later detachment is impossible, the move must not attach those volumes either.
	if len(c.detach) > 0 && !p.canDetachLater(c) {
		forbidden = append(forbidden, c.detach...)
		firstCause = cmp.Or(firstCause, "volume "+c.detach[0]+" was detached")
		c.detach = nil
	}
	if len(forbidden) == 0 {
		return nil
	}
	return []Note{{codeNovaOutdated, firstCause + ", but Nova still lists it for the instance, and cannot detach it: " +
		removeMappings(s.ID, forbidden) + ", and retry"}}
}

// undecidedVolumeBlocker is for a volume about which either Nova or the log may be outdated.
func undecidedVolumeBlocker(server, volume string) Note {
	return Note{codeNovaOutdated, "Nova lists volume " + volume + " for the instance, but Lockstep, whose state was once restored, " +
		"does not: if the instance has used it, " + createAttachmentAdvice(server, volume) +
		"; otherwise " + removeMappings(server, []string{volume}) + "; then retry"}
}

func createAttachmentAdvice(server, volume string) string {
	return "run `openstack --os-volume-api-version 3.27 volume attachment create " + volume + " " + server + "`"
}

// whyNotAttachable says why a move must not attach a volume that has no attachment to the server, or returns "".
// Nova would ask with the rights of an administrator.
func (p *planner) whyNotAttachable(c *candidate, volume string) string {
	v, exists := p.state.Volume(volume)
	switch {
	case c.Outlook == Current:
		return ""
	case !exists && p.mayHaveLostChanges() && p.hostLost(c.Host):
		return "no longer exists"
	case !exists:
		return ""
	case v.ProjectID != c.Project: //mutant:evacuation-attaches-a-foreign-volume
		return "belongs to another project"
	case len(p.state.Attachments(volume)) > 0 && (!v.Multiattach || p.isFrozenOnLostHost(c)):
		return "is attached to another instance"
	}
	return ""
}

// canDetachLater reports whether a record can hold the volumes to detach, and Nova can be asked for that.
func (p *planner) canDetachLater(c *candidate) bool {
	_, canChange := p.nova.(VolumeChanger)
	return canChange && len(c.detach) <= maxDetachments
}

// removeMappings returns the only way to take volumes from a server whose host is down. Nova's API refuses that.
func removeMappings(server string, volumes []string) string {
	const most = 6 // a longer message would be cut; a retry names the rest
	return fmt.Sprintf("run `UPDATE block_device_mapping SET deleted=id, deleted_at=NOW() WHERE deleted=0 "+
		"AND instance_uuid='%s' AND volume_id IN ('%s')` in Nova's cell database",
		server, strings.Join(volumes[:min(len(volumes), most)], "','"))
}

// unlistedAttachments returns the attachments that a server has used before the failover, although Nova does not
// list their volumes. It omits a volume whose owner has asked to detach it.
func (p *planner) unlistedAttachments(c *candidate) (unlisted []fsm.Attachment) {
	for _, listed := range p.attachmentsByServer[c.ID] {
		a, exists := p.state.Attachment(listed.ID)
		if !exists || slices.Contains(c.server.Volumes, a.VolumeID) {
			continue
		}
		v, _ := p.state.Volume(a.VolumeID)
		wasUsed := p.wasOnLostHost(a) || (isAttached(a) && a.Connected && p.isStale(a))
		if wasUsed && v.Status != fsm.StatusDetaching {
			unlisted = append(unlisted, a)
		}
	}

	// As in /dev/vdz before /dev/vdaa.
	slices.SortStableFunc(unlisted, func(a, b fsm.Attachment) int {
		return cmp.Or(len(a.Mountpoint)-len(b.Mountpoint), cmp.Compare(a.Mountpoint, b.Mountpoint))
	})
	return unlisted
}

// compareAttachedVolumes judges the volumes that only the log has for a server.
func (p *planner) compareAttachedVolumes(c *candidate) (blockers []Note) {
	if !p.mayHaveLostChanges() {
		return nil
	}
	for _, a := range p.unlistedAttachments(c) {
		v, _ := p.state.Volume(a.VolumeID)
		obstacle := p.whyNotReattached(c, a)
		switch {
		case v.ProjectID != c.Project: //mutant:foreign-volume-reattached
			c.foreign = cmp.Or(c.foreign, v.ID)
		case obstacle != "":
			blockers = append(blockers, Note{codeNovaOutdated, unlistedVolumeProblem(a, obstacle)})
		case !slices.Contains(c.attach, v.ID):
			c.attach = append(c.attach, v.ID)
		}
	}
	return blockers
}

// unusedAttachment returns an attachment whose volume Nova does not list for a server, and that no guest is known
// to need: the server was shelved, or a request was under way. It would keep the volume from any other server.
func (p *planner) unusedAttachment(c *candidate) (fsm.Attachment, bool) {
	for _, listed := range p.attachmentsByServer[c.ID] {
		a, exists := p.state.Attachment(listed.ID)
		if exists && p.mayHaveLostChanges() && a.ProjectID == c.Project && !slices.Contains(c.server.Volumes, a.VolumeID) {
			return a, true
		}
	}
	return fsm.Attachment{}, false
}

// whyNotReattached says why the mover cannot give a server the volume of an unlisted attachment, and what helps.
// It returns "" if the mover can.
func (p *planner) whyNotReattached(c *candidate, a fsm.Attachment) string {
	v, _ := p.state.Volume(a.VolumeID)
	_, isLeftBehind := p.state.LostAt(v.ID)
	_, canChange := p.nova.(VolumeChanger)
	former := p.otherServerListing(&v, c.ID)
	switch {
	case former != "":
		return "Nova lists it for instance " + former + " instead: " + removeMappings(former, []string{v.ID}) + ", and retry"
	case p.staysBlocked(&v):
		return blockedVolumeNote(&v, "").Message + ", and retry"
	case isLeftBehind || !p.isStale(a):
		return "the volume has not failed over: see `lockstep status`"
	case (c.Outlook == Current || !canChange || p.predatesRestore(a.UpdatedAt)) && !p.hostLost(c.Host):
		return addVolumeAdvice(c.ID, v.ID) // it works only on a live host
	}
	return ""
}

// otherServerListing returns a server for which Nova lists a volume, if that keeps Nova from attaching it.
func (p *planner) otherServerListing(v *fsm.Volume, except string) (first string) {
	if v.Multiattach {
		return ""
	}
	for id, s := range p.servers {
		isOther := id != except && s.State != Deleted && slices.Contains(s.Volumes, v.ID)
		if isOther && (first == "" || id < first) {
			first = id
		}
	}
	return first
}

func addVolumeAdvice(server, volume string) string {
	return "run `openstack server add volume " + server + " " + volume + "`, and retry"
}

func unlistedVolumeProblem(a fsm.Attachment, obstacle string) string {
	return "the instance has used volume " + a.VolumeID + ", which Nova does not list for it: " + obstacle +
		"; to continue without the volume, " + deleteAttachmentsAdvice(a) + ", and retry"
}

func deleteAttachmentsAdvice(a fsm.Attachment) string {
	return "run `openstack --os-volume-api-version 3.27 volume attachment delete " + a.ID + "`"
}

// repairLosses announces the repair of a server's differences.
func repairLosses(c *candidate) []Note {
	if !c.needsVolumeChange() {
		return nil
	}
	return []Note{{codeVolumesFixed, fmt.Sprintf("Nova's list of the instance's volumes is outdated: the instance boots with that "+
		"list for a moment, and is then stopped to attach %d and to detach %d", len(c.attach), len(c.detach))}}
}
