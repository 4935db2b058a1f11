// Package metric makes the metrics whose values are read at each scrape.
//
// docs/reference/metrics.md is generated from the source. So pass the whole name, the help text and
// the names of the labels as literals in one call, here or to a constructor of package prometheus.
package metric

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// Sample returns one value of a metric, which is a counter if its name ends with _total, and
// otherwise a gauge. Labels alternate between names and values.
func Sample(name, help string, value float64, labels ...string) prometheus.Metric {
	var names, values []string
	for i := 0; i+1 < len(labels); i += 2 {
		names = append(names, labels[i])
		values = append(values, labels[i+1])
	}
	kind := prometheus.GaugeValue
	if IsCounter(name) {
		kind = prometheus.CounterValue
	}
	desc := prometheus.NewDesc(name, help, names, nil)
	sample, err := prometheus.NewConstMetric(desc, kind, value, values...)
	if err != nil {
		return prometheus.NewInvalidMetric(desc, err)
	}
	return sample
}

// IsCounter reports whether a name is that of a counter, by the convention of Prometheus.
func IsCounter(name string) bool { return strings.HasSuffix(name, "_total") }
