package back_test

import (
	"bytes"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/back"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/fsm"
)

type values = map[string]any

type tableRow struct {
	table  string
	values values
}

// rowOf returns a live row, given columns and values in turns.
func rowOf(table string, pairs ...any) tableRow {
	r := tableRow{table, values{"created_at": "2020-01-02 03:04:05", "deleted": 0}}
	for pair := range slices.Chunk(pairs, 2) {
		if column, ok := pair[0].(string); ok {
			r.values[column] = pair[1]
		}
	}
	if table == "driver_initiator_data" {
		delete(r.values, "deleted")
	}
	return r
}

func volumeRow(id string, more ...any) tableRow {
	r := rowOf("volumes", "id", id, "project_id", "p", "user_id", "u", "size", 1, "status", "available", "attach_status", "detached",
		"host", "a@ceph#pool", "cluster_name", "prod@ceph#pool", "availability_zone", "az", "service_uuid", "uuid-a", "shared_targets", 0,
		"volume_type_id", "plain", "launched_at", "2020-01-02 03:04:06", "use_quota", 1)
	maps.Copy(r.values, rowOf("volumes", more...).values)
	return r
}

// cinderRows returns a small cloud with each kind of record, and a volume that cannot move.
func cinderRows() []tableRow {
	rows := []tableRow{rowOf("clusters", "id", 1, "name", "prod@ceph", "binary", "cinder-volume", "race_preventer", 0, "frozen", 0, "disabled", 0, "replication_status", "enabled")}
	for i, host := range []string{"a", "b"} {
		rows = append(rows, rowOf("services", "id", i+1, "host", host+"@ceph", "uuid", "uuid-"+host, "cluster_name", "prod@ceph", "binary", "cinder-volume",
			"report_count", 1, "availability_zone", "az", "frozen", 0, "disabled", 0, "replication_status", "enabled"))
	}
	used := map[string]int{"volumes": 3, "gigabytes": 4, "snapshots": 1, "volumes_plain": 3, "gigabytes_plain": 4, "snapshots_plain": 1, "groups": 1, "backups": 1, "backup_gigabytes": 1}
	for i, resource := range slices.Sorted(maps.Keys(used)) {
		rows = append(rows, rowOf("quota_usages", "id", i+1, "project_id", "p", "resource", resource, "in_use", used[resource], "reserved", 0, "race_preventer", 1))
	}
	return append(rows,
		rowOf("quality_of_service_specs", "id", "qos", "key", "QoS_Specs_Name", "value", "slow"),
		rowOf("quality_of_service_specs", "id", "qos1", "specs_id", "qos", "key", "consumer", "value", "both"),
		rowOf("volume_types", "id", "plain", "name", "plain", "is_public", 0, "qos_specs_id", "qos"),
		rowOf("volume_type_projects", "id", 1, "volume_type_id", "plain", "project_id", "p", "deleted", 1),
		rowOf("volume_type_projects", "id", 2, "volume_type_id", "plain", "project_id", "p"),
		rowOf("default_volume_types", "volume_type_id", "plain", "project_id", "p"),
		rowOf("quotas", "id", 1, "project_id", "p", "resource", "volumes", "hard_limit", 5),
		rowOf("group_types", "id", "gt", "name", "gt", "is_public", 1),
		rowOf("groups", "id", "g", "project_id", "p", "user_id", "u", "status", "available", "group_type_id", "gt", "host", "a@ceph#pool", "cluster_name", "prod@ceph#pool"),
		rowOf("group_volume_type_mapping", "id", 1, "group_id", "g", "volume_type_id", "plain"),
		rowOf("group_snapshots", "id", "gs", "group_id", "g", "project_id", "p", "user_id", "u", "status", "available", "group_type_id", "gt"),
		volumeRow("used", "status", "in-use", "attach_status", "attached", "group_id", "g", "display_name", "Größe 日本", "ec2_id", "kept"),
		volumeRow("offered", "status", "awaiting-transfer"),
		volumeRow("encrypted", "encryption_key_id", "key"),
		volumeRow("gone", "deleted", 1),
		rowOf("volume_metadata", "id", 1, "volume_id", "used", "key", "twice", "value", "1"),
		rowOf("volume_metadata", "id", 2, "volume_id", "used", "key", "twice", "value", "2"),
		rowOf("snapshots", "id", "s", "volume_id", "used", "project_id", "p", "user_id", "u", "status", "available", "progress", "100%",
			"volume_size", 1, "volume_type_id", "plain", "group_snapshot_id", "gs", "use_quota", 1),
		rowOf("volume_attachment", "id", "a", "volume_id", "used", "attach_status", "attached", "attach_mode", "rw", "attached_host", "c1",
			"connector", `{"host": "c1"}`, "connection_info", `{"driver_volume_type": "rbd", "name": "old"}`),
		rowOf("backups", "id", "full", "volume_id", "used", "project_id", "p", "user_id", "u", "status", "available", "size", 1,
			"service", "cinder.backup.drivers.swift", "container", "c", "service_metadata", "k"),
		rowOf("transfers", "id", "t", "volume_id", "offered", "salt", "00", "crypt_hash", "11", "source_project_id", "p"),
		rowOf("driver_initiator_data", "id", 1, "initiator", "iqn", "namespace", "n", "key", "chap", "value", "secret"),
	)
}

// awkward has all that means something to SQL, to its clients or to fmt.
const awkward = "it's \\'; -- \"x\" `y` /* %s ?\r\n.quit\n\\q\x00\x1a ß 日本"

// deployment is a Lockstep that has imported a dump.
type deployment struct {
	back.Deployment

	dump []byte
}

func moveIn(t *testing.T, file []byte) *deployment {
	t.Helper()
	cloud, err := convert.Read(bytes.NewReader(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	return &deployment{
		dump:    file,
		Records: cloud.Records, Cloud: cloud.ID, ImportedAt: cloud.At, Digest: fsm.TallyOf(cloud.Records).Digest.String(),
		Connections: map[string]string{}, Now: cloud.At.Add(time.Hour),
	}
}

func (d *deployment) find(kind fsm.RecordKind, id string) *fsm.Record {
	return &d.Records[slices.IndexFunc(d.Records, func(r fsm.Record) bool { return r.Key() == fsm.RecordKey{Kind: kind, ID: id} })]
}

func (d *deployment) volume(id string) *fsm.Volume { return d.find(fsm.RecordVolume, id).Volume }

func (d *deployment) backend() *fsm.Backend { return d.find(fsm.RecordBackend, "prod@ceph").Backend }

func (d *deployment) add(records ...fsm.Record) { d.Records = append(d.Records, records...) }

func (d *deployment) remove(kinds ...fsm.RecordKind) {
	d.Records = slices.DeleteFunc(d.Records, func(r fsm.Record) bool { return slices.Contains(kinds, r.Key().Kind) })
}

func (d *deployment) compare(t *testing.T, drop ...string) *back.Changes {
	t.Helper()
	changes, err := back.Compare(bytes.NewReader(d.dump), d.Deployment, drop)
	if err != nil {
		t.Fatal(err)
	}
	return changes
}

func (d *deployment) sql(t *testing.T, drop ...string) string {
	t.Helper()
	var out bytes.Buffer
	changes := d.compare(t, drop...)
	if err := changes.WriteSQL(&out); err != nil {
		t.Fatalf("%v: %+v", err, changes.Losses)
	}
	return out.String()
}
