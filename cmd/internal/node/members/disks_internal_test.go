package members

import (
	"context"
	"errors"
	"maps"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// novaPool has a replicated disk of "old", and two clones of "new". Only the latter may be inspected.
type novaPool struct{ driverhost.DiskReplicator }

func (novaPool) ListDisks(context.Context, driverhost.DisksRequest) (driverhost.DisksResult, error) {
	disks := []driverhost.InstanceDisk{{Instance: "old", Replicated: true}, {Instance: "new"}, {Instance: "new"}, {Instance: "unselected"}}
	return driverhost.DisksResult{Disks: disks, Problem: "no trash"}, nil
}

func (novaPool) InspectDisks(_ context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	if req.Instance != "new" {
		return driverhost.DisksResult{}, errors.New("needless inspection of " + req.Instance)
	}
	return driverhost.DisksResult{Disks: []driverhost.InstanceDisk{{UsedBytes: 5, SharedBytes: 3}, {UsedBytes: 2, SharedBytes: 1}}}, nil
}

func TestOnlyTheUnreplicatedDisksOfTheNamedInstancesAreMeasured(t *testing.T) {
	t.Parallel()
	for measure, usage := range map[bool]api.DiskUsage{false: {Disks: 2}, true: {Disks: 2, UsedBytes: 7, SharedBytes: 4}} {
		got, err := describeDisks(t.Context(), novaPool{}, api.DiskQuestion{Instances: []string{"old", "new", "diskless"}, Measure: measure})
		want := map[string]api.DiskUsage{"old": {Disks: 1}, "new": usage}
		if err != nil || !maps.Equal(got.Instances, want) || got.Problem != "no trash" {
			t.Errorf("measure %t: got %+v, %v; want %v", measure, got, err, want)
		}
	}
}
