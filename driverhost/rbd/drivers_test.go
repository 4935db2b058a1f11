//go:build ceph

package rbd_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// program is a driver program that the nodes can run.
type program struct {
	name    string
	path    string                  // from the folder of the programs
	options func(dir string) []byte // for the clusters in a folder

	nodeConfig string // more keys for the nodes that run it
}

const secretUUID = "4f0f0c5e-6c9f-4c3b-8a53-0a5d4e0d7c11"

var (
	ours = program{
		name: "lockstep-driver-rbd", path: "lockstep-driver-rbd",
		options: func(dir string) []byte { return options(dir, "") },
	}
	// hosted is the same driver, with the options of Cinder's RBDDriver.
	hosted = program{
		name: "rbddriver.py", path: "../driverhost/cinder/rbddriver.py",
		options: func(dir string) []byte {
			return fmt.Appendf(nil, `{"volume_driver": "cinder.volume.drivers.rbd.RBDDriver", "rbd_pool": "volumes", "rbd_user": "lockstep", "rbd_ceph_conf": %q,
        "rbd_secret_uuid": %q, "replication_device": [{"backend_id": %q, "conf": %q, "user": "lockstep"}]}`,
				filepath.Join(dir, "a", "ceph.conf"), secretUUID, target, filepath.Join(dir, "b", "ceph.conf"))
		},
	}
)

// path returns the absolute path of a file from the folder of the programs.
func (l *lab) path(name string) string {
	l.Helper()
	path, err := filepath.Abs(filepath.Join(*programs, name))
	if err != nil {
		l.Fatal(err)
	}
	return path
}

var throughWrapper = flag.Bool("wrapper", false, "start the driver through rbddriver.py, in the tests that can")

// tested returns the program that the flag -wrapper selects.
func tested() program {
	if *throughWrapper {
		return hosted
	}
	return ours
}

// withEach runs a test with the program that the flag -wrapper selects.
func withEach(t *testing.T, test func(*testing.T, program)) {
	t.Helper()
	t.Run(tested().name, func(t *testing.T) { test(t, tested()) })
}

// leadsTo attaches a volume, as Nova does, and checks that a server would connect to the site.
func (n *nodes) leadsTo(site string, v driverhost.Volume) {
	n.Helper()
	var made struct {
		Attachment struct {
			ID   string `json:"id"`
			Info struct {
				Name  string   `json:"name"`
				Hosts []string `json:"hosts"`
				Ports []string `json:"ports"`
			} `json:"connection_info"`
		} `json:"attachment"`
	}
	n.ask(http.MethodPost, "attachments", attachmentOf(v), &made)
	conf, err := os.ReadFile(filepath.Join(n.dir, poolsOf[site], "ceph.conf"))
	if err != nil {
		n.Fatal(err)
	}
	info := made.Attachment.Info
	monitor := strings.Join(info.Hosts, ",") + ":" + strings.Join(info.Ports, ",")
	if info.Name != "volumes/volume-"+v.ID || !strings.Contains(string(conf), "mon_host = v2:"+monitor+"\n") {
		n.Errorf("got the connection %+v, want one to site %s", info, site)
	}
	n.ask(http.MethodDelete, "attachments/"+made.Attachment.ID, nil, nil)
}

// ask makes a request of Cinder's API.
func (n *nodes) ask(method, path string, body, answer any) {
	n.Helper()
	status, raw := n.send(method, path, body)
	if status != http.StatusOK && status != http.StatusAccepted {
		n.Fatalf("%s %s: %d %s", method, path, status, raw)
	}
	if answer != nil {
		if err := json.Unmarshal(raw, answer); err != nil {
			n.Fatal(err)
		}
	}
}

func (n *nodes) send(method, path string, body any) (status int, answer []byte) {
	n.Helper()
	raw, err := json.Marshal(body)
	if err != nil {
		n.Fatal(err)
	}
	req, err := http.NewRequestWithContext(n.Context(), method, n.api.Address()+"/v3/"+path, bytes.NewReader(raw))
	if err != nil {
		n.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-Auth-Token", "admin:admin")
	req.Header.Set("OpenStack-API-Version", "volume 3.54")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		n.Fatal(err)
	}
	defer res.Body.Close()
	if answer, err = io.ReadAll(res.Body); err != nil {
		n.Fatal(err)
	}
	return res.StatusCode, answer
}

func attachmentOf(v driverhost.Volume) object {
	return object{"attachment": object{"volume_uuid": v.ID, "instance_uuid": uuid.NewString(), "connector": object{"host": "compute1"}}}
}
