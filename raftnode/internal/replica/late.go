package replica

import (
	"maps"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Late returns the ids of the pending failovers and runs whose requests this node applied after
// [fsm.RequestLifetime]. It takes no lock, and the caller must not modify the result.
func (r *Replica) Late() map[string]bool {
	if late := r.late.Load(); late != nil {
		return *late
	}
	return nil
}

// applyRequest applies a command that can begin the failover or run id, and notes whether it came
// late. The state cannot know that: an entry has the time of its append, but not that of its commit.
func (r *Replica) applyRequest(meta fsm.Meta, cmd fsm.Command, id string) error {
	repeat := r.state.Pending(id)
	if err := r.state.Apply(meta, cmd); err != nil || repeat {
		return err
	}
	late := map[string]bool{}
	maps.Copy(late, r.Late())
	late[id] = r.WallClock().Sub(meta.At.Time()) > fsm.RequestLifetime
	maps.DeleteFunc(late, func(id string, isLate bool) bool { return !isLate || !r.state.Pending(id) })
	r.late.Store(&late)
	return nil
}
