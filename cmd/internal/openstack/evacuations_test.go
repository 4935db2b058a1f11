package openstack_test

import (
	"errors"
	"net/http"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestARepeatedEvacuationReleasesOnlyAnAbandonedClaim(t *testing.T) {
	t.Parallel()
	for host, want := range map[string][]string{
		"a1": {
			`{"allocations":{"A":{"resources":{"VCPU":1}}},"consumer_generation":2,"project_id":"p","user_id":"u"}`,
			`{"evacuate":{"force":true,"host":"b2"}}`,
		},
		"b1": {`{"evacuate":{"host":"b2"}}`}, // it has arrived after all
	} {
		var written []string
		cloud := cloudOf(answers(func(r *http.Request, body string) (int, string) {
			if r.Method != http.MethodGet {
				written = append(written, body)
			}
			return http.StatusOK, `{
				"server": {"id": "s", "OS-EXT-SRV-ATTR:host": "` + host + `", "pinned_availability_zone": "az1"},
				"migrations": [{"status": "pre-migrating", "source_compute": "a1", "dest_compute": "b1"}],
				"hypervisors": [{"id": "A", "service": {"host": "a1"}}, {"id": "B", "service": {"host": "b1"}}],
				"allocations": {"A": {"resources": {"VCPU": 1}}, "B": {}},
				"consumer_generation": 2, "project_id": "p", "user_id": "u"}`
		}))
		cloud.Placement = somewhere
		to := instances.Destination{Host: "b2", Zone: "az2", Force: true}
		err := openstack.NewNova(cloud, somewhere).Place(t.Context(), "s", instances.Evacuate, to)
		if err != nil || !slices.Equal(written, want) {
			t.Errorf("from %s: sent %q, %v; want %q", host, written, err, want)
		}
	}
}

func TestOnlyANewNovaHasShares(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]error{200: nil, 404: errors.ErrUnsupported, 406: errors.ErrUnsupported} {
		found, err := openstack.NewNova(always(status, `{"shares": [{"share_id": "1"}]}`), somewhere).HasShares(t.Context(), "s")
		if !errors.Is(err, want) || found != (want == nil) {
			t.Errorf("status %d: got %t, %v", status, found, err)
		}
	}
}
