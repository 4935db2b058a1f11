package agent

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api/metric"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

// driverCollector exports the state of the drivers, and their last measurements of the
// backends. Package api exports what they measured of the replication targets.
type driverCollector struct{ hosts *worker.Host }

var _ prometheus.Collector = (*driverCollector)(nil)

// Describe implements [prometheus.Collector].
func (c *driverCollector) Describe(ch chan<- *prometheus.Desc) {
	prometheus.DescribeByCollect(c, ch)
}

// Collect implements [prometheus.Collector].
func (c *driverCollector) Collect(ch chan<- prometheus.Metric) {
	for host, driver := range c.hosts.Drivers() {
		ch <- metric.Sample("lockstep_driver_opened_total", "Drivers that were started.", float64(driver.Opened), "host", host)
		stuck := 0.0
		if driver.Stuck {
			stuck = 1
		}
		ch <- metric.Sample("lockstep_driver_stuck", "1 while processes of the driver cannot be ended: power the node off.", stuck, "host", host)
	}
	for host, stats := range c.hosts.Stats() {
		ch <- metric.Sample("lockstep_backend_capacity_gib", "Capacity of the active site.", stats.TotalCapacityGiB, "host", host)
		ch <- metric.Sample("lockstep_backend_free_gib", "Free capacity of the active site.", stats.FreeCapacityGiB, "host", host)
		at := float64(stats.At.UnixMilli()) / 1000
		ch <- metric.Sample("lockstep_backend_measured_timestamp_seconds", "Unix time of the last measurement of the backend.", at, "host", host)
	}
}

// newDriverCalls returns the metric of all calls to drivers. [records.noteCall] adds to it.
func newDriverCalls() *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "lockstep_driver_call_duration_seconds",
		Help:    "Time that a driver took for a call. The result is ok, error, or later if the driver asked for the same call again.",
		Buckets: []float64{.001, .005, .025, .1, .5, 1, 2.5, 5, 10, 30, 60, 300, 1800},
	}, []string{"host", "call", "result"})
}

// noteCall measures a call to a driver, and adds it to the trace of a failover.
func (r *records) noteCall(host string, call driverhost.Call) {
	result := "ok"
	if _, later := driverhost.RetryDelay(call.Err); later {
		result = "later"
	} else if call.Err != nil {
		result = "error"
	}
	r.calls.WithLabelValues(host, call.Method, result).Observe(call.Took.Seconds())
	r.traces.Call(host, call.Method, result, call.Took)
}
