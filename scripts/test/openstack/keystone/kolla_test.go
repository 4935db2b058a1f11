//go:build keystone

package keystone_test

import (
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// internalVIP serves plain HTTP, as Kolla does by default. The external one is 127.0.0.1, with a node's certificate.
const internalVIP = "127.0.0.2"

// kollaDefaults stands in for the sections that Kolla puts before each service's file.
const kollaDefaults = `defaults
    timeout connect 10s
    timeout client 1m
    timeout server 1m
`

func TestTheKollaGuideWorksAsWritten(t *testing.T) {
	r := newReader(t)
	_, port, err := net.SplitHostPort(r.balancer)
	r.Must(err)
	internalURL := "http://" + internalVIP + ":" + port
	onLoopback := strings.NewReplacer(
		"internal.example.org:8776", internalVIP+":"+port,
		"cloud.example.org:8776", r.balancer,
		"/etc/kolla/", "./",
	)

	// Register the service, and connect the nodes.
	r.shell("openssl rand -hex 24 >keystone-password")
	r.shell(onLoopback.Replace(r.commands("kolla.md", "Register the service")))
	defer r.shell(session + "openstack service delete cinder; openstack user delete cinder")
	haproxy := r.startKollaHAProxy(port)
	for _, n := range r.Nodes {
		config := strings.Replace(r.withKeystone(r.read(n.Config)), "username: lockstep", "username: cinder", 1)
		config = regexp.MustCompile(`(?m)^api:\s+\{?`).ReplaceAllStringFunc(config, trustLoopback)
		r.reconfigure(n, config, r.commands("openstack.md", "2. Configure the nodes"))
	}

	confirmed := strings.TrimSpace(onLoopback.Replace(r.snippet("kolla.md", "Verify")))
	r.awaitSuccess(session + r.commands("kolla.md", "Verify") + fmt.Sprintf("lockstep status --verbose | grep -F %q", confirmed))
	doctor := "lockstep doctor " + r.Nodes[0].Config
	r.awaitSuccess(doctor + " | grep -E 'catalog +ok .*https://" + r.balancer + "'")

	// Links name the address that the client has used, and no forged one.
	const forged = " -H 'X-Forwarded-Host: forged' -H 'X-Forwarded-Proto: ftp' -H 'X-Forwarded-Prefix: /forged'"
	for _, url := range []string{internalURL, "https://" + r.balancer} {
		r.awaitSuccess("curl -sS " + url + forged + " | grep -F '\"" + url + "/v3/\"'")
	}

	r.shell(session + "lockstep volume create --size 1 --name for-nova --wait")
	volume := strings.TrimSpace(r.shell(session + "lockstep volume show for-nova -o json | jq -r .id"))
	if out := r.shell(r.python("nova_volume.py") + " " + volume); !strings.Contains(out, "for-nova available") {
		t.Errorf("Nova's client found: %s", out)
	}

	// Cinder takes the endpoint back.
	haproxy.Kill()
	cinder := r.startProcess("cinder", strings.Fields(r.python("cinder_versions.py")+" "+internalVIP+" "+port)...)
	foreign := "the volume endpoint " + internalURL + " is not this deployment"
	r.awaitSuccess(session + fmt.Sprintf("lockstep status >status.txt; grep ^CRITICAL status.txt; grep -F %q status.txt", foreign))
	t.Log(r.read(r.Path("status.txt")))
	r.awaitSuccess(doctor + " 2>&1 | grep 'these checks failed: catalog'")

	// Without an answer, the endpoint is neither foreign nor confirmed.
	cinder.Kill()
	r.awaitSuccess(session + "lockstep status --verbose >status.txt; grep ^WARNING status.txt; grep -F '" + internalURL + " could not be checked' status.txt")
	t.Log(r.read(r.Path("status.txt")))
}

// trustLoopback adds trusted_proxies after the beginning of the section api, in either style of YAML.
func trustLoopback(beginning string) string {
	if strings.HasSuffix(beginning, "{") {
		return beginning + "trusted_proxies: [127.0.0.1], "
	}
	return beginning + "trusted_proxies: [127.0.0.1]\n  "
}

// startKollaHAProxy renders the example template with Ansible, as Kolla does, and runs HAProxy with it.
func (r *reader) startKollaHAProxy(port string) *devcluster.Process {
	r.Helper()
	examples, err := filepath.Abs("../../../../docs/kolla")
	r.Must(err)
	exampleAddresses := strings.NewReplacer(
		"192.0.2.21:9776", r.Nodes[0].API,
		"198.51.100.21:9776", r.Nodes[1].API,
		"203.0.113.21:9776", r.Nodes[2].API,
	)
	r.Write("globals.yml", exampleAddresses.Replace(r.read(examples+"/globals.yml")))
	r.Write("kolla.yml", fmt.Sprintf(`kolla_internal_vip_address: %s
kolla_external_vip_address: 127.0.0.1
cinder_api_port: %s
cinder_api_public_port: %[2]s
kolla_enable_tls_internal: "no"
kolla_enable_tls_external: "yes"
haproxy_enable_external_vip: "yes"
haproxy_single_external_frontend: false
`, internalVIP, port))
	r.shell("LC_ALL=C.UTF-8 ansible localhost -i " + examples + "/inventory.ini -e @globals.yml -e @kolla.yml" +
		" -m template -a 'src=" + examples + "/cinder-api.cfg dest=rendered.cfg' | cat; test -f rendered.cfg")

	r.Write("haproxy.cfg", kollaDefaults+r.local.Replace(r.read(r.Path("rendered.cfg"))))
	r.shell("mkdir certificates; cat prod/node1/node1.pem prod/node1/node1-key.pem >certificates/haproxy.pem")
	return r.startHAProxy()
}

// python returns the command line of a script in this folder, for the Python of Debian's packages.
func (r *reader) python(script string) string {
	r.Helper()
	path, err := filepath.Abs(script)
	r.Must(err)
	return "/usr/bin/python3 -W ignore " + path
}
