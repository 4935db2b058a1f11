package convert

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Only the age of a row tells work in progress from work that will never end. The age may change
// a finding, but never a record: an export must get the same records from a later dump.
const (
	overdueAfter = time.Hour      // a rehearsal no longer expects the work to end by itself
	stuckAfter   = 24 * time.Hour // the record is migrated as it is
)

func statusOf(row dump.Row) fsm.VolumeStatus { return fsm.VolumeStatus(row.Text("status")) }

func failed(status fsm.VolumeStatus) bool { return strings.HasPrefix(string(status), "error") }

// settled reports whether a status lasts until a client acts. An unknown one does not.
func settled(status fsm.VolumeStatus) bool {
	return failed(status) || slices.Contains([]fsm.VolumeStatus{
		fsm.StatusAvailable, fsm.StatusInUse, fsm.StatusReserved, fsm.StatusAwaitingTransfer, fsm.StatusMaintenance,
	}, status)
}

// idleFor returns for how long Cinder had not changed a row at the time of the dump.
func (c *converter) idleFor(created, updated fsm.Time) time.Duration {
	return c.header.At.Sub(max(created, updated).Time())
}

// noteStatus notes a record whose status announces unfinished work.
func (c *converter) noteStatus(record string, status fsm.VolumeStatus, idle time.Duration) {
	if !settled(status) {
		c.noteUnfinished(record+" is "+string(status), idle)
	}
}

func (c *converter) noteUnfinished(what string, idle time.Duration) {
	if idle > stuckAfter {
		c.notes.Addf(plan.Stuck, "%s", what)
		return
	}
	c.noteTransient(plan.Busy, what, idle)
}

// noteIncomplete notes a row that cannot be migrated unless Cinder completes it.
func (c *converter) noteIncomplete(what string, status fsm.VolumeStatus, idle time.Duration) {
	if settled(status) || idle > overdueAfter {
		c.notes.Addf(plan.Orphans, "%s", what)
		return
	}
	c.notes.Addf(plan.Busy, "%s, and would stay behind", what)
}

// noteTransient notes a case that stops the finish, and that normally ends by itself.
func (c *converter) noteTransient(code plan.Code, what string, idle time.Duration) {
	c.notes.Addf(code, "%s", what)
	if idle > overdueAfter {
		c.notes.CountLasting(code)
	}
}
