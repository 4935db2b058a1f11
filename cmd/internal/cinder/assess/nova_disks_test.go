package assess_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/assess"
)

func TestNovasConfigurationGivesTheSettingForItsDisks(t *testing.T) {
	t.Parallel()
	inPool := assess.NovaDisks{ImagesType: "rbd", Pool: "vms", Setting: instances.DisksInSitePool}
	for content, want := range map[string]assess.NovaDisks{
		"[DEFAULT]\ncompute_driver = libvirt.LibvirtDriver\n":                         {ImagesType: "default"},
		"[libvirt]\nimages_type = default\n":                                          {ImagesType: "default", Setting: instances.DisksInFiles},
		"[libvirt]\n#images_type = rbd\nimages_type = qcow2\n":                        {ImagesType: "qcow2", Setting: instances.DisksInFiles},
		"[libvirt]\nimages_type = rbd\nimages_rbd_pool = vms\n":                       inPool,
		"[libvirt]\r\nimages_type=raw\r\nimages_type=\"rbd\" \r\nimages_rbd_pool=vms": inPool,
		"[libvirt]\nimages_type = lvm\n":                                              {ImagesType: "lvm"},
	} {
		path := filepath.Join(t.TempDir(), "nova.conf")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := assess.ReadNovaDisks([]string{path}); err != nil || *got != want {
			t.Errorf("%q: got %+v, %v; want %+v", content, got, err, want)
		}
	}
}

func TestAFileOfAnotherServiceGivesNoSetting(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"", "[DEFAULT]\nenabled_backends = ceph\n", "[DEFAULT]\nimages_type = rbd\n"} {
		path := filepath.Join(t.TempDir(), "nova.conf")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := assess.ReadNovaDisks([]string{path}); err == nil || !strings.Contains(err.Error(), "compute host") {
			t.Errorf("%q: got %+v, %v; want a refusal", content, got, err)
		}
	}
}

func TestAMissingNovaConfigurationIsNamed(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "nova.conf")
	if _, err := assess.ReadNovaDisks([]string{path}); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v", err)
	}
}

func TestTheCostOfReplicatingNovasDisksIsAnUpperBound(t *testing.T) {
	t.Parallel()
	c := newCloud()
	c.options.NovaDisks = &assess.NovaDisks{ImagesType: "rbd", Pool: "vms", Setting: instances.DisksInSitePool}
	c.server.Volumes = nil
	c.server.LocalDisk = true
	c.server.Image = "cirros"
	c.server.Flavor = room.Flavor{RootGB: 20, EphemeralGB: 10, SwapMB: 512}
	report, err := c.assess(t)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"lockstep instances protect", "1 instance", "at most 31 GiB", "upper bound"} {
		if !strings.Contains(report.Limits[0], want) {
			t.Errorf("%q is missing in %q", want, report.Limits[0])
		}
	}

	c.options.Nova = nil
	if report, err = c.assess(t); err != nil || report.NovaDisks.Cost != nil || !strings.Contains(report.Limits[0], "unknown") {
		t.Errorf("without Nova: got %+v, %v", report, err)
	}
}
