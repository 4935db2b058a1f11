package servers_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/fsm"
)

type listOnlyNova struct {
	servers.Compute

	listed []servers.Server
}

func (n listOnlyNova) Servers(context.Context, time.Time) ([]servers.Server, time.Time, error) {
	return n.listed, time.Time{}, nil
}

func TestTheListBeforeAFenceHasOnlyRunningServers(t *testing.T) {
	t.Parallel()
	got, err := servers.ListRunning(t.Context(), listOnlyNova{listed: []servers.Server{
		{ID: "db", Host: "c1", State: servers.Active},
		{ID: "off", Host: "c1", State: servers.Stopped},
		{ID: "stopping", Host: "c1", State: servers.Active, Task: "powering-off"},
	}})
	if want := []fsm.RunningServer{{ID: "db", Host: "c1"}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}
