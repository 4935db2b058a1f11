package v1_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const otherInstance = "99999999-9999-4999-8999-999999999999"

// unlistedNova cannot list its servers.
type unlistedNova struct{ *novatest.Nova }

func (unlistedNova) Servers(context.Context, time.Time) ([]instances.Server, time.Time, error) {
	return nil, time.Time{}, instances.ErrUnavailable
}

// addVolume creates a replicated volume of an instance, or else an unreplicated one.
func (c *pointCloud) addVolume(t *testing.T, name, project, instance string) {
	t.Helper()
	v := fsm.Volume{ID: "added", Name: name, ProjectID: project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: instance != ""}
	c.node.Do(t, fsm.CreateVolume{Volume: v})
	c.node.Locate(t)
	if instance != "" {
		c.node.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "added", VolumeID: "added", Instance: instance}})
	}
}

func (c *pointCloud) addConsistentGroup(t *testing.T, name string) {
	t.Helper()
	c.node.Do(t,
		fsm.CreateGroupType{Type: fsm.GroupType{ID: "t", Name: "t", Specs: []fsm.KeyValue{{Key: fsm.ConsistentReplication, Value: "<is> True"}}}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "vt", Name: "vt", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}}},
		fsm.CreateGroup{Group: fsm.Group{ID: "g", Name: name, ProjectID: "p", GroupType: "t", VolumeTypes: []string{"vt"}, Cluster: apitest.ClusterAA}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "p", Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true, GroupID: "g"}})
	c.node.Locate(t)
}

func TestANameSelectsPointsOnlyIfItMeansNoOthers(t *testing.T) {
	t.Parallel()
	withoutNova := func(t *testing.T, c *pointCloud) {
		t.Helper()
		c.Client = goClient(t, apitest.NewServer(t, c.node, func(cfg *api.Config) { cfg.Compute = unlistedNova{c.nova} }))
	}
	for name, test := range map[string]struct {
		typed   string
		prepare func(*testing.T, *pointCloud)
		selects bool
	}{
		"a volume without points has the name": {"db", func(t *testing.T, c *pointCloud) {
			t.Helper()
			c.addVolume(t, "db", "another", "")
		}, true},
		"two of its volumes have the name": {"db-data", func(t *testing.T, c *pointCloud) {
			t.Helper()
			c.addVolume(t, "db-data", apitest.Project, apitest.PointInstance)
		}, true},
		"the start of a deleted instance's ID": {apitest.PointInstance[:8], func(t *testing.T, c *pointCloud) {
			t.Helper()
			c.node.Do(t, fsm.DeleteAttachments{VolumeID: "data"}, fsm.DeleteAttachments{VolumeID: "root"})
		}, true},
		"the start of an ID without Nova": {apitest.PointInstance[:8], withoutNova, true},
		"another instance's volume has the name": {"db", func(t *testing.T, c *pointCloud) {
			t.Helper()
			c.addVolume(t, "db", "another", otherInstance)
		}, false},
		"only another instance's volume is known without Nova": {"db", func(t *testing.T, c *pointCloud) {
			t.Helper()
			c.addVolume(t, "db", "another", otherInstance)
			withoutNova(t, c)
		}, false},
		"a consistent group has the name of a volume": {"db-data", func(t *testing.T, c *pointCloud) {
			t.Helper()
			c.addConsistentGroup(t, "db-data")
		}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newPointCloud(t)
			c.node.TakePoint(t, "p1", time.Now())
			test.prepare(t, c)
			found, err := c.Points(t.Context(), test.typed)
			if (err == nil) != test.selects || (err == nil && found.Histories[0].Set != apitest.PointInstance) {
				t.Errorf("%s: got %+v, %v", name, found, err)
			}
		})
	}
}

func TestAMemberWhoMayListPointsNamesHerInstance(t *testing.T) {
	t.Parallel()
	c := newPointCloud(t)
	c.node.TakePoint(t, "p1", time.Now())
	c.edit(func(g *novatest.Guest) { g.Project = apitest.Project })
	policies := must(auth.ParsePolicies("policy.yaml", []byte(`"lockstep:points:get": "role:member and project_id:%(project_id)s"`)))
	server := apitest.NewServer(t, c.node, func(cfg *api.Config) {
		cfg.Compute = c.nova
		cfg.Policies = func() *auth.Policies { return policies }
		cfg.Authenticator = apitest.People{"owner": {User: "owner", Project: apitest.Project, Roles: []string{auth.RoleMember}}}
	})
	opened := &openCloud{T: t, handler: server.Handler()}
	if status, answer := opened.ask("owner", "GET /v1/points?subject=db", ""); status != http.StatusOK {
		t.Errorf("got %d %s", status, answer)
	}
}
