package webhook

import "net/http"

// Through makes all webhooks use a transport in place of the network.
func (w *Webhooks) Through(transport http.RoundTripper) {
	for _, hook := range w.all {
		hook.to.client = newClient(transport)
	}
}
