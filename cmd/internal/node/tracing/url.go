package tracing

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/cmd/internal/network/outbound"
)

// exact sends requests to a URL as it was typed. OpenTelemetry's exporter drops the query.
type exact struct {
	to   *url.URL
	next http.RoundTripper
}

// RoundTrip implements [http.RoundTripper].
func (e exact) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Response == nil { // the target of a redirect must not get the query
		r = r.Clone(r.Context())
		r.URL = e.to
	}
	return e.next.RoundTrip(r)
}

// exactClient returns a client that sends to the whole URL. The exporter does not apply its
// variables for certificates to a client that it is given, so they are read here if secure
// is nil.
func exactClient(to *url.URL, secure *tls.Config) (client *http.Client, err error) {
	if secure == nil {
		if secure, err = tlsOfVariables(); err != nil {
			return nil, err
		}
	}
	next, err := outbound.NewTransport(outbound.Options{TLS: secure, ForceAttemptHTTP2: true})
	if err != nil {
		return nil, err
	}
	return &http.Client{Transport: exact{to, next}, Timeout: exportTimeout}, nil
}

func tlsOfVariables() (secure *tls.Config, err error) {
	const prefix = "OTEL_EXPORTER_OTLP_"
	file := func(name string) string { return cmp.Or(os.Getenv(prefix+"TRACES_"+name), os.Getenv(prefix+name)) }
	secure = &tls.Config{MinVersion: tls.VersionTLS12}
	if ca := file("CERTIFICATE"); ca != "" {
		if secure.RootCAs, err = tlsfiles.Pool(ca); err != nil {
			return nil, fmt.Errorf("%sCERTIFICATE: %w", prefix, err)
		}
	}
	if cert, key := file("CLIENT_CERTIFICATE"), file("CLIENT_KEY"); cert != "" && key != "" {
		pair, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("%sCLIENT_CERTIFICATE: %w", prefix, err)
		}
		secure.Certificates = []tls.Certificate{pair}
	}
	return secure, nil
}

// withoutURL removes the collector's URL from a message, because it may contain a token. The
// exporter names the URL without its query. It also quotes the collector's answer, which may
// repeat a query in any spelling. So the answer goes if there is a query.
func withoutURL(message, address string) string {
	message = strings.ReplaceAll(message, address, "the collector")
	to, err := url.Parse(address)
	if err != nil {
		return message
	}
	if before, _, ok := strings.Cut(message, "body: "); ok && to.RawQuery != "" {
		message = strings.TrimRight(before, " (:")
	}
	bare := url.URL{Scheme: to.Scheme, Host: to.Host, Path: to.Path}
	message = strings.ReplaceAll(message, bare.String(), "the collector")
	bare.RawPath = to.RawPath // the exporter may also keep the escapes in the path
	return strings.ReplaceAll(message, bare.String(), "the collector")
}
