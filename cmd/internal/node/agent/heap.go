package agent

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

// Go collects once there is as much garbage as live data. A small node has only a few MiB of
// that, so under load the collector took a quarter of the processor's time. A fixed allowance
// would fill up on an idle node, too. So the allowance follows the load.
const (
	mostGarbage = 64 << 20 // in bytes
	busySeconds = 4        // whose garbage may pile up
	leastHeap   = 4 << 20  // in bytes; Go takes a smaller heap for this large
)

// paceCollector lets the garbage of a few busy seconds pile up between two collections, until ctx
// ends. An operator's GOGC takes precedence.
func paceCollector(ctx context.Context) error {
	if os.Getenv("GOGC") != "" {
		<-ctx.Done()
		return nil
	}
	heap := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(heap) // the start is no load
	allocated, allowed, percent := heap[0].Value.Uint64(), uint64(0), 100
	for range ticks.Every(ctx, time.Second) {
		metrics.Read(heap)
		allowed = allowance(allowed, heap[0].Value.Uint64()-allocated)
		if next := garbagePercent(allowed, heap[1].Value.Uint64()); next != percent {
			percent = next
			debug.SetGCPercent(percent)
		}
		allocated = heap[0].Value.Uint64()
	}
	return nil
}

// allowance returns how many bytes of garbage may pile up, given those that the node has allocated
// in the last second. It fades only within five minutes, because load comes in bursts. Each would
// otherwise begin with many collections, and take its memory from the kernel again.
func allowance(before, lastSecond uint64) uint64 {
	return min(max(before-before/128, busySeconds*lastSecond), mostGarbage)
}

// garbagePercent returns the GOGC for an allowance and the bytes that a node keeps.
// It is never below Go's default, and changes in steps of that.
func garbagePercent(allowed, live uint64) int {
	return 100 * int(max(allowed/max(live, leastHeap), 1))
}
