package servers

import "github.com/lockstep-storage/lockstep/fsm"

// verify is what a server needs when it seems to have followed. It is never sent.
const verify Action = "verify"

// admit judges a server again, and ends it unless it is to follow.
func (w *work) admit(t *trip) bool {
	v := w.examine(&t.server, t.RunServer)
	w.conclude(v)
	t.note(v)
	switch v.Outlook {
	case Current:
		t.end(fsm.ServerCurrent, "")
	case Left:
		t.end(fsm.ServerLeft, "")
	case Blocked:
		t.end(fsm.ServerBlocked, v.Obstacles[0].Message)
	}
	return !t.done
}

func (t *trip) note(c *candidate) {
	t.Running, t.Way, t.VolumeRoot = c.Running, fsm.ServerWay(c.Way), c.server.LocalDisk && !c.localRoot
	t.to, t.crosses = Destination{Host: c.NewHost, Zone: c.NewZone, Force: c.crosses}, c.crosses
}

// stop is the goal before a planned failover: no guest writes.
func (w *work) stop(t *trip) Action {
	switch s := &t.server; {
	case !w.admit(t):
	case s.State == Resized:
		return Confirm
	case !w.lost(s.Host) && (s.State == Active || s.State == Broken):
		return Stop
	case t.Sent != "":
		t.end(fsm.ServerStopped, "")
	default:
		t.done = true
	}
	return ""
}

// restart is the goal if that failover does not happen.
func (w *work) restart(t *trip) Action {
	switch s, d := &t.server, w.disks(&t.server, &t.RunServer); {
	case s.State != Offloaded && d.stale && !d.outdated:
		t.end(fsm.ServerFailed, "its other cluster has switched, so it stays off: cancel this run, and repeat the failover, or fail that cluster back")
	case s.State != Offloaded && !d.fresh():
		t.end(fsm.ServerFailed, "it has not followed an earlier failover, and the guest may be off: cancel this run, and run `lockstep servers follow "+w.Cluster+"`")
	case w.lost(s.Host) || w.down(s.Host):
		t.end(fsm.ServerFailed, "its host "+s.Host+" is down: bring it back, and run `openstack server start "+t.ID+"`")
	case s.State == Stopped:
		return Start
	case s.State == Offloaded:
		return Unshelve
	case s.State == Active:
		t.end(fsm.ServerRestarted, "")
	default:
		t.fail("it cannot be started")
	}
	return ""
}

// move is the goal after a failover: new connections, and a guest if there was one.
func (w *work) move(t *trip) Action {
	if w.arrived(w.examine(&t.server, t.RunServer)) {
		return t.settle()
	}
	if t.pinned() {
		t.Way = fsm.WayShelve
	}
	if !w.admit(t) || w.awaits(t.server.Host) {
		return ""
	}
	action := t.onward()
	unproven := func(h Host) bool {
		return (t.to.Host == "" || t.to.Host == h.Name) && (w.awaits(h.Name) || w.doubted(h.Name))
	}
	if action.places() && w.hosts.offers(unproven) {
		return "" // it might go to a dead host
	}
	return action
}

// pinned reports whether a migration to another zone has come to nothing. Only an unshelve can move a pin.
func (t *trip) pinned() bool {
	s := &t.server
	return t.crosses && Action(t.Sent) == Migrate && t.tries[Migrate] > 0 && (s.State == Active || s.State == Stopped)
}

// onward returns the next action on the way of a server.
func (t *trip) onward() Action {
	switch state := t.server.State; {
	case state == Offloaded && !t.Running && !Action(t.Sent).shelving():
		t.end(fsm.ServerCurrent, "")
		return ""
	case state == Offloaded:
		return Unshelve
	case state == Shelved:
		return Offload
	case state == Resized:
		return Confirm
	case state == Broken && t.Way != fsm.WayEvacuate: // Nova neither shelves nor migrates it
		return Stop
	}
	return Action(t.Way)
}

// settle returns what a server still needs once it has its new connections.
func (t *trip) settle() Action {
	switch state, sent := t.server.State, Action(t.Sent); {
	case state == Resized && (sent == Migrate || sent == Confirm):
		return Confirm
	case state == Broken, state == Active && !t.Running && (t.evacuated() || t.Way == fsm.WayShelve): //mutant:stopped-server-left-running
		// An unshelve boots every server, and an evacuation one that is in error.
		return Stop
	case state == Active && !t.server.PoweredOn && t.Way == fsm.WayMigrate:
		// After a failed attempt Nova knows no power state, and then calls a server active without starting it.
		return Stop
	case state == Stopped && t.Running:
		return Start
	case state == Active, state == Stopped:
		return verify
	}
	return ""
}

// awaits reports whether a host must show life before it gets work, which would hang if it is dead.
// A list of the lost hosts spares that wait, unless it is visibly wrong.
func (w *work) awaits(host string) bool {
	if !w.Forced || w.lost(host) || !w.hosts.silent(host) {
		return false
	}
	for name := range w.dead {
		if w.hosts.alive[name] || w.hosts.byName[name].Name == "" {
			return true
		}
	}
	return len(w.dead) == 0
}
