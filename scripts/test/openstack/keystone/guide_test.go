//go:build keystone

// Package keystone_test follows the manual's OpenStack and Kolla-Ansible guides against a real Keystone and HAProxy.
// It runs within scripts/test/openstack/keystone/run.
package keystone_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

var binary = flag.String("bin", "", "absolute path of lockstep")

// session is the start of a shell in which the reader has logged in to both services.
const session = ". prod/operator.env; unset LOCKSTEP_TOKEN; . ./admin-openrc.sh\n"

func TestTheOpenStackGuideWorksAsWritten(t *testing.T) {
	r := newReader(t)
	r.startLoadBalancer()

	r.shell(r.commands("openstack.md", "1. Create the service account and endpoints"))
	original := map[string]string{}
	for _, n := range r.Nodes {
		original[n.Name] = r.read(n.Config)
		r.reconfigure(n, r.withKeystone(original[n.Name]), r.commands("openstack.md", "2. Configure the nodes"))
	}

	out := r.shell(r.commands("openstack.md", "3. Log in with Keystone") + r.commands("openstack.md", "Verify"))
	if want := r.snippet("openstack.md", "Verify"); !strings.Contains(out, want) {
		t.Errorf("got:\n%s\nthe guide shows:\n%s", out, want)
	}
	r.awaitSuccess(session + "lockstep status --verbose | grep 'https://" + r.balancer + " is this deployment'")

	r.checkWrongPassword()
	r.checkOutage()

	// The zone settings are valid within a backend, which is the last entry of the file.
	zones := regexp.MustCompile(`(?m)^\b`).ReplaceAllString(r.snippet("sites.md", "A zone per site"), "    ")
	r.Write("zones.yaml", r.read(r.Nodes[0].Config)+zones)
	r.shell("lockstep config validate zones.yaml")

	for _, n := range r.Nodes {
		r.reconfigure(n, original[n.Name], "")
	}
	r.shell(session + r.commands("openstack.md", "Roll back"))
	r.shell(". prod/operator.env; lockstep status")
}

// reader is an operator with three nodes from 'lockstep init'.
type reader struct {
	*devcluster.Deployment

	// local adapts the manual's addresses, paths and system users to one machine without root.
	local *strings.Replacer

	balancer string // a free address for the load balancer
}

func newReader(t *testing.T) *reader {
	t.Helper()
	keystone := os.Getenv("KEYSTONE_URL")
	if keystone == "" {
		t.Fatal("KEYSTONE_URL is not set: run make keystone")
	}
	pace := devcluster.Pace{Every: time.Second, For: 5 * time.Minute}
	r := &reader{Deployment: &devcluster.Deployment{TB: t, Program: *binary, Dir: devcluster.TestDir(t), Pace: pace}}
	r.Must(os.MkdirAll(r.Dir, 0o700))

	const nodes, portsPerNode = 3, 3
	port, err := freeport.Find(t.Context(), 1+nodes*portsPerNode)
	r.Must(err)
	r.balancer = fmt.Sprint("127.0.0.1:", port)
	replacements := []string{
		"https://keystone.example.org:5000/v3", keystone,
		"volumes.example.org", r.balancer,
		":443", r.balancer,
		"/etc/haproxy", r.Dir,
		"user haproxy", "",
		"group haproxy", "",
		"sudo install -o lockstep", "install",
		"sudo -u lockstep ", "",
		"sudo systemctl restart lockstep", "", // reconfigure restarts the agent
	}
	command := []string{"lockstep init prod"}
	for i := range nodes {
		n := r.Add("")
		n.API = fmt.Sprint("127.0.0.1:", port+1+i*portsPerNode)
		n.Config = r.Path("prod", n.Name, "lockstep.yaml")
		command = append(command, n.Name+"="+n.API)
		replacements = append(replacements, n.Name+".example.org:9776", n.API)
	}
	r.local = strings.NewReplacer(replacements...)

	r.shell(strings.Join(command, " "))
	r.Start(r.Nodes...)
	r.Write("admin-openrc.sh", `export OS_AUTH_URL=$KEYSTONE_URL OS_IDENTITY_API_VERSION=3 OS_CACERT=$PWD/prod/tls/ca.pem
export OS_USERNAME=admin OS_PASSWORD=$KEYSTONE_PASSWORD OS_USER_DOMAIN_NAME=Default
export OS_PROJECT_NAME=admin OS_PROJECT_DOMAIN_NAME=Default
`)
	r.shell(session + "openstack project create --or-show service; openstack region show RegionOne || openstack region create RegionOne")
	return r
}

// withKeystone returns a node's configuration with the settings of the OpenStack guide.
func (r *reader) withKeystone(config string) string {
	r.Helper()
	settings := r.snippet("openstack.md", "2. Configure the nodes")
	return regexp.MustCompile(`(?m)^auth:.*\n`).ReplaceAllLiteralString(config, settings)
}

// startLoadBalancer runs HAProxy with the production guide's configuration and a node's certificate.
func (r *reader) startLoadBalancer() {
	r.Helper()
	r.shell("cat prod/node1/node1.pem prod/node1/node1-key.pem >volumes.pem")
	r.Write("haproxy.cfg", r.snippet("production.md", "Load balancer"))
	r.startHAProxy()
	r.awaitSuccess(r.commands("production.md", "Load balancer"))
}

// startHAProxy runs HAProxy with the file haproxy.cfg.
func (r *reader) startHAProxy() *devcluster.Process {
	r.Helper()
	r.shell("cp prod/tls/ca.pem lockstep-ca.pem; /usr/sbin/haproxy -c -f haproxy.cfg")
	return r.startProcess("haproxy", "/usr/sbin/haproxy", "-f", r.Path("haproxy.cfg"))
}

// startProcess runs a program until the test ends. Its output goes to NAME.log.
func (r *reader) startProcess(name string, command ...string) *devcluster.Process {
	r.Helper()
	process, err := devcluster.StartProcess(r.Context(), command, r.Path(name+".log"))
	r.Must(err)
	r.Cleanup(process.Kill)
	return process
}

// reconfigure replaces a node's configuration, runs commands for that node, and restarts it.
func (r *reader) reconfigure(n *devcluster.Agent, config, commands string) {
	r.Helper()
	onNode := strings.NewReplacer("/etc/lockstep", filepath.Dir(n.Config))
	r.Must(os.WriteFile(n.Config, []byte(onNode.Replace(config)), 0o600))
	r.shell(onNode.Replace(commands))
	r.Stop(n)
	r.Start(n)
	r.awaitSuccess("curl --fail https://" + n.API + "/readyz")
}

// commands returns the indented lines of a section.
func (r *reader) commands(page, heading string) string {
	r.Helper()
	prose := regexp.MustCompile("(?s)```.*?```").ReplaceAllString(r.section(page, heading), "")
	lines := regexp.MustCompile(`(?m)^    .*\n`).FindAllString(prose, -1)
	if len(lines) == 0 {
		r.Fatalf("%s has no commands under %q", page, heading)
	}
	return strings.Join(lines, "")
}

// snippet returns the first fenced block of a section.
func (r *reader) snippet(page, heading string) string {
	r.Helper()
	block := regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindStringSubmatch(r.section(page, heading))
	if block == nil {
		r.Fatalf("%s has no fenced block under %q", page, heading)
	}
	return block[1]
}

// section returns the adapted text between a heading and the next, or "" without that heading.
func (r *reader) section(page, heading string) string {
	r.Helper()
	_, text, _ := strings.Cut(r.read(filepath.Join("../../../../docs", page)), "## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n##")
	return r.local.Replace(text)
}

func (r *reader) read(path string) string {
	r.Helper()
	content, err := os.ReadFile(path)
	r.Must(err)
	return string(content)
}

// try runs a script in a new shell, up to its first failing command. The shell inherits no
// credentials, so that it cannot reach a developer's own cloud.
func (r *reader) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(r.Context(), r.Pace.For)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", script)
	cmd.Dir = r.Dir
	cmd.WaitDelay = time.Second
	cmd.Env = []string{
		"HOME=" + r.Dir,
		"PATH=" + filepath.Dir(r.Program) + ":" + os.Getenv("PATH"),
		"CURL_CA_BUNDLE=" + r.Path("prod/tls/ca.pem"),
		"KEYSTONE_URL=" + os.Getenv("KEYSTONE_URL"),
		"KEYSTONE_PID=" + os.Getenv("KEYSTONE_PID"),
		"KEYSTONE_PASSWORD=" + os.Getenv("KEYSTONE_PASSWORD"),
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s\n%s%w", script, out, err)
	}
	return string(out), nil
}

// shell is like try, for a script that must succeed.
func (r *reader) shell(script string) string {
	r.Helper()
	out, err := r.try(script)
	r.Must(err)
	return out
}

func (r *reader) awaitSuccess(script string) {
	r.Helper()
	r.Await(script, func() error {
		_, err := r.try(script)
		return err
	})
}
