package convert_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// causes returns clouds that have each finding.
func causes() map[plan.Code][]*cinder {
	set := func(table string, i int, r row) *cinder { return healthy().set(table, i, r) }
	add := func(table string, rows ...row) *cinder { return healthy().add(table, rows...) }
	return map[plan.Code][]*cinder{
		plan.NoBackend:      {{}},
		plan.UnknownBackend: {add("volumes", volume("v", row{"host": "gone@lvm", "cluster_name": nil}))},
		plan.SameCluster:    {add("services", service("a:b@lvm", ""), service("a-b@lvm", ""))},
		plan.UnknownType:    {set("volume_types", 1, row{"deleted": 1}), healthy().option("default_volume_type", "typo")},
		plan.Unfit: {
			add("volumes", volume("old", nil)), healthy().option("quota_volumes", "many"),
			set("volume_attachment", 0, row{"connection_info": secret}),
			add("services", service("one@lvm", "")).set("groups", 0, row{"host": "one@lvm", "cluster_name": nil}),
			set("driver_initiator_data", 0, row{"value": strings.Repeat(secret, 500)}), // too long only once it is sealed
		},
		plan.Orphans: {
			set("volumes", 0, row{"deleted": 1}), set("groups", 0, row{"deleted": 1}), set("volumes", 1, row{"status": "available"}),
			set("transfers", 0, row{"source_project_id": "former"}), set("volumes", 2, row{"status": "error_managing"}),
		},
		plan.UnknownData:       {add("vendor", row{"password": secret}), set("volumes", 0, row{"vendor": secret})},
		plan.RetiredBackends:   {add("services", service("old@lvm", "")).set("services", 2, row{"updated_at": now.AddDate(0, 0, -2)})},
		plan.DeadBackends:      {withScrapped()},
		plan.BackendsDown:      {healthy().add("services", service("c@rbd", "")).set("services", 2, row{"updated_at": now.Add(-3 * time.Hour)})},
		plan.BackendsElsewhere: {add("services", service("other@lvm", ""))},
		plan.SameSection:       {add("services", service("c@rbd", ""))},
		plan.ServicesUp:        {set("services", 1, row{"updated_at": now.Add(-time.Minute)}), healthy().option("service_down_time", "4000")},
		plan.Busy: {
			set("volumes", 0, row{"status": "backing-up"}), set("volumes", 0, row{"migration_status": "migrating"}), set("volumes", 3, row{"status": "creating"}),
			set("snapshots", 0, row{"status": "deleting", "updated_at": now}), set("groups", 0, row{"status": "deleting", "updated_at": now}),
			set("volumes", 2, row{"status": "creating", "size": 0}),
		},
		plan.Stuck: {
			set("volumes", 0, row{"status": "detaching", "created_at": longAgo}), set("volumes", 3, row{"status": "creating", "created_at": longAgo}),
			set("snapshots", 0, row{"status": "deleting"}), set("groups", 0, row{"status": "deleting"}), set("group_snapshots", 0, row{"status": "creating"}),
			set("snapshots", 0, row{"status": "backing-up"}), set("groups", 0, row{"replication_status": "enabling"}),
			backedUp().set("backups", 0, row{"status": "restoring"}),
		},
		plan.InvalidRecords: {set("quotas", 0, row{"project_id": "my shop"}), set("volumes", 0, row{"size": 0}), set("volumes", 1, row{"size": 0})},
		plan.NodeLimit:      {withLocalStorage(71)},
		plan.AttachedVolumes: {
			withScrapped().add("volume_attachment", attachment("a", "left")), withScrapped().set("volumes", 4, row{"attach_status": "attached"}),
			set("volumes", 0, row{"migration_status": "target:x"}), set("volumes", 0, row{"size": 0}),
		},
		plan.FailedAttachments: {set("volume_attachment", 1, row{"attach_status": "error_attaching"})},
		plan.AttachStatus:      {set("volumes", 2, row{"attach_status": "attached"}), set("volumes", 0, row{"status": "available"})},
		plan.Temporary:         {add("volumes", volume("old", row{"migration_status": "target:db"})), set("volumes", 0, row{"use_quota": 0}), set("snapshots", 1, row{"use_quota": 0})},

		plan.Backups: {
			backedUp().set("backups", 0, row{"encryption_key_id": "00000000-0000-0000-0000-000000000000"}), backedUp().set("backups", 0, row{"service": "cinder.backup.drivers.gcs"}),
			backedUp().set("backups", 1, row{"deleted": 1}), backedUp().set("backups", 1, row{"parent_id": "child"}),
		},
		plan.BusyBackups:  {backedUp().set("backups", 2, row{"status": "creating"})},
		plan.BackupStores: {backedUp()},

		plan.EncryptedVolumes:    {set("volumes", 0, row{"encryption_key_id": "k"})},
		plan.EncryptedTypes:      {add("encryption", row{"volume_type_id": "t-gold"})},
		plan.ConsistencyGroups:   {add("consistencygroups", row{"id": "c"}), add("cgsnapshots", row{"id": "c"})},
		plan.SnapshotCredentials: {set("snapshots", 0, row{"provider_auth": secret})},
		plan.QuotaClasses:        {set("quota_classes", 0, row{"class_name": "large"})},
		plan.GroupTypeAccess:     {add("group_type_projects", row{"group_type_id": "gt"})},
		plan.Zones:               {set("volumes", 0, row{"availability_zone": "east"})},
		plan.Keys:                {encrypted()},
		plan.ImageCache:          {add("image_volume_cache_entries", row{"volume_id": "plain"})},
		plan.Messages:            {add("messages", row{"id": "m"})},
		plan.SnapshotTypes:       {set("snapshots", 0, row{"volume_type_id": "t-default"})},
		plan.ReplicationByType:   {set("volumes", 1, row{"replication_status": "enabled"})},
		plan.DisabledServices:    {set("services", 0, row{"disabled": 1})},
		plan.BackendNames:        {add("volume_type_extra_specs", row{"volume_type_id": "t-gold", "key": "volume_backend_name", "value": "ceph"})},
		plan.Options: {
			healthy().option("no_snapshot_gb_quota", "True"), healthy().option("backup_driver", "swift"),
			healthy().option("scheduler_default_filters", "CapacityFilter,OurFilter"),
		},
		plan.Root:          {healthy().in("rbd", "volume_driver", "NfsDriver")},
		plan.Notifications: {healthy().in("oslo_messaging_notifications", "driver", "messagingv2")},
		plan.Policy:        {healthy().withPolicy(`"volume:delete": "role:admin"`)},
		plan.PolicyRules:   {healthy().withPolicy(`"volume:delete": "http://judge/%(project_id)s"`), healthy().withPolicy("[")},

		plan.StuckFailover: {
			set("clusters", 0, row{"replication_status": "failing-over"}), set("services", 1, row{"replication_status": "failing-over"}),
			healthy().failOver("site-b").set("clusters", 0, row{"replication_status": "enabled"}),
		},
		plan.SplitCluster:   {healthy().failOver("site-b").set("services", 0, row{"active_backend_id": nil})},
		plan.UnknownSite:    {healthy().failOver("site-x")},
		plan.GroupSite:      {healthy().failOver("site-b").set("groups", 0, row{"replication_status": "enabled"})},
		plan.RefusedSite:    {set("services", 1, row{"replication_status": "error", "disabled": 1})},
		plan.StillFrozen:    {set("services", 1, row{"disabled": 1, "disabled_reason": "frozen"})},
		plan.LostResults:    {set("volumes", 0, row{"replication_status": "failed-over"})},
		plan.NotRestored:    {set("volumes", 2, row{"previous_status": "available"})},
		plan.OutOfReach:     {healthy().failOver("site-b")},
		plan.OldConnections: {healthy().failOver("site-b")},
	}
}

func encrypted() *cinder {
	return healthy().add("volume_types", row{"id": "t-luks", "name": "luks"}).
		add("encryption", row{"volume_type_id": "t-luks", "provider": "luks", "control_location": "front-end"}).
		add("volumes", volume("secret", row{"volume_type_id": "t-luks", "encryption_key_id": "k"}))
}

func TestAnExportSeesNoEncryptedVolumeThatAnEarlierReleaseHasDropped(t *testing.T) {
	held := healthy().read(t).Records
	again, err := convert.Reread(bytes.NewReader(encrypted().file(t)), held, convert.Rules{OnlyHeld: true})
	if err != nil {
		t.Fatal(err)
	}
	same(t, "records", again.Records, held)
	same(t, "records of a new import", len(encrypted().read(t).Records), len(held)+2)
}

// withScrapped returns a cloud that has kept the record of a volume on storage that is long gone.
func withScrapped() *cinder {
	return healthy().add("services", service("old@lvm", "")).set("services", 2, row{"updated_at": now.AddDate(0, 0, -400)}).
		add("volumes", volume("left", row{"host": "old@lvm#lvm", "cluster_name": nil}))
}

func TestDeadBackendStaysBehindUnlessItHasMovedBefore(t *testing.T) {
	want := healthy().read(t).Records
	same(t, "records", withScrapped().read(t, "dead-backends").Records, want)
	again, err := convert.Reread(bytes.NewReader(withScrapped().file(t)), []fsm.Record{{Volume: &fsm.Volume{ID: "left"}}}, convert.Rules{})
	if err != nil || !slices.ContainsFunc(again.Records, func(r fsm.Record) bool { return r.Key().ID == "left" }) {
		t.Errorf("an export does not see the volume that 0.3.0 has imported: %v", err)
	}
}

func codes(findings []plan.Finding) (all []plan.Code) {
	for _, f := range findings {
		all = append(all, f.Code)
	}
	return all
}

func TestEachFindingHasACauseAndItsEffect(t *testing.T) {
	all, page := causes(), manual(t)
	for _, f := range plan.Catalogue() {
		same(t, string(f.Code)+" is tested and documented", len(all[f.Code]) > 0 && strings.Contains(page, "`"+string(f.Code)+"`"), true)
		for i, c := range all[f.Code] {
			t.Run(fmt.Sprint(f.Code, "/", i), func(t *testing.T) {
				cloud := c.read(t, slices.DeleteFunc(convert.Droppable(), func(name string) bool { return name == f.Drop })...)
				p := cloud.Plan
				if !slices.Contains(codes(p.With(f.Effect)), f.Code) || strings.Contains(fmt.Sprint(p), secret) {
					t.Fatalf("got %+v, want the finding and no secret", p.Findings)
				}
				same(t, "can import and finish", []bool{p.CanImport, p.CanFinish}, []bool{f.Effect != plan.StopsImport, f.Effect == plan.Informs})
				if f.Drop != "" {
					dropped := c.read(t, convert.Droppable()...)
					same(t, "can finish after the drop", dropped.Plan.CanFinish, true)
					same(t, "records after the drop", dropped.Records, cloud.Records)
					cloud = dropped
				}
				if cloud.Plan.CanImport {
					moveIn(t, cloud)
				}
			})
		}
	}
}

func TestTheReaderCopiesEachOptionThatCanBeLost(t *testing.T) {
	words := strings.FieldsFunc(dump.Script(), func(r rune) bool { return strings.ContainsRune(" \n\"", r) })
	for _, l := range cinderconf.Losses() {
		name := l.Option
		if l.Section != "DEFAULT" && l.Section != cinderconf.EachBackend {
			name = l.Section + "." + name
		}
		same(t, name, slices.Contains(words, name), true)
	}
}

func TestCleanCloudRaisesNoAlarm(t *testing.T) {
	same(t, "at home", codes(healthy().read(t).Plan.Findings), nil)
	same(t, "defaults", codes(healthy().option("osapi_max_limit", "1000").withPolicy("# a sample").read(t).Plan.Findings), nil)
	same(t, "failed over", codes(healthy().failOver("site-b").read(t).Plan.Findings), []plan.Code{plan.OutOfReach, plan.OldConnections})
}

func TestFindingCountsAllAndShowsTheFirst(t *testing.T) {
	c := healthy()
	for i := range 9 {
		c.add("volumes", volume(fmt.Sprint(i), row{"use_quota": 0}))
	}
	f := c.read(t).Plan.Findings[0]
	same(t, "finding", fmt.Sprint(f.Count, f.Examples), "9 [volume 0 volume 1 volume 2 volume 3 volume 4]")
	same(t, "cases", len(f.Cases), 9)
}
