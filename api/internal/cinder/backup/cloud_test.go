package backup_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

type obj = map[string]any

const (
	get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete

	all = "/v3/backups"
)

// cloud is a node where alice has a volume of 2 GiB and its backup. Users may import records.
type cloud struct {
	t *testing.T
	n *apitest.Node

	admin, alice, bob    *apitest.Client
	volume, backup, path string
}

// alicesVault is a Barbican that lets only alice read a key, and only her own.
type alicesVault struct{ api.Barbican }

func (alicesVault) Secret(_ context.Context, token, id string) ([]byte, error) {
	if token != "alice:ours" || id != alicesKey {
		return nil, &api.BarbicanRefusal{Status: http.StatusForbidden}
	}
	return []byte("key"), nil
}

const alicesKey = "0a0a0a0a-2222-4222-8222-222222222222"

func newCloud(t *testing.T, options ...func(*api.Config)) *cloud {
	t.Helper()
	policies, err := auth.ParsePolicies("policy.yaml", []byte("backup:backup-import: [admin, member]"))
	if err != nil {
		t.Fatal(err)
	}
	c := &cloud{t: t, n: apitest.NewNode(t)}
	c.n.Upgraded(t)
	c.admin = apitest.NewClient(t, apitest.NewServer(t, c.n, apitest.OnlyAdmin, func(cfg *api.Config) {
		cfg.Policies = func() *auth.Policies { return policies }
		for _, option := range options {
			option(cfg)
		}
	}))
	c.alice, c.bob = c.admin.With("X-Auth-Token", "alice:ours"), c.admin.With("X-Auth-Token", "bob:theirs")
	c.volume = c.newVolume(c.alice, 2)
	c.backup = c.done("backup", c.backUp(c.alice, obj{"name": "monday", "container": "box", "metadata": obj{"k": "v"}}))
	c.path = all + "/" + c.backup
	return c
}

// done lets the members create the record in an answer, and returns its id.
func (c *cloud) done(noun string, a apitest.Answer) string {
	c.t.Helper()
	apitest.WantStatus(c.t, a, http.StatusAccepted)
	c.n.Work(c.t)
	return fmt.Sprint(a.At(c.t, noun, "id"))
}

func (c *cloud) newVolume(by *apitest.Client, size int) string {
	return c.done("volume", by.Do(post, "/v3/volumes", obj{"volume": obj{"size": size}}))
}

func (c *cloud) backUp(by *apitest.Client, more obj) apitest.Answer {
	fields := obj{"volume_id": c.volume}
	maps.Copy(fields, more)
	return by.Do(post, all, obj{"backup": fields})
}

func (c *cloud) restore(by *apitest.Client, fields obj) apitest.Answer {
	return by.Do(post, c.path+"/restore", obj{"restore": fields})
}

func (c *cloud) fromBackup(by *apitest.Client, fields obj) apitest.Answer {
	fields["backup_id"] = c.backup
	return by.Do(post, "/v3/volumes", obj{"volume": fields})
}

func (c *cloud) reset(path, status string) apitest.Answer {
	return c.admin.Do(post, path+"/action", obj{"os-reset_status": obj{"status": status}})
}

func at(c *apitest.Client, minor int) *apitest.Client {
	return c.With("OpenStack-API-Version", fmt.Sprint("volume 3.", minor))
}
