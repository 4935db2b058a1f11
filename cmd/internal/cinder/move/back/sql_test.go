//go:build move

package back_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/fsm"
)

// comesBack applies the SQL, and expects another import to find the deployment's records.
func (db *database) comesBack(t *testing.T, d *deployment, drop ...string) *deployment {
	t.Helper()
	fsm.Arrange(d.Records)
	db.exec(t, d.sql(t, drop...))
	again := moveIn(t, db.read(t))
	if len(again.Records) != len(d.Records) {
		t.Fatalf("got %d records, want %d", len(again.Records), len(d.Records))
	}
	for i, want := range d.Records {
		if got := again.Records[i]; got.Hash() != want.Hash() {
			t.Errorf("\n got %s\nwant %s", must(json.Marshal(got)), must(json.Marshal(want)))
		}
	}
	return again
}

func (db *database) testAllOrNothing(t *testing.T) {
	d := moveIn(t, db.read(t))
	d.find(fsm.RecordQuota, "p").Quota.Limits[0].Max = 6 // the first change
	d.volume("used").Size = 2
	d.add(fsm.Record{Attachment: &fsm.Attachment{ID: "taken", VolumeID: "used", Status: fsm.AttachReserved}})
	sql := d.sql(t)
	for _, c := range [][2]string{
		{"UPDATE services SET updated_at = '2022-01-01 00:00:00';", "UPDATE services SET updated_at = NULL;"},
		{"UPDATE transfers SET deleted = 1;", "UPDATE transfers SET deleted = 0;"},
		{"UPDATE volumes SET size = 9;", "UPDATE volumes SET size = 1;"},
		{"UPDATE volume_types SET id = REPLACE(id, '-', '+');", "UPDATE volume_types SET id = REPLACE(id, '+', '-');"},
		{inserts(rowOf("volume_attachment", "id", "taken", "volume_id", "used", "deleted", 1)), "DELETE FROM volume_attachment WHERE id = 'taken';"},
	} {
		db.exec(t, c[0])
		if _, err := run(t, sql, db.client...); err == nil {
			t.Errorf("no error after %s", c[0])
		}
		if out, _ := run(t, sql, db.dogged...); !strings.Contains(out, "export again with a new dump") {
			t.Errorf("after %s: got %q", c[0], out)
		}
		db.expect(t, "SELECT hard_limit FROM quotas", "5")
		db.exec(t, c[1])
	}
	db.exec(t, sql[:strings.Index(sql, "UPDATE `volumes`")])
	db.expect(t, "SELECT hard_limit FROM quotas", "5")
	db.exec(t, sql)
	db.expect(t, "SELECT hard_limit FROM quotas", "6")
	if _, err := run(t, sql, db.client...); err == nil {
		t.Error("it was applied twice")
	}
}

func (db *database) testWork(t *testing.T) {
	d := moveIn(t, db.read(t))
	at := fsm.TimeOf(time.Date(2023, 1, 1, 0, 0, 0, 0, time.UTC))
	pairs := []fsm.KeyValue{{Key: awkward, Value: awkward}, {Key: "empty"}, {Key: "Empty"}}
	image := []fsm.Property{{Key: "long", Value: strings.Repeat("日", 1000)}}
	used := d.volume("used")
	used.Name, used.Description, used.Size, used.Metadata, used.UpdatedAt = "GRÖßE 日本", " ", 5, pairs, at
	used.VolumeType, d.volume("offered").VolumeType, d.find(fsm.RecordVolumeType, "plain").VolumeType.Name = "Plain", "Plain", "Plain"
	d.volume("offered").ProjectID, d.volume("offered").Status = "q", fsm.StatusAvailable
	d.find(fsm.RecordQoS, "qos").QoS.Consumer = fsm.ConsumerBackEnd
	d.find(fsm.RecordDefaultType, "p").DefaultType.TypeID = "gold"
	for i := range d.find(fsm.RecordQuota, fsm.DefaultQuota).Quota.Limits {
		d.find(fsm.RecordQuota, fsm.DefaultQuota).Quota.Limits[i].Max = 77
	}
	d.remove(fsm.RecordTransfer, fsm.RecordInitiator)
	d.add([]fsm.Record{
		{VolumeType: &fsm.VolumeType{ID: "gold", Name: "gold's", Private: true, ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}, CreatedAt: at}},
		{TypeAccess: &fsm.TypeAccess{TypeID: "gold", ProjectID: "q"}},
		{QoS: &fsm.QoS{ID: "qos2", Name: awkward, Specs: pairs, Types: []string{"gold"}, CreatedAt: at}},
		{DefaultType: &fsm.ProjectDefault{ProjectID: "q", TypeID: "gold"}},
		{Quota: &fsm.Quota{ProjectID: "q", Limits: []fsm.Limit{{Resource: "volumes_gold's", Max: -1}}}},
		{GroupType: &fsm.GroupType{ID: "gt2", Name: "two", Description: new(""), Specs: []fsm.KeyValue{{Key: "k", Null: true}}, CreatedAt: at}},
		{Group: &fsm.Group{
			ID: "g2", ProjectID: "q", UserID: "u", Name: awkward, Status: fsm.GroupAvailable, GroupType: "gt2", VolumeTypes: []string{"gold"},
			Cluster: "prod@ceph", ProviderData: `{"pool":"other"}`, SourceGroupID: "g", CreatedAt: at,
		}},
		{GroupSnapshot: &fsm.GroupSnapshot{ID: "gs2", GroupID: "g2", GroupType: "gt2", ProjectID: "q", UserID: "u", Status: fsm.StatusAvailable, CreatedAt: at}},
		{Shown: &fsm.Shown{ReplicationStatus: fsm.ReplicationEnabled}, Volume: &fsm.Volume{
			ID: "new", ProjectID: "q", UserID: "u", Name: awkward, Size: 3, Status: fsm.StatusInUse, VolumeType: "gold's", Replicated: true, GroupID: "g2",
			Cluster: "prod@ceph", Host: "b@ceph", SnapshotID: "s", Bootable: true, Multiattach: true, Metadata: pairs, AdminMetadata: pairs, ImageMetadata: image,
			NameID: "n", ProviderID: "i", ProviderLocation: "l", ProviderAuth: "CHAP a b", ProviderData: `{"pool":"other","provider_geometry":"512 512"}`,
			ReplicationDriverData: "d", ReplicationExtendedStatus: "e", CreatedAt: at,
			Origin: fsm.VolumeOrigin{Host: "b@ceph#other", Cluster: "prod@ceph#other", ServiceUUID: "uuid-b", SharedTargets: "false"},
		}},
		{Snapshot: &fsm.Snapshot{
			ID: "s2", VolumeID: "new", GroupSnapshotID: "gs2", ProjectID: "q", UserID: "u", Description: awkward, Status: fsm.StatusAvailable, Size: 3,
			Metadata: pairs, ImageMetadata: image, ProviderID: "i", ProviderLocation: "l", CreatedAt: at,
		}},
		{Attachment: &fsm.Attachment{
			ID: "a2", VolumeID: "new", Status: fsm.AttachAttached, Instance: "server", HostName: "c2", Mountpoint: "/dev/vdb", Mode: "ro", Connected: true,
			Connector: `{"host":"c2"}`, Export: fsm.Export{Info: `{"data":{"name":"new"},"driver_volume_type":"rbd"}`}, AttachedAt: at, CreatedAt: at,
		}},
		{Backup: &fsm.VolumeBackup{
			ID: "child", ParentID: "full", VolumeID: "used", SnapshotID: "s", ProjectID: "p", UserID: "u", Name: awkward, Metadata: pairs, Size: 1,
			Status: fsm.StatusAvailable, Stored: true, Whole: true, Service: d.find(fsm.RecordBackup, "full").Backup.Service,
			Container: "c", Key: "k2", Objects: 2, DataAt: at, CreatedAt: at,
		}},
		{Initiator: &fsm.Initiator{Cluster: "prod@ceph", Name: "iqn", Data: `{"n":{"chap":"changed","more":"x"}}`}},
	}...)
	d.Connections["a2"] = `{"driver_volume_type":"rbd","name":"new"}`
	db.comesBack(t, d)
	db.expect(t, "SELECT ec2_id, host, availability_zone, attach_status FROM volumes WHERE status = 'in-use' ORDER BY id",
		"|b@ceph#other|az|attached\nkept|a@ceph#pool|az|attached")
	db.cinder(t, "load")
}

func (db *database) testSites(t *testing.T) {
	const (
		columns  = "SELECT active_backend_id, replication_status, disabled, disabled_reason, frozen"
		services = columns + " FROM clusters UNION " + columns + " FROM services"
		volumes  = "SELECT v.status, replication_status, s.status FROM volumes v JOIN snapshots s ON volume_id = v.id ORDER BY v.id"
	)
	d := moveIn(t, db.read(t))
	d.backend().Site, d.Connections["a2"] = "b", `{"at":"b😀"}`
	d.find(fsm.RecordVolume, "new").Shown = &fsm.Shown{ReplicationStatus: fsm.ReplicationFailedOver}
	d.find(fsm.RecordVolume, "used").Shown = &fsm.Shown{Status: fsm.StatusError, PreviousStatus: fsm.StatusInUse, ReplicationStatus: fsm.ReplicationNotCapable}
	d.find(fsm.RecordSnapshot, "s").Shown = &fsm.Shown{Status: fsm.StatusError}
	db.exec(t, d.sql(t, "sites"))
	db.expect(t, services, "b|failed-over|1|failed-over|0")
	db.expect(t, volumes, "in-use|failed-over|available\nerror|not-capable|error")
	db.expect(t, "SELECT id FROM volume_attachment WHERE connection_info LIKE '%b_ud83d_ude00%'", "a2")

	d = moveIn(t, db.read(t))
	d.backend().Enabled = true
	db.exec(t, d.sql(t))
	db.expect(t, services, "b|failed-over|0||0")

	d = moveIn(t, db.read(t))
	d.backend().Site, d.backend().Frozen = fsm.DefaultBackendID, true
	d.find(fsm.RecordVolume, "new").Shown = &fsm.Shown{ReplicationStatus: fsm.ReplicationEnabled}
	db.exec(t, d.sql(t, "sites"))
	db.expect(t, services, "|enabled|1|frozen|1")
	db.expect(t, volumes, "in-use|enabled|available\nin-use|disabled|available")
}

func (db *database) testDrops(t *testing.T) {
	d := moveIn(t, db.read(t))
	d.add(fsm.Record{Transfer: &fsm.Transfer{ID: "t2", VolumeID: "native", KeyHash: "00"}}, fsm.Record{
		Shown:  &fsm.Shown{Status: fsm.StatusAwaitingTransfer},
		Volume: &fsm.Volume{ID: "native", Name: strings.Repeat("😀", 256), ProjectID: "p", Size: 1, Cluster: "prod@ceph", Host: "node@ceph", Replicated: true},
	})
	db.exec(t, d.sql(t, "text", "transfers"))
	name := map[string]string{dump.SQLite: d.volume("native").Name, dump.MariaDB: strings.Repeat("\ufffd", 255)}[db.dialect]
	db.expect(t, "SELECT status, host, replication_driver_data, display_name FROM volumes WHERE id = 'native'",
		`available|b@ceph#other|{"had_exclusive_lock":true,"had_journaling":true}|`+name)

	// Only SQLite stores so long a name. The next import would leave the volume behind as invalid.
	db.exec(t, "UPDATE volumes SET display_name = 'native' WHERE id = 'native';")
}

func (db *database) testDeletions(t *testing.T) {
	d := moveIn(t, db.read(t))
	d.remove(fsm.RecordKinds()[1:]...)
	d.add(fsm.Record{Quota: &fsm.Quota{ProjectID: fsm.DefaultQuota, Limits: []fsm.Limit{{Resource: fsm.ResourceGroups, Max: 1}}}})
	h := header(db.comesBack(t, d, "orphans").dump)
	for table, rows := range h.Rows {
		if rows > 0 && (strings.HasSuffix(table, "_metadata") || strings.HasSuffix(table, "_specs") || strings.HasSuffix(table, "_mapping")) {
			t.Errorf("%s still has %d rows", table, rows)
		}
	}
	db.expect(t, "SELECT id FROM volumes WHERE deleted = 0", "encrypted")
	db.expect(t, "SELECT in_use FROM quota_usages WHERE resource IN ('backups', 'volumes') ORDER BY project_id, resource", "0\n1\n0")
}
