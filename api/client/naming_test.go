package client_test

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestASiteHasALabelANameAndAPhrase(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		primaryName, id string
		want            []string
	}{
		{"fra1", "default", []string{"fra1", "fra1", "site fra1"}},
		{"", "default", []string{"default", "the primary site", "the primary site"}},
		{"fra1", "ams2", []string{"ams2", "ams2", "site ams2"}},
	} {
		n := client.Naming{PrimaryName: c.primaryName}
		if got := []string{n.SiteLabel(c.id), n.SiteName(c.id), n.SitePhrase(c.id)}; !slices.Equal(got, c.want) {
			t.Errorf("site %s with the primary site's name %q: got %q, want %q", c.id, c.primaryName, got, c.want)
		}
	}
}
