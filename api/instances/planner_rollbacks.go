package instances

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// After a forced failover, an instance's disks return to their recovery point (G27). That is no blocker: the plan
// gives the instance a host, and the mover holds it back until its own disks are ready.

// awaitsRollback reports whether a volume or a disk will be usable without an operator, once it has returned.
func (p *planner) awaitsRollback(v *fsm.Volume) bool {
	if !p.Forced || !p.state.IsReturning(v.ID) {
		return false
	}
	h, _ := p.state.OpenRollbackOf(v.ID)
	return !h.Rollback.IsStuck()
}

// staysBlocked reports whether a volume or a disk is blocked, and the recovery must not count on that to end.
func (p *planner) staysBlocked(v *fsm.Volume) bool { return v.Blocked != 0 && !p.awaitsRollback(v) }

// returningVolumes returns the volumes and disks of a server for whose rollback its recovery must wait.
func (p *planner) returningVolumes(s *Server) (ids []string) {
	volumes := slices.Clone(p.replicatedDisks(s.ID))
	for _, id := range s.Volumes {
		v, _ := p.state.Volume(id)
		volumes = append(volumes, v)
	}
	for _, v := range volumes {
		if p.awaitsRollback(&v) {
			ids = append(ids, v.ID)
		}
	}
	return ids
}
