package tracing

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"

	"github.com/hashicorp/go-hclog"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

// exporter sends batches of spans to the collector. It drops a batch that the collector does
// not accept, and logs only the first one. The SDK calls it for one batch at a time.
type exporter struct {
	config.Traces

	running context.Context // its end ends each attempt to send
	logger  hclog.Logger
	to      sdk.SpanExporter // nil until the CA has been read
	failing bool
}

// ExportSpans implements [sdk.SpanExporter]. It returns no error, because the SDK would
// print each one to standard error.
func (e *exporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.running, cancel)() //nolint:contextcheck // it also ends with the node
	err := e.send(ctx, spans)
	switch {
	case e.running.Err() != nil: // the node stops
	case err != nil && !e.failing:
		e.failing = true
		e.logger.Warn("spans dropped, the collector does not accept them", "error", withoutURL(err.Error(), e.URL))
	case err == nil && e.failing:
		e.failing = false
		e.logger.Info("collector accepts spans again")
	}
	return nil
}

func (e *exporter) send(ctx context.Context, spans []sdk.ReadOnlySpan) (err error) {
	if e.to == nil {
		if e.to, err = e.connect(ctx); err != nil {
			return err
		}
	}
	return e.to.ExportSpans(ctx, spans)
}

func (e *exporter) connect(ctx context.Context) (sdk.SpanExporter, error) {
	to, err := url.Parse(e.URL)
	if err != nil {
		return nil, errors.New("the URL is not valid")
	}

	options := []otlptracehttp.Option{otlptracehttp.WithEndpointURL(e.URL)}
	var secure *tls.Config
	if e.CA != "" {
		pool, err := tlsfiles.Pool(e.CA)
		if err != nil {
			return nil, fmt.Errorf("ca: %w", err)
		}
		secure = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: pool}
		options = append(options, otlptracehttp.WithTLSClientConfig(secure))
	}

	if to.RawQuery != "" || to.RawPath != "" {
		client, err := exactClient(to, secure)
		if err != nil {
			return nil, err
		}
		options = append(options, otlptracehttp.WithHTTPClient(client))
	}
	return otlptracehttp.New(ctx, options...)
}

// Shutdown implements [sdk.SpanExporter].
func (e *exporter) Shutdown(ctx context.Context) error {
	if e.to == nil {
		return nil
	}
	return e.to.Shutdown(ctx)
}
