package openstack_test

import (
	"errors"
	"net/http"
	"reflect"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/api/servers/room"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestServersAreReadFromAllPagesWithTheirLocalDisks(t *testing.T) {
	t.Parallel()
	pages := map[string]string{
		"": `{"servers": [{"id": "1", "image": "", "OS-EXT-STS:task_state": null, "os-extended-volumes:volumes_attached": [{"id": "v"}]}],
			"servers_links": [{"rel": "next"}]}`,
		"1": `{"servers": [{"id": "2", "image": {"id": "i"}}, {"id": "3", "image": "", "flavor": {"ephemeral": 1}}]}`,
	}
	nova := openstack.NewNova(cloudOf(answers(func(r *http.Request, _ string) (int, string) {
		return http.StatusOK, pages[r.URL.Query().Get("marker")]
	})), somewhere)
	got, _, err := nova.Servers(t.Context(), time.Time{})
	want := []servers.Server{{ID: "1", Volumes: []string{"v"}}, {ID: "2", LocalDisk: true, Image: "i"}, {ID: "3", LocalDisk: true, Flavor: room.Flavor{EphemeralGB: 1}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestOnlyARefusalProvesThatAnActionHasNoEffect(t *testing.T) {
	t.Parallel()
	for status, want := range map[int][2]bool{0: {}, 500: {}, 504: {}, 400: {true, false}, 403: {true, false}, 409: {false, true}} {
		err := openstack.NewNova(always(status, ""), somewhere).Act(t.Context(), "s", servers.Evacuate)
		if got := [2]bool{errors.Is(err, servers.ErrRefused), errors.Is(err, servers.ErrNotNow)}; err == nil || got != want {
			t.Errorf("status %d: got %v; want refused, not now = %v", status, err, want)
		}
	}
}
