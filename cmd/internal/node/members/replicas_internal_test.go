package members

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestTheReportsOfManyClustersFitIntoOneAnswer(t *testing.T) {
	t.Parallel()
	broken := preflight.Replica{VolumeID: strings.Repeat("0", 36), Problem: fsm.RecoveryBroken, RecoveryPoint: time.Now(), Error: strings.Repeat("x", 255)}
	report := &preflight.ReplicaReport{Broken: 1000, Worst: slices.Repeat([]preflight.Replica{broken}, 1000)}
	answer := measurements{ByCluster: map[string][]api.Replication{}}
	for i := range 100 {
		answer.ByCluster[fmt.Sprint(i)] = []api.Replication{{Replicas: report, Groups: []preflight.GroupMeasurement{{Replicas: report}}}}
	}
	answer.shortenReports()
	if data, err := json.Marshal(answer); err != nil || len(data) > 1<<20 {
		t.Errorf("the answer has %d bytes: %v", len(data), err)
	}
	if len(report.Worst) != 1000 {
		t.Error("the member's own report was shortened")
	}
}
