package openstack_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

// novaWith answers with the page whose key ends the URL.
func novaWith(pages map[string]string) *openstack.Nova {
	cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
		for end, page := range pages {
			if strings.HasSuffix(r.URL.String(), end) {
				return http.StatusOK, page
			}
		}
		return http.StatusOK, "{}"
	}))
	cloud.Placement = somewhere
	return openstack.NewNova(cloud, somewhere)
}

func TestCapacityIsNamedByHostAndKnowsWhoUsesDevices(t *testing.T) {
	t.Parallel()
	got, err := novaWith(map[string]string{
		"MEMORY_MB:1": `{"provider_summaries": {
			"2": {"resources": {"VCPU": {"capacity": 32, "used": 2}, "MEMORY_MB": {"capacity": 150, "used": 10}}, "traits": ["T"], "parent_provider_uuid": null},
			"gpu": {"resources": {"VGPU": {"capacity": 2, "used": 1}}, "parent_provider_uuid": "2"}}}`,
		"limit=200":       `{"hypervisors": [{"id": "1", "service": {"host": "full"}}], "hypervisors_links": [{}]}`,
		"marker=1":        `{"hypervisors": [{"id": "2", "service": {"host": "b1"}, "vcpus": 8, "memory_mb": 100}]}`,
		"status=done":     `{"migrations": [{"instance_uuid": "e"}]}`,
		"gpu/allocations": `{"allocations": {"s": {"resources": {"VGPU": 1}}}}`,
	}).Capacity(t.Context())
	if want := "&{map[b1:{[30 0 140 0] [8 0 100 0] true [T]}] map[s:true] map[e:true] map[b1:2 full:1] map[] <nil>}"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v; want %s", got, err, want)
	}
	if got, err := novaWith(nil).Capacity(t.Context()); err == nil {
		t.Errorf("the answer of another service counts as %v", got)
	}
}

func TestGroupsAreReadFromPagesOfAnyLength(t *testing.T) {
	t.Parallel()
	got, err := novaWith(map[string]string{
		"offset=0": `{"server_groups": [{"id": "1", "name": "n", "policy": "anti-affinity", "rules": {"max_server_per_host": "2"}, "members": ["s"]}]}`,
		"offset=1": `{"server_groups": [{"id": "2", "name": "m", "policy": "affinity", "rules": {}, "members": []}]}`,
	}).Groups(t.Context())
	if want := "[{1 n anti-affinity 2 [s]} {2 m affinity 0 []}]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v; want %s", got, err, want)
	}
}

func TestHostsAreNotDownOnlyBecauseNovaLacksItsDatabase(t *testing.T) {
	t.Parallel()
	const unknown, up = `{"host": "c1", "status": "UNKNOWN"}`, `{"host": "c2", "status": "enabled", "state": "up"}`
	for services, wantError := range map[string]bool{unknown: true, unknown + "," + up: false, "": true} {
		nova := novaWith(map[string]string{"binary=nova-compute": `{"services": [` + services + `]}`})
		if _, err := nova.Hosts(t.Context()); (err != nil) != wantError {
			t.Errorf("[%s]: got the error %v", services, err)
		}
	}
}
