package web

import (
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// Headers in which a proxy describes the request that it got.
const (
	headerFor    = "X-Forwarded-For"
	headerProto  = "X-Forwarded-Proto"
	headerHost   = "X-Forwarded-Host"
	headerPrefix = "X-Forwarded-Prefix"
)

// A forwarded host and path enter links, cookies and HTML as they are. So they have only
// characters that need no escape there, and a path cannot lead upward or to another host.
var (
	plainHost   = regexp.MustCompile(`^([\w.-]+|\[[0-9a-fA-F:.]+\])(:\d+)?$`)
	plainPrefix = regexp.MustCompile(`^(/[\w~-][\w.~-]*)+$`)
)

// maxForwarded bounds a forwarded value in bytes. Each link of a long list repeats it.
const maxForwarded = 255

// origin is a request as it was in front of all proxies.
type origin struct {
	client               netip.Addr // invalid if the connection does not use IP
	scheme, host, prefix string
}

// originOf believes the forwarded headers of a request only if a configured proxy sent it.
func (m *Middleware) originOf(r *http.Request) origin {
	o := origin{client: addressIn(r.RemoteAddr), scheme: "http", host: r.Host}
	if r.TLS != nil {
		o.scheme = "https"
	}
	if !m.isProxy(o.client) { //mutant:anyone-is-a-proxy
		return o
	}
	o.readURL(r.Header)

	// Each proxy appends the address of its own client. Read the list from its end, and stop at the first
	// address that is not a configured proxy: that client may have forged all earlier entries.
	for _, hop := range slices.Backward(listIn(r.Header, headerFor)) {
		previous := addressIn(strings.TrimSpace(hop))
		if !previous.IsValid() || !m.isProxy(o.client) { //mutant:client-chooses-its-address
			break
		}
		o.client = previous
	}
	return o
}

func (m *Middleware) isProxy(a netip.Addr) bool {
	return slices.ContainsFunc(m.Proxies, func(p netip.Prefix) bool { return p.Contains(a) })
}

// readURL takes each part of the URL that the nearest proxy has given in a valid form.
func (o *origin) readURL(h http.Header) {
	if scheme := strings.ToLower(lastIn(h, headerProto)); scheme == "http" || scheme == "https" {
		o.scheme = scheme
	}
	if host := lastIn(h, headerHost); plainHost.MatchString(host) {
		o.host = host
	}
	if prefix := strings.TrimRight(lastIn(h, headerPrefix), "/"); plainPrefix.MatchString(prefix) {
		o.prefix = prefix
	}
}

// listIn returns the items of all headers with a name. There is at least one, which may be empty.
func listIn(h http.Header, name string) []string {
	return strings.Split(strings.Join(h.Values(name), ","), ",")
}

// lastIn returns the last item of a header, or "" if it is too long.
func lastIn(h http.Header, name string) string {
	items := listIn(h, name)
	if last := strings.TrimSpace(items[len(items)-1]); len(last) <= maxForwarded {
		return last
	}
	return ""
}

// addressIn returns the IP address in a text that may have a port, or else an invalid one.
func addressIn(text string) netip.Addr {
	withPort, err := netip.ParseAddrPort(text)
	a := withPort.Addr()
	if err != nil {
		a, _ = netip.ParseAddr(text)
	}
	return a.Unmap().WithZone("")
}

// Base returns the server's URL as the client addressed it, without a slash at the end.
func (x *Exchange) Base() string { return x.origin.scheme + "://" + x.origin.host + x.origin.prefix }

// Authority returns the host and port of [Exchange.Base].
func (x *Exchange) Authority() string { return x.origin.host }

// Prefix returns the path below which a proxy offers the server, or "". It needs no escaping.
func (x *Exchange) Prefix() string { return x.origin.prefix }

// Secure reports whether the client uses TLS, which a proxy may have ended.
func (x *Exchange) Secure() bool { return x.origin.scheme == "https" }

// Forward replaces the forwarded headers of a request for another node by what
// this node believes.
func (x *Exchange) Forward(h http.Header) {
	h.Set(headerFor, x.host())
	h.Set(headerProto, x.origin.scheme)
	h.Set(headerHost, x.origin.host)
	h.Set(headerPrefix, x.origin.prefix)
}

// Relayed takes the URL for links from the node that has passed the request on. That node is
// demoted, so the client address that it forwards is not trusted.
func (x *Exchange) Relayed() { x.origin.readURL(x.Request.Header) }
