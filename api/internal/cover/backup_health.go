package cover

import (
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// backupHealthWarnings reports unavailable stores, and the volumes that lack a good backup. These warnings do not
// affect the protection verdict, which concerns only failover.
func (c *Census) backupHealthWarnings() (warnings []string) {
	for _, store := range UnavailableStores(c.State) {
		warnings = append(warnings, fmt.Sprintf(
			"Backup store %s is unavailable, so its backups may be out of reach; to see why, type: lockstep volume backup store list", store))
	}

	include := func(v *fsm.Volume) bool { return c.Covers[v.ClusterName()] != nil && c.counts(v.ProjectID) }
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
		if health.OnSiteOnly > 0 {
			warnings = append(warnings, fmt.Sprintf(
				"Backup schedule %s has no recent off-site backup of %s; to see the stores, type: lockstep volume backup store list",
				health.Schedule.Name, explain.Count(health.OnSiteOnly, "volume")))
		}
		if health.Unscheduled > 0 {
			warnings = append(warnings, fmt.Sprintf(
				"Backup schedule %s no longer selects %s, and no other does; to see which, type: lockstep volume backup schedule list",
				health.Schedule.Name, explain.Count(health.Unscheduled, "volume")))
		}
	}
	return warnings
}
