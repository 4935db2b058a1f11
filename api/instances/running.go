package instances

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// runningLateWait is how long [ListRunning] waits for late changes. A fence soon continues without the list.
const runningLateWait = 3 * time.Second

// ListRunning returns the servers that a recovery would start again, by what Nova shows now.
func ListRunning(ctx context.Context, nova Compute) ([]fsm.RunningServer, error) {
	if inv := InventoryOf(nova); inv != nil {
		_ = inv.readLateChanges(ctx, runningLateWait) // without any list, running servers might be recovered as stopped
	}
	listed, err := ListServers(ctx, nova)
	if err != nil && !errors.Is(err, ErrIncomplete) { // a part of the list is still of use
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
