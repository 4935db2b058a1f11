package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// idleFor is how long the systems may settle, and then how long they are watched.
const idleFor = 10 * time.Second

// idle returns a row of the table: the share of a core that each system takes while nothing happens.
func idle(ctx context.Context, systems []system) (string, error) {
	share := map[string]float64{}
	for _, sign := range []float64{-1, 1} {
		select {
		case <-time.After(idleFor):
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
		for _, s := range systems {
			used, err := processorTime(s.pids)
			if err != nil {
				return "", fmt.Errorf("%s: %w", s.name, err)
			}
			share[s.name] += sign * 100 * used.Seconds() / idleFor.Seconds()
		}
	}
	return fmt.Sprintf("| idle, in %% of a core | %.1f | %.1f | %.1f | %.1f | %.2f | %.2f |\n",
		share["etcd"], share["raft"], share["floor"], share["lockstep"], share["floor"]/share["etcd"], share["lockstep"]/share["etcd"]), nil
}

// processorTime returns what some processes and their children have used.
func processorTime(pids []int) (used time.Duration, err error) {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
		if len(threads) == 0 {
			return 0, fmt.Errorf("process %d has ended", pid)
		}
		for _, thread := range threads {
			var ran time.Duration
			if text, err := os.ReadFile(thread); err == nil { // the thread may have ended
				_, _ = fmt.Sscan(string(text), &ran)
			}
			used += ran
		}
		more, err := processorTime(devcluster.Children(pid))
		if err != nil {
			return 0, err
		}
		used += more
	}
	return used, nil
}
