package servers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/servers/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// companyDue is how long after a request those for the other clusters of its site may still arrive.
	// Each may first list all servers.
	companyDue = time.Minute
	// companyPatience bounds the wait for another cluster, or for other servers.
	companyPatience = time.Hour
)

// hold is why a server must not be touched now. It is zero if nothing holds it.
type hold struct {
	why   string
	final bool // it needs an operator
}

// held says whether a server has to wait for another cluster, or for its group.
func (w *work) held(t *trip) hold {
	if slices.Contains(w.left, t.ID) {
		return hold{}
	}
	if f, switching := w.state.Unfinished(w.Cluster); switching { // of a group
		return hold{why: "failover " + f.ID + " has not ended"}
	}
	for _, v := range w.otherVolumes(t) {
		if h := w.heldBy(t, &v); h.why != "" { //mutant:server-moves-before-its-other-cluster
			return h
		}
	}
	if t.borrowed && len(w.sharers(t)) == 0 {
		return hold{"no run wants it moved", true}
	}
	if w.ledger == nil || w.task.Kind != fsm.StepMove || t.server.State != Offloaded {
		return hold{}
	}
	if g := w.ledger.Group(t.ID); g.Policy == room.Affinity && slices.ContainsFunc(g.Members, w.unshelved) {
		return hold{why: "the other servers of its affinity group must be shelved first"}
	}
	return hold{}
}

// unshelved reports whether a server is still to leave its host.
func (w *work) unshelved(id string) bool {
	t, ok := w.byID[id]
	return ok && !t.done && t.server.Host != "" && t.server.Host == t.Host && Action(t.Sent) != Unshelve
}

func (w *work) otherVolumes(t *trip) (all []fsm.Volume) {
	for _, id := range t.server.Volumes {
		if v, ok := w.state.Volume(id); ok && clusterOf(&v) != w.Cluster {
			all = append(all, v)
		}
	}
	return all
}

// heldBy lets the runs of a server's clusters proceed in step: none stops or moves it before all are ready for that.
func (w *work) heldBy(t *trip, v *fsm.Volume) hold {
	cluster, kind := clusterOf(v), w.task.Kind
	run, open := w.state.OpenRun(cluster)
	record, _ := run.Server(t.ID)
	busy := hold{why: fmt.Sprintf("run %s of cluster %s has not finished with it", run.ID, cluster)}
	preparing := open && run.Mode == fsm.Planned && run.Failover == ""
	switch r, asked := w.routes[cluster]; {
	case preparing && kind == fsm.StepMove && (t.State == fsm.ServerMoving || !asked && run.State == fsm.RunStopped):
		// That run waits for this move, or for an operator.
	case open && run.Outcome == "" && !run.Reached(kind):
		return hold{fmt.Sprintf("run %s of its other cluster %s is not ready for it: see `lockstep run show %[1]s`", run.ID, cluster), run.State == fsm.RunStopped}
	case run.Moves() && kind == fsm.StepMove && run.RequestedIn < w.run.RequestedIn && !record.State.Settled(),
		run.Moves() && kind != fsm.StepMove && record.State == fsm.ServerMoving:
		return busy
	case w.switching(cluster) && kind != fsm.StepStop:
		return hold{why: "the failover of its other cluster " + cluster + " has not ended"}
	case asked && kind != fsm.StepStart && !w.switching(cluster) && w.active(cluster) != r.to:
		last, _ := w.state.LastRun(cluster)
		return hold{w.unswitched(v).Message, last.RequestedIn > w.run.RequestedIn || time.Since(w.run.RequestedAt.Time()) > companyDue}
	}
	return hold{}
}

// muster waits until no other cluster holds a server, so that none is stopped in vain.
func (w *work) muster(ctx context.Context) error {
	for _, t := range w.trips {
		for h := w.held(t); h.why != ""; h = w.held(t) {
			if h.final || time.Since(w.began) > companyPatience {
				return fmt.Errorf("%s cannot be recovered: %s", several(cmp.Or(t.Name, t.ID), 1), h.why)
			}
			if err := pause(ctx, minPause); err != nil {
				return err
			}
			w.refresh()
		}
	}
	return nil
}

// withhold calls off an intent if other runs have changed before its commit.
func (w *work) withhold(t *trip) {
	if t.due != "" && (t.done || w.held(t).why != "" || !slices.Equal(t.sharers, w.sharers(t))) {
		t.due, t.SentAt = "", 0
	}
}

// park reports whether a server sits this round out, and ends it if that would be for good.
func (w *work) park(t *trip) bool {
	h := w.held(t)
	switch {
	case h.why == "":
		t.parked, t.sharers = time.Time{}, w.sharers(t)
		w.learn(t)
		return false
	case t.parked.IsZero():
		t.parked = time.Now()
	}
	t.progress = time.Time{}
	switch {
	case t.borrowed: // its own run says why
		t.done = h.final
	case h.final:
		t.end(fsm.ServerBlocked, h.why)
	case time.Since(t.parked) > companyPatience:
		t.end(fsm.ServerFailed, h.why)
	default:
		t.Problem = h.why
	}
	return true
}

// learn takes over what the runs of a server's other clusters have done to it.
func (w *work) learn(t *trip) {
	for _, v := range w.otherVolumes(t) {
		run, _ := w.state.OpenRun(clusterOf(&v))
		if other, ok := run.Server(t.ID); ok && !other.State.Settled() {
			t.RunServer = merged(t.RunServer, other)
		}
	}
}

// merged returns a record with what another run knows of the same server.
func merged(own, other fsm.RunServer) fsm.RunServer {
	switch {
	case own.ID == "":
		return other
	case other.Sent == "":
		return own
	case own.Sent == "":
		own.Host, own.Way, own.NewHost, own.LostZone = other.Host, other.Way, other.NewHost, other.LostZone
		own.Sent, own.SentAt, own.Mark, own.VolumeRoot = other.Sent, other.SentAt, other.Mark, other.VolumeRoot
	}
	own.Running = own.Running || other.Running //mutant:stopped-by-another-run-stays-off
	return own
}

// sharers returns the other runs that list a server, and leave its move to this one.
func (w *work) sharers(t *trip) (ids []string) {
	if w.task.Kind != fsm.StepMove {
		return nil
	}
	for _, v := range w.otherVolumes(t) {
		run, _ := w.state.OpenRun(clusterOf(&v))
		record, listed := run.Server(t.ID)
		lends := run.State == fsm.RunRunning && !record.State.Terminal() && run.Mode == w.run.Mode && slices.Equal(run.Options.Leave, w.Leave)
		if listed && w.state.Shares(run.ID) && !record.State.Settled() && (lends || !t.borrowed) && !slices.Contains(ids, run.ID) {
			ids = append(ids, run.ID)
		}
	}
	return ids
}
