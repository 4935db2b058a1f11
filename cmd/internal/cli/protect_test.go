package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// diskNode answers the requests about Nova's disks. A selection is replicated as soon as it is stored.
type diskNode struct {
	mu     sync.Mutex
	plan   client.DiskPlan
	stored *client.DiskSelection
}

func (n *diskNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var answer any = client.DiskReplication{
		Cluster: "prod@ceph", Selection: client.DiskSelection{Property: "dr=yes", Rate: 64 << 20}, Replicated: 1,
		Instances: []client.InstanceDisks{{ID: "i1", Name: "web", Stage: client.DisksReplicated}},
	}
	switch {
	case r.URL.Path == "/v1/status":
		answer = client.Status{Leader: "node1"}
	case r.URL.Query().Get("projects") == "shop":
		http.Error(w, "shop is no ID", http.StatusBadRequest)
		return
	case strings.HasSuffix(r.URL.Path, "/plan"):
		answer = n.plan
	case r.Method == http.MethodPut:
		_ = json.NewDecoder(r.Body).Decode(&n.stored) // the test compares the result
		n.plan = client.DiskPlan{Keep: 1}
	}
	_ = json.NewEncoder(w).Encode(answer)
}

func TestOnlyStoppingTheReplicationOfDisksNeedsConsent(t *testing.T) {
	t.Parallel()
	starts := client.DiskPlan{
		Start: 1, Selection: client.DiskSelection{All: true, Rate: 64 << 20}, Problem: "the pool has no trash",
		Cost: &client.DiskCost{FlattenBytes: 1 << 30, TargetBytes: 3 << 30, FlattenTime: "16s"},
	}
	stops := client.DiskPlan{Stop: 2}
	warns := client.DiskPlan{Warnings: []string{"no instance has the property"}}
	none := []string{}
	for _, try := range []struct {
		plan        client.DiskPlan
		flags, says string
		code        int
		stored      *client.DiskSelection
	}{
		{starts, "", "dr=yes", term.ExitDone, nil},
		{starts, "--all --dry-run", "adds 1.0 GiB at the active site, cannot be undone, and takes about 16s at 64 MiB/s", term.ExitDone, nil},
		{starts, "--dry-run", "the pool has no trash", term.ExitDone, nil},
		{starts, "--all", "The replicas take 3.0 GiB", term.ExitDone, &client.DiskSelection{All: true, Projects: none}},
		{starts, "--project a --project b --wait", "1 of 1 instance replicated", term.ExitDone, &client.DiskSelection{Projects: []string{"a", "b"}}},
		{stops, "--rate 8", "", term.ExitDone, &client.DiskSelection{Projects: none, Property: "dr=yes", Rate: 8 << 20}},
		{stops, "--none", "stopping the replication of 2 instances needs --yes", term.ExitUsage, nil},
		{stops, "--none --yes", "", term.ExitDone, &client.DiskSelection{Projects: none}},
		{warns, "--property a=b --yes", "warning: no instance has", term.ExitDone, &client.DiskSelection{Projects: none, Property: "a=b"}},
		{stops, "--project shop --wait --yes", "shop is no ID", term.ExitRefused, nil},
		{stops, "--none --all --yes", "excludes", term.ExitUsage, nil},
		{stops, "--property dr --yes", "KEY=VALUE", term.ExitUsage, nil},
		{stops, "--rate 0", "MiB per second", term.ExitUsage, nil},
	} {
		n := &diskNode{plan: try.plan}
		s := httptest.NewServer(n)
		code, stdout, stderr := run(t, s.URL, strings.Fields("instances protect prod@ceph "+try.flags)...)
		s.Close()
		if code != try.code || !strings.Contains(stdout+stderr, try.says) || !reflect.DeepEqual(n.stored, try.stored) {
			t.Errorf("%q: exit code %d, stored %+v; want %d, %+v and %q\n%s%s", try.flags, code, n.stored, try.code, try.stored, try.says, stdout, stderr)
		}
	}
}
