package tracing

import (
	"cmp"
	"context"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// look is how often the leader looks for failovers that have ended.
	look = 250 * time.Millisecond
	// batchTimeout is how long a span waits for others before it is sent.
	batchTimeout = time.Second
	// maxSpans is how many spans wait while the collector is slow. Further ones are dropped.
	maxSpans = 2048
	// exportTimeout bounds all attempts to send a batch.
	exportTimeout = 10 * time.Second
)

// Log is the replicated log, as a node sees it.
type Log interface {
	View(fn func(*fsm.State)) (changed <-chan struct{})
	Leads() bool // whether this node leads
}

// Tracing sends the spans of one node.
type Tracing struct {
	cfg     config.Config
	release string
	log     Log
	logger  hclog.Logger
	spans   atomic.Pointer[sdk.TracerProvider] // nil unless Run runs with a collector
}

// New returns the tracing of a node. Without a collector in the configuration, it does
// nothing.
func New(cfg config.Config, release string, log Log, logger hclog.Logger) *Tracing {
	return &Tracing{cfg: cfg, release: release, log: log, logger: logger.Named("traces")}
}

// Run sends spans until ctx ends, and drops those that it has not sent by then. So a stop of
// the node does not wait for the collector.
func (t *Tracing) Run(ctx context.Context) error {
	if t.cfg.Traces.URL == "" {
		<-ctx.Done()
		return nil
	}
	collector := &exporter{Traces: t.cfg.Traces, running: ctx, logger: t.logger}
	spans := sdk.NewTracerProvider(
		sdk.WithIDGenerator(ids{}), sdk.WithSampler(sdk.AlwaysSample()),
		sdk.WithBatcher(collector, sdk.WithBatchTimeout(batchTimeout), sdk.WithMaxQueueSize(maxSpans), sdk.WithExportTimeout(exportTimeout)),
		sdk.WithResource(resource.NewSchemaless(
			attribute.String("service.name", "lockstep"), attribute.String("service.namespace", t.cfg.Deployment),
			attribute.String("service.instance.id", t.cfg.Node), attribute.String("service.version", t.release),
		)),
	)
	t.spans.Store(spans)
	t.follow(ctx, fsm.TimeOf(time.Now()))
	t.spans.Store(nil)
	return spans.Shutdown(context.WithoutCancel(ctx))
}

// follow records each failover that ends while this node leads. Those that ended before a
// time were recorded by an earlier process.
func (t *Tracing) follow(ctx context.Context, since fsm.Time) {
	var seen uint64                    // number of an event
	for range ticks.Every(ctx, look) { //nolint:contextcheck // the context of a span only names its parent
		var ended []fsm.Failover
		ended, seen = t.ended(seen, since)
		if t.log.Leads() {
			for _, f := range ended {
				t.failover(&f)
			}
		}
	}
}

// ended returns the failovers that have ended since a time, according to the events after
// seen, and the number of the last event.
func (t *Tracing) ended(seen uint64, since fsm.Time) (all []fsm.Failover, last uint64) {
	last = seen
	t.log.View(func(s *fsm.State) {
		for e := range s.Events(seen) {
			last = e.Number
			if e.Failover == nil || !e.Failover.Phase.Terminal() || e.At < since {
				continue
			}
			if f, ok := s.Failover(e.Failover.ID); ok {
				all = append(all, f)
			}
		}
	})
	return all, last
}

// failover records the spans of a failover and its phases.
func (t *Tracing) failover(f *fsm.Failover) {
	whole := t.begin(f.ID, "", "failover", "failover", f.RequestedAt.Time())
	whole.SetAttributes(
		attribute.String("lockstep.cluster", f.Cluster), attribute.String("lockstep.group", f.Group),
		attribute.String("lockstep.from", f.From), attribute.String("lockstep.target", f.Target),
		attribute.String("lockstep.mode", string(f.Mode)), attribute.String("lockstep.phase", string(f.Phase)),
		count("lockstep.epoch", f.Epoch), count("lockstep.volumes_failed", f.FailedCount),
	)
	if f.Phase != fsm.Done {
		whole.SetStatus(codes.Error, reason(f))
	}
	for _, in := range f.PhaseTimes() {
		phase := t.begin(f.ID, "failover", string(in.Phase), string(in.Phase), in.Began.Time())
		if in.Phase == fsm.Promoting {
			addAttempts(phase, f.Attempts)
		}
		phase.End(trace.WithTimestamp(in.Ended.Time()))
	}
	whole.End(trace.WithTimestamp(f.FinishedAt.Time()))
}

// reason returns the constant that says why a failover has not succeeded.
func reason(f *fsm.Failover) string {
	if f.Error == nil {
		return string(f.Phase)
	}
	return cmp.Or(string(f.Error.Reason), string(f.Error.Code))
}

// addAttempts adds an event for the end of each attempt.
func addAttempts(promoting trace.Span, attempts []fsm.Attempt) {
	for _, a := range attempts {
		if a.EndedAt != 0 {
			promoting.AddEvent("attempt "+strconv.FormatUint(a.Number, 10)+" "+string(a.End), trace.WithTimestamp(a.EndedAt.Time()), trace.WithAttributes(
				attribute.String("lockstep.executor", a.Executor), count("lockstep.attempt", a.Number),
			))
		}
	}
}

// Call records a call to a driver that has just ended, if the cluster of its service is
// failing over. The result is a word, such as ok or error. Call never waits for the
// collector.
func (t *Tracing) Call(host, method, result string, took time.Duration) {
	if t.spans.Load() == nil {
		return
	}
	ended := time.Now()
	var f fsm.Failover
	var during bool
	t.log.View(func(s *fsm.State) {
		svc, _ := s.Service(host)
		f, during = s.Unfinished(svc.ClusterName())
	})
	if !during {
		return
	}
	call := t.begin(f.ID, string(f.Phase), "driver "+method, host+" "+method+" "+ended.String(), ended.Add(-took))
	call.SetAttributes(attribute.String("lockstep.host", host), attribute.String("lockstep.result", result))
	if result == "error" {
		call.SetStatus(codes.Error, "")
	}
	call.End(trace.WithTimestamp(ended))
}

// begin begins a span of a failover's trace. The keys, which are unique in the trace,
// determine its ID and that of its parent.
func (t *Tracing) begin(failover, parent, name, key string, at time.Time) trace.Span {
	spans := t.spans.Load()
	if spans == nil { // Run has just ended
		return trace.SpanFromContext(context.Background())
	}
	ctx := identify(context.Background(), failover, parent, key)
	_, span := spans.Tracer("lockstep").Start(ctx, name, trace.WithTimestamp(at))
	return span
}

func count(key string, n uint64) attribute.KeyValue {
	return attribute.Int64(key, int64(n)) //nolint:gosec // no count comes near 2^63
}
