//go:build compat

package compat_test

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	metricType  = regexp.MustCompile(`^# TYPE (lockstep_\w+) (\w+)`)
	metricLabel = regexp.MustCompile(`[{,](\w+)="`)
	metricRow   = regexp.MustCompile("(?m)^\\| `(lockstep_\\w+)` \\| (\\w+) \\|([^|]*)\\|")
)

// metrics returns the metrics of all nodes, with their types and labels.
func (d *deployment) metrics() (offer, error) {
	o := offer{}
	for _, n := range d.running() {
		page, err := d.send(n, request{method: http.MethodGet, path: "/metrics"})
		if err != nil {
			return nil, err
		}
		var name string
		for line := range strings.Lines(string(page)) {
			if match := metricType.FindStringSubmatch(line); match != nil {
				name = match[1]
				o.add("%s, %s", name, match[2])
			} else if strings.HasPrefix(line, "lockstep_") {
				for _, label := range metricLabel.FindAllStringSubmatch(line, -1) {
					o.add("%s, label %s", name, label[1])
				}
			}
		}
	}
	return o, nil
}

// The nodes of these tests lack some metrics. Those must at least stay on the page.
func TestDocumentedMetricsStay(t *testing.T) {
	compare(t, func(t *testing.T, v version) offer { return documentedMetrics(t, v, func(string) bool { return true }) }, rolling)
}

// ofOldSites matches a metric that the file driver lacks, because it never leaves a site waiting.
func ofOldSites(name string) bool { return name == "lockstep_cluster_old_site" }

// usual matches the metrics of a deployment with the file driver, and without Nova or a backup schedule.
func usual(name string) bool {
	return !ofOldSites(name) && !strings.HasPrefix(name, "lockstep_servers_") && !strings.HasPrefix(name, "lockstep_backup_schedule_")
}

// documentedMetrics returns the wanted metrics that a version lists, if it has such a page.
func documentedMetrics(t *testing.T, r version, wanted func(name string) bool) offer {
	t.Helper()
	o := offer{}
	page, err := os.ReadFile(filepath.Join(r.source, "docs/reference/metrics.md"))
	if errors.Is(err, fs.ErrNotExist) {
		page, err = os.ReadFile(filepath.Join(r.source, "docs/metrics.md")) // its place in 94e01b46
	}
	if errors.Is(err, fs.ErrNotExist) {
		return o
	}
	must(t, err)
	for _, row := range metricRow.FindAllStringSubmatch(string(page), -1) {
		if !wanted(row[1]) {
			continue
		}
		o.add("%s, %s", row[1], row[2])
		for _, label := range regexp.MustCompile(`\w+`).FindAllString(row[3], -1) {
			o.add("%s, label %s", row[1], label)
		}
	}
	if len(o) == 0 {
		t.Fatal("found no metric in metrics.md: mend this check")
	}
	return o
}
