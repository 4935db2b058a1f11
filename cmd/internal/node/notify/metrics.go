package notify

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Metrics returns the metrics of the sender and of the outbox.
func (s *Sender) Metrics() []prometheus.Collector {
	outbox := func() (o fsm.Outbox) {
		s.log.View(func(state *fsm.State) { o = state.Outbox() })
		return o
	}

	return []prometheus.Collector{
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "lockstep_notifications_sent_total", Help: "Notifications that a broker has confirmed to this node.",
		}, func() float64 { return float64(s.sent.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "lockstep_notifications_lost_total", Help: "Notifications, and deleted records for the usage audit, that found the outbox full.",
		}, func() float64 { return float64(outbox().Lost) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "lockstep_notifications_failing", Help: "1 on the leader while it cannot send notifications.",
		}, func() float64 {
			if s.failing.Load() {
				return 1
			}
			return 0
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "lockstep_notifications_waiting", Help: "Notifications in the outbox.",
		}, func() float64 { return float64(outbox().Waiting) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "lockstep_notifications_outbox_ratio", Help: "Share of the outbox that is taken, by notifications or by deleted records for the usage audit, whichever is more.",
		}, func() float64 { return outbox().Full() }),
	}
}
