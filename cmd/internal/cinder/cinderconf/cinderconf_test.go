package cinderconf_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

const conf = `[DEFAULT]
enabled_backends = ceph,array
cluster = prod
# transport_url = unused
[keystone_authtoken]
auth_url = http://127.0.0.1:5000/v3
username = cinder
password = s3cr3t#1
[ceph]
volume_driver = cinder.volume.drivers.rbd.RBDDriver
rbd_ceph_conf = /etc/ceph/a.conf
replication_device = backend_id:site-b,conf:/etc/ceph/b.conf
replication_device = backend_id:site-c,conf:/etc/ceph/c.conf
[array]
san_ip = 192.0.2.10
san_password = "pa ss; word"
zadara_access_key = k$$ey
replication_device = backend_id:site-b,san_ip:192.0.2.20,api_token:t0ken
[backend_defaults]
volume_driver = cinder.volume.drivers.pure.PureISCSIDriver
use_multipath_for_image_xfer = true
san_ip = 192.0.2.99
`

func TestConvert(t *testing.T) {
	t.Parallel()
	got, err := cinderconf.Convert(files(conf), "/usr/libexec/driver.py", "/etc/secrets", nil)
	if err != nil {
		t.Fatal(err)
	}
	secrets := map[string]string{
		"/etc/secrets/keystone-password": "s3cr3t#1", "/etc/secrets/array-san_password": "pa ss; word", "/etc/secrets/array-site-b.api_token": "t0ken",
		"/etc/secrets/array-zadara_access_key": "k$ey",
	}
	if !maps.Equal(got.Files, secrets) {
		t.Errorf("files %q, want %q", got.Files, secrets)
	}
	out, err := got.YAML()
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(out), "s3cr3t") || strings.Contains(string(out), "pa ss") || strings.Contains(string(out), "t0ken") {
		t.Errorf("the configuration has a password:\n%s", out)
	}
	cfg, err := config.Parse("lockstep.yaml", append([]byte("node: n\ndeployment: d\ndata_dir: /d\nbootstrap_expect: 1\n"), out...))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	ceph, array := cfg.Backends[0], cfg.Backends[1]
	if !slices.Equal(ceph.Targets, []string{"site-b", "site-c"}) || ceph.Cluster != "prod@ceph" ||
		array.Secrets["san_password"] != "/etc/secrets/array-san_password" {
		t.Errorf("got %+v and %+v", ceph, array)
	}
	if ceph.Driver != "/usr/libexec/driver.py" || array.Driver != "/usr/libexec/driver.py" { // rbddriver.py takes one target
		t.Errorf("drivers %s and %s", ceph.Driver, array.Driver)
	}
	options, err := ceph.Options.JSON(nil)
	if want := `"replication_device":[{"backend_id":"site-b","conf":"/etc/ceph/b.conf"},{`; err != nil || !strings.Contains(string(options), want) {
		t.Errorf("options %s, %v; want %s", options, err, want)
	}
	options, err = array.Options.JSON(nil)
	for _, want := range []string{`"volume_driver":"cinder.volume.drivers.pure.PureISCSIDriver"`, `"use_multipath_for_image_xfer":"true"`, `"san_ip":"192.0.2.10"`} {
		if err != nil || !strings.Contains(string(options), want) {
			t.Errorf("options %s, %v; want %s", options, err, want)
		}
	}
}

// Cinder reads colons, defaults and references, and passwords hide in other values.
func TestConvertUnusualOptions(t *testing.T) {
	t.Parallel()
	got, err := cinderconf.Convert(files(`[DEFAULT]
enabled_backends: lvm
my_ip = 192.0.2.7
base = $top/cinder
top = /srv
debug = true
[lvm]
volumes_dir = ${base}/volumes
san_private_key = /etc/id_rsa
san_password =
url = https://admin:s3cr3t@array/api
`), "/d", "/s", nil)
	if err != nil {
		t.Fatal(err)
	}
	options := got.Backends[0].Options
	if sections := fmt.Sprint(options["sections"]); sections != "map[DEFAULT:map[my_ip:192.0.2.7]]" || options["volumes_dir"] != "/srv/cinder/volumes" {
		t.Errorf("sections %s, volumes_dir %s", sections, options["volumes_dir"])
	}
	if text := fmt.Sprint(options); !strings.Contains(text, "LVMVolumeDriver") || strings.Contains(text, "s3cr3t") || got.Files["/s/lvm-url"] == "" || len(got.Files) != 1 {
		t.Errorf("options %s, files %q", text, got.Files)
	}
	if !strings.Contains(strings.Join(got.Warnings, "\n"), "set identities.default") {
		t.Errorf("warnings %q", got.Warnings)
	}
}

func TestConvertRefuses(t *testing.T) {
	t.Parallel()
	for conf, want := range map[string]string{
		"":                                         "enabled_backends: names no backend",
		"[DEFAULT]\nenabled_backends = a\n":        `"a" has no section`,
		"password = s3cr3t\n":                      "line 1 sets an option before the first [section]",
		"[a]\n\n  password = s3cr3t\n":             "line 3 is indented",
		"[a] # s3cr3t\n":                           "line 1 is not of the form [section]",
		"[a]\npassword = s3cr3t\xfc\n":             "line 2 is not in UTF-8",
		"[a]\x00":                                  "has zero bytes",
		"\xff\xfe[\x00a":                           "begins in UTF-16",
		"[default]\nenabled_backends = a\n":        "line 2 has it in [default]",
		"[DEFAULT]\nEnabled_Backends = a\n":        "letter case",
		"[DEFAULT]\nenabled_backends = a\n[ a ]\n": "line 3 has spaces in the brackets",
		"[DEFAULT]\nenabled_backends = a\n password = s3cr3t\n": "holds a credential",
		"[DEFAULT]\nenabled_backends = a:b,a-b\n[a:b]\n[a-b]\n": "two backends would be called a-b",
		head + "x = $y\ny = $x\n":                               "form a circle",
		keystone + "auth_type = v3applicationcredential\napplication_credential_id = c\n application_credential_secret = s3cr3t": "holds a credential",
		head + doubling(): "more than 8 MiB",
		head + "replication_device = backend_id:default\n":                                                                        `backend_id "default" is not allowed`,
		head + "replication_device = backend_id:../b\n":                                                                           `backend_id "../b" is not allowed`,
		head + "replication_device = backend_id:b;pin:s3cr3t\n":                                                                   "backend_id (not shown",
		head + "replication_device = backend_id:b,x:1,x:2\n":                                                                      "part 3 repeats a key",
		head + "password = a,s3cr3t:b\nreplication_device = backend_id:b,password:$password\n":                                    "a credential with a comma",
		"[a]\npassword s3cr3t\n":                                                                                                  "line 2 is neither",
		"[DEFAULT]\nenabled_backends=a\n[a]\nvolume_driver=d\nreplication_device=password:a,s3cr3t\n":                             "part 2 is not of the form key:value",
		"[DEFAULT]\nenabled_backends=a\n[a]\nvolume_driver=d\nreplication_device=x:y\n":                                           "backend_id is missing",
		"[DEFAULT]\nenabled_backends=a\n[a]\nvolume_driver=d\nreplication_device=backend_id:b\nreplication_device=backend_id:b\n": "occurs twice",
	} {
		_, err := cinderconf.Convert(files(conf), "/d", "/s", nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cr3t") {
			t.Errorf("%q: got %v, want %s", conf, err, want)
		}
	}
}

// doubling returns options each of which is twice as long as the one before.
func doubling() string {
	lines := []string{"a0 = x"}
	for i := range 30 {
		lines = append(lines, fmt.Sprintf("a%d = $a%d$a%[2]d", i+1, i))
	}
	return strings.Join(lines, "\n")
}
