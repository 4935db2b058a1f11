package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// ruledCloud is a node with records of every kind, which the user admin has made.
type ruledCloud struct {
	*apitest.Client

	server   *api.Server
	policies atomic.Pointer[auth.Policies]
	ids      []string // for a replacer: {volume} and so on, each with its ID
}

func newRuledCloud(t *testing.T) *ruledCloud {
	t.Helper()
	n, c := apitest.NewNode(t), &ruledCloud{}
	n.Upgraded(t)
	c.policies.Store(auth.DefaultPolicies())
	c.server = apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Policies = c.policies.Load })
	c.Client = apitest.NewClient(t, c.server)
	for _, step := range [][4]string{ // the name, the noun in the answer, the request and its body
		{"kind", "group_type", "POST group_types", `{"group_type": {"name": "k"}}`},
		{"type", "volume_type", "POST types", `{"volume_type": {"name": "shared", "extra_specs": {"multiattach": "<is> True", "replication_enabled": "<is> False"}}}`},
		{"", "", "POST types", `{"volume_type": {"name": "secret", "extra_specs": {"password": "x"}}}`},
		{"group", "group", "POST groups", `{"group": {"group_type": "k", "volume_types": ["shared"]}}`},
		{"", "", "POST volumes", `{"volume": {"size": 1, "volume_type": "shared", "group_id": "{group}"}}`},
		{"groupsnap", "group_snapshot", "POST group_snapshots", `{"group_snapshot": {"group_id": "{group}"}}`},
		{"volume", "volume", "POST volumes", `{"volume": {"size": 1}}`},
		{"", "", "POST volumes/{volume}/action", `{"os-set_image_metadata": {"metadata": {"k": "v"}}}`},
		{"snapshot", "snapshot", "POST snapshots", `{"snapshot": {"volume_id": "{volume}"}}`},
		{"backup", "backup", "POST backups", `{"backup": {"volume_id": "{volume}"}}`},
		{"used", "volume", "POST volumes", `{"volume": {"size": 1, "volume_type": "shared"}}`},
		{"", "", "POST volumes/{used}/action", `{"os-set_bootable": {"bootable": true}}`},
		{"", "", "POST volumes/{used}/action", `{"os-attach": {"instance_uuid": "` + ourVolume + `", "mountpoint": "/dev/vdb"}}`},
		{"held", "volume", "POST volumes", `{"volume": {"size": 1}}`},
		{"attachment", "attachment", "POST attachments", `{"attachment": {"volume_uuid": "{held}", "instance_uuid": "` + ourVolume + `"}}`},
		{"offered", "volume", "POST volumes", `{"volume": {"size": 1}}`},
		{"transfer", "transfer", "POST volume-transfers", `{"transfer": {"volume_id": "{offered}"}}`},
		{"failed", "volume", "POST volumes", `{"volume": {"size": 1}}`},
	} {
		a := c.send(c.Client, step[2], step[3])
		if a.Status >= http.StatusMultipleChoices {
			t.Fatalf("%s: %d %s", step, a.Status, a.Body)
		}
		if step[0] != "" {
			c.ids = append(c.ids, "{"+step[0]+"}", fmt.Sprint(a.At(t, step[1], "id")))
		}
		if step[0] != "failed" {
			n.Locate(t)
		}
	}
	n.End(t, fsm.EndOperation{Error: "no luck"})
	c.ids = append(c.ids, "{message}", fmt.Sprint(c.send(c.Client, "GET messages", "").At(t, "messages", 0, "id")), "{project}", apitest.Project)
	return c
}

// send sends a request such as "GET volumes/{volume}".
func (c *ruledCloud) send(by *apitest.Client, request, body string) apitest.Answer {
	fill := strings.NewReplacer(c.ids...).Replace
	method, path, _ := strings.Cut(fill(request), " ")
	if !strings.HasPrefix(path, "/") {
		path = "/v3/" + path
	}
	if body == "" {
		return by.Do(method, path, nil)
	}
	return by.Do(method, path, fill(body))
}

func (c *ruledCloud) rule(rules map[string]string) {
	content, _ := json.Marshal(rules)
	p, err := auth.ParsePolicies("policy.json", content)
	if err != nil {
		c.T.Fatal(err)
	}
	c.policies.Store(p)
}

// recordRequests returns requests with the policies that Cinder asks about their record. Those
// after a semicolon are about the caller. "volume:" is left out.
func recordRequests() [][3]string {
	const act, admin, image = "volume_extension:volume_actions:", "volume_extension:volume_admin_actions:", "volume_extension:volume_image_metadata:"
	const onVolume, onSnapshot, onGroup = "POST volumes/{volume}/action", "POST snapshots/{snapshot}/action", "POST groups/{group}/action"
	return [][3]string{
		{"GET volumes/{volume}", "", "get"},
		{"GET /v1/volumes/{volume}", "", "get"},
		{"GET volumes/summary", "", "; get_all"},
		{"PUT volumes/{volume}", `{"volume": {"name": "x"}}`, "get update"},
		{"DELETE volumes/{volume}?force=true", "", "get delete force_delete"},
		{"DELETE volumes/{volume}/metadata/k", "", "get get_volume_metadata delete_volume_metadata"},
		{"POST volumes/{volume}/metadata", "{}", "get create_volume_metadata"},
		{"POST volumes", `{"volume": {"source_volid": "{volume}"}}`, "get; create"},
		{"POST volumes", `{"volume": {"snapshot_id": "{snapshot}"}}`, "get_snapshot"},
		{"POST volumes", `{"volume": {"size": 1, "volume_type": "shared", "group_id": "{group}"}}`, "group:get; multiattach"},
		{"POST volumes", `{"volume": {"size": 1, "imageRef": "x"}}`, "; create create_from_image"},
		{onVolume, `{"os-extend": {"new_size": 2}}`, "get extend"},
		{"POST volumes/{used}/action", `{"os-extend": {"new_size": 2}}`, "get extend_attached_volume"},
		{onVolume, `{"os-retype": {"new_type": "shared"}}`, "get retype multiattach"},
		{onVolume, `{"revert": {}}`, "get revert_to_snapshot"},
		{onVolume, `{"os-reimage": {}}`, "get reimage"},
		{"POST volumes/{held}/action", `{"os-reimage": {}}`, "get reimage_reserved"},
		{onVolume, `{"os-update_readonly_flag": {}}`, "get update_readonly_flag update_volume_admin_metadata"},
		{onVolume, `{"os-attach": {}}`, "get update_volume_admin_metadata " + act + "attach"},
		{onVolume, `{"os-force_delete": {}}`, "get delete " + admin + "force_delete"},
		{onVolume, `{"os-force_detach": {}}`, "get " + admin + "force_detach " + act + "detach " + act + "terminate_connection"},
		{onVolume, `{"os-unmanage": {}}`, "get delete volume_extension:volume_unmanage"},
		{onVolume, `{"os-volume_upload_image": {}}`, "get; " + act + "upload_image"},
		{onVolume, `{"os-show_image_metadata": {}}`, "get get_volume_metadata"},
		{onVolume, `{"os-set_image_metadata": {}}`, "get update_volume_metadata " + image + "set"},
		{onVolume, `{"os-unset_image_metadata": {}}`, "get get_volume_metadata delete_volume_metadata " + image + "remove"},
		{"POST snapshots", `{"snapshot": {"volume_id": "{volume}"}}`, "get create_snapshot"},
		{"POST manageable_snapshots", `{"snapshot": {"volume_id": "{volume}"}}`, "get snapshot_extension:snapshot_manage"},
		{"PUT snapshots/{snapshot}", "{}", "get_snapshot update_snapshot"},
		{"DELETE snapshots/{snapshot}/metadata/k", "", "get_snapshot get_snapshot_metadata delete_snapshot_metadata"},
		{onSnapshot, `{"os-force_delete": {}}`, "get_snapshot delete_snapshot volume_extension:snapshot_admin_actions:force_delete"},
		{onSnapshot, `{"os-unmanage": {}}`, "get_snapshot delete_snapshot snapshot_extension:snapshot_unmanage"},
		{"POST backups", `{"backup": {"volume_id": "{volume}", "snapshot_id": "{snapshot}"}}`, "get get_snapshot backup:create"},
		{"PUT backups/{backup}", "{}", "backup:get backup:update"},
		{"POST backups/{backup}/restore", `{"restore": {}}`, "backup:get backup:restore; create"},
		{"POST backups/{backup}/restore", `{"restore": {"volume_id": "{volume}"}}`, "get"},
		{"POST backups/{backup}/action", `{"os-force_delete": {}}`, "backup:get backup:delete volume_extension:backup_admin_actions:force_delete"},
		{"GET backups/{backup}/export_record", "", "backup:get backup:export-import"},
		{"POST backups/import_record", "{}", "; backup:backup-import"},
		{"POST volumes", `{"volume": {"backup_id": "{backup}"}}`, "backup:get"},
		{"POST attachments", `{"attachment": {"volume_uuid": "{used}", "connector": {"host": "h"}}}`, "attachment_create multiattach_bootable_volume; attachment_update"},
		{"POST volume-transfers", `{"transfer": {"volume_id": "{volume}"}}`, "create_transfer"},
		{"DELETE os-volume-transfer/{transfer}", "", "delete_transfer"},
		{onGroup, `{"delete": {}}`, "group:get group:delete"},
		{onGroup, `{"failover_replication": {}}`, "group:get group:failover_replication"},
		{"POST /v1/failovers", `{"cluster": "` + apitest.ClusterAA + `", "group": "{group}"}`, "group:failover_replication; failover_host=lockstep:failovers:create"},
		{"POST group_snapshots", `{"group_snapshot": {"group_id": "{group}"}}`, "group:get group:create_group_snapshot create_snapshot"},
		{"DELETE group_snapshots/{groupsnap}", "", "group:get_group_snapshot group:delete_group_snapshot"},
		{"POST groups/action", `{"create-from-src": {"source_group_id": "{group}"}}`, "group:get; group:create create multiattach"},
		{"POST groups/action", `{"create-from-src": {"group_snapshot_id": "{groupsnap}"}}`, "group:get_group_snapshot; create multiattach"},
	}
}

func TestRulesSeeTheRecord(t *testing.T) {
	t.Parallel()
	c := newRuledCloud(t)
	colleague := c.With("X-Auth-Token", "bob:"+apitest.Project)
	for _, r := range recordRequests() {
		ofRecord, ofCaller, _ := strings.Cut(r[2], ";")
		for rule, policies := range map[string]string{"user_id:%(user_id)s": ofRecord, "not user_id:%(user_id)s": ofCaller} {
			for policy := range strings.FieldsSeq(policies) {
				policy, named, differs := strings.Cut(policy, "=")
				if !strings.Contains(policy, ":") {
					policy = "volume:" + policy
				}
				if !differs {
					named = policy
				}
				c.rule(map[string]string{policy: rule})
				if a := c.send(colleague, r[0], r[1]); a.Status != http.StatusForbidden || !strings.Contains(string(a.Body), " "+named+" ") {
					t.Errorf("%s %s with %s: %s: %d %.200s", r[0], r[1], policy, rule, a.Status, a.Body)
				}
			}
		}
	}
	c.rule(map[string]string{"volume:get": "user_id:%(user_id)s", "volume:update": "user_id:%(user_id)s"})
	apitest.WantStatus(t, c.send(c.Client, "PUT volumes/{volume}", `{"volume": {"name": "mine"}}`), http.StatusOK)
}

func TestRulesSeeTheProjectOfRecordsWithoutAUser(t *testing.T) {
	t.Parallel()
	c := newRuledCloud(t)
	stranger := c.With("X-Auth-Token", "eve:"+theirProject)
	for policy, request := range map[string]string{
		"volume_extension:quotas:show": "GET os-quota-sets/{project}", "volume_extension:quotas:delete": "DELETE os-quota-sets/{project}",
		"volume_extension:default_unset": "DELETE default-types/{project}", "volume:attachment_delete": "DELETE attachments/{attachment}",
		"message:get": "GET messages/{message}",
	} {
		c.rule(map[string]string{policy: "project_id:%(project_id)s"})
		if theirs, ours := c.send(stranger, request, ""), c.send(c.Client, request, ""); theirs.Status != http.StatusForbidden || ours.Status == http.StatusForbidden {
			t.Errorf("%s: %d for another project, %d for its own", request, theirs.Status, ours.Status)
		}
	}
}

func TestRulesHideFields(t *testing.T) {
	t.Parallel()
	c := newRuledCloud(t)
	for _, tt := range [][3]string{
		{"volume_extension:volume_host_attribute", "volumes/detail", "os-vol-host-attr:host"},
		{"volume_extension:volume_tenant_attribute", "volumes/{volume}", "os-vol-tenant-attr:tenant_id"},
		{"volume_extension:volume_mig_status_attribute", "volumes/detail", "os-vol-mig-status-attr:name_id"},
		{"volume_extension:volume_image_metadata:show", "volumes/detail", "volume_image_metadata"},
		{"volume_extension:extended_snapshot_attributes", "snapshots/detail", "os-extended-snapshot-attributes:project_id"},
		{"volume_extension:access_types_extra_specs", "types", "extra_specs"},
		{"volume_extension:types_extra_specs:read_sensitive", "types", "password"},
		{"volume_extension:access_types_qos_specs_id", "types/{type}", "qos_specs_id"},
		{"volume_extension:volume_type_access", "types", "os-volume-type-access:is_public"},
		{"backup:backup_project_attribute", "backups/detail", "os-backup-project-attr:project_id"},
		{"group:group_project_attribute", "groups/detail", "project_id"},
		{"group:group_snapshot_project_attribute", "group_snapshots/detail", "project_id"},
		{"group:access_group_types_specs", "group_types", "group_specs"},
		{"limits_extension:used_limits", "limits", "totalVolumesUsed"},
	} {
		for rule, shown := range map[string]bool{"role:admin": true, "role:other": false} {
			c.rule(map[string]string{tt[0]: rule})
			if a := c.send(c.Client, "GET "+tt[1], ""); a.Status != http.StatusOK || strings.Contains(string(a.Body), `"`+tt[2]+`"`) != shown {
				t.Errorf("%s: %s: %d %.200s", tt[0], rule, a.Status, a.Body)
			}
		}
	}
}

// If Cinder's base rules allow no caller, only what Cinder does not guard stays open: no route forgets
// the policies that it judges late, and neither /v1 nor a page is a way around them.
func TestBaseRulesCloseEveryRoute(t *testing.T) {
	t.Parallel()
	c := newRuledCloud(t)
	c.rule(map[string]string{"admin_api": "!", "xena_system_admin_or_project_member": "!", "xena_system_admin_or_project_reader": "!"})
	unguarded := []string{"", "extensions", "limits", "os-availability-zone", "resource_filters", "cgsnapshots", "consistencygroups"}
	for _, u := range c.server.Uses() {
		collection, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(u.Path, "/v3"), "/"), "/")
		lacked := strings.HasPrefix(u.Action, "os-migrate_volume")
		if u.Public || lacked || slices.Contains(unguarded, collection) || u.Method == http.MethodGet && collection == "group_types" && !strings.Contains(u.Path, "specs") {
			continue
		}
		if w := use(t, c.server.Handler(), u, "admin:"+apitest.Project); w.Code != http.StatusForbidden {
			t.Errorf("%s: %d", useName(u), w.Code)
		}
	}
}

func TestAListOfRolesGuardsOnlyItsRoutes(t *testing.T) {
	t.Parallel()
	c := newRuledCloud(t)
	p, err := auth.ParsePolicies("f", []byte("volume:get: [reader]\nbackup:create: role:admin\n"))
	if err != nil {
		t.Fatal(err)
	}
	c.policies.Store(p)
	apitest.WantStatus(t, c.send(c.Client, "GET volumes/{volume}", ""), http.StatusForbidden)
	apitest.WantStatus(t, c.send(c.Client, "PUT volumes/{volume}", `{"volume": {"name": "x"}}`), http.StatusOK)
}
