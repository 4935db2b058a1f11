package openstack_test

import (
	"errors"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestServersAreReadFromAllPagesWithTheirLocalDisks(t *testing.T) {
	t.Parallel()
	pages := map[string]string{
		"": `{"servers": [{"id": "1", "image": "", "OS-EXT-STS:task_state": null, "os-extended-volumes:volumes_attached": [{"id": "v"}]}],
			"servers_links": [{"rel": "next"}]}`,
		"1": `{"servers": [{"id": "2", "image": {"id": "i"}}, {"id": "3", "image": "", "flavor": {"ephemeral": 1}}]}`,
		"3": `{"servers": []}`,
	}
	nova := openstack.NewNova(cloudOf(answers(func(r *http.Request, _ string) (int, string) {
		return http.StatusOK, pages[r.URL.Query().Get("marker")]
	})), somewhere)
	got, _, err := nova.Servers(t.Context(), time.Time{})
	want := []instances.Server{{ID: "1", Volumes: []string{"v"}}, {ID: "2", LocalDisk: true, Image: "i"}, {ID: "3", LocalDisk: true, Flavor: room.Flavor{EphemeralGB: 1}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestOnlyARefusalProvesThatAnActionHasNoEffect(t *testing.T) {
	t.Parallel()
	for status, want := range map[int][2]bool{0: {}, 500: {}, 504: {}, 400: {true, false}, 403: {true, false}, 409: {false, true}} {
		err := openstack.NewNova(always(status, ""), somewhere).Act(t.Context(), "s", instances.Evacuate)
		if got := [2]bool{errors.Is(err, instances.ErrRefused), errors.Is(err, instances.ErrNotNow)}; err == nil || got != want {
			t.Errorf("status %d: got %v; want refused, not now = %v", status, err, want)
		}
	}
}

func TestNovaKnowsThePropertiesOfADeletedImage(t *testing.T) {
	t.Parallel()
	for novaStatus, want := range map[int]string{http.StatusOK: "2.0", http.StatusNotAcceptable: ""} {
		requests := 0
		cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
			requests++
			if strings.HasPrefix(r.URL.Path, "/v2/images/") {
				return http.StatusNotFound, ""
			}
			return novaStatus, `{"server": {"image": {"properties": {"hw_tpm_version": "2.0"}}}}`
		}))
		cloud.Glance = somewhere
		nova := openstack.NewNova(cloud, somewhere)
		for _, id := range []string{"first", "second"} {
			got, err := nova.ImageProperty(t.Context(), &instances.Server{ID: id, Image: "i"}, "hw_tpm_version")
			if got != want || (err == nil) != (want != "") {
				t.Errorf("Nova answers %d: got %q, %v; want %q", novaStatus, got, err, want)
			}
		}
		if requests != 2 {
			t.Errorf("Nova answers %d: got %d requests for one image, want 2", novaStatus, requests)
		}
	}
}

func TestAListThatWaitsForADeadCellEndsAfterOnePage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nova := openstack.NewNova(cloudOf(answers(func(r *http.Request, _ string) (int, string) {
			time.Sleep(time.Minute)
			if r.Context().Err() != nil {
				return 0, ""
			}
			return http.StatusOK, `{"servers": [{"id": "1"}], "servers_links": [{"rel": "next"}]}`
		})), somewhere)
		if got, _, err := nova.Servers(t.Context(), time.Time{}); len(got) != 1 || !errors.Is(err, instances.ErrCellDown) {
			t.Errorf("got %d servers and %v", len(got), err)
		}
		if _, err := nova.Hosts(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestALoadBalancerThatGivesUpBeforeNovaIsNamed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nova := openstack.NewNova(cloudOf(answers(func(*http.Request, string) (int, string) {
			time.Sleep(time.Minute)
			return http.StatusGatewayTimeout, ""
		})), somewhere)
		if _, err := nova.Hosts(t.Context()); err == nil || !strings.Contains(err.Error(), "raise the timeout of its load balancer") {
			t.Errorf("got %v", err)
		}
	})
}
