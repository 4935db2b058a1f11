package instances

import "slices"

// codeGuestMayRun is the blocker of a server whose only safe destination is down.
const codeGuestMayRun = "guest_may_run"

// guestHost returns the host on which an unfinished evacuation may have started the server's guest, or "".
// Nova leaves that guest running if it fails to record the result, for example while its database is down.
// A Nova on an older database may also have forgotten a whole move.
func (p *planner) guestHost(c *candidate) string {
	if host := p.hostSinceCopy(c); host != "" {
		return host
	}
	if c.method != Evacuate || !c.connectionsCurrent() || p.hasOnlyUnusedAttachments(c) {
		return ""
	}
	host := c.record.NewHost // for a connector that names its host differently than Nova does
	for _, volume := range c.server.Volumes {
		for _, a := range p.attachments(c.ID, volume) {
			if _, known := p.hosts.byName[a.HostName]; known && isAttached(a) {
				host = a.HostName
			}
		}
	}
	if p.hostLost(host) {
		return ""
	}
	return host
}

// hasOnlyUnusedAttachments holds until another evacuation replaces them, which it does before it creates a guest.
func (p *planner) hasOnlyUnusedAttachments(c *candidate) bool {
	ids := p.attachmentIDs(c.server)
	return len(ids) > 0 && !slices.ContainsFunc(ids, func(id string) bool { return !p.unusedAttachments[id] })
}

func (p *planner) attachmentIDs(s *Server) (ids []string) {
	for _, volume := range s.Volumes {
		for _, a := range p.attachments(s.ID, volume) {
			ids = append(ids, a.ID)
		}
	}
	return ids
}

// keepOnGuestHost makes that host the destination. Any other would start a second guest on the same volumes.
func (p *planner) keepOnGuestHost(c *candidate, name string) {
	host := p.hosts.byName[name]
	if !host.Up {
		c.Obstacles = append(c.Obstacles, Note{codeGuestMayRun, "an evacuation may have started the instance on " +
			"compute host " + name + ", which is down: bring it back, or power it off and use --lost-host " + name})
		return
	}
	c.NewHost = name
	c.NewZone = host.Zone
	c.changesZone = host.Zone != p.zoneOf(c)
}
