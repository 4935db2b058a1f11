package convert

import (
	"cmp"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// addQuotas merges Cinder's two fallbacks, the class default and below it cinder.conf, into one.
func (c *converter) addQuotas() {
	limits := map[string]map[string]int64{} // by project and resource
	for option, resource := range map[string]string{
		"quota_volumes": fsm.ResourceVolumes, "quota_snapshots": fsm.ResourceSnapshots, "quota_gigabytes": fsm.ResourceGigabytes,
		"quota_groups": fsm.ResourceGroups, "per_volume_size_limit": fsm.ResourcePerVolume,
		"quota_backups": fsm.ResourceBackups, "quota_backup_gigabytes": fsm.ResourceBackupGigabytes,
	} {
		if most, set := c.number(option); set {
			inner(limits, fsm.DefaultQuota)[resource] = most
		}
	}

	classCounts := cinderconf.IsTrue(cmp.Or(c.option("use_default_quota_class"), "true"))
	for _, row := range c.rows["quota_classes"] {
		if class := row.Text("class_name"); class == "default" && classCounts {
			inner(limits, fsm.DefaultQuota)[row.Text("resource")] = limitOf(row)
		} else {
			c.notes.Addf(plan.QuotaClasses, "class %q: %s = %d", class, row.Text("resource"), limitOf(row))
		}
	}

	for _, row := range c.rows["quotas"] {
		inner(limits, row.Text("project_id"))[row.Text("resource")] = limitOf(row)
	}

	for project, own := range limits {
		q := &fsm.Quota{ProjectID: project}
		for _, resource := range slices.Sorted(maps.Keys(own)) {
			q.Limits = append(q.Limits, fsm.Limit{Resource: resource, Max: own[resource]})
		}
		c.add(fsm.Record{Quota: q})
	}
}

func limitOf(row dump.Row) int64 {
	if row.Null("hard_limit") {
		return -1
	}
	return row.Int("hard_limit")
}
