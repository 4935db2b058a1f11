package openstack_test

import (
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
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

func TestATwinGetsTheImagePropertiesThatShapeItsMachine(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		nova, glance int
		want         string
	}{
		"a deleted image":                   {http.StatusOK, http.StatusNotFound, "[{hw_firmware_type uefi}]"},
		"an image that was changed since":   {http.StatusOK, http.StatusOK, "[{hw_firmware_type uefi}]"},
		"an older Nova":                     {http.StatusNotAcceptable, http.StatusOK, "[{hw_disk_bus scsi} {os_type linux}]"},
		"an older Nova and a deleted image": {http.StatusNotAcceptable, http.StatusNotFound, "[]"},
		"a Glance that fails":               {http.StatusNotAcceptable, http.StatusBadGateway, "error"},
	} {
		cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
			switch {
			case path.Base(r.URL.Path) == "i":
				return tt.glance, `{"hw_disk_bus": "scsi", "os_type": "linux", "os_hidden": false, "os_hash_algo": "sha512", "block_device_mapping": "[]"}`
			case r.Header.Get("OpenStack-API-Version") == "compute 2.98":
				return tt.nova, `{"server": {"image": {"id": "i", "properties": {"hw_firmware_type": "uefi", "img_signature": "x"}}}}`
			}
			return http.StatusOK, `{"server": {"image": {"id": "i"}}}`
		}))
		cloud.Glance = somewhere
		twin, err := openstack.NewNova(cloud, somewhere).TwinOf(t.Context(), "s")
		got := fmt.Sprint(twin.Image)
		if err != nil {
			got = "error"
		}
		if got != tt.want {
			t.Errorf("%s: got %s, %v; want %s", name, got, err, tt.want)
		}
	}
}
