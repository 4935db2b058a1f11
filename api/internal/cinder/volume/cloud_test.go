package volume_test

import (
	"fmt"
	"net/http"
	"reflect"
	"testing"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const bob = "bob:" + apitest.Project

// cloud is a deployment in the newest format with Glance. Its client is the member bob.
type cloud struct {
	*apitest.Client
	admin  *apitest.Client
	node   *apitest.Node
	glance *apitest.Glance
}

func newCloud(t *testing.T, opts ...func(*api.Config)) *cloud {
	t.Helper()
	c := &cloud{node: apitest.NewNode(t), glance: &apitest.Glance{}}
	c.node.Upgraded(t)
	c.Client = apitest.NewClient(t, apitest.NewServer(t, c.node, append(opts, apitest.OnlyAdmin, c.glance.Serves)...)).With("X-Auth-Token", bob)
	c.admin = c.With("X-Auth-Token", "admin:"+apitest.Project)
	return c
}

// image gives bob an image of 1 GiB, and returns its id.
func (c *cloud) image(name string, changes ...func(*api.Image)) string {
	img := api.Image{
		ID: uuid.NewString(), Name: name, Status: "active", DiskFormat: "raw", ContainerFormat: "bare", Size: 1 << 30,
		HashAlgorithm: "sha512", Hash: "ab", Properties: map[string]string{"os_distro": name},
	}
	for _, change := range changes {
		change(&img)
	}
	if _, err := c.glance.CreateImage(c.T.Context(), bob, img); err != nil {
		c.T.Fatal(err)
	}
	return img.ID
}

func (c *cloud) typed(specs obj) string {
	made := c.admin.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "t" + uuid.NewString(), "extra_specs": specs}})
	return fmt.Sprint(made.At(c.T, "volume_type", "id"))
}

func (c *cloud) create(fields obj) apitest.Answer {
	return c.Do(http.MethodPost, "/v3/volumes", obj{"volume": fields})
}

func (c *cloud) volume(fields obj) string {
	c.T.Helper()
	id := apitest.CreateVolume(c.T, c.Client, fields)
	c.node.Work(c.T)
	return id
}

func (c *cloud) snapshot(volume string) string {
	made := c.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": volume}})
	c.node.Work(c.T)
	return fmt.Sprint(made.At(c.T, "snapshot", "id"))
}

func (c *cloud) act(volume, action string, args obj) apitest.Answer {
	return c.Do(http.MethodPost, "/v3/volumes/"+volume+"/action", obj{action: args})
}

func (c *cloud) get(path string) apitest.Answer { return c.admin.Do(http.MethodGet, "/v3/"+path, nil) }

// want checks a field of a volume.
func (c *cloud) want(volume string, want any, path ...any) {
	c.T.Helper()
	if got := c.get("volumes/"+volume).At(c.T, append([]any{"volume"}, path...)...); !reflect.DeepEqual(got, want) {
		c.T.Errorf("%v: got %v, want %v", path, got, want)
	}
}

// owed returns the only operation of this node's service.
func (c *cloud) owed() fsm.Operation {
	c.T.Helper()
	ops := c.node.Known().Owed("vol2@aa", 2)
	if len(ops) != 1 {
		c.T.Fatalf("got operations %+v, want one", ops)
	}
	return ops[0]
}
