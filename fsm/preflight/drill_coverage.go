package preflight

import "github.com/lockstep-storage/lockstep/fsm"

// DrillCoverage tells how many of today's volumes a drill vouches for.
type DrillCoverage struct {
	Replicated int // the volumes that a drill could test now
	Disks      int // those that Nova keeps itself
	Tested     int // those that have passed the drill
	Newer      int // those that were created after it
}

// CoverageOf compares a drill with the present volumes of its cluster. It looks at each of them.
func CoverageOf(state *fsm.State, drill *fsm.Run) DrillCoverage {
	var c DrillCoverage
	for v := range state.ReplicatedVolumes(drill.Cluster) {
		if !v.HasTenantData() || v.Site == drill.Target {
			continue
		}
		c.Replicated++
		if v.Disk != nil {
			c.Disks++
		}
		if hasPassed(drill, v.ID) {
			c.Tested++
		} else if v.CreatedAt > drill.RequestedAt {
			c.Newer++
		}
	}
	return c
}

// Outdated reports whether most volumes were created after the drill.
func (c DrillCoverage) Outdated() bool { return 2*c.Newer > c.Replicated }

// DrilledAt returns when a drill has last tested a volume since the last switch of its cluster. It is 0 if
// none has, or if the volume has failed that drill.
func DrilledAt(state *fsm.State, cl *fsm.Cluster, volumeID string) fsm.Time {
	for drill := range state.Drills(cl.Name) {
		finding, tested := drill.Drill.Finding(volumeID)
		if !tested || drill.Drill.Asked.Before != 0 {
			continue
		}
		if finding.Problem != "" || drill.RequestedAt < cl.SwitchedAt {
			return 0
		}
		return drill.RequestedAt
	}
	return 0
}

func hasPassed(drill *fsm.Run, volumeID string) bool {
	finding, tested := drill.Drill.Finding(volumeID)
	return tested && finding.Problem == ""
}
