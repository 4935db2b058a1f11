package cinderconf_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
)

func TestMoveInNamesClustersAsCindersVolumesDo(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                    "machine@a",
		"[DEFAULT]\nhost = h": "h@a",
		"backend_host = rbd:volumes\n[DEFAULT]\nhost = h": "rbd-volumes@a",
		"[backend_defaults]\nbackend_host = shared":       "shared@a",
		"backend_host = b\n[DEFAULT]\ncluster = prod":     "prod@a",
	} {
		got, err := cinderconf.Convert(files(head+text), "/d", "/s", &cinderconf.MoveIn{Hostname: "machine"})
		if err != nil {
			t.Fatal(err)
		}
		out, err := got.YAML()
		if err != nil || !strings.HasPrefix(string(out), "await_import: true\n") || got.Backends[0].Cluster != want {
			t.Errorf("%q gives %v and\n%s\nwant await_import and the cluster %s", text, err, out, want)
		}
	}
}

func TestMoveInDoesNotWarnOfWhatTheImportBrings(t *testing.T) {
	t.Parallel()
	for _, moveIn := range []*cinderconf.MoveIn{nil, {Hostname: "machine"}} {
		got, err := cinderconf.Convert(files(head+"[DEFAULT]\ndefault_volume_type = gold"), "/d", "/s", moveIn)
		if warns := strings.Contains(strings.Join(got.Warnings, " "), "default_volume_type"); err != nil || warns != (moveIn == nil) {
			t.Errorf("with %v: got %v and %q", moveIn, err, got.Warnings)
		}
	}
}
