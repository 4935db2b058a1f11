package back_test

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/back"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/fsm"
)

// dumpWith returns a dump of the small cloud. The tests with the tag move use real databases.
func dumpWith(t *testing.T, more ...tableRow) []byte {
	t.Helper()
	var out bytes.Buffer
	w := dump.NewWriter(&out, dump.Header{
		Database: "cinder", At: time.Date(2021, 1, 1, 0, 0, 0, 0, time.UTC), Config: map[string]map[string]string{"ceph": {"replication_device": "b"}},
	})
	for _, r := range append(cinderRows(), more...) {
		if r.values["deleted"] != 1 {
			w.Add(r.table, r.values)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestNothingIsWrittenIfNothingHappened(t *testing.T) {
	d := moveIn(t, dumpWith(t))
	d.Connections["a"] = `{"name":"in other words"}`
	d.find(fsm.RecordVolume, "used").Shown = &fsm.Shown{Status: fsm.StatusInUse, ReplicationStatus: fsm.ReplicationNotCapable}
	if c := d.compare(t); len(c.Tables)+len(c.Losses) > 0 {
		t.Errorf("got %+v, %+v", c.Tables, c.Losses)
	}
}

func TestLeftoversSurviveAnImportByAnyRelease(t *testing.T) {
	file := dumpWith(t, volumeRow("no-row", "status", "in-use", "attach_status", "attached"), volumeRow("idle"),
		rowOf("volume_attachment", "id", "failed", "volume_id", "idle", "attach_status", "error_attaching"))
	for _, rules := range []convert.Rules{{}, {Before050: true}} {
		cloud, err := convert.Reread(bytes.NewReader(file), nil, rules)
		if err != nil {
			t.Fatal(err)
		}
		d := moveIn(t, file)
		d.Records = cloud.Records
		d.Digest = fsm.TallyOf(cloud.Records).Digest.String()
		if c := d.compare(t); c.Blocked() || !slices.Equal(c.Tables, []back.Table{{Name: "quota_usages", Updated: 4}}) {
			t.Errorf("%+v: got %+v, %+v", rules, c.Tables, c.Losses)
		}

		d.Records = slices.DeleteFunc(d.Records, func(r fsm.Record) bool { return r.Key().ID == "idle" || r.Key().ID == "failed" })
		if c := d.compare(t); c.Blocked() || !slices.Contains(c.Tables, back.Table{Name: "volume_attachment", Deleted: 1}) {
			t.Errorf("%+v, after a deletion: got %+v, %+v", rules, c.Tables, c.Losses)
		}
	}
}

func TestEachLossBlocksUnlessItIsDroppedByName(t *testing.T) {
	file := dumpWith(t)
	for _, c := range []struct {
		name, example string
		work          func(d *deployment)
	}{
		{"", "volume used on new@lvm", func(d *deployment) { d.volume("used").Cluster = "new@lvm" }},
		{"", "cinder-scheduler on c: last heartbeat 0s ago, timeout 1m0s", func(d *deployment) {
			d.dump = dumpWith(t, rowOf("services", "id", 3, "host", "c", "binary", "cinder-scheduler", "updated_at", d.ImportedAt))
		}},
		{"", "prod@ceph at c", func(d *deployment) { d.backend().Site = "c" }},
		{"", "group g at b", func(d *deployment) {
			r := d.find(fsm.RecordGroup, "g")
			r.Group.Replicated, r.Shown = true, &fsm.Shown{Site: "b"}
		}},
		{"", "Plain and plain", func(d *deployment) { d.add(fsm.Record{VolumeType: &fsm.VolumeType{ID: "2", Name: "Plain"}}) }},
		{"", "volume used: volumes.provider_auth", func(d *deployment) { d.volume("used").ProviderAuth = strings.Repeat("x", 257) }},
		{"", "volume third", func(d *deployment) { d.Deployment = moveIn(t, dumpWith(t, volumeRow("third"))).Deployment }},
		{"cinder-changes", "a deletion, a quota or a setting", func(d *deployment) { d.Digest = "other" }},
		{"sites", "volume used at b", func(d *deployment) { d.volume("used").BackendID = "b" }},
		{"sites", "volume encrypted at default", func(d *deployment) { d.backend().Site = "b" }},
		{"orphans", "volume encrypted", func(d *deployment) { d.remove(fsm.RecordKinds()...) }},
		{"keys", "backup b and volume used", func(d *deployment) { d.backUp("b").KeyID = "k"; d.volume("used").KeyID = "k" }},
		{"partial", "volume used", func(d *deployment) { d.volume("used").Partial = true }},
		{"connections", "attachment 2", func(d *deployment) {
			d.add(fsm.Record{Attachment: &fsm.Attachment{ID: "2", VolumeID: "used", Connected: true}})
			d.Connections["2"] = "{}"
		}},
		{"driver-data", "volume used", func(d *deployment) { d.volume("used").ProviderData = `{"lun":1}` }},
		{"driver-data", "initiator x/iqn", func(d *deployment) {
			d.add(fsm.Record{Initiator: &fsm.Initiator{Cluster: "x", Name: "iqn", Data: `{"n":{"chap":"other"}}`}})
		}},
		{"transfers", "transfer t", func(d *deployment) { d.find(fsm.RecordTransfer, "t").Transfer.KeyHash = "00" }},
		{"text", "volume used: volumes.display_name", func(d *deployment) { d.volume("used").Name = "😀" }},
		{"text", "volume used: volume_metadata.value", func(d *deployment) { d.volume("used").Metadata[0].Null = true }},
		{"settings", "default_volume_type = plain", func(d *deployment) {
			d.add(fsm.Record{DefaultType: &fsm.ProjectDefault{ProjectID: fsm.DefaultQuota, TypeID: "plain"}})
		}},
		{"backups", "backup b in near", func(d *deployment) { d.backUp("b").Service = "cinder.backup.drivers.s3.S3BackupDriver" }},
		{"backups", "backup b in near", func(d *deployment) { d.backUp("b").Account = "q" }},
		{"backups", "backup b in far", func(d *deployment) { d.backUp("b").Store, d.backUp("c").Store = "far", "near" }},
		{"mirroring", "volume type plain", func(d *deployment) {
			d.find(fsm.RecordVolumeType, "plain").VolumeType.ExtraSpecs = []fsm.KeyValue{{Key: "rbd:mirroring", Value: "snapshot"}}
		}},
	} {
		d := moveIn(t, file)
		c.work(d)
		got := d.compare(t, slices.DeleteFunc(back.Droppable(), func(name string) bool { return name == c.name })...)
		if got.WriteSQL(io.Discard) == nil || got.Losses[0].Name != c.name || got.Losses[0].Examples[0] != c.example {
			t.Errorf("%s: got %+v", c.example, got.Losses)
		}
		if c.name != "" && d.compare(t, c.name).Blocked() {
			t.Errorf("%s: blocked although it was dropped", c.example)
		}
	}
}

func TestWhatCinderHasMadeSinceIsNotDeleted(t *testing.T) {
	d := moveIn(t, dumpWith(t))
	d.dump = dumpWith(t, volumeRow("late", "created_at", "2021-01-01 00:00:00"))
	got := d.compare(t)
	if !got.Blocked() || got.Losses[0].Examples[0] != "volume late" || !slices.Equal(got.Tables, []back.Table{{Name: "quota_usages", Updated: 4}}) {
		t.Errorf("got %+v, %+v", got.Tables, got.Losses)
	}
}

func TestTheWrongDumpIsRefused(t *testing.T) {
	for want, change := range map[string]func(*deployment){
		"another Cinder":    func(d *deployment) { d.Cloud = "other" },
		"not migrated from": func(d *deployment) { d.Cloud = "" },
		"older":             func(d *deployment) { d.ImportedAt = d.Now },
		"cut short":         func(d *deployment) { d.dump = d.dump[:1000] },
	} {
		d := moveIn(t, dumpWith(t))
		change(d)
		if _, err := back.Compare(bytes.NewReader(d.dump), d.Deployment, back.Droppable()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestUsersTextIsNeverSQL(t *testing.T) {
	d := moveIn(t, dumpWith(t))
	for _, name := range []string{"a'", `a\`, "a\n", "aß", awkward} {
		d.volume("used").Name = name
		if sql := d.sql(t); !strings.Contains(sql, fmt.Sprintf("`display_name` = _utf8mb4 X'%x'", name)) {
			t.Errorf("%q is not in hexadecimal:\n%s", name, sql)
		}
	}
}
