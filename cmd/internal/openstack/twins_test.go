package openstack_test

import (
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/drills"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestATwinHasTheDisksOfItsOriginalInTheirOrder(t *testing.T) {
	t.Parallel()
	for root, want := range map[string]string{"vda": "small [{ root} { z} { aa}] [n]", "hda": "small [{ } { z} { root} { aa}] [n]"} {
		nova := openstack.NewNova(cloudOf(answers(func(r *http.Request, _ string) (int, string) {
			return http.StatusOK, map[string]string{
				"s":            `{"server": {"flavor": {"id": "small"}, "OS-EXT-SRV-ATTR:root_device_name": "/dev/` + root + `"}}`,
				"os-interface": `{"interfaceAttachments": [{"net_id": "n"}]}`,
				"os-volume_attachments": `{"volumeAttachments": [{"volumeId": "aa", "device": "/dev/sdaa"}, {"volumeId": "z", "device": "/dev/sdz"},
					{"volumeId": "root", "device": "/dev/vda"}]}`,
			}[path.Base(r.URL.Path)]
		})), somewhere)
		twin, err := nova.TwinOf(t.Context(), "s")
		networks, errNetworks := nova.Networks(t.Context(), "s")
		if got := fmt.Sprintf("%s %v %v", twin.Flavor, twin.Disks, networks); got != want {
			t.Errorf("got %s, %v, %v; want %s", got, err, errNetworks, want)
		}
	}
}

func TestG19_TwinsHaveOnlyTheNamedNetworkAndTheNodesProject(t *testing.T) {
	t.Parallel()
	for network, want := range map[string]string{"": `"networks":"none"`, "n": `"networks":[{"uuid":"n"}]`} {
		var ordered string
		nova := openstack.NewNova(cloudOf(answers(func(r *http.Request, body string) (int, string) {
			ordered += body
			if q := r.URL.Query(); r.Method == http.MethodGet && (q.Has("all_tenants") || !strings.Contains(ordered, `"tags":["`+q.Get("tags")+`"]`)) {
				t.Errorf("it lists %s after %s", r.URL, ordered)
			}
			return http.StatusOK, `{"servers": [{"id": "t"}]}`
		})), somewhere)
		errBoot := nova.Boot(t.Context(), drills.Order{Cluster: "prod@ceph", Network: network})
		if found, err := nova.Twins(t.Context(), "prod@ceph"); errors.Join(errBoot, err) != nil || len(found) != 1 || !strings.Contains(ordered, want) {
			t.Errorf("got %v, %v and %v after %s", errBoot, err, found, ordered)
		}
	}
}
