//go:build compat

package compat_test

import (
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

// The nodes of these tests lack some metrics. Those must at least stay on the page, which is generated from
// the code.
func TestDocumentedMetricsStay(t *testing.T) {
	eachRelease(t, isDocumented, func(t *testing.T, r version) {
		must(t, r.checkKept(checkMetrics, currentMetrics(t, r), metricsIn(metricsPage(t, tree))))
	})
}

// shownMetrics returns the metrics of a release that running nodes of this tree must keep.
func shownMetrics(t *testing.T, r version) offer {
	t.Helper()
	return accepted.of(r.name, checkMetrics).removeFrom(currentMetrics(t, r))
}

// currentMetrics returns the metrics in the reference of a release, without their earlier names.
func currentMetrics(t *testing.T, r version) offer {
	t.Helper()
	earlierName := regexp.MustCompile(`(?m)^.*\| Earlier name of .*$`)
	return metricsIn(earlierName.ReplaceAllString(metricsPage(t, r), ""))
}

func metricsPage(t *testing.T, v version) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(v.source(t), "docs/reference/metrics.md"))
	must(t, err)
	return string(page)
}

func metricsIn(page string) offer {
	o := offer{}
	for _, row := range metricRow.FindAllStringSubmatch(page, -1) {
		o.add("%s, %s", row[1], row[2])
		for _, label := range regexp.MustCompile(`\w+`).FindAllString(row[3], -1) {
			o.add("%s, label %s", row[1], label)
		}
	}
	return o
}
