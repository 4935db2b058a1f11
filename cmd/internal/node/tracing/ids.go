package tracing

import (
	"context"
	"crypto/sha256"

	"github.com/google/uuid"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// ids gives each span the ID that its context names, instead of a random one.
type ids struct{}

var _ sdk.IDGenerator = ids{}

// wanted is the key of the context's value with the ID of the next span.
type wanted struct{}

// NewIDs implements [sdk.IDGenerator]. It is called for spans without a parent.
func (ids) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	id, _ := ctx.Value(wanted{}).(trace.SpanContext)
	return id.TraceID(), id.SpanID()
}

// NewSpanID implements [sdk.IDGenerator].
func (ids) NewSpanID(ctx context.Context, _ trace.TraceID) trace.SpanID {
	id, _ := ctx.Value(wanted{}).(trace.SpanContext)
	return id.SpanID()
}

// identify returns a context for a span of a failover's trace. Without a parent, the span is
// the root.
func identify(ctx context.Context, failover, parent, key string) context.Context {
	if parent != "" {
		ctx = trace.ContextWithRemoteSpanContext(ctx, identity(failover, parent))
	}
	return context.WithValue(ctx, wanted{}, identity(failover, key))
}

// identity returns the IDs of a span. The ID of the trace is that of the failover, which is
// a UUID.
func identity(failover, key string) trace.SpanContext {
	id, err := uuid.Parse(failover)
	if err != nil { // an ID that was not made by the API
		id = uuid.NewSHA1(uuid.NameSpaceOID, []byte(failover))
	}
	sum := sha256.Sum256([]byte(failover + " " + key))
	return trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: trace.TraceID(id), SpanID: trace.SpanID(sum[:8]), TraceFlags: trace.FlagsSampled,
	})
}
