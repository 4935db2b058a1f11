package cover

import (
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// backupHealthWarnings reports failed and overdue volume backups. They change no verdict, which is about failover.
func (c *Census) backupHealthWarnings() (warnings []string) {
	include := func(v *fsm.Volume) bool { return c.Covers[clusterOf(v)] != nil && c.counts(v.ProjectID) }
	if failing := preflight.CountFailingBackups(c.State, include); failing > 0 {
		warnings = append(warnings, fmt.Sprintf(
			"The newest backup of %s has failed or is not restorable; to see why, type: lockstep volume backup list --all-projects",
			explain.Count(failing, "volume")))
	}
	for _, health := range preflight.CheckSchedules(c.State, fsm.TimeOf(time.Now()), include) {
		if health.Overdue > 0 {
			warnings = append(warnings, fmt.Sprintf(
				"Backup schedule %s is overdue for %s, with no backup for up to %s; to see why, type: lockstep volume backup schedule list",
				health.Schedule.Name, explain.Count(health.Overdue, "volume"), explain.Span(health.MaxAge.Round(time.Minute))))
		}
	}
	return warnings
}
