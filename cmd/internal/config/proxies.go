package config

import (
	"fmt"
	"net/netip"
)

// Proxies returns the networks of the trusted proxies of a valid configuration.
func (a API) Proxies() []netip.Prefix {
	var all []netip.Prefix
	for _, text := range a.TrustedProxies {
		all = append(all, network(text))
	}
	return all
}

// network reads an address or a network. For other text, the result is not valid.
func network(text string) netip.Prefix {
	if address, err := netip.ParseAddr(text); err == nil {
		address = address.Unmap()
		return netip.PrefixFrom(address, address.BitLen())
	}
	prefix, _ := netip.ParsePrefix(text)
	return prefix.Masked()
}

func (v *validation) proxies(a API) {
	for i, text := range a.TrustedProxies {
		v.check(network(text).IsValid(), fmt.Sprintf("api.trusted_proxies[%d]", i), text, "an IP address or a network, as in 192.0.2.7 or 192.0.2.0/28")
	}
}
