package servers

func hasTPM() Note {
	return Note{"vtpm", "Nova neither shelves nor evacuates a server with a vTPM: have its owner resize it after the failover"}
}

func serverObstacles(c *candidate) (all []Note) {
	s := c.server
	if s.Locked { // Nova would let an administrator pass
		all = append(all, Note{"locked", "it is locked: run `openstack server unlock " + s.ID + "`"})
	}
	if s.TPM {
		all = append(all, hasTPM())
	}
	switch sent := Action(c.record.Sent); {
	case s.State == Active, s.State == Stopped, s.State == Offloaded:
	case s.State == Resized && (sent == Migrate || sent == Confirm), s.State == Shelved && sent.shelving():
	case s.State == Broken && s.Host != "" && !c.local(s):
	case s.State == Broken:
		all = append(all, Note{"state", "its status is ERROR, and the guest may be off: check that its host has its local disks, " +
			"run `openstack server stop " + s.ID + "`, and retry"})
	case s.State == unknown:
		all = append(all, Note{"unknown", "Nova does not answer for it: check its cell with `openstack server show " + s.ID + "`"})
	default:
		all = append(all, Note{"state", "its status is " + s.Status + ": make it ACTIVE, SHUTOFF or SHELVED_OFFLOADED"})
	}
	return all
}

func (j *judge) hostObstacles(c *candidate) (all []Note) {
	s, way, flag := c.server, c.way, "--lost-host "+c.Host
	if c.route.away[s.Host] {
		flag += ", or --hosts-off for all hosts of its site"
	}
	forced, lift := j.hosts.byName[s.Host].ForcedDown, "run `openstack compute service set --up "+s.Host+" nova-compute`"
	if way == Evacuate && j.hosts.alive[s.Host] { //mutant:live-host-evacuated
		keep := "omit it from --lost-host"
		if j.HostsOff {
			keep = "name only the dead hosts, with --lost-host"
		}
		if forced {
			keep = lift + " and " + keep
		}
		return []Note{{"host_alive", "its host " + s.Host + " was named as lost, but sends heartbeats: power it off and retry, or " + keep}}
	}
	if j.down(s.Host) {
		text := "is down: bring it back, or make sure that it is powered off and give " + flag
		if forced {
			text = "is forced down: if it works, " + lift + "; if it is powered off, give " + flag
		}
		all = append(all, Note{"host_down", "its host " + s.Host + " " + text})
	}
	if c.local(s) && (way == Evacuate || j.down(s.Host)) { //mutant:local-disk-evacuated
		all = append(all, j.localDisk(s))
	}
	if j.ledger == nil && !j.hosts.offers(func(h Host) bool { return j.takes(h, c) }) {
		all = append(all, Note{"no_host", "no other compute host is up and enabled: start or enable one"})
	}
	return all
}

func (j *judge) localDisk(s *Server) Note {
	if j.assumes() && j.hosts.byName[s.Host].Up {
		return Note{"local_disk", "its local disk would be lost with its host: recreate it with all its disks on replicated volumes"}
	}
	return Note{"local_disk", "an evacuation would erase its local disk: bring its host back, " +
		"or make sure that it is powered off and accept the loss with `openstack server evacuate " + s.ID + "`"}
}

func (j *judge) takes(h Host, c *candidate) bool {
	return !j.lost(h.Name) && (c.way == Shelve || h.Name != c.Host)
}
