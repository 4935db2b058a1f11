package types_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete

func TestAPrivateTypeIsOpenToItsProjects(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	admin := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin))
	alice, bob := admin.With("X-Auth-Token", "alice:ours"), admin.With("X-Auth-Token", "bob:theirs")
	made := admin.Do(post, "/v3/types", obj{"volume_type": obj{"name": "gold", "os-volume-type-access:is_public": false}})
	gold, volume := fmt.Sprint("/v3/types/", made.At(t, "volume_type", "id")), obj{"volume": obj{"size": 1, "volume_type": "gold"}}
	add, remove := obj{"addProjectAccess": obj{"project": "ours"}}, obj{"removeProjectAccess": obj{"project": "ours"}}
	apitest.WantAnswers(t, []apitest.Answered{
		{"a public type", admin.Do(post, "/v3/types/"+fsm.DefaultTypeID+"/action", add), 400, "not applicable to public"},
		{"add", admin.Do(post, gold+"/action", add), 202, ""},
		{"add twice", admin.Do(post, gold+"/action", add), 409, "already exists"},
		{"its projects", admin.Do(get, gold+"/os-volume-type-access", nil), 200, `"project_id":"ours"`},
		{"the project lists", alice.Do(get, "/v3/types", nil), 200, "gold"},
		{"the project creates", alice.Do(post, "/v3/volumes", volume), 202, "gold"},
		{"another lists", bob.Do(get, "/v3/types?is_public=false", nil), 200, `"volume_types":[{"description":"Default`},
		{"another creates", bob.Do(post, "/v3/volumes", volume), 404, ""},
		{"remove", admin.Do(post, gold+"/action", remove), 202, ""},
		{"remove twice", admin.Do(post, gold+"/action", remove), 404, "access not found"},
		{"the project looks", alice.Do(get, gold, nil), 404, ""},
	})
}

func TestAProjectHasItsOwnDefaultType(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	admin := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin))
	alice, bob := admin.With("X-Auth-Token", "alice:ours"), admin.With("X-Auth-Token", "bob:theirs")
	gold := fmt.Sprint("/v3/types/", admin.Do(post, "/v3/types", obj{"volume_type": obj{"name": "gold"}}).At(t, "volume_type", "id"))
	const ours = "/v3/default-types/ours"
	volume := obj{"volume": obj{"size": 1}}
	apitest.WantAnswers(t, []apitest.Answered{
		{"an unknown type", admin.Do(put, ours, obj{"default_type": obj{"volume_type": "tin"}}), 400, "with name tin"},
		{"set", admin.Do(put, ours, obj{"default_type": obj{"volume_type": "gold"}}), 200, "ours"},
		{"the list", admin.Do(get, "/v3/default-types", nil), 200, "ours"},
		{"delete the type", admin.Do(del, gold, nil), 400, "is a default volume type"},
		{"the project looks", alice.Do(get, "/v3/types/default", nil), 200, "gold"},
		{"the project creates", alice.Do(post, "/v3/volumes", volume), 202, "gold"},
		{"another creates", bob.Do(post, "/v3/volumes", volume), 202, fsm.DefaultTypeName},
		{"hide it", admin.Do(put, gold, obj{"volume_type": obj{"is_public": false}}), 200, "gold"},
		{"create without access", alice.Do(post, "/v3/volumes", volume), 404, "no access to its default volume type"},
		{"unset", admin.Do(del, ours, nil), 204, ""},
		{"show", admin.Do(get, ours, nil), 404, "Default type for project ours not found."},
	})
}
