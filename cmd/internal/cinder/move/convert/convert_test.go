package convert_test

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/fsm"
)

func same[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func found[T any](record T, _ bool) T { return record }

func TestVolumesKeepWhatDriversAndServersNeed(t *testing.T) {
	s := moveIn(t, healthy().read(t))
	db := found(s.Volume("db"))
	same(t, "name on the storage", db.NameID, "old")
	same(t, "pool", db.ProviderData, `{"pool":"fast"}`)
	same(t, "credentials", db.ProviderAuth, secret)
	same(t, "replication", db.ReplicationStatus, fsm.ReplicationEnabled)
	same(t, "a key that Cinder has twice", db.Metadata, []fsm.KeyValue{{Key: "k", Value: "last"}})
	same(t, "image of the snapshot", found(s.Snapshot("s-db")).ImageMetadata, []fsm.Property{{Key: "image_id", Value: "j"}})
	same(t, "null and empty name", []string{db.Name, found(s.Volume("plain")).Name}, []string{"", " "})
	same(t, "never created", []bool{db.Uncreated, found(s.Volume("broken")).Uncreated, found(s.Volume("nowhere")).Uncreated}, []bool{false, true, true})
	same(t, "initiator", s.InitiatorData("prod@rbd", "iqn.1"), `{"Pure":{"chap":"hunter2"}}`)

	info, current := s.Exported(new(found(s.Attachment("new"))))
	same(t, "connection", info, `{"data":{"lun":9007199254740993,"password":"hunter2"},"driver_volume_type":"iscsi"}`)
	same(t, "connection is current", current, true)
	old := found(s.Attachment("old"))
	same(t, "attachment without a connector", []any{old.Status, old.Mode, old.Connected}, []any{fsm.AttachAttached, "", false})

	var order []string
	for v := range s.Volumes(0) {
		order = append(order, v.ID)
	}
	same(t, "volumes of one second", order, []string{"plain", "nowhere", "db", "broken"})
}

func TestTypesAndQuotasKeepTheirFallbacks(t *testing.T) {
	c := healthy().option("quota_volumes", "7").option("quota_snapshots", "8").option("default_volume_type", "gold")
	s := moveIn(t, c.read(t))
	same(t, "limits", []int64{s.Limit("shop", "volumes"), s.Limit("other", "volumes"), s.Limit("shop", "snapshots")}, []int64{1, 7, 30})
	same(t, "usage above the limit", s.Usage("shop").Volumes, 4)
	same(t, "default type", s.DefaultTypeOf("other"), "t-gold")
	same(t, "id of __DEFAULT__", found(s.TypeNamed(fsm.DefaultTypeName)).ID, "t-default")
	gold, qos := found(s.VolumeType("gold")), found(s.QoSOfType("gold"))
	same(t, "access", []bool{s.TypeOpenTo(&gold, "shop"), s.TypeOpenTo(&gold, "other")}, []bool{true, false})
	same(t, "QoS", []any{qos.Name, qos.Consumer, qos.Specs}, []any{"slow", fsm.ConsumerFrontEnd, []fsm.KeyValue{{Key: "iops", Value: "5"}}})

	s = moveIn(t, c.option("use_default_quota_class", "False").read(t, "quota-classes"))
	same(t, "limit without the class", s.Limit("shop", "snapshots"), 8)
}

func TestFailedOverCinderKeepsEachVolumeAtItsSite(t *testing.T) {
	cloud := healthy().failOver("site-b").
		add("volumes", volume("later", row{"replication_status": "disabled"})).
		add("volumes", volume("missed", row{"volume_type_id": "t-gold", "replication_status": "failover-error", "status": "error", "previous_status": "available"})).
		add("snapshots", row{"id": "s-failed", "volume_id": "plain", "status": "error", "progress": "0%"}).read(t)
	same(t, "backend", *cloud.Records[0].Backend, fsm.Backend{Cluster: "prod@rbd", Site: "site-b"})
	s := moveIn(t, cloud)
	for id, want := range map[string]string{
		"db": "in-use () at site-b", "later": "available () at site-b",
		"plain": "error (awaiting-transfer) at default", "missed": "error (available) at default",
	} {
		v := found(s.Volume(id))
		same(t, id, fmt.Sprintf("%s (%s) at %s", v.Status, v.PreviousStatus, v.Site), want)
	}
	same(t, "snapshots that a failback restores", []bool{found(s.Snapshot("s-plain")).Whole, found(s.Snapshot("s-failed")).Whole}, []bool{true, false})
}

func TestClusterThatWasEnabledAfterItsFailoverStaysEnabled(t *testing.T) {
	s := moveIn(t, healthy().failOver("site-b").set("clusters", 0, row{"disabled": 0}).read(t))
	same(t, "disabled", found(s.Cluster("prod@rbd")).Disabled, false)
}

func TestGroupThatFailedOverAloneKeepsItsSite(t *testing.T) {
	moved := row{"replication_status": "failed-over"}
	s := moveIn(t, healthy().set("groups", 0, moved).set("volumes", 0, moved).read(t))
	same(t, "sites", []string{found(s.Volume("db")).Site, found(s.Volume("plain")).Site}, []string{"site-b", "default"})
}

func TestEachVolumeFindsItsBackend(t *testing.T) {
	s := moveIn(t, healthy().add("services", service("one@lvm", ""), service("rbd:two@lvm", "")).
		set("services", 2, row{"disabled": 1, "disabled_reason": "full"}).set("services", 3, row{"frozen": 1}).
		add("volumes",
			volume("first", row{"host": "one@lvm#vg", "cluster_name": nil}), volume("second", row{"host": "rbd:two@lvm#vg", "cluster_name": nil}),
			volume("joined", row{"cluster_name": nil}), volume("host-left", row{"host": "gone@rbd#fast"}),
			volume("cluster-left", row{"host": "one@lvm#vg", "cluster_name": "gone@lvm"})).read(t))
	for id, want := range map[string]string{"first": "one@lvm", "second": "rbd-two@lvm", "joined": "prod@rbd", "host-left": "prod@rbd", "cluster-left": "one@lvm"} {
		same(t, id, found(s.Volume(id)).Cluster, want)
	}
	same(t, "the operator's reason", found(s.Cluster("one@lvm")).DisabledReason, "full")
	same(t, "frozen", found(s.Cluster("rbd-two@lvm")).Frozen, true)
}

func TestEncryptedVolumeNeverMoves(t *testing.T) {
	for _, c := range []*cinder{healthy().set("volumes", 0, row{"encryption_key_id": "k"}), healthy().add("encryption", row{"volume_type_id": "t-gold"})} {
		s := moveIn(t, c.read(t, "encryption"))
		same(t, "volume, snapshot and attachment", found(s.Volume("db")).ID+found(s.Snapshot("s-db")).ID+found(s.Attachment("new")).ID, "")
	}
}

func TestMetadataMayExceedWhatUsersCanSet(t *testing.T) {
	c := healthy()
	for i := range 200 {
		c.add("volume_metadata", row{"volume_id": "plain", "key": fmt.Sprint(i), "value": "v"})
	}
	same(t, "keys", len(found(moveIn(t, c.read(t)).Volume("plain")).Metadata), 200)
}

func BenchmarkConvert100000Volumes(b *testing.B) {
	c := healthy()
	for i := range 100_000 {
		id := fmt.Sprintf("%036d", i)
		c.add("volumes", volume(id, row{"display_name": id, "provider_location": id})).add("volume_attachment", attachment(id, id)).
			add("volume_metadata", row{"volume_id": id, "key": "k", "value": id}).add("snapshots", row{"id": id, "volume_id": id, "status": "available"})
	}
	file := c.file(b)
	b.ReportAllocs()
	for b.Loop() {
		if cloud, err := convert.Read(bytes.NewReader(file), nil); err != nil || !cloud.Plan.CanFinish {
			b.Fatal("cannot move:", err)
		}
	}
}
