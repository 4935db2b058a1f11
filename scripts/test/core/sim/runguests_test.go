package sim

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// doomed is the compute host that may die.
const doomed = "c1"

// fleet has a server for each way to follow.
var fleet = []instances.Server{
	{ID: "s1", Host: doomed, State: instances.Active, Volumes: []string{"s1a"}},
	{ID: "s2", Host: doomed, State: instances.Stopped, Volumes: []string{"s2a"}},
	{ID: "s3", Host: "c2", State: instances.Active, Volumes: []string{"s3a", "s3b"}},
	{ID: "s4", Host: "c2", State: instances.Stopped, Volumes: []string{"s4a"}},
	{ID: "s5", Host: "c3", State: instances.Active, Volumes: []string{"s5a"}, LocalDisk: true},
}

func (r *runStory) boot() {
	for _, s := range fleet {
		for _, id := range s.Volumes {
			r.must(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: r.c.Leader().Host(), Replicated: true}})
		}
		r.c.Eventually("the volumes exist", r.nothingOwed)
		if err := r.nova.Add(s); err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r *runStory) lostHosts() []string {
	if r.hostLost.Load() {
		return []string{doomed}
	}
	return nil
}

// unharmed checks what Nova was asked to do. It also lets Nova end the tasks that are due.
func (r *runStory) unharmed() {
	for _, s := range fleet {
		r.nova.Edit(s.ID, func(g *novatest.Guest) {
			for _, harm := range g.Harm {
				r.t.Errorf("runs: %s was %s", s.ID, harm)
			}
			if s.State == instances.Stopped && wasBootedWithoutNeed(g.Accepted) && !r.forgot {
				r.t.Errorf("runs: %s was stopped, and got %v", s.ID, g.Accepted)
			}
		})
	}
	r.check()
}

// wasBootedWithoutNeed judges the actions of a stopped server. Only the repair of a failed migration may boot it, and
// that begins with a stop, which clears the error.
func wasBootedWithoutNeed(actions []instances.Action) bool {
	boot := slices.IndexFunc(actions, func(a instances.Action) bool { return a == instances.Start || a == instances.Unshelve })
	if boot < 0 {
		return false
	}
	return !slices.Contains(actions[:boot], instances.Migrate) || !slices.Contains(actions[:boot], instances.Stop)
}

// noneInSilence checks that each server runs if and only if it did at first, unless the last run
// with servers shows it as unfinished. At the end of a history, all use current attachments.
func (r *runStory) noneInSilence() {
	r.unharmed()
	state := r.c.Leader().Node.Applied()
	runs := slices.Collect(state.Runs(0))
	at := slices.IndexFunc(runs, func(run fsm.Run) bool { return run.Options.Servers })
	if at < 0 {
		return
	}
	last := runs[at]
	for _, s := range fleet {
		var record fsm.RunServer
		if i := slices.IndexFunc(last.Servers, func(v fsm.RunServer) bool { return v.ID == s.ID }); i >= 0 {
			record = last.Servers[i]
		}
		r.nova.Edit(s.ID, func(g *novatest.Guest) {
			final := last.ID == lastFollow
			var wrong bool
			switch {
			case record.ID != "" && !record.State.Settled():
				_, restored := state.Recovered()
				isExpected := restored || needsOperator(g)
				wrong = final && (record.Problem == "" || !isExpected)
			case r.forgot:
				wrong = final && record.State == fsm.ServerFollowed && !current(state, g)
			default:
				r.stats.Add("checked: servers", 1)
				wrong = g.State != s.State || g.PoweredOn != (s.State == instances.Active) || (final && !current(state, g))
			}
			if wrong {
				r.t.Errorf("runs: %s was %s; run %s has %+v, and Nova %+v", s.ID, s.State, last.ID, record, *g)
			}
		})
	}
}

// needsOperator reports whether a failed migration has left a server in a state that Nova's API cannot repair.
// Only a move gives a server new connections, and one with a local disk cannot move again before it has started.
func needsOperator(g *novatest.Guest) bool {
	hasOldConnections := slices.ContainsFunc(g.Volumes, func(volume string) bool { return g.Stored[volume] != g.Uses[volume] })
	return g.LocalDisk && (g.State == instances.Broken || (g.NoGuest && hasOldConnections))
}

func current(state *fsm.State, g *novatest.Guest) bool {
	return !slices.ContainsFunc(g.Volumes, func(volume string) bool {
		a, _ := state.Attachment(g.Uses[volume])
		_, stale := state.Stale(&a)
		return stale || a.Status != fsm.AttachAttached
	})
}
