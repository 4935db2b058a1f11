package ui_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// BenchmarkLargeCloud measures pages with 100,000 volumes, of which 30,000 are attached to 10,000 instances.
func BenchmarkLargeCloud(b *testing.B) {
	const volumes, instanceCount, disks = 100_000, 10_000, 3
	volumeID := func(i int) string { return fmt.Sprintf("%08d-0000-4000-8000-000000000000", i) }
	instanceID := func(i int) string { return fmt.Sprintf("%08d-0000-4000-8000-000000000001", i) }

	n := apitest.NewNode(b)
	n.Upgraded(b)
	n.Do(b, unlimitedQuota())
	for i := range volumes {
		n.Do(b, replicatedVolume(volumeID(i), fmt.Sprint("volume-", i), "shop"))
		if i%500 == 499 {
			n.Locate(b)
		}
	}
	nova := novaFor(b, n)
	plan := instances.Plan{AsOf: time.Now()}
	for i := range instanceCount {
		s := instances.Server{ID: instanceID(i), Name: fmt.Sprint("instance-", i), Project: "shop", Host: "c1", State: instances.Active}
		for disk := range disks {
			s.Volumes = append(s.Volumes, volumeID(disks*i+disk))
		}
		if err := nova.Add(s); err != nil {
			b.Fatal(err)
		}
		plan.Servers = append(plan.Servers, instances.Verdict{ID: s.ID, Outlook: instances.Follows})
	}
	handler := apitest.NewServer(b, n, bothTargetsReplicate, func(c *api.Config) {
		c.Compute = nova
		c.LastServerPlan = func(*fsm.Cluster, string) instances.Plan { return plan }
	}).Handler()

	for _, page := range []struct{ name, path, has string }{
		{"nodes", "/ui/nodes", "vol1"}, // what every page costs
		{"volume", "/ui/volumes/" + volumeID(7), "instance-2"},
		{"instance", "/ui/instances/" + instanceID(2), "volume-7"},
		{"volumes", "/ui/volumes", "of 100000"},
		{"instances", "/ui/instances", "of 10000"},
	} {
		b.Run(page.name, func(b *testing.B) {
			for b.Loop() {
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, httptest.NewRequestWithContext(b.Context(), http.MethodGet, page.path, nil))
				if w.Code != http.StatusOK || !bytes.Contains(w.Body.Bytes(), []byte(page.has)) {
					b.Fatalf("%d %s", w.Code, w.Body)
				}
			}
		})
	}
}
