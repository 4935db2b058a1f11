package servers

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// verify is what a server needs when it seems to have followed. It is never sent.
const verify Action = "verify"

// admit judges a server again, and ends it unless it is to follow.
func (w *work) admit(t *trip) bool {
	v := w.verdict(&t.server, t.RunServer)
	t.note(&v)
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

func (t *trip) note(v *Verdict) {
	t.Running, t.Way = v.Running, fsm.ServerWay(v.Way)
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
	switch s, d := &t.server, w.disks(&t.server); {
	case s.State != Offloaded && (d.outdated || d.incomplete):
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
	s := &t.server
	d := w.disks(s)
	if t.Sent != "" && !d.outdated && !d.incomplete && w.hosts.byName[s.Host].Up && !w.lost(s.Host) {
		return t.settle()
	}
	if !w.admit(t) || w.awaits(s.Host) {
		return ""
	}
	action := Action(t.Way)
	switch {
	case s.State == Offloaded && !t.Running:
		t.end(fsm.ServerCurrent, "")
		return ""
	case s.State == Offloaded:
		action = Unshelve
	case s.State == Resized:
		return Confirm
	case s.State == Broken && action != Evacuate: // Nova neither shelves nor migrates it
		return Stop
	}
	if action != Shelve && w.hosts.offers(func(h Host) bool { return w.awaits(h.Name) || w.doubted(h.Name) }) {
		return "" // the scheduler might choose a dead host
	}
	return action
}

// settle returns what a server still needs once it has its new connections.
func (t *trip) settle() Action {
	switch state, sent := t.server.State, Action(t.Sent); {
	case state == Resized && (sent == Migrate || sent == Confirm):
		return Confirm
	case state == Broken, state == Active && !t.Running && t.evacuated(): // an evacuation boots a server that is in error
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
	wrong := func(name string) bool { return w.hosts.alive[name] || w.hosts.byName[name].Name == "" }
	named := len(w.LostHosts) > 0 && !slices.ContainsFunc(w.LostHosts, wrong)
	return w.Forced && !named && !w.lost(host) && w.hosts.silent(host)
}
