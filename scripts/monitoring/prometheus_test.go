//go:build monitoring

package monitoring_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

// prometheus is a real server that watches a deployment as docs/monitoring.md says.
type prometheus struct {
	*deployment
	url string
}

var (
	setup      = regexp.MustCompile("(?s)```yaml\n(   rule_files.*?)```")
	setTargets = regexp.MustCompile(`targets: \[.*\]`)
)

func watch(d *deployment) *prometheus {
	d.Helper()
	config := setup.FindStringSubmatch(read(d, docs+"monitoring.md"))
	if config == nil {
		d.Fatal("docs/monitoring.md has no configuration of Prometheus")
	}
	text := strings.ReplaceAll(config[1], "\n   ", "\n")
	text = setTargets.ReplaceAllString(strings.TrimSpace(text), `targets: ["`+strings.Join(devcluster.APIs(d.Nodes), `", "`)+`"]`)
	d.Write("prometheus.yaml", "global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}\n"+text+"\n")
	d.Write("lockstep.token", d.reader)
	d.Write("rules.yaml", read(d, "rules.yaml"))
	d.Write("ca.pem", read(d, d.Path("tls/ca.pem")))
	port, err := freeport.Find(d.Context(), 1)
	d.Must(err)
	at := fmt.Sprintf("127.0.0.1:%d", port)
	server, err := devcluster.StartProcess(d.Context(), []string{
		"prometheus", "--config.file=" + d.Path("prometheus.yaml"), "--storage.tsdb.path=" + d.Path("prometheus"), "--web.listen-address=" + at,
	}, d.Path("prometheus.log"))
	d.Must(err)
	d.Cleanup(server.Kill)
	return &prometheus{d, "http://" + at}
}

// ask sends a question to the API of Prometheus, and returns the data.
func (p *prometheus) ask(path string, data any) error {
	body, status, err := get(p, http.DefaultClient, p.url+path, "")
	if err != nil {
		return err
	}
	answer := struct {
		Data  any
		Error string
	}{Data: data}
	if err := json.Unmarshal(body, &answer); err != nil || status != http.StatusOK {
		return fmt.Errorf("%s: status %d, %s: %w", path, status, answer.Error, err)
	}
	return nil
}

// awaitSeries waits until an expression has at least the given number of series.
func (p *prometheus) awaitSeries(what string, least int, expr string) {
	p.Helper()
	p.Await(what, func() error {
		var data struct{ Result []any }
		if err := p.ask("/api/v1/query?query="+url.QueryEscape(expr), &data); err != nil {
			return err
		}
		if n := len(data.Result); n < least {
			return fmt.Errorf("%d series of %s, want %d", n, expr, least)
		}
		return nil
	})
}

// active returns the alerts that fire, or will if their reason lasts.
func (p *prometheus) active() (names []string, err error) {
	var data struct {
		Alerts []struct{ Labels map[string]string }
	}
	err = p.ask("/api/v1/alerts", &data)
	for _, a := range data.Alerts {
		names = append(names, a.Labels["alertname"])
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// awaitAlerts waits until the given alerts are active, among others.
func (p *prometheus) awaitAlerts(want ...string) {
	p.Helper()
	p.Await(strings.Join(want, " and ")+" are active", func() error {
		got, err := p.active()
		if err != nil {
			return err
		}
		for _, name := range want {
			if !slices.Contains(got, name) {
				return fmt.Errorf("%q", got)
			}
		}
		return nil
	})
}

func get(t testing.TB, client *http.Client, address, token string) (body []byte, status int, err error) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	if err != nil {
		return nil, 0, err
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, 0, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	return body, resp.StatusCode, err
}

// metrics returns what the first node exports.
func (d *deployment) metrics(client *http.Client) string {
	d.Helper()
	body, status, err := get(d, client, "https://"+d.Nodes[0].API+"/metrics", d.reader)
	if err != nil || status != http.StatusOK {
		d.Fatalf("GET /metrics: status %d, %v", status, err)
	}
	return string(body)
}

// A healthy deployment causes no alert. After a failover, every panel of the dashboard has
// data, and the nodes export the metrics of docs/reference/metrics.md and no others. What breaks then
// is noticed, even if no leader is left.
func TestRealDeployment(t *testing.T) {
	d := found(t)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(read(t, d.Path("tls/ca.pem"))))
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS13}}}
	p := watch(d)
	p.awaitSeries("Prometheus has seen each node five times", len(d.Nodes),
		`count_over_time(up{job="lockstep-east"}[1m]) >= 5 and on (instance) lockstep_ready == 1`)
	p.awaitSeries("the rules have seen each node's first backup", len(d.Nodes),
		`lockstep_snapshot_saved_timestamp_seconds > 0 unless on (instance) ALERTS{alertname="LockstepSnapshotOld"}`)
	if active, err := p.active(); len(active) > 0 || err != nil {
		t.Errorf("alerts of a healthy deployment: %q, %v", active, err)
	}

	d.Run(d.Nodes[0], "volume", "backup", "schedule", "set", "nightly", "--project", "empty")
	healthy := d.metrics(client)
	if _, status, err := get(t, client, "https://"+d.Nodes[0].API+"/metrics", "wrong"); status != http.StatusUnauthorized {
		t.Errorf("a wrong token got status %d, %v", status, err)
	}
	d.Run(d.Nodes[0], "failover", cluster, "site-b", "--enable", "--allow-working-site", "--yes", "--wait")
	p.awaitSeries("the run is done", 1, `lockstep_run{state="done"} == 1`)
	p.awaitSeries("the old site is shown", 1, "lockstep_cluster_old_site")
	// What was measured before the failover lasts for a moment, and must not fill a panel.
	p.awaitSeries("each node has measured since", len(d.Nodes), `lockstep_replication_healthy{backend_id="default"}`)
	for _, q := range queries(t) {
		expr := strings.NewReplacer("$job", "lockstep-east", "$__rate_interval", "10s").Replace(q.expr)
		p.awaitSeries("the panel "+q.panel+" has data", 1, expr)
	}
	comparePage(t, healthy+d.metrics(client))

	d.Write("tokens.yaml", "tokens: what?\n")
	p.awaitAlerts("LockstepReloadFailed")
	d.Stop(d.Nodes[1:]...)
	p.awaitAlerts("LockstepNodeDown", "LockstepNoLeader")
}

var (
	helpLine   = regexp.MustCompile(`(?m)^# HELP (lockstep_\w+) (.*)\n# TYPE \w+ (\w+)$`)
	labelName  = regexp.MustCompile(`(\w+)="`)
	tableInDoc = regexp.MustCompile(`\| metric \|.*\n(\|.*\n)+`) // package agent checks the table of nodes with Nova
)

// comparePage compares the table of docs/reference/metrics.md with what a node exported, at one time
// or another.
func comparePage(t *testing.T, exported string) {
	t.Helper()
	var rows []string
	for _, m := range helpLine.FindAllStringSubmatch(exported, -1) {
		sample := regexp.MustCompile(`(?m)^` + m[1] + `(?:_count)?\{(.*)\} `).FindStringSubmatch(exported)
		var labels []string
		if sample != nil {
			for _, l := range labelName.FindAllStringSubmatch(sample[1], -1) {
				labels = append(labels, "`"+l[1]+"`")
			}
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s |\n", m[1], m[3], strings.Join(labels, ", "), m[2]))
	}
	slices.Sort(rows)
	table := "| metric | type | labels | means |\n|---|---|---|---|\n" + strings.Join(slices.Compact(rows), "")
	page := read(t, metricsPage)
	want := tableInDoc.ReplaceAllLiteralString(page, table)
	if page != want {
		t.Errorf("%s differs from what a node exports:\n%s", metricsPage, table)
	}
}
