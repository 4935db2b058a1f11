package client_test

import (
	"cmp"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestNameSites(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ message, named, unnamed string }{
		{"site default is lost", "site fra1 is lost", "the primary site is lost"},
		{"refused (site default: timeout)", "refused (site fra1: timeout)", "refused (the primary site: timeout)"},
		{"default has no replica", "fra1 has no replica", "the primary site has no replica"},
		{"run `lockstep failover c default`, or stay at default.", "run `lockstep failover c fra1`, or stay at fra1.", "run `lockstep failover c default`, or stay at the primary site."},
		{`it has "default", "ams2"`, `it has "fra1", "ams2"`, ""},
		{"type: lockstep failover --site default --wait", "type: lockstep failover --site fra1 --wait", ""},
		{"policy default is not armed; type: lockstep auto arm default", "", ""},
		{"open /srv/default/a, and read default.conf", "", ""},
		{"by default, the default type of project default is used (default: none)", "", ""},
	} {
		if got, want := (client.Naming{PrimaryName: "fra1"}).NameSites(c.message), cmp.Or(c.named, c.message); got != want {
			t.Errorf("with a name: got %q, want %q", got, want)
		}
		if got, want := (client.Naming{}).NameSites(c.message), cmp.Or(c.unnamed, c.message); got != want {
			t.Errorf("without a name: got %q, want %q", got, want)
		}
	}
}
