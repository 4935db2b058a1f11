package instances_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

type listOnlyNova struct {
	instances.Compute

	listed []instances.Server
}

func (n listOnlyNova) Servers(context.Context, time.Time) ([]instances.Server, time.Time, error) {
	return n.listed, time.Time{}, nil
}

func TestTheListBeforeAFenceHasOnlyRunningServers(t *testing.T) {
	t.Parallel()
	got, err := instances.ListRunning(t.Context(), listOnlyNova{listed: []instances.Server{
		{ID: "db", Host: "c1", State: instances.Active},
		{ID: "off", Host: "c1", State: instances.Stopped},
		{ID: "stopping", Host: "c1", State: instances.Active, Task: "powering-off"},
	}})
	if want := []fsm.RunningServer{{ID: "db", Host: "c1"}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}
