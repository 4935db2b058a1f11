package convert_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/fsm"
)

const secret = "hunter2"

var (
	now     = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	earlier = now.Add(-time.Hour)
	longAgo = now.AddDate(-9, 0, 0)
)

type row = map[string]any

// cinder is a database and its cinder.conf.
type cinder struct {
	tables map[string][]row
	config map[string]map[string]string
	policy []dump.PolicyFile

	version int // of the dump; 0: the newest
}

// healthy returns a stopped Cinder with every kind of record, and nothing to report.
func healthy() *cinder {
	return &cinder{
		config: map[string]map[string]string{"DEFAULT": {}, "rbd": {"replication_device": "site-b", "volume_driver": "RBDDriver"}},
		tables: map[string][]row{
			"clusters":                  {{"name": "prod@rbd", "binary": "cinder-volume", "replication_status": "enabled", "active_backend_id": ""}},
			"services":                  {service("a@rbd", "prod@rbd"), service("b@rbd", "prod@rbd")},
			"volume_types":              {{"id": "t-gold", "name": "gold", "qos_specs_id": "q"}, {"id": "t-default", "name": "__DEFAULT__", "is_public": 1}},
			"volume_type_extra_specs":   {{"volume_type_id": "t-gold", "key": "replication_enabled", "value": "<is> True"}},
			"volume_type_projects":      {{"volume_type_id": "t-gold", "project_id": "shop"}},
			"default_volume_types":      {{"volume_type_id": "t-gold", "project_id": "shop"}},
			"quality_of_service_specs":  {{"id": "q", "key": "QoS_Specs_Name", "value": "slow"}, {"specs_id": "q", "key": "consumer", "value": "front-end"}, {"specs_id": "q", "key": "iops", "value": "5"}},
			"quotas":                    {{"project_id": "shop", "resource": "volumes", "hard_limit": 1}},
			"quota_classes":             {{"class_name": "default", "resource": "snapshots", "hard_limit": 30}},
			"group_types":               {{"id": "gt", "name": "app"}},
			"group_type_specs":          {{"group_type_id": "gt", "key": "group_replication_enabled", "value": "<is> True"}},
			"groups":                    {{"id": "g", "group_type_id": "gt", "status": "available", "host": "gone@rbd#fast", "cluster_name": "prod@rbd", "replication_status": "enabled"}},
			"group_volume_type_mapping": {{"group_id": "g", "volume_type_id": "t-gold"}},
			"group_snapshots":           {{"id": "gs", "group_id": "g", "status": "available"}},
			"volumes": {
				volume("db", row{"volume_type_id": "t-gold", "status": "in-use", "replication_status": "enabled", "group_id": "g", "_name_id": "old", "provider_auth": secret}),
				volume("plain", row{"status": "awaiting-transfer", "display_name": ""}),
				volume("broken", row{"status": "error", "launched_at": nil, "replication_status": "not-capable"}),
				volume("nowhere", row{"status": "error", "host": nil, "cluster_name": nil}),
			},
			"volume_metadata":        {{"volume_id": "db", "key": "k", "value": "first"}, {"volume_id": "db", "key": "k", "value": "last"}},
			"volume_admin_metadata":  {{"volume_id": "db", "key": "readonly", "value": "True"}},
			"volume_glance_metadata": {{"volume_id": "db", "key": "image_id", "value": "i"}, {"snapshot_id": "s-db", "key": "image_id", "value": "j"}},
			"snapshots": {
				{"id": "s-db", "volume_id": "db", "status": "available", "progress": "100%", "volume_size": 1, "group_snapshot_id": "gs"},
				{"id": "s-plain", "volume_id": "plain", "status": "available", "progress": "100%", "volume_size": 1},
			},
			"snapshot_metadata":     {{"snapshot_id": "s-db", "key": "why", "value": "upgrade"}},
			"volume_attachment":     {attachment("new", "db"), {"id": "old", "volume_id": "db", "attach_status": "attached", "attach_mode": "null"}},
			"transfers":             {{"id": "offer", "volume_id": "plain", "salt": "salt", "crypt_hash": secret}},
			"driver_initiator_data": {{"initiator": "iqn.1", "namespace": "Pure", "key": "chap", "value": secret}},
		},
	}
}

func service(host, cluster string) row {
	return row{"host": host, "cluster_name": cluster, "binary": "cinder-volume", "availability_zone": "nova", "updated_at": earlier}
}

func volume(id string, more row) row {
	r := row{
		"id": id, "project_id": "shop", "size": 1, "status": "available", "volume_type_id": "t-default", "availability_zone": "nova",
		"host": "a@rbd#fast", "cluster_name": "prod@rbd#fast", "created_at": earlier, "launched_at": earlier,
	}
	maps.Copy(r, more)
	return r
}

func attachment(id, volumeID string) row {
	return row{
		"id": id, "volume_id": volumeID, "attach_status": "attached", "attach_mode": "rw", "connector": `{"host": "compute1"}`,
		"connection_info": `{"driver_volume_type": "iscsi", "attachment_id": "x", "lun": 9007199254740993, "password": "` + secret + `"}`,
	}
}

func (c *cinder) set(table string, i int, columns row) *cinder {
	maps.Copy(c.tables[table][i], columns)
	return c
}

func (c *cinder) add(table string, rows ...row) *cinder {
	c.tables[table] = append(c.tables[table], rows...)
	return c
}

func (c *cinder) option(name, value string) *cinder { return c.in("DEFAULT", name, value) }

func (c *cinder) in(section, name, value string) *cinder {
	if c.config[section] == nil {
		c.config[section] = map[string]string{}
	}
	c.config[section][name] = value
	return c
}

func (c *cinder) withPolicy(text string) *cinder {
	c.policy = append(c.policy, dump.PolicyFile{Path: "policy.yaml", Content: []byte(text)})
	return c
}

// failOver writes what a clean failover of Cinder writes.
func (c *cinder) failOver(site string) *cinder {
	moved := row{"replication_status": "failed-over", "active_backend_id": site, "disabled": 1, "disabled_reason": "failed-over"}
	return c.set("clusters", 0, moved).set("services", 0, moved).set("services", 1, moved).
		set("groups", 0, row{"replication_status": "failed-over"}).set("volumes", 0, row{"replication_status": "failed-over"}).
		set("volumes", 1, row{"replication_status": "not-capable", "status": "error", "previous_status": "awaiting-transfer"}).
		set("snapshots", 1, row{"status": "error"})
}

func (c *cinder) file(tb testing.TB) []byte {
	tb.Helper()
	var file bytes.Buffer
	w := dump.NewWriter(&file, dump.Header{Version: c.version, At: now, Config: c.config, Policy: c.policy})
	for table, rows := range c.tables { // in any order
		for _, r := range rows {
			w.Add(table, r)
		}
	}
	if err := w.Close(); err != nil {
		tb.Fatal(err)
	}
	return file.Bytes()
}

func (c *cinder) read(t *testing.T, drop ...string) *convert.Cloud {
	t.Helper()
	cloud, err := convert.Read(bytes.NewReader(c.file(t)), drop)
	if err != nil {
		t.Fatal(err)
	}
	return cloud
}

// moveIn takes a cloud through the log's encoding into a state machine, and opens that.
func moveIn(t *testing.T, cloud *convert.Cloud) *fsm.State {
	t.Helper()
	if !cloud.Plan.CanImport {
		t.Fatalf("the plan refuses: %+v", cloud.Plan.Findings)
	}
	s, index := fsm.NewState(), uint64(0)
	apply := func(cmd fsm.Command) {
		t.Helper()
		entry, err := fsm.Encode(fsm.Meta{}, cmd)
		if err == nil {
			_, cmd, err = fsm.Decode(entry)
		}
		if index++; err == nil {
			err = s.Apply(fsm.Meta{Index: index, At: fsm.TimeOf(now)}, cmd)
		}
		if err != nil {
			t.Fatalf("the plan says that the cloud can move, but %T: %v", cmd, err)
		}
	}
	apply(fsm.FinalizeFormat{Format: fsm.Format})
	for i, b := range cloud.Plan.Backends {
		node := fmt.Sprint("node", i)
		_, section, _ := strings.Cut(b.Cluster, "@")
		target := b.Site
		if target == fsm.DefaultBackendID {
			target = "site-b"
		}
		apply(fsm.RegisterService{Host: node + "@" + section, Node: node, Cluster: b.Cluster, Targets: []string{target}, AwaitImport: true})
	}
	apply(fsm.ImportRecords{Put: cloud.Records, Source: fsm.ImportSource{Cloud: cloud.ID}})
	if problems := fsm.CheckRecords(s.Records(fsm.RecordKey{})); len(problems) > 0 {
		t.Fatalf("the plan says that the cloud can move, but: %v", problems)
	}
	apply(fsm.FinishImport{Tally: fsm.TallyOf(cloud.Records)})
	for _, check := range slices.Collect(s.ImportChecks()) {
		apply(fsm.ReportChecked{Host: check.Owner, Round: check.Round, Done: true})
	}
	apply(fsm.OpenImport{Round: s.Move().Round})
	return s
}
