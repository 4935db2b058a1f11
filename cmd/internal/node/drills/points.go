package drills

import "github.com/lockstep-storage/lockstep/fsm"

// pointsToCopy returns, by volume, the recovery points that a failover to the drill's moment would use. It is
// empty for a drill of the present. One look serves all batches, so that the disks of an instance get the same point.
func (a *attempt) pointsToCopy() map[string]*fsm.Point {
	moment := fsm.RecoveryMoment{Before: a.run.Drill.Asked.Before}
	if moment.Before == 0 {
		return nil
	}
	state := a.Log.Applied()
	points := map[string]*fsm.Point{}
	for _, set := range state.PointSets(a.run.Cluster) {
		cover := state.PointCover(&set, a.run.Target, moment)
		for _, id := range cover.Volumes {
			points[id] = cover.Point
		}
	}
	return points
}

// pointIDs returns the IDs of the points that some volumes have.
func pointIDs(points map[string]*fsm.Point, volumes []string) map[string]string {
	if len(points) == 0 {
		return nil
	}
	ids := map[string]string{}
	for _, volume := range volumes {
		if p := points[volume]; p != nil {
			ids[volume] = p.ID
		}
	}
	return ids
}
