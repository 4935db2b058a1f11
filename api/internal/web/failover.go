package web

import (
	"cmp"
	"fmt"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// RequestFailover commits a request to fail over what on names. Before, it rejects a
// failover to a site that no member may promote, because they all work on other storage. It
// also rejects a planned failover to a site that no member can reach, and one from a site
// that no member can close. All of these would drain the cluster and then fail. A planned
// failover to a site that some live member cannot reach would strand that member. If the
// state would reject or ignore the command, there is nothing to check, and the log answers.
// State must be set.
//
// The refusal advises a forced failover only if the old site is the reason. Otherwise it
// would fail as well, or strand the same members.
func (x *Exchange) RequestFailover(on string, cmd fsm.RequestFailover) error {
	f, err := x.TryFailover(cmd)
	if err != nil || f.Phase.Terminal() {
		return x.Commit(on, cmd)
	}
	why := explain.Refusal(x.State.NoExecutor(f.Cluster, f.Target))
	if why == "" && f.Mode == fsm.Planned { //mutant:planned-without-preflight
		if err := x.Reaches(f); err != nil {
			why = err.Error()
		}
	}
	if why != "" { //mutant:forced-without-any-member
		return &Fault{
			Code: fsm.ErrConflict, Field: "backend_id", Value: f.Target,
			Message: fmt.Sprintf("%s failover of %q refused, nothing was drained: %s", f.Mode, f.Cluster, why),
		}
	}
	measured := cmd
	if measured.Contact = x.mw.Contact(f.Cluster, f.Target); f.Group == "" && x.State.Supports(measured) == nil { // members measure only the cluster's site
		cmd = measured
	}
	return x.Commit(on, cmd)
}

// TryFailover returns the failover as the state would record it, or why the state would
// reject the command. It changes nothing. Without an ID it tries the command as a new one.
func (x *Exchange) TryFailover(cmd fsm.RequestFailover) (fsm.Failover, error) {
	trial := x.mw.Node.Clone()
	if f, known := trial.Failover(cmd.ID); known {
		return f, fsm.ErrExists
	}
	cmd.ID = cmp.Or(cmd.ID, uuid.NewString())
	err := trial.Apply(fsm.Meta{Index: trial.Index() + 1}, cmd) //nolint:forbidigo // this copy is not shared
	f, _ := trial.Failover(cmd.ID)
	return f, err
}

// Reaches asks the members whether they reach the target of a failover, and the site that a
// planned one closes first. It returns nil if a planned failover would strand none of them.
func (x *Exchange) Reaches(f fsm.Failover) error {
	from := ""
	if f.Mode == fsm.Planned {
		from = f.From
	}
	return x.mw.Reaches(x.Context(), f.Cluster, from, f.Target)
}
