package fsm

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Plan returns the commands that the leader should commit next, at most one per cluster,
// one for transfers, and one for internal volumes.
// Each is a compare-and-set on the state that led to it. Plan returns nothing if no
// decision is due, so the leader can call it at any time.
func (s *State) Plan(o Observation) []Command {
	var cmds []Command
	s.clusters.Scan(func(_ string, cl *Cluster) bool {
		if cmd := s.planCluster(cl, o); cmd != nil {
			cmds = append(cmds, cmd)
		}
		return true
	})
	if cmd := s.planStorageTransfer(o.Date); cmd != nil {
		cmds = append(cmds, cmd)
	}
	return append(cmds, s.planInternal(o)...)
}

// planInternal advances a migration, or else deletes what one has left.
func (s *State) planInternal(o Observation) []Command {
	if s.move.Phase != "" || s.internal.Len() == 0 {
		return nil
	}
	if cmd := cmp.Or(s.planMigrations(o.Date), s.planRemains(o.Date)); cmd != nil {
		return []Command{cmd}
	}
	return nil
}

// PlanAfter is like Plan, but it also ends the phases that wait only for some reports of members.
// The log must get these before the decisions. All other decisions ignore the reports.
// PlanAfter changes s, which must be a copy.
func (s *State) PlanAfter(reports []Command, o Observation) []Command {
	// Decide first without the reports, and note the clusters that may be waiting for them.
	var cmds []Command
	var waiting []*Cluster
	s.clusters.Scan(func(_ string, cl *Cluster) bool {
		if cmd := s.planCluster(cl, o); cmd != nil {
			cmds = append(cmds, cmd)
		} else if f, ok := s.unfinished(cl.Name); ok && f.Phase != Promoting {
			waiting = append(waiting, cl)
		}
		return true
	})

	for _, report := range reports {
		_ = report.apply(s, Meta{Index: s.index, Term: o.Term}) // the log will reject the same ones
	}

	// Of the decisions that the reports make possible, keep only those that end a phase.
	for _, cl := range waiting {
		switch cmd := s.planCluster(cl, o); cmd.(type) {
		case Assign, FinishFailover: //mutant:any-decision-before-its-reports
			cmds = append(cmds, cmd)
		}
	}
	return cmds
}

func (s *State) planCluster(cl *Cluster, o Observation) Command {
	// The steps are in order of priority: the first decision that is due wins.
	if cmd := s.planExpiry(cl, o); cmd != nil {
		return cmd
	}
	if cmd := s.planTakeOver(cl, o); cmd != nil {
		return cmd
	}
	if f, ok := s.unfinished(cl.Name); ok {
		if cmd := s.planFailover(cl, f, o); cmd != nil {
			return cmd
		}
	}

	// Committed results move into the volume records in chunks.
	if st, ok := s.staged.Get(cl.Name); ok && st.Epoch != 0 {
		return SettleResults{Cluster: cl.Name, Epoch: st.Epoch, Term: o.Term}
	}

	if cmd := s.planFree(cl, o); cmd != nil {
		return cmd
	}
	if cmd := s.planRuns(cl, o); cmd != nil {
		return cmd
	}
	if cmd := s.planMove(cl, o); cmd != nil {
		return cmd
	}
	if cmd := s.planPurge(cl, o.Date); cmd != nil {
		return cmd
	}
	return s.planJobBalance(cl, o)
}

// planFree frees the locks of a lost member.
func (s *State) planFree(cl *Cluster, o Observation) (cmd Command) {
	tree.EachChild(s.locks, cl.Name, func(_ string, l *Lock) bool {
		if svc, ok := s.services.Get(l.Host); ok && o.LeaseExpired[l.Host] && !svc.Stuck { //mutant:locks-freed-during-a-lease
			cmd = FreeLocks{Host: l.Host, Term: o.Term}
		}
		return cmd == nil
	})
	return cmd
}
