package staging_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha512"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/staging"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/driverhost"
)

const volumeSize = 1 << 20

// glance holds one image, and answers without a network.
type glance struct {
	status  string
	data    []byte
	refuses int  // the status of all answers, or 0
	breaks  bool // whether transfers end with an error, after all data has moved

	directURL       string // in the image's record
	locations       string // the answer of the location API
	locationsStatus int    // replaces that answer, unless it is 0
	stores          string // the list of stores; empty if there is a single one
	usedStore       string // named by the last upload
}

func (g *glance) RoundTrip(r *http.Request) (resp *http.Response, err error) {
	status, body := http.StatusOK, io.Reader(http.NoBody)
	switch {
	case g.refuses != 0:
		status = g.refuses
	case r.Method == http.MethodDelete:
		g.status = "deleted"
	case r.Method == http.MethodPut:
		g.status = "active"
		g.usedStore = r.Header.Get("X-Image-Meta-Store")
		if g.data, err = io.ReadAll(r.Body); g.breaks {
			return nil, io.ErrUnexpectedEOF
		}
	case strings.HasSuffix(r.URL.Path, "/file"):
		if body = bytes.NewReader(g.data); g.breaks {
			body = io.MultiReader(body, iotest.ErrReader(io.ErrUnexpectedEOF))
		}
	case strings.HasSuffix(r.URL.Path, "/locations"):
		status = cmp.Or(g.locationsStatus, status)
		if r.Header.Get("X-Service-Token") == "" { // as in Glance 31
			status = http.StatusForbidden
		}
		body = strings.NewReader(g.locations)
	case strings.HasSuffix(r.URL.Path, "/info/stores"):
		if g.stores == "" {
			status = http.StatusNotFound
		}
		body = strings.NewReader(g.stores)
	default:
		body = strings.NewReader(fmt.Sprintf(`{"status": %q, "size": %d, "direct_url": %q}`, g.status, len(g.data), g.directURL))
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(body)}, err
}

// image returns what the log would know of the image.
func (g *glance) image(format string) driverhost.Image {
	return driverhost.Image{
		ID: "i", DiskFormat: format, ContainerFormat: "bare", Size: int64(len(g.data)),
		HashAlgorithm: "sha512", Hash: fmt.Sprintf("%x", sha512.Sum512(g.data)),
	}
}

// config returns a configuration without qemu-img. The test fails if a file stays in its folder.
func (g *glance) config(t *testing.T) staging.Config {
	t.Helper()
	dir := t.TempDir()
	t.Cleanup(func() {
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("left in the folder: %v", left)
		}
	})
	session := func(context.Context) (*gophercloud.ProviderClient, error) {
		return &gophercloud.ProviderClient{TokenID: "own"}, nil
	}
	return staging.Config{
		Glance: openstack.NewGlance(openstack.Cloud{Session: session, Transport: g}, "http://glance.invalid"),
		Dir:    dir, Size: 1 << 30, QemuImg: dir + "/missing", Logger: hclog.NewNullLogger(),
	}
}

// download returns the bytes that a driver gets.
func download(ctx context.Context, s *staging.Images, image driverhost.Image) (got []byte, err error) {
	err = s.Download(ctx, image, volumeSize, func(path string) (err error) {
		got, err = os.ReadFile(path)
		return err
	})
	return got, err
}

func filling(data string) func(string) error {
	return func(path string) error { return os.WriteFile(path, volume(data), 0o600) }
}

// volume returns a volume that begins with data.
func volume(data string) []byte { return append([]byte(data), make([]byte, volumeSize-len(data))...) }

// ends checks that an error has a text. The text "again" stands for a request to try again.
func ends(t *testing.T, what string, err error, want string) {
	t.Helper()
	if _, again := driverhost.RetryDelay(err); again != (want == "again") || !again && !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%s: got %v (again: %v), want %s", what, err, again, want)
	}
}
