package replica_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

func TestOnlyActiveGroupsWithACurrentReportServe(t *testing.T) {
	t.Parallel()
	const answer = `{"mgrmap": {"available": %t}, "osdmap": {"num_osds": 3, "num_up_osds": %d},
		"pgmap": {"pgs_by_state": [{"state_name": "active+clean"}, {"state_name": %q}]}}`
	for _, tt := range []struct {
		hasManager bool
		osdsDown   int
		state      string
		want       bool
	}{
		{hasManager: true, state: "active+clean+snaptrim_wait", want: true},
		{hasManager: true, state: "active+undersized+degraded", want: true},
		{hasManager: true, state: "stale+active+clean"},
		{hasManager: true, state: "active+clean+laggy"},
		{hasManager: true, state: "undersized+peered"},
		{hasManager: true, state: "unknown"},
		{hasManager: true, osdsDown: 1, state: "active+clean"},
		{hasManager: false, state: "active+clean"},
	} {
		var status replica.ClusterStatus
		if err := json.Unmarshal(fmt.Appendf(nil, answer, tt.hasManager, 3-tt.osdsDown, tt.state), &status); err != nil {
			t.Fatal(err)
		}
		if got := status.AllGroupsServe(); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}
