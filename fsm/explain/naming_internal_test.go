package explain

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

// Neither package may import the other, so each has its own implementation.
func TestTheClientNamesSitesAlike(t *testing.T) {
	t.Parallel()
	forms := func(n Naming, id string) [3]string {
		return [3]string{n.SiteLabel(id), n.SiteName(id), n.SitePhrase(id)}
	}
	for _, name := range []string{"", "fra1"} {
		for _, id := range []string{"default", "ams2", ""} {
			if got, want := forms(primaryName(name), id), forms(client.Naming{PrimaryName: name}, id); got != want {
				t.Errorf("site %q with the primary site's name %q: got %q, want %q", id, name, got, want)
			}
		}
	}
}
