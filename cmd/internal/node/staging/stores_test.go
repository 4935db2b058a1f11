package staging_test

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/staging"
)

func TestLocationsComeFromTheLocationAPIOrElseFromTheRecord(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		glance glance
		want   []string
		result string
		warns  bool
	}{
		"a current Glance hides them in the record": {
			glance: glance{locations: `[{"url": "rbd://a", "metadata": {"store": "a"}}, {"url": "rbd://b"}]`},
			want:   []string{"rbd://a", "rbd://b"}, result: success,
		},
		"an older Glance shows them in the record": {
			glance: glance{locationsStatus: http.StatusNotFound, directURL: "rbd://old"},
			want:   []string{"rbd://old"}, result: success,
		},
		"an older Glance hides them": {
			glance: glance{locationsStatus: http.StatusNotFound},
			result: success,
		},
		"the role is missing, but the record has them": {
			glance: glance{locationsStatus: http.StatusForbidden, directURL: "rbd://old"},
			want:   []string{"rbd://old"}, result: success,
		},
		"the role is missing": {
			glance: glance{locationsStatus: http.StatusForbidden},
			result: success, warns: true,
		},
		"the service token is rejected for lack of the role": {
			glance: glance{locationsStatus: http.StatusUnauthorized},
			result: success, warns: true,
		},
		"Glance restarts": {
			glance: glance{locationsStatus: http.StatusServiceUnavailable},
			result: "again",
		},
	} {
		g := &test.glance
		g.status = "active"
		var log bytes.Buffer
		cfg := g.config(t)
		cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &log})

		got, err := staging.New(cfg).Locations(t.Context(), g.image("raw"))
		ends(t, name, err, test.result)
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
		if warned := strings.Contains(log.String(), "role service"); warned != test.warns {
			t.Errorf("%s: the log has %q", name, &log)
		}
	}
}

func TestAnUploadGoesToTheStoreOfItsVolumeType(t *testing.T) {
	t.Parallel()
	const stores = `{"stores": [{"id": "fast", "default": "true"}, {"id": "cheap"}, {"id": "web", "read-only": "true"}]}`
	for name, test := range map[string]struct {
		stores, wanted string
		sent, result   string
	}{
		"no extra spec":     {stores: stores, result: success},
		"a writable store":  {stores: stores, wanted: "cheap", sent: "cheap", result: success},
		"a single store":    {wanted: "cheap", result: success},
		"a read-only store": {stores: stores, wanted: "web", result: `"web", only fast, cheap: correct image_service:store_id`},
		"an unknown store":  {stores: stores, wanted: "a\nb", result: "correct image_service:store_id"},
	} {
		g := &glance{status: "queued", stores: test.stores}
		image := g.image("raw")
		image.Store = test.wanted

		err := staging.New(g.config(t)).Upload(t.Context(), image, volumeSize, filling("boot"))
		ends(t, name, err, test.result)
		if g.usedStore != test.sent || (g.data != nil) != (err == nil) {
			t.Errorf("%s: the store %q has got %d bytes, want the store %q", name, g.usedStore, len(g.data), test.sent)
		}
	}
}
