//go:build clients

package clients_test

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

// TestBehindNginx uses a node through a real nginx, with the settings that the manual gives.
func TestBehindNginx(t *testing.T) {
	d := &devcluster.Deployment{TB: t, Program: *binary, Dir: devcluster.TestDir(t), Pace: devcluster.Pace{Every: 100 * time.Millisecond, For: time.Minute}}
	d.Must(os.MkdirAll(d.Dir, 0o700))
	n := d.Add("")
	d.Configure(n, fmt.Sprintf(`deployment: east
bootstrap_expect: 1
backends: [{name: files, cluster: prod@files, driver: file, options: {sites: {default: %q}}}]
`, d.Path("site")))
	config, err := os.ReadFile(n.Config)
	d.Must(err)
	d.Write(n.Name+".yaml", strings.Replace(string(config), "api: {", "api: {trusted_proxies: [127.0.0.1], ", 1))
	d.Start(n)
	base := startNginx(d, n)
	d.AwaitOutput(n, 0, "prod@files", "--addr", base, "cluster", "show", "prod@files")

	follow(t, base+"/")(base + "/v3/")
	follow(t, base+"/ui")(`data-stream="/volume/ui/live"`)
	events, page := follow(t, base+"/v1/events"), follow(t, base+"/ui/live/clusters/prod@files")
	page(`href="/volume/ui/nodes"`)
	d.Run(n, "--addr", base, "cluster", "freeze", "prod@files")
	events(`"frozen":true`)
	page("lockstep cluster thaw")
}

// startNginx returns the URL under which it offers a node.
func startNginx(d *devcluster.Deployment, n *devcluster.Agent) string {
	d.Helper()
	manual, err := os.ReadFile("../../../../docs/reference/api.md")
	d.Must(err)
	location := regexp.MustCompile(`location /volume/ \{[^}]*\}`).FindString(string(manual))
	port, err := freeport.Find(d.Context(), 1)
	d.Must(err)
	d.Write("nginx.conf", fmt.Sprintf(`daemon off; master_process off; pid nginx.pid; events {}
http {
	access_log off;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	server { listen 127.0.0.1:%d; %s }
}`, port, strings.Replace(location, "https://node1.example.org:9776", "http://"+n.API, 1)))
	nginx, err := devcluster.StartProcess(d.Context(), []string{"/usr/sbin/nginx", "-e", "stderr", "-p", d.Dir, "-c", "nginx.conf"}, d.Path("nginx.log"))
	d.Must(err)
	d.Cleanup(nginx.Kill)
	return fmt.Sprintf("http://127.0.0.1:%d/volume", port)
}

// follow requests a URL, and returns a function that reads on until a line has a text.
func follow(t *testing.T, url string) func(text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = answer.Body.Close() })
	lines := bufio.NewScanner(answer.Body)
	return func(text string) {
		t.Helper()
		for lines.Scan() {
			if strings.Contains(lines.Text(), text) {
				return
			}
		}
		t.Fatalf("%s (%s) has not sent %s: %v", url, answer.Status, text, lines.Err())
	}
}
