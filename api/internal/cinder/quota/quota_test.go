package quota_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

type obj = map[string]any

// Quotas are shown, set and enforced in Cinder's words.
func TestQuotas(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t))).With("X-Auth-Token", "admin:p")
	set := func(path, noun string, limits obj) apitest.Answer {
		return c.Do(http.MethodPut, path, obj{noun: limits})
	}
	const own, class = "/v3/os-quota-sets/p", "/v3/os-quota-class-sets/default"
	for _, tc := range []struct {
		name  string
		got   apitest.Answer
		want  int
		says  string
		path  []any // of a value in the answer
		value any
	}{
		{"a quota that was never set", c.Do(http.MethodGet, own, nil), 200, "", []any{"quota_set", "volumes"}, 10.0},
		{"it has an id", c.Do(http.MethodGet, own, nil), 200, "", []any{"quota_set", "id"}, "p"},
		{"the defaults", c.Do(http.MethodGet, own+"/defaults", nil), 200, "", []any{"quota_set", "gigabytes"}, 1000.0},
		{"the defaults of a type", c.Do(http.MethodGet, own+"/defaults", nil), 200, "", []any{"quota_set", "volumes___DEFAULT__"}, -1.0},
		{"a class", c.Do(http.MethodGet, "/v3/os-quota-class-sets/gold", nil), 200, "", []any{"quota_class_set", "id"}, "gold"},
		{"set the default", set(class, "quota_class_set", obj{"volumes": 1}), 200, "", []any{"quota_class_set", "volumes"}, 1.0},
		{"the default holds", c.Do(http.MethodGet, own, nil), 200, "", []any{"quota_set", "volumes"}, 1.0},
		{"set no class but the default", set("/v3/os-quota-class-sets/gold", "quota_class_set", obj{"volumes": 1}), 400, "Quota class gold would have no effect", nil, nil},
		{"a class with a bad key", set(class, "quota_class_set", obj{"apples": 1}), 400, "Bad key(s) in quota class set: apples", nil, nil},
		{"a class below -1", set(class, "quota_class_set", obj{"volumes": -2}), 400, "-2 is less than the minimum of -1", nil, nil},
		{"the first volume", c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}), 202, "", []any{"volume", "size"}, 1.0},
		{"no second one", c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}), 413, "VolumeLimitExceeded: Maximum number of volumes allowed (1) exceeded for quota 'volumes'.", nil, nil},
		{"trying again is no use", c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}), 413, "", []any{"overLimit", "retryAfter"}, "0"},
		{"set one's own", set(own, "quota_set", obj{"volumes": "2", "gigabytes": 3, "tenant_id": "p"}), 200, "", []any{"quota_set", "volumes"}, 2.0},
		{"a second volume", c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}), 202, "", []any{"volume", "size"}, 1.0},
		{"usage", c.Do(http.MethodGet, own+"?usage=True", nil), 200, "", []any{"quota_set", "volumes", "in_use"}, 2.0},
		{"usage of a type", c.Do(http.MethodGet, own+"?usage=True", nil), 200, "", []any{"quota_set", "gigabytes___DEFAULT__", "in_use"}, 2.0},
		{"limits", c.Do(http.MethodGet, "/v3/limits", nil), 200, "", []any{"limits", "absolute", "maxTotalVolumes"}, 2.0},
		{"limits of another", c.Do(http.MethodGet, "/v3/limits?project_id=q", nil), 200, "", []any{"limits", "absolute", "maxTotalVolumes"}, 1.0},
		{"less than there is", set(own, "quota_set", obj{"volumes": 1}), 400, "Quota volumes limit must be equal or greater than existing resources. Current usage is 2 and the requested limit is 1.", nil, nil},
		{"not a number", set(own, "quota_set", obj{"volumes": "x"}), 400, "volumes must be an integer", nil, nil},
		{"below -1", set(own, "quota_set", obj{"volumes": -2}), 400, "volumes must be >= -1", nil, nil},
		{"too many", set(own, "quota_set", obj{"volumes": 1 << 40}), 400, "volumes must be <= 2147483647", nil, nil},
		{"a bad key", set(own, "quota_set", obj{"apples": 1, "volumes": 5}), 400, "Bad key(s) in quota set: apples", nil, nil},
		{"nothing", set(own, "quota_set", obj{}), 400, "{} does not have enough properties", nil, nil},
		{"nothing has changed", c.Do(http.MethodGet, own, nil), 200, "", []any{"quota_set", "volumes"}, 2.0},
		{"a bad flag", c.Do(http.MethodGet, own+"?usage=x", nil), 400, "x", nil, nil},
		{"forget it", c.Do(http.MethodDelete, own, nil), 200, "", nil, nil},
		{"the default again", c.Do(http.MethodGet, own, nil), 200, "", []any{"quota_set", "volumes"}, 1.0},
	} {
		if tc.got.Status != tc.want {
			t.Errorf("%s: got %d %s, want %d", tc.name, tc.got.Status, tc.got.Body, tc.want)
			continue
		}
		if tc.says != "" && !strings.Contains(tc.got.Message(t), tc.says) {
			t.Errorf("%s: got %q, want %q", tc.name, tc.got.Message(t), tc.says)
		}
		if tc.path != nil && tc.got.At(t, tc.path...) != tc.value {
			t.Errorf("%s: got %s, want %v", tc.name, tc.got.Body, tc.value)
		}
	}
}

// A member can read the quota of their own project and change none.
func TestQuotasOfOthers(t *testing.T) {
	t.Parallel()
	admin := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), apitest.OnlyAdmin))
	bob := admin.With("X-Auth-Token", "bob:p")
	for _, tc := range []struct {
		method, path string
		body         any
		want         int
	}{
		{http.MethodGet, "/v3/os-quota-sets/p", nil, 200},
		{http.MethodGet, "/v3/os-quota-sets/p/defaults", nil, 200},
		{http.MethodGet, "/v3/os-quota-sets/q", nil, 403},
		{http.MethodGet, "/v3/os-quota-sets/q/defaults", nil, 403},
		{http.MethodGet, "/v3/os-quota-class-sets/default", nil, 403},
		{http.MethodPut, "/v3/os-quota-class-sets/default", obj{"quota_class_set": obj{"volumes": 1}}, 403},
		{http.MethodPut, "/v3/os-quota-sets/p", obj{"quota_set": obj{"volumes": 1}}, 403},
		{http.MethodDelete, "/v3/os-quota-sets/p", nil, 403},
	} {
		apitest.WantStatus(t, bob.Do(tc.method, tc.path, tc.body), tc.want)
	}
	if got := bob.Do(http.MethodGet, "/v3/limits?project_id=q", nil); got.Status != 200 {
		t.Errorf("got %s", got.Body)
	}
}
