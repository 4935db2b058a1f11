package back

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// quotaRows renders the limits of a project. Cinder keeps the default limits in the quota class "default".
func quotaRows(q *fsm.Quota) []row {
	table := "quotas"
	ownerColumn := "project_id"
	owner := q.ProjectID
	if q.ProjectID == fsm.DefaultQuota {
		table = "quota_classes"
		ownerColumn = "class_name"
		owner = "default"
	}

	rows := make([]row, len(q.Limits))
	for i, l := range q.Limits {
		rows[i] = row{table: table, values: columns{ownerColumn: owner, "resource": l.Resource, "hard_limit": l.Max}}
	}
	return rows
}

// usage is how much each project has of each resource.
type usage map[usageKey]int64

// usageKey identifies a row of quota_usages.
type usageKey struct{ project, resource string }

func (k usageKey) compare(other usageKey) int {
	return cmp.Or(cmp.Compare(k.project, other.project), cmp.Compare(k.resource, other.resource))
}

// count adds a volume or a snapshot, both to the project's totals and to those of its volume type.
func (u usage) count(project, resource, volumeType string, gigabytes int64) {
	for _, suffix := range []string{"", "_" + volumeType} {
		u[usageKey{project, resource + suffix}]++
		u[usageKey{project, fsm.ResourceGigabytes + suffix}] += gigabytes
	}
}

// keep gives a key an entry even if nothing was counted for it, so that its row is set to 0.
func (u usage) keep(key usageKey) {
	if _, counted := u[key]; !counted {
		u[key] = 0
	}
}

// usageOf counts what Cinder will have: Lockstep's current records, and the rows that were never imported.
func usageOf(before, after *side) usage {
	u := usage{}
	snapshotWeight := int64(1) // 0 if snapshots do not count as gigabytes
	if after.db.flag("no_snapshot_gb_quota", "false") {
		snapshotWeight = 0
	}

	for _, r := range after.records[fsm.RecordVolume] {
		u.count(r.Volume.ProjectID, fsm.ResourceVolumes, typeName(r.Volume), r.Volume.Size)
	}
	for _, r := range after.records[fsm.RecordSnapshot] {
		volumeType := typeName(after.volume(r.Snapshot.VolumeID))
		u.count(r.Snapshot.ProjectID, fsm.ResourceSnapshots, volumeType, r.Snapshot.Size*snapshotWeight)
	}

	for _, r := range after.records[fsm.RecordGroup] {
		u[usageKey{r.Group.ProjectID, fsm.ResourceGroups}]++
	}
	for _, g := range leftBehind(before, after, fsm.RecordGroup) {
		u[usageKey{g.Text("project_id"), fsm.ResourceGroups}]++
	}
	u.countBackups(before, after)

	// Add the volumes and snapshots that were never imported, except Cinder's temporary ones.
	names := typeNames(before, after)
	resources := map[fsm.RecordKind]string{fsm.RecordVolume: fsm.ResourceVolumes, fsm.RecordSnapshot: fsm.ResourceSnapshots}
	for kind, resource := range resources {
		for _, stored := range leftBehind(before, after, kind) {
			usesQuota := stored.Null("use_quota") || stored.Bool("use_quota")
			if !usesQuota {
				continue
			}
			// The column is size for a volume, and volume_size for a snapshot.
			gigabytes := stored.Int("size") + stored.Int("volume_size")*snapshotWeight
			u.count(stored.Text("project_id"), resource, names[stored.Text("volume_type_id")], gigabytes)
		}
	}
	return u
}

// typeNames returns the names of the types that Cinder will have, by id.
func typeNames(before, after *side) map[string]string {
	names := map[string]string{}
	for id, r := range after.records[fsm.RecordVolumeType] {
		names[id] = r.VolumeType.Name
	}
	for _, stored := range leftBehind(before, after, fsm.RecordVolumeType) {
		names[stored.Text("id")] = stored.Text("name")
	}
	return names
}

// changeUsage writes quota_usages, which Cinder does not count again by itself.
func (e *editor) changeUsage(before, after *side) {
	const table = "quota_usages"
	used := usageOf(before, after)
	existingTypes := slices.Collect(maps.Values(typeNames(before, after)))

	// Go through the existing rows, because one whose usage has dropped to 0 must be written too.
	counted := []string{fsm.ResourceVolumes, fsm.ResourceSnapshots, fsm.ResourceGigabytes, fsm.ResourceGroups}
	for _, stored := range e.db.all(table) {
		key := usageKey{stored.Text("project_id"), stored.Text("resource")}
		resource, volumeType, isPerType := strings.Cut(key.resource, "_") // as in gigabytes_ssd
		switch {
		case key.resource == fsm.ResourceBackups, key.resource == fsm.ResourceBackupGigabytes:
			used.keep(key)
		case !slices.Contains(counted, resource):
			// Lockstep does not count this resource, so its row stays as it is.
		case isPerType && used[key] == 0 && !slices.Contains(existingTypes, volumeType):
			// The type is gone. MariaDB ignores case, and would confuse the row with that of a similar name.
			e.remove(keyOf(table, stored.Text))
		default:
			used.keep(key)
		}
	}

	for _, key := range slices.SortedFunc(maps.Keys(used), usageKey.compare) {
		values := columns{"project_id": key.project, "resource": key.resource, "in_use": used[key]}
		initial := columns{"reserved": int64(0), "race_preventer": true}
		e.put("project "+key.project, row{table: table, values: values, initial: initial}, values)
	}
}
