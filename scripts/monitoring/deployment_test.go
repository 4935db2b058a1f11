//go:build monitoring

package monitoring_test

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var binary = flag.String("bin", "", "absolute path of lockstep")

const cluster = "prod@files"

// deployment is a set of nodes with TLS and tokens. Each stands at a site of its own.
type deployment struct {
	*devcluster.Deployment

	reader string // token that may read the metrics
}

// found starts three nodes, and waits until all of them serve. The driver is one whose old
// sites wait for an operator, as those of many arrays do. Such a site has no lag, so a third one
// follows after a failover.
func found(t *testing.T) *deployment {
	t.Helper()
	pager := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(pager.Close)
	pace := devcluster.Pace{Every: 100 * time.Millisecond, For: devcluster.Patience}
	d := &devcluster.Deployment{TB: t, Program: *binary, Dir: devcluster.TestDir(t), Pace: pace}
	driver, err := filepath.Abs("../../driverhost/python/example.py")
	d.Must(err)
	tokens, _, err := devcluster.MakeUsers(d.Dir,
		devcluster.User{Name: "admin", Project: "ops", Role: "admin"}, devcluster.User{Name: "reader", Project: "ops", Role: "reader"})
	d.Must(err)
	for _, site := range []string{"north", "south", "west"} {
		d.Add(site)
	}
	d.Run(d.Nodes[0], "security", "tls", "ca", "create", "--deployment", "east", "--dir", d.Path("tls"))
	d.Run(d.Nodes[0], "security", "tls", "gossip-key", "create", "--dir", d.Path("tls"))
	for _, n := range d.Nodes {
		d.Run(n, "security", "tls", "cert", "create", n.Name, "--host", "127.0.0.1", "--dir", d.Path("tls"))
		d.Configure(n, fmt.Sprintf(`  key_file: %[1]s/tls/gossip.key
deployment: east
bootstrap_expect: 3
tls: {ca: %[1]s/tls/ca.pem, cert: %[1]s/tls/%[2]s.pem, key: %[1]s/tls/%[2]s-key.pem}
auth: {mode: tokens, tokens: %[1]s/tokens.yaml}
backends:
  - name: files
    cluster: %[3]s
    driver: %[4]s
    targets: [site-b, site-c]
    options: {sites: {default: %[1]s/default, site-b: %[1]s/site-b, site-c: %[1]s/site-c}}
webhooks: {pager: {url: %[5]q, secret_file: %[1]s/tls/gossip.key}}
`, d.Dir, n.Name, cluster, driver, pager.URL))
	}
	d.Env = []string{"LOCKSTEP_TOKEN=" + tokens["admin"], "LOCKSTEP_CACERT=" + d.Path("tls/ca.pem")}
	d.Start(d.Nodes...)
	for _, n := range d.Nodes {
		d.AwaitOutput(n, 0, n.Name+"@files yes current", "cluster", "show", cluster)
	}
	return &deployment{d, tokens["reader"]}
}
