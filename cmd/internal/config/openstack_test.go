package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func TestTheKeysOfACloudAreChecked(t *testing.T) {
	t.Parallel()
	const keystone = "auth: {mode: keystone, keystone: {auth_url: 'https://k', password_file: /p}}\n"
	for _, tc := range []struct{ keys, refused string }{
		{keystone + "openstack: {glance: catalog, nova: 'https://n/v2.1'}", ""},
		{backend + "    availability_zone: Hall 1\n    target_zones: {site-b: az2}", ""},
		{"openstack: {glance: catalog}", "set auth.mode to keystone"},
		{keystone + "openstack: {nova: 'https://u:hidden@n'}", "openstack.nova: the value is not allowed"},
		{strings.Replace(keystone, "/p", "/p, service_token_roles: []", 1), "service_token_roles"},
		{"openstack: {interface: inner}", "openstack.interface"},
		{"openstack: {staging: {size: 0}}", "openstack.staging.size"},
		{"api: {trusted_proxies: [balancer]}", "api.trusted_proxies[0]"},
		{backend + "    availability_zone: a,b", "backends[0].availability_zone"},
		{backend + "    target_zones: {default: az2}", "which has site-b"},
		{backend + "    compute_hosts: {default: [rack 1, 'a:b'], site-b: [az2]}", ""},
		{backend + "    compute_hosts: {default: [a]}", "compute_hosts.site-b"},
		{backend + "    compute_hosts: {default: [a], site-b: [b], site-c: [c]}", "which has default, site-b"},
		{backend + "    compute_hosts: {default: a, site-b: [b]}", "default: a list is needed"},
		{keystone + "openstack: {placement: catalog}", "also set openstack.nova"},
		{keystone + "openstack: {nova: catalog, placement: 'https://u:hidden@n'}", "openstack.placement: the value is not allowed"},
	} {
		_, err := config.Parse("n.yaml", []byte(minimal+tc.keys))
		if (err == nil) != (tc.refused == "") || err != nil && !strings.Contains(err.Error(), tc.refused) {
			t.Errorf("%s: got %v, want %q", tc.keys, err, tc.refused)
		}
	}
}

func TestAProxyIsAnAddressOrANetwork(t *testing.T) {
	t.Parallel()
	got := config.API{TrustedProxies: []string{"192.0.2.7", "192.0.2.17/28", "::ffff:192.0.2.8", "::1"}}.Proxies()
	if want := "[192.0.2.7/32 192.0.2.16/28 192.0.2.8/32 ::1/128]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
