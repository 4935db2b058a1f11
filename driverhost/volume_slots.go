package driverhost

import "github.com/lockstep-storage/lockstep/fsm"

// lane is a class of operations that have their own slots. So a night's backups hold up no restore,
// and a silent store no ordinary call.
type lane uint8

const (
	laneCalls lane = iota
	laneImages
	laneBackups
	laneRestores
	laneStore // jobs that copy nothing
	laneLoans
	laneMigrations
	laneReplicas
	lanes
)

// maxCopies is the number of slots in each lane but the first.
const maxCopies = fsm.MigrationsAtOnce

func laneOf(op fsm.Operation) lane {
	switch {
	case copiesImage(op):
		return laneImages
	case op.Kind == fsm.OpLendVolume:
		return laneLoans
	case op.Kind == fsm.OpReceiveVolume:
		return laneMigrations
	case op.Kind == fsm.OpAwaitReplica && !op.Job.Cancelled:
		return laneReplicas
	case !op.UsesBackupStore():
		return laneCalls
	case op.VolumeID == "" || op.Job.Cancelled:
		return laneStore
	case op.BacksUp():
		return laneBackups
	}
	return laneRestores
}

// slots has the operations of a service that are running.
type slots struct {
	running map[uint64]lane
	free    [lanes]int
}

func newSlots(calls int) *slots {
	sl := &slots{running: map[uint64]lane{}}
	for l := range lanes {
		sl.free[l] = maxCopies
	}
	sl.free[laneCalls] = calls
	return sl
}

// fill takes slots for the oldest operations that have room, and returns them.
func (sl *slots) fill(s *fsm.State, host string) (ops []fsm.Operation) {
	for op := range s.OwedBy(host) {
		if sl.full() {
			break
		}
		if _, runs := sl.running[op.ID]; !runs && sl.free[laneOf(op)] > 0 {
			sl.running[op.ID], ops = laneOf(op), append(ops, op)
			sl.free[laneOf(op)]--
		}
	}
	return ops
}

// full reports whether ordinary calls must wait. Looking past thousands of those would delay commits.
func (sl *slots) full() bool { return sl.free[laneCalls] == 0 }

func (sl *slots) release(operation uint64) {
	sl.free[sl.running[operation]]++
	delete(sl.running, operation)
}
