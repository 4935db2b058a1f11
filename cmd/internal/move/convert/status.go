package convert

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

func statusOf(row dump.Row) fsm.VolumeStatus { return fsm.VolumeStatus(row.Text("status")) }

func failed(status fsm.VolumeStatus) bool { return strings.HasPrefix(string(status), "error") }

// settled reports whether a status lasts until a client acts. An unknown one does not.
func settled(status fsm.VolumeStatus) bool {
	return failed(status) || slices.Contains([]fsm.VolumeStatus{
		fsm.StatusAvailable, fsm.StatusInUse, fsm.StatusReserved, fsm.StatusAwaitingTransfer, fsm.StatusMaintenance,
	}, status)
}

// noteBusy reports whether Cinder is working on a record.
func (c *converter) noteBusy(record string, status fsm.VolumeStatus) bool {
	if settled(status) {
		return false
	}
	c.notes.Addf(plan.Busy, "%s is %s", record, status)
	return true
}
