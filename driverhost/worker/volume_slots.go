package worker

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/fsm"
)

// lane is a class of operations that have their own slots. So a night's backups hold up no restore,
// and a silent store no ordinary call.
type lane uint8

const (
	laneCalls lane = iota
	laneImages
	laneBackups
	laneRestores
	laneStore     // jobs that copy nothing
	laneCancelled // jobs on backups that only clean up
	laneLoans
	laneMigrations
	laneReplicas
)

// maxCopies is the number of slots in each lane but the first.
const maxCopies = fsm.JobsAtOnce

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
	case op.Job.Cancelled:
		return laneCancelled
	case op.VolumeID == "":
		return laneStore
	case op.BacksUp():
		return laneBackups
	}
	return laneRestores
}

// queue is a set of slots. Each backup store has its own lanes, so a dead store holds up no other.
type queue struct {
	lane  lane
	store string
}

func queueOf(s *fsm.State, op fsm.Operation) queue {
	q := queue{lane: laneOf(op)}
	if op.UsesBackupStore() {
		b, _ := s.VolumeBackup(op.Job.BackupID)
		q.store = cmp.Or(b.Store, b.Service)
	}
	return q
}

// slots has the operations of a service that are running.
type slots struct {
	running  map[uint64]queue
	taken    map[queue]int
	maxCalls int // slots of laneCalls
}

func newSlots(calls int) *slots {
	return &slots{running: map[uint64]queue{}, taken: map[queue]int{}, maxCalls: calls}
}

// fill takes slots for the oldest operations that have room, and returns them.
func (sl *slots) fill(s *fsm.State, host string) (ops []fsm.Operation) {
	for op := range s.OwedBy(host) {
		if sl.full() {
			break
		}
		if _, runs := sl.running[op.ID]; runs || s.AwaitsRollback(op) {
			continue
		}
		if q := queueOf(s, op); q.lane == laneCalls || sl.taken[q] < maxCopies {
			sl.running[op.ID] = q
			sl.taken[q]++
			ops = append(ops, op)
		}
	}
	return ops
}

// full reports whether ordinary calls must wait. Looking past thousands of those would delay commits.
func (sl *slots) full() bool { return sl.taken[queue{lane: laneCalls}] == sl.maxCalls }

func (sl *slots) release(operation uint64) {
	sl.taken[sl.running[operation]]--
	delete(sl.running, operation)
}
