package agent

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Go collects once there is as much garbage as live data. A small node has only a few MiB of
// that, so under load the collector took a quarter of the processor's time. A fixed allowance
// would fill up on an idle node, too. So the allowance follows the load.
const (
	mostGarbage = 64 << 20 // in bytes
	leastHeap   = 4 << 20  // in bytes; Go takes a smaller heap for this large
)

// paceCollector lets the garbage of a busy second pile up between two collections, until ctx
// ends. An operator's GOGC takes precedence.
func paceCollector(ctx context.Context) error {
	if os.Getenv("GOGC") != "" {
		<-ctx.Done()
		return nil
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	heap := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	allocated, busy, percent := uint64(0), uint64(0), 100
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		metrics.Read(heap)
		busy = recentPeak(busy, heap[0].Value.Uint64()-allocated)
		if next := garbagePercent(busy, heap[1].Value.Uint64()); next != percent {
			percent = next
			debug.SetGCPercent(percent)
		}
		allocated = heap[0].Value.Uint64()
	}
}

// recentPeak returns the most bytes that a node has allocated in one of the recent seconds. Load
// comes in bursts, and the first second of each would otherwise run with the allowance of an idle
// node. A peak fades within a minute.
func recentPeak(before, lastSecond uint64) uint64 {
	return min(max(before-before/16, lastSecond), mostGarbage)
}

// garbagePercent returns the GOGC for the bytes that a node allocates in a second and those
// that it keeps. It is never below Go's default, and changes in steps of that.
func garbagePercent(perSecond, live uint64) int {
	return 100 * int(max(perSecond/max(live, leastHeap), 1))
}
