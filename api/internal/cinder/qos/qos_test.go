package qos_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete

func TestKeysAndAssociations(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	admin := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin))
	const all = "/v3/qos-specs"
	create := func(fields obj) apitest.Answer { return admin.Do(post, all, obj{"qos_specs": fields}) }
	id := fmt.Sprint(create(obj{"name": "slow", "a": "1"}).At(t, "qos_specs", "id"))
	slow, fast := all+"/"+id, fmt.Sprint(all, "/", create(obj{"name": "fast"}).At(t, "qos_specs", "id"))
	kind := fmt.Sprint(admin.Do(post, "/v3/types", obj{"volume_type": obj{"name": "t"}}).At(t, "volume_type", "id"))
	const associate, none = "/associate?vol_type_id=", `"qos_associations":[]`
	apitest.WantAnswers(t, []apitest.Answered{
		{"the default consumer", admin.Do(get, slow, nil), 200, "back-end"},
		{"a name twice", create(obj{"name": " slow "}), 409, "QoS Specs slow already exists."},
		{"an unknown consumer", create(obj{"name": "x", "consumer": "me"}), 400, "front-end or back-end or both"},
		{"set", admin.Do(put, slow, obj{"qos_specs": obj{"consumer": "both", "b": "2"}}), 200, `"b":"2"`},
		{"an unknown key", admin.Do(put, slow+"/delete_keys", obj{"keys": []string{"b", "c"}}), 404, "no spec with key c"},
		{"unset", admin.Do(put, slow+"/delete_keys", obj{"keys": []string{"a"}}), 202, ""},
		{"the result", admin.Do(get, all+"?consumer=both", nil), 200, `"specs":{"b":"2"}`},
		{"after the oldest", admin.Do(get, all+"?marker="+id, nil), 200, `"qos_specs":[]`},
		{"HEAD", admin.Do(http.MethodHead, fast+associate+kind, nil), 404, ""},
		{"an unknown type", admin.Do(get, slow+associate+"t", nil), 404, "Volume type t "},
		{"associate", admin.Do(get, slow+associate+kind, nil), 202, ""},
		{"again", admin.Do(get, slow+associate+kind, nil), 202, ""},
		{"a second one", admin.Do(get, fast+associate+kind, nil), 400, "already associated"},
		{"the default type", admin.Do(get, slow+associate+fsm.DefaultTypeID, nil), 202, ""},
		{"without a type", admin.Do(get, slow+"/disassociate", nil), 400, "must not be None"},
		{"disassociate one", admin.Do(get, slow+"/disassociate?vol_type_id="+fsm.DefaultTypeID, nil), 202, ""},
		{"the other stays", admin.Do(get, "/v3/types/"+kind, nil), 200, id},
		{"delete in use", admin.Do(del, slow, nil), 400, "Qos specs still in use."},
		{"delete the type", admin.Do(del, "/v3/types/"+kind, nil), 202, ""},
		{"delete", admin.Do(del, slow, nil), 202, ""},
		{"associate the second", admin.Do(get, fast+associate+fsm.DefaultTypeID, nil), 202, ""},
		{"its types", admin.Do(get, fast+"/associations", nil), 200, fsm.DefaultTypeName},
		{"disassociate all", admin.Do(get, fast+"/disassociate_all", nil), 202, ""},
		{"no types", admin.Do(get, fast+"/associations", nil), 200, none},
		{"associate anew", admin.Do(get, fast+associate+fsm.DefaultTypeID, nil), 202, ""},
		{"force", admin.Do(del, fast+"?force=True", nil), 202, ""},
		{"the type is free", admin.Do(get, "/v3/types/default", nil), 200, `"qos_specs_id":null`},
	})
}
