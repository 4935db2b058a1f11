package v1_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// cloudOfOwners returns a node whose instances each have a project, two volumes and a point.
func cloudOfOwners(b *testing.B, instances int) *apitest.Node {
	b.Helper()
	const member = "vol1@aa"
	n := apitest.NewNode(b)
	n.Upgraded(b)
	n.Report(b, apitest.ClusterAA, fsm.Abilities{Points: true})
	for i := range instances {
		point := fsm.NewPoint{Set: fmt.Sprint("instance", i), ID: "p", Volumes: []string{fmt.Sprint("data", i), fmt.Sprint("root", i)}}
		for _, id := range point.Volumes {
			n.Do(b, fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: fmt.Sprint("project", i), Size: 1, Cluster: apitest.ClusterAA, Host: member, Replicated: true}})
			n.Locate(b)
			n.Do(b, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Instance: point.Set}})
		}
		report := fsm.PointReport{Set: point.Set, ID: point.ID, Sites: n.Known().BackendIDs(apitest.ClusterAA)}
		n.Do(b, fsm.BeginPoints{Host: member, Epoch: 1, Points: []fsm.NewPoint{point}}, fsm.ReportPoints{Host: member, Epoch: 1, Reports: []fsm.PointReport{report}})
	}
	return n
}

// The small cloud is the baseline.
func BenchmarkAnOwnersRequest(b *testing.B) {
	for _, instances := range []int{100, 10_000} {
		server := apitest.NewServer(b, cloudOfOwners(b, instances), func(c *api.Config) {
			c.Authenticator = apitest.People{"owner": {User: "owner", Project: "project7", Roles: []string{auth.RoleMember}}}
		})
		for _, path := range []string{"instances/instance7", "instances/instance7/copies", "deleted-volumes"} {
			b.Run(fmt.Sprint(instances, "/", path), func(b *testing.B) {
				for b.Loop() {
					r := httptest.NewRequestWithContext(b.Context(), http.MethodGet, "/v1/own/"+path, nil)
					r.Header.Set("X-Auth-Token", "owner")
					w := httptest.NewRecorder()
					server.Handler().ServeHTTP(w, r)
					if w.Code != http.StatusOK {
						b.Fatal(w.Code, w.Body)
					}
				}
			})
		}
	}
}
