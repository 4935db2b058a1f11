package cinderconf_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
)

func TestCephBackendGetsTheDriverThatCanServeIt(t *testing.T) {
	t.Parallel()
	const ceph = head + "volume_driver = cinder.volume.drivers.rbd.RBDDriver\nrbd_ceph_conf = /a.conf\nreplication_device = backend_id:b,conf:/b.conf\n"
	for _, c := range []struct{ more, driver, identities, warning string }{
		{"", "/lib/rbddriver.py", "<nil>", ""},
		{"rbd_store_chunk_size = big", "/lib/rbddriver.py", "<nil>", `rbd_store_chunk_size: "big"`},
		{"replication_device = backend_id:c,conf:/c.conf", "/lib/driver.py", "map[b:/b.conf c:/c.conf default:/a.conf]", "has 2 targets"},
		{"enable_deferred_deletion = True", "/lib/driver.py", "map[b:/b.conf default:/a.conf]", "gets Cinder's plain RBDDriver"},
		{"enable_deferred_deletion = True", "/lib/driver.py", "map[b:/b.conf default:/a.conf]", "'lockstep volume retention'"},
	} {
		got, err := cinderconf.Convert(files(ceph+c.more), "/lib/driver.py", "/s", nil)
		if err != nil {
			t.Fatal(err)
		}
		b := got.Backends[0]
		if identities := fmt.Sprint(b.Options["identities"]); b.Driver != c.driver || identities != c.identities {
			t.Errorf("%s: got %s with the identities %s, want %s with %s", c.more, b.Driver, identities, c.driver, c.identities)
		}
		warnings := strings.Join(got.Warnings, "\n")
		needless := c.warning == "" && strings.Contains(warnings, "backend a")
		if needless || !strings.Contains(warnings, c.warning) {
			t.Errorf("%s: got the warnings %q, want %q", c.more, warnings, c.warning)
		}
	}
}
