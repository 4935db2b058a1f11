package group_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const groupSnapshots = "/v3/group_snapshots"

// filled returns an upgraded node's group with one volume.
func filled(t *testing.T) (c *apitest.GroupClient, group, volume string) {
	t.Helper()
	c = apitest.NewGroupClient(t)
	c.N.Upgraded(t)
	group = c.Group(c.Plain)
	volume = apitest.CreateVolume(t, c.Client, obj{"size": 1, "volume_type": "mirrored", "group_id": group})
	c.N.Work(t)
	return c, group, volume
}

func take(c *apitest.Client, group string) apitest.Answer {
	return c.Do(http.MethodPost, groupSnapshots, obj{"group_snapshot": obj{"group_id": group, "name": "monday"}})
}

func copyOf(c *apitest.Client, source obj) apitest.Answer {
	return c.Do(http.MethodPost, "/v3/groups/action", obj{"create-from-src": source})
}

func TestGroupSnapshotsAndCopiesStayInTheirProject(t *testing.T) {
	t.Parallel()
	c, group, volume := filled(t)
	once, other := c.With("Idempotency-Key", "once"), c.With("X-Auth-Token", "bob:q")
	id := c.Created("group_snapshot", take(once, group))
	c.N.Work(t)
	one := groupSnapshots + "/" + id
	part, _ := c.Do(http.MethodGet, "/v3/snapshots?group_snapshot_id="+id, nil).At(t, "snapshots", 0, "id").(string)
	restored := c.Created("group", copyOf(c.Client, obj{"group_snapshot_id": id}))
	cloned := c.Created("group", copyOf(c.Client, obj{"source_group_id": group}))
	c.N.Work(t)
	apitest.WantAnswers(t, []apitest.Answered{
		{"repeated", take(once, group), 202, id},
		{"its snapshot", c.Do(http.MethodGet, "/v3/snapshots/"+part, nil), 200, `"group_snapshot_id":"` + id},
		{"delete that alone", c.Do(http.MethodDelete, "/v3/snapshots/"+part, nil), 400, "must not be part of a group"},
		{"restored volumes", c.Do(http.MethodGet, "/v3/volumes/detail?group_id="+restored, nil), 200, `"snapshot_id":"` + part},
		{"cloned volumes", c.Do(http.MethodGet, "/v3/volumes/detail?group_id="+cloned, nil), 200, `"source_volid":"` + volume},
		{"a filter", c.Do(http.MethodGet, groupSnapshots+"?name=friday", nil), 200, `[]`},
		{"a filter before 3.29", c.With("OpenStack-API-Version", "volume 3.28").Do(http.MethodGet, groupSnapshots+"?name=friday", nil), 200, id},
		{"two sources", copyOf(c.Client, obj{"group_snapshot_id": id, "source_group_id": group}), 400, "create-from-src"},
		{"an id for the action", c.Do(http.MethodPost, "/v3/groups/"+group, obj{}), 404, "could not be found"},
		{"another project lists", other.Do(http.MethodGet, groupSnapshots, nil), 200, `[]`},
		{"shows", other.Do(http.MethodGet, one, nil), 404, "could not be found"},
		{"deletes", other.Do(http.MethodDelete, one, nil), 404, "could not be found"},
		{"takes", take(other, group), 404, "could not be found"},
		{"restores", copyOf(other, obj{"group_snapshot_id": id}), 404, "could not be found"},
		{"clones", copyOf(other, obj{"source_group_id": group}), 404, "could not be found"},
		{"an unknown status", c.Do(http.MethodPost, one+"/action", obj{"reset_status": obj{"status": "fine"}}), 400, "fine is invalid"},
		{"delete", c.Do(http.MethodDelete, one, nil), 202, ""},
	})
	c.N.Work(t)
	apitest.WantStatus(t, c.Do(http.MethodGet, "/v3/snapshots/"+part, nil), http.StatusNotFound)
}

func TestConsistentTypeGetsNoCopiesOfDifferentInstants(t *testing.T) {
	t.Parallel()
	c, group, volume := filled(t)
	c.N.Do(t, fsm.ReportAbilities{Host: "vol1@aa"})
	attach := obj{"os-attach": obj{"instance_uuid": group, "mountpoint": "/dev/vdb"}}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes/"+volume+"/action", attach), http.StatusAccepted)
	specs := obj{"group_specs": obj{"consistent_group_snapshot_enabled": "<is> True"}}
	apitest.WantAnswers(t, []apitest.Answered{
		{"demand it", c.Do(http.MethodPost, "/v3/group_types/"+c.Plain+"/group_specs", specs), 202, ""},
		{"snapshot", take(c.Client, group), 400, "its driver cannot take"},
		{"clone", copyOf(c.Client, obj{"source_group_id": group}), 400, "is in use"},
	})
}
