package group_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

func TestGroups(t *testing.T) {
	t.Parallel()
	c := apitest.NewGroupClient(t)
	id, plain := c.Group(c.Replicating), c.Group("plain")
	bob, other := c.With("X-Auth-Token", "bob:"+apitest.Project), c.With("X-Auth-Token", "bob:q")
	create := func(group obj) apitest.Answer { return c.Do(http.MethodPost, "/v3/groups", obj{"group": group}) }
	volume := func(v obj) apitest.Answer {
		v["size"] = 1
		return c.Do(http.MethodPost, "/v3/volumes", obj{"volume": v})
	}
	types := []string{c.Mirrored}
	member := c.Created("volume", volume(obj{"volume_type": "mirrored", "group_id": id}))
	loose := c.Created("volume", volume(obj{"volume_type": "mirrored"}))
	c.N.Work(t)
	const all = "/v3/groups"
	apitest.WantAnswers(t, []apitest.Answered{
		{"before 3.13", c.With("OpenStack-API-Version", "volume 3.12").Do(http.MethodGet, all, nil), 404, "The resource could not be found."},
		{"without types", create(obj{"group_type": c.Plain}), 400, "'volume_types' is a required property"},
		{"no types", create(obj{"group_type": c.Plain, "volume_types": []string{}}), 400, "[] is too short"},
		{"a type twice", create(obj{"group_type": c.Plain, "volume_types": []string{"a", "a"}}), 400, "['a', 'a'] has non-unique elements"},
		{"an empty group type", create(obj{"group_type": "", "volume_types": types}), 400, "'' is not a 'group_type'"},
		{"an unknown name", create(obj{"group_type": "nope", "volume_types": types}), 404, "Group type with name nope could not be found."},
		{"an unknown id", create(obj{"group_type": id, "volume_types": types}), 404, "Group type " + id + " could not be found."},
		{"the reserved type", create(obj{"group_type": "default_cgsnapshot_type", "volume_types": types}), 400, "is reserved for migrating CGs to groups."},
		{"an unknown volume type", create(obj{"group_type": c.Plain, "volume_types": []string{"nope"}}), 404, "Volume type with name nope could not be found."},
		{"another zone", create(obj{"group_type": c.Plain, "volume_types": types, "availability_zone": "x"}), 400, "Availability zone 'x' is invalid."},
		{"an unknown group", c.Do(http.MethodGet, all+"/nope", nil), 404, "Group nope could not be found."},
		{"another project's", other.Do(http.MethodGet, all+"/"+id, nil), 404, "could not be found."},
		{"project for administrators", c.Do(http.MethodGet, all+"/"+id, nil), 200, `"project_id":"` + apitest.Project},
		{"its volumes", c.Do(http.MethodGet, all+"/"+id+"?list_volume=1", nil), 200, `"volumes":["` + member + `"]`},
		{"by name", c.Do(http.MethodGet, all+"?name=nope", nil), 200, `{"groups":[]}`},
		{"by type", c.Do(http.MethodGet, all+"/detail?group_type_id="+c.Plain, nil), 200, plain},
		{"a page", c.Do(http.MethodGet, all+"?limit=1", nil), 200, `"group_links":[{"href":`},
		{"a filter for administrators", bob.Do(http.MethodGet, all+"?status=available", nil), 400, "Invalid filters status are found in query options."},
		{"an unknown key", c.Do(http.MethodGet, all+"?sort=colour", nil), 400, "Invalid sort key"},
		{"an unknown marker", c.Do(http.MethodGet, all+"?marker=nope", nil), 404, "Group nope could not be found."},
		{"volumes of a group", c.Do(http.MethodGet, "/v3/volumes?group_id="+id, nil), 200, member},
		{"of another", c.Do(http.MethodGet, "/v3/volumes?group_id="+plain, nil), 200, `{"volumes":[]}`},
		{"a volume without type", volume(obj{"group_id": id}), 400, "volume_type must be provided when creating a volume in a group."},
		{"a volume of another type", volume(obj{"group_id": id, "volume_type": "__DEFAULT__"}), 400, "(requested type must be supported by this group)."},
		{"a volume of no group", volume(obj{"group_id": "nope", "volume_type": "mirrored"}), 404, "Group nope could not be found."},
		{"delete a member", c.Do(http.MethodDelete, "/v3/volumes/"+member, nil), 400, "belong to a group"},
		{"update nothing", c.Do(http.MethodPut, all+"/"+id, obj{"group": obj{}}), 400, "is not valid under any of the given schemas"},
		{"update to what it is", c.Do(http.MethodPut, all+"/"+id, obj{"group": obj{"name": "g"}}), 400, "because no valid name, description, add_volumes, or remove_volumes were provided."},
		{"update", c.Do(http.MethodPut, all+"/"+id, obj{"group": obj{"name": "h"}}), 202, ""},
		{"add an unknown volume", c.Do(http.MethodPut, all+"/"+plain, obj{"group": obj{"add_volumes": "nope"}}), 400, "because volume cannot be found."},
		{"add of another group", c.Do(http.MethodPut, all+"/"+plain, obj{"group": obj{"add_volumes": member}}), 400, "because it is already in group " + id},
		{"add and remove", c.Do(http.MethodPut, all+"/"+plain, obj{"group": obj{"add_volumes": loose, "remove_volumes": loose}}), 400, "are in both add and remove volume list."},
		{"remove what is not in it", c.Do(http.MethodPut, all+"/"+plain, obj{"group": obj{"remove_volumes": loose}}), 400, "because it is not in the group."},
		{"add", c.Do(http.MethodPut, all+"/"+plain, obj{"group": obj{"add_volumes": loose + ","}}), 202, ""},
		{"remove", c.Do(http.MethodPut, all+"/"+plain, obj{"group": obj{"remove_volumes": loose}}), 202, ""},
		{"add to a replication group", c.Do(http.MethodPut, all+"/"+id, obj{"group": obj{"add_volumes": loose}}), 400, "joins replication group"},
		{"no such action", c.Act(id, "explode", nil), 400, "There is no such action: explode."},
		{"delete with volumes", c.Act(id, "delete", obj{}), 400, "still contains volumes. The delete-volumes flag is required to delete it."},
		{"a bad flag", c.Act(id, "delete", obj{"delete-volumes": "maybe"}), 400, "'maybe' is not one of"},
		{"delete", c.Act(id, "delete", obj{"delete-volumes": true}), 202, ""},
		{"deleting", c.Do(http.MethodGet, all+"/"+id, nil), 200, `"status":"deleting"`},
		{"gone", func() apitest.Answer { c.N.Work(t); return c.Do(http.MethodGet, all+"/"+id, nil) }(), 404, "could not be found."},
		{"delete what is empty", c.Act(plain, "delete", obj{}), 202, ""},
		{"usage", c.Do(http.MethodGet, "/v3/os-quota-sets/"+apitest.Project+"?usage=True", nil), 200, `"groups":{"in_use":0,`},
	})
}

func TestGroupReplication(t *testing.T) {
	t.Parallel()
	c := apitest.NewGroupClient(t)
	id, plain := c.Group(c.Replicating), c.Group("plain")
	bob := c.With("X-Auth-Token", "bob:"+apitest.Project)
	status := func() apitest.Answer { return c.Do(http.MethodGet, "/v3/groups/"+id, nil) }
	prefix := "Invalid Group: Group " + id + " replication status must be "
	apitest.WantAnswers(t, []apitest.Answered{
		{"before 3.38", c.With("OpenStack-API-Version", "volume 3.37").Do(http.MethodPost, "/v3/groups/"+id+"/action", obj{"enable_replication": obj{}}), 404, "The resource could not be found."},
		{"reset before 3.20", c.With("OpenStack-API-Version", "volume 3.19").Do(http.MethodPost, "/v3/groups/"+id+"/action", obj{"reset_status": obj{"status": "error"}}), 404, "The resource could not be found."},
		{"at first", status(), 200, `"replication_status":"disabled"`},
		{"a plain group", c.Act(plain, "enable_replication", obj{}), 400, "Invalid group type: Group " + plain + " is not a replication group type."},
		{"targets of a plain group", c.Act(plain, "list_replication_targets", obj{}), 400, "is not a replication group type."},
		{"targets", c.Act(id, "list_replication_targets", obj{}), 200, `{"replication_targets":[{"backend_id":"site-b"},{"backend_id":"site-c"}]}`},
		{"disable what is disabled", c.Act(id, "disable_replication", obj{}), 400, prefix + "['enabled', 'error'], but current status is: disabled. Cannot disable replication."},
		{"enable", c.Act(id, "enable_replication", obj{}), 202, ""},
		{"enabled", status(), 200, `"replication_status":"enabled"`},
		{"reset by others", bob.Do(http.MethodPost, "/v3/groups/"+id+"/action", obj{"reset_status": obj{"status": "error"}}), 403, "Policy doesn't allow group:reset_status to be performed."},
		{"reset to an unknown status", c.Act(id, "reset_status", obj{"status": "happy"}), 400, "Invalid Group Status: Group status: happy is invalid, valid status are: ('error', 'available', 'creating', 'deleting', 'deleted', 'updating', 'in-use', 'error_deleting')."},
		{"reset to nothing", c.Act(id, "reset_status", obj{"status": " "}), 400, "Invalid Group Status: The 'status' can not be empty."},
		{"reset", c.Act(id, "reset_status", obj{"status": "ERROR"}), 202, ""},
		{"enable in error", c.Act(id, "enable_replication", obj{}), 400, "status must be ['available'], but current status is: error. Cannot enable replication."},
		{"disable in error", c.Act(id, "disable_replication", obj{}), 202, ""},
	})
	for _, action := range []string{"enable_replication", "disable_replication", "list_replication_targets"} {
		a := c.Do(http.MethodPost, "/v3/groups/"+id+"/action", obj{action: nil})
		if want := fmt.Sprintf("Invalid input for field/attribute %s. Value: None. None is not of type 'object'", action); a.Status != 400 || a.Message(t) != want {
			t.Errorf("%s: got %d %s", action, a.Status, a.Body)
		}
	}
}

func TestAGroupOfTheDefaultType(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	kind := c.Do(http.MethodPost, "/v3/group_types", obj{"group_type": obj{"name": "g"}}).At(t, "group_type", "id")
	group := obj{"name": "g", "group_type": kind, "volume_types": []string{fsm.DefaultTypeName}}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/groups", obj{"group": group}), http.StatusAccepted)
}

// A group with a volume that was left behind stays as it is.
func TestGroupOfAVolumeLeftBehind(t *testing.T) {
	t.Parallel()
	c := apitest.NewGroupClient(t)
	plain := c.Created("volume_type", c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "local"}}))
	g := c.Created("group", c.Do(http.MethodPost, "/v3/groups", obj{"group": obj{"group_type": c.Plain, "volume_types": []string{plain}}}))
	v := c.Created("volume", c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1, "volume_type": "local", "group_id": g}}))
	c.N.Locate(t)
	c.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": "mycluster@aa", "backend_id": "site-b"})
	c.N.Finish(t, "")
	a := c.Act(g, "delete", obj{"delete-volumes": true})
	if a.Status != 400 || !strings.Contains(string(a.Body), "Invalid volume: volume "+v+" is at site") {
		t.Errorf("got %d %s", a.Status, a.Body)
	}
}
