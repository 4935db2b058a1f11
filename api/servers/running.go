package servers

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// ListRunning returns the servers that a recovery would start again, by what Nova shows now.
func ListRunning(ctx context.Context, nova Compute) ([]fsm.RunningServer, error) {
	listed, err := ListServers(ctx, nova)
	if err != nil && !errors.Is(err, ErrCellDown) { // a part of the list is still of use
		return nil, fmt.Errorf("list servers: %w", err)
	}
	var running []fsm.RunningServer
	for i := range listed {
		if s := &listed[i]; s.running() {
			running = append(running, fsm.RunningServer{ID: s.ID, Host: s.Host})
		}
	}
	return running, nil
}
