package replica

import (
	"strconv"
	"strings"
)

// RemovedSnapshots returns the length of a pool's removed_snaps_queue in the text of "ceph osd pool ls detail".
func RemovedSnapshots(listing, pool string) (count uint64) {
	isChosenPool := false
	for line := range strings.Lines(listing) {
		if strings.HasPrefix(line, "pool ") {
			isChosenPool = strings.Contains(line, " '"+pool+"' ")
		}
		queue, isQueue := strings.CutPrefix(strings.TrimSpace(line), "removed_snaps_queue ")
		if !isChosenPool || !isQueue {
			continue
		}

		// The queue is a list of first ids and lengths in hexadecimal, such as [2~1,a~1f].
		for interval := range strings.SplitSeq(strings.Trim(queue, "[]"), ",") {
			_, length, _ := strings.Cut(interval, "~")
			snapshots, _ := strconv.ParseUint(length, 16, 64) // an empty list counts as 0
			count += snapshots
		}
	}
	return count
}
