package rbd

import (
	"net/netip"
	"strings"
	"time"
)

// parseBlocklist returns the entries of "ceph osd blocklist ls" that name one connection of a client, each with
// its end. No other client ever gets such an address. It omits hosts, networks and daemons, which return under
// the same address. An end that cannot be parsed is the zero time.
func parseBlocklist(listing string) map[string]time.Time {
	const layout = "2006-01-02T15:04:05.999999999-0700"
	ends := map[string]time.Time{}
	for line := range strings.Lines(listing) {
		address, until, _ := strings.Cut(strings.TrimSpace(line), " ")
		address = withoutProtocol(address)
		endpoint, nonce, _ := strings.Cut(address, "/")
		parsed, err := netip.ParseAddrPort(endpoint)
		if err == nil && parsed.Port() == 0 && nonce != "0" {
			ends[address], _ = time.Parse(layout, until)
		}
	}
	return ends
}

// withoutProtocol returns the address of a client as the blocklist has it.
func withoutProtocol(address string) string {
	return strings.TrimPrefix(strings.TrimPrefix(address, "v1:"), "v2:")
}
