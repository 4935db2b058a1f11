package webhook

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	// pollInterval is how often the leader looks for events. Watching the state instead would
	// cost more in a busy deployment, where it changes thousands of times a second.
	pollInterval = 250 * time.Millisecond
	// batchSize is the most events that are sent before the webhook's position is recorded. A receiver
	// may get that many again after a crash.
	batchSize = 16
	// maxSkipped is how many unwanted events a webhook passes before its position is
	// recorded. The state keeps many more.
	maxSkipped = 1024
	// recordTimeout bounds the commit of a position.
	recordTimeout = 30 * time.Second
	// firstPause and longestPause are the pauses after a failure. They double.
	firstPause   = time.Second
	longestPause = time.Minute
)

// Log is the replicated log, as a node sees it.
type Log interface {
	View(fn func(*fsm.State)) (changed <-chan struct{})
	Leads() bool // whether this node leads
	Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error)
}

// Webhooks are all webhooks of a node.
type Webhooks struct {
	all []*webhook

	delivered, expired *prometheus.CounterVec
	failing            *prometheus.GaugeVec
}

// webhook sends the events of a deployment to one receiver.
type webhook struct {
	*Webhooks

	name, deployment string
	to               *receiver
	log              Log
	logger           hclog.Logger
	failure          string // the last error that was logged; empty after a success
}

// New returns the webhooks of a configuration.
func New(cfg config.Config, log Log, logger hclog.Logger) *Webhooks {
	label := []string{"webhook"}
	w := &Webhooks{
		delivered: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockstep_webhook_delivered_total", Help: "Events that the receiver of a webhook has accepted from this node.",
		}, label),
		expired: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockstep_webhook_expired_total", Help: "Events that this node gave up, because the receiver of a webhook did not accept them in time.",
		}, label),
		failing: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "lockstep_webhook_failing", Help: "1 on the leader while the receiver of a webhook does not accept its next event.",
		}, label),
	}

	for _, name := range slices.Sorted(maps.Keys(cfg.Webhooks)) {
		w.all = append(w.all, &webhook{
			Webhooks: w, name: name, deployment: cfg.Deployment, to: &receiver{Webhook: cfg.Webhooks[name]}, log: log,
			logger: logger.Named("webhook").With("webhook", name),
		})
		w.delivered.WithLabelValues(name)
		w.expired.WithLabelValues(name)
		w.failing.WithLabelValues(name)
	}
	return w
}

// Check reads the files of all webhooks. It returns every problem.
func Check(webhooks map[string]config.Webhook) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(webhooks)) {
		for _, err := range check(webhooks[name]) {
			if err != nil {
				errs = append(errs, fmt.Errorf("webhooks.%s.%w", name, err))
			}
		}
	}
	return errors.Join(errs...)
}

func check(w config.Webhook) []error {
	if w.Exec != "" {
		if err := program.Startable(w.Exec); err != nil {
			return []error{fmt.Errorf("exec: %w", err)}
		}
		return nil
	}
	_, errReceiver := connect(w.CA)
	_, errSecret := secret(w.SecretFile)
	return []error{errReceiver, errSecret}
}

// Metrics returns the metrics of the webhooks.
func (w *Webhooks) Metrics() []prometheus.Collector {
	return []prometheus.Collector{w.delivered, w.expired, w.failing}
}

// Run sends events while this node leads, until ctx ends. No webhook waits for another.
func (w *Webhooks) Run(ctx context.Context) {
	var all sync.WaitGroup
	for _, hook := range w.all {
		all.Go(func() { hook.run(ctx) })
	}
	all.Wait()
}

func (w *webhook) run(ctx context.Context) {
	var wait time.Duration
	failures := 0
	for {
		if ticks.Sleep(ctx, wait) != nil {
			return
		}

		var err error
		if w.log.Leads() {
			err = w.deliver(ctx)
		}
		if ctx.Err() != nil || !w.log.Leads() { // the next leader continues
			w.failure = ""
			err = nil
			w.failing.WithLabelValues(w.name).Set(0)
		}

		w.note(err)
		wait = pollInterval
		if err == nil {
			failures = 0
			continue
		}

		// Back off with jitter, and for at least as long as the receiver has asked.
		pause := ticks.Backoff(firstPause, longestPause, failures)
		wait = pause/2 + rand.N(pause)
		if refused, ok := errors.AsType[*refusedError](err); ok {
			wait = max(wait, refused.after)
		}
		failures++
	}
}

// note logs a failure once, and its end.
func (w *webhook) note(err error) {
	switch {
	case err == nil && w.failure != "":
		w.failing.WithLabelValues(w.name).Set(0)
		w.failure = ""
		w.logger.Info("receiver accepts events again")
	case err != nil && w.failure != err.Error():
		w.failing.WithLabelValues(w.name).Set(1)
		w.failure = err.Error()
		w.logger.Warn("event not delivered, trying again", "error", err)
	}
}

// deliver sends the next events, one after the other, and records how far it got.
func (w *webhook) deliver(ctx context.Context) error {
	var next batch
	w.log.View(func(s *fsm.State) { next = w.next(s) })

	// A new webhook first records where it begins.
	if !next.known {
		return w.record(ctx, next.end)
	}

	// Send in order, and stop at the first failure. Expired events are skipped.
	var err error
	at := next.begin
	expired := next.dropped
	for _, e := range next.events {
		if w.expires(&e) {
			expired++
		} else if err = w.send(ctx, &e); err != nil {
			break //mutant:event-passed-undelivered
		}
		at = e.Number
	}
	if err == nil {
		at = next.end
	}

	if expired > 0 {
		w.expired.WithLabelValues(w.name).Add(float64(expired))
		w.logger.Error("events expired, the receiver never gets them", "events", expired, "before", at+1)
	}

	if at > next.after {
		err = errors.Join(err, w.record(ctx, at))
	}
	return err
}

// batch is what a webhook has to send next. A position is the number of the last event that is done.
type batch struct {
	known   bool        // whether the state has a position of the webhook
	after   uint64      // that position
	dropped uint64      // how many events after it the state no longer keeps
	begin   uint64      // the position after skipping the dropped events
	events  []fsm.Event // the next events that the webhook wants
	end     uint64      // the position once the receiver has them
}

// next returns the webhook's next batch.
func (w *webhook) next(s *fsm.State) (b batch) {
	b.after, b.known = s.Delivered(w.name)
	if !b.known {
		b.end = w.first(s)
		return b
	}

	b.begin = b.after
	b.end = b.after
	for e := range s.Events(b.after) {
		isFirst := b.end == b.after
		if isFirst { // a gap before it means that the state has dropped events
			b.begin = e.Number - 1
			b.dropped = b.begin - b.after //mutant:events-lost-in-silence
		}

		b.end = e.Number
		if w.wants(&e) {
			b.events = append(b.events, e)
		}
		if len(b.events) == batchSize {
			break
		}
	}

	if len(b.events) == 0 && b.dropped == 0 && b.end-b.after < maxSkipped {
		b.end = b.after // not worth an entry in the log
	}
	return b
}

// first returns the position at which a new webhook begins: before the oldest event that
// has not expired. A later position could miss an event that happened before the first
// leader saw the webhook.
func (w *webhook) first(s *fsm.State) (at uint64) {
	for e := range s.Events(0) {
		if !w.expires(&e) {
			return e.Number - 1
		}
		at = e.Number
	}
	return at
}

func (w *webhook) wants(e *fsm.Event) bool {
	return len(w.to.Events) == 0 || slices.Contains(w.to.Events, e.Kind)
}

func (w *webhook) expires(e *fsm.Event) bool { return time.Since(e.At.Time()) > w.to.ExpiresAfter() }

// send sends one event, and returns nil if the receiver has accepted it.
func (w *webhook) send(ctx context.Context, e *fsm.Event) error {
	if !w.log.Leads() {
		return fsm.ErrNotLeader
	}
	body, err := encode(w.deployment, e)
	if err != nil {
		return fmt.Errorf("event %d: %w", e.Number, err)
	}
	if err := w.to.send(ctx, body); err != nil {
		return err
	}
	w.delivered.WithLabelValues(w.name).Inc()
	return nil
}

// record commits the position of the webhook.
func (w *webhook) record(ctx context.Context, at uint64) error {
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	if _, err := w.log.Propose(ctx, "", fsm.AdvanceWebhook{Name: w.name, Delivered: at}); err != nil {
		return fmt.Errorf("record the position: %s", explain.Error(err))
	}
	return nil
}
