package replica

import (
	"strconv"
	"time"
)

// ShortestSnapshotRPO is the shortest RPO target that snapshot mirroring can be shown to meet.
// Ceph schedules at most one snapshot a minute, and reports its arrival up to a minute later.
const ShortestSnapshotRPO = 2 * time.Minute

// SnapshotInterval returns how often an RPO target needs a mirror snapshot, in whole minutes.
// The other half of the target is left for the copy and its report.
func SnapshotInterval(target time.Duration) time.Duration {
	return max((target / 2).Truncate(time.Minute), time.Minute)
}

// ParseInterval reads the interval of a Ceph schedule, such as "5m", "2h" or "1d".
func ParseInterval(text string) (interval time.Duration, ok bool) {
	if text == "" {
		return 0, false
	}
	units := map[byte]time.Duration{'m': time.Minute, 'h': time.Hour, 'd': 24 * time.Hour}
	last := len(text) - 1
	count, err := strconv.ParseUint(text[:last], 10, 16)
	interval = time.Duration(count) * units[text[last]]
	return interval, err == nil && interval > 0
}
