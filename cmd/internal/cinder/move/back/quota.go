package back

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

func quotaRows(q *fsm.Quota) []row {
	table, owner, name := "quotas", "project_id", q.ProjectID
	if q.ProjectID == fsm.DefaultQuota {
		table, owner, name = "quota_classes", "class_name", "default"
	}
	rows := make([]row, len(q.Limits))
	for i, l := range q.Limits {
		rows[i] = row{table: table, values: columns{owner: name, "resource": l.Resource, "hard_limit": l.Max}}
	}
	return rows
}

// usage is how much each project has of each resource.
type usage map[[2]string]int64

// count adds a volume or a snapshot.
func (u usage) count(project, resource, volumeType string, gigabytes int64) {
	for _, suffix := range []string{"", "_" + volumeType} {
		u[[2]string{project, resource + suffix}]++
		u[[2]string{project, fsm.ResourceGigabytes + suffix}] += gigabytes
	}
}

// usageOf counts what Cinder will have: today's records, and the rows that stayed with it.
func usageOf(before, after *side) usage {
	u, perSnapshotGiB := usage{}, int64(1)
	if after.db.flag("no_snapshot_gb_quota", "false") {
		perSnapshotGiB = 0
	}

	for _, r := range after.records[fsm.RecordVolume] {
		u.count(r.Volume.ProjectID, fsm.ResourceVolumes, typeName(r.Volume), r.Volume.Size)
	}
	for _, r := range after.records[fsm.RecordSnapshot] {
		u.count(r.Snapshot.ProjectID, fsm.ResourceSnapshots, typeName(after.volume(r.Snapshot.VolumeID)), r.Snapshot.Size*perSnapshotGiB)
	}

	for _, r := range after.records[fsm.RecordGroup] {
		u[[2]string{r.Group.ProjectID, fsm.ResourceGroups}]++
	}
	for _, g := range leftBehind(before, after, fsm.RecordGroup) {
		u[[2]string{g.Text("project_id"), fsm.ResourceGroups}]++
	}
	u.countBackups(before, after)

	names := typeNames(before, after)
	for kind, resource := range map[fsm.RecordKind]string{fsm.RecordVolume: fsm.ResourceVolumes, fsm.RecordSnapshot: fsm.ResourceSnapshots} {
		for _, stored := range leftBehind(before, after, kind) {
			if stored.Null("use_quota") || stored.Bool("use_quota") {
				u.count(stored.Text("project_id"), resource, names[stored.Text("volume_type_id")], stored.Int("size")+stored.Int("volume_size")*perSnapshotGiB)
			}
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
	used, names := usageOf(before, after), slices.Collect(maps.Values(typeNames(before, after)))
	for _, stored := range e.db.all(table) {
		key := [2]string{stored.Text("project_id"), stored.Text("resource")}
		resource, volumeType, typed := strings.Cut(key[1], "_")
		switch {
		case key[1] == fsm.ResourceBackups, key[1] == fsm.ResourceBackupGigabytes:
			used[key] += 0
		case !slices.Contains([]string{fsm.ResourceVolumes, fsm.ResourceSnapshots, fsm.ResourceGigabytes, fsm.ResourceGroups}, resource):
		case typed && used[key] == 0 && !slices.Contains(names, volumeType):
			e.remove(keyOf(table, stored.Text)) // MariaDB would take it for that of a type with other capitals
		default:
			used[key] += 0
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(used), func(a, b [2]string) int { return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1])) }) {
		values := columns{"project_id": key[0], "resource": key[1], "in_use": used[key]}
		e.put("project "+key[0], row{table, values, columns{"reserved": int64(0), "race_preventer": true}}, values)
	}
}
