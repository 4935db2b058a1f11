package cinder_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const firstServer, secondServer = "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"

// tenancy returns an administrator, and the owner of an available volume in another project.
func tenancy(t *testing.T) (admin *apitest.GroupClient, owner *apitest.Client, volume string) {
	t.Helper()
	admin = apitest.NewGroupClient(t)
	admin.N.Upgraded(t)
	owner = admin.With("X-Auth-Token", "bob:q")
	volume = apitest.CreateVolume(t, owner, obj{"size": 1})
	admin.N.Locate(t)
	return admin, owner, volume
}

func actOn(c *apitest.Client, volume, action string, args obj) apitest.Answer {
	return c.Do(http.MethodPost, "/v3/volumes/"+volume+"/action", obj{action: args})
}

func TestOnlyAdministratorsReachOtherProjectsThroughTheirRecords(t *testing.T) {
	t.Parallel()
	admin, owner, volume := tenancy(t)
	admin.Created("snapshot", admin.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": volume}}))
	group := admin.Created("group", owner.Do(http.MethodPost, "/v3/groups", obj{"group": obj{"group_type": "plain", "volume_types": []string{"mirrored"}}}))
	apitest.CreateVolume(t, admin.Client, obj{"size": 1, "volume_type": "mirrored", "group_id": group})
	admin.N.Work(t)
	const foreign = "nother project"
	cascade, withVolumes := "/v3/volumes/"+volume+"?cascade=true", obj{"delete-volumes": true}
	apitest.WantAnswers(t, []apitest.Answered{
		{"cascade", owner.Do(http.MethodDelete, cascade, nil), 400, foreign},
		{"delete the group", owner.Do(http.MethodPost, "/v3/groups/"+group+"/action", obj{"delete": withVolumes}), 400, foreign},
		{"clone the group", owner.Do(http.MethodPost, "/v3/groups/action", obj{"create-from-src": obj{"source_group_id": group}}), 400, foreign},
		{"snapshot the group", owner.Do(http.MethodPost, "/v3/group_snapshots", obj{"group_snapshot": obj{"group_id": group}}), 400, foreign},
		{"an administrator's cascade", admin.Do(http.MethodDelete, cascade, nil), 202, ""},
		{"an administrator deletes the group", admin.Act(group, "delete", withVolumes), 202, ""},
	})
}

func TestNoConnectorMakesAReadOnlyAttachmentWritable(t *testing.T) {
	t.Parallel()
	admin, owner, volume := tenancy(t)
	reserve := func(mode string) apitest.Answer {
		return owner.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": volume, "instance_uuid": firstServer, "mode": mode}})
	}
	one := "/v3/attachments/" + admin.Created("attachment", reserve("ro"))
	apitest.WantAnswers(t, []apitest.Answered{
		{"connect", owner.Do(http.MethodPut, one, obj{"attachment": obj{"connector": obj{"host": "h", "mode": "rw"}}}), 200, `"access_mode":"ro"`},
		{"show", owner.Do(http.MethodGet, one, nil), 200, `"attach_mode":"ro"`},
		{"detach", admin.Do(http.MethodDelete, one, nil), 200, ""},
		{"attach in one step", actOn(owner, volume, "os-attach", obj{"instance_uuid": firstServer, "mountpoint": "/dev/vdb", "mode": "ro"}), 202, ""},
		{"connect that", actOn(owner, volume, "os-initialize_connection", obj{"connector": obj{"host": "h"}}), 200, `"access_mode":"ro"`},
		{"another server", actOn(owner, volume, "os-attach", obj{"instance_uuid": secondServer, "mountpoint": "/dev/vdb"}), 400, "in-use"},
		{"detach that", actOn(admin.Client, volume, "os-detach", obj{}), 202, ""},
		{"mark the volume", actOn(owner, volume, "os-update_readonly_flag", obj{"readonly": true}), 202, ""},
		{"attach it to write", actOn(owner, volume, "os-attach", obj{"instance_uuid": firstServer, "mountpoint": "/dev/vdb"}), 400, "is read-only"},
		{"reserve it to write", reserve("rw"), 200, `"attach_mode":"ro"`},
	})
}

func TestAVolumeInMaintenanceIsLeftAlone(t *testing.T) {
	t.Parallel()
	admin, owner, volume := tenancy(t)
	admin.N.Do(t, fsm.ResetVolume{ID: volume, Status: fsm.StatusMaintenance})
	const why = "is in maintenance"
	apitest.WantAnswers(t, []apitest.Answered{
		{"rename", owner.Do(http.MethodPut, "/v3/volumes/"+volume, obj{"volume": obj{"name": "x"}}), 400, why},
		{"mark", actOn(owner, volume, "os-update_readonly_flag", obj{"readonly": true}), 400, why},
		{"connect", actOn(owner, volume, "os-initialize_connection", obj{"connector": obj{"host": "h"}}), 400, why},
		{"detach", actOn(owner, volume, "os-detach", obj{}), 400, why},
	})
}

func TestOldMicroversionsIgnoreClosedFilters(t *testing.T) {
	t.Parallel()
	admin, owner, volume := tenancy(t)
	old := owner.With("OpenStack-API-Version", "volume 3.30")
	stranger := old.With("X-Auth-Token", "eve:r")
	snapshot := admin.Created("snapshot", owner.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": volume}}))
	apitest.WantAnswers(t, []apitest.Answered{
		{"volumes", old.Do(http.MethodGet, "/v3/volumes?project_id=r&display_name=x", nil), 200, volume},
		{"snapshots", old.Do(http.MethodGet, "/v3/snapshots?project_id=r&user_id=x", nil), 200, snapshot},
		{"an open filter", old.Do(http.MethodGet, "/v3/volumes?name=x", nil), 200, `[]`},
		{"another project", stranger.Do(http.MethodGet, "/v3/volumes?project_id=q&all_tenants=1", nil), 200, `[]`},
		{"from 3.31", owner.With("OpenStack-API-Version", "volume 3.31").Do(http.MethodGet, "/v3/volumes?project_id=q", nil), 400, "Invalid filters"},
	})
}

func TestAFilterMayNameSeveralStatuses(t *testing.T) {
	t.Parallel()
	_, owner, volume := tenancy(t)
	apitest.WantAnswers(t, []apitest.Answered{
		{"among them", owner.Do(http.MethodGet, "/v3/volumes?status=['error','available']", nil), 200, volume},
		{"not among them", owner.Do(http.MethodGet, "/v3/volumes?status=['error','in-use']", nil), 200, `[]`},
	})
}
