package outbound

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
)

const proxyAdvice = "check HTTPS_PROXY, HTTP_PROXY and NO_PROXY"

// tunnelError is a proxy's refusal of a CONNECT request.
type tunnelError struct{ status int }

// Error implements error.
func (e tunnelError) Error() string {
	return fmt.Sprintf("the proxy answered %d %s: %s", e.status, http.StatusText(e.status), proxyAdvice)
}

// checkTunnel names the proxy in its refusal. Go would report a bare "Forbidden", which looks like an
// answer from the service.
func checkTunnel(_ context.Context, _ *url.URL, _ *http.Request, response *http.Response) error {
	if response.StatusCode != http.StatusOK {
		return tunnelError{status: response.StatusCode}
	}
	return nil
}

// ProxyFailure returns why a request did not get past the proxy, or nil if err has another cause. The
// result contains no address or password, so users may see it.
func ProxyFailure(err error) error {
	if refusal, ok := errors.AsType[tunnelError](err); ok {
		return refusal
	}
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Op == "proxyconnect" {
		return errors.New("the proxy is unreachable or not trusted: " + proxyAdvice)
	}
	return nil
}
